// Braid, Apache-2.0.
#include "connect/runtime/sink_batch.hpp"

#include <algorithm>

#include "codecs/mqtt/topic.hpp"
#include "connect/driver/inbox.hpp"
#include "connect/formats/sparkplug.hpp"

namespace braid::connect {
namespace {

/// A record is published under its key, or, when that is no name that its topic stores, under the topic's own name.
bool is_under_names(const Plan& plan, const ext::Record& record) {
  const bool is_of_key = mqtt::first_level(record.key) == record.topic;
  return std::ranges::any_of(plan.names, [&](const std::string& filter) {
    return (!record.key.empty() && mqtt::matches(filter, record.key)) ||
           (!is_of_key && mqtt::matches(filter, record.topic));
  });
}

std::optional<Item> item_for(const SinkBatch& batch, const Plan& plan, const ext::Record& record) {
  if (batch.input.is_replay) return revived(record, plan.name);
  if (batch.input.is_by_names && !is_under_names(plan, record)) return std::nullopt;
  return item_of(record);
}

/// Moves the type marks that a rule has passed from the headers into the item.
void take_type_headers(Item& item, const Plan& plan) {
  if (item.headers.empty() || item.topic != inbox_of(plan.name)) return;
  for (auto& [name, value] : item.headers) {
    if (name == kValueTypesHeader) item.value_types = std::move(value);
    if (name == kKeyTypesHeader) item.key_types = std::move(value);
  }
  std::erase_if(item.headers,
                [](const auto& each) { return each.first == kValueTypesHeader || each.first == kKeyTypesHeader; });
}

/// Throws Refused.
void take_decoded(Item& item, const ext::TypedDecoded& value, const ext::TypedDecoded& key) {
  using Is = ext::Decoded::Is;
  if (value.is == Is::failed) throw Refused(value.text);
  item.row_type = value.row_type;
  if (value.is == Is::json) {
    item.value = value.text;
    item.value_types = value.type_marks;
  }
  // A key without a schema ID may be an MQTT topic, whatever schema the keys of Kafka's producers have.
  if (key.is == Is::failed && item.key->starts_with('\0')) throw Refused(key.text);
  if (key.is != Is::json) return;
  const bool is_string = key.text.starts_with('"') && key.type_marks.empty();
  item.key = is_string ? *read_document(key.text).get<std::string>() : key.text;
  item.key_types = key.type_marks;
}

void refuse_record(SinkBatch& batch, const Worker& worker, const ext::Record& record, const std::string& reason) {
  batch.dead.push_back({*item_for(batch, *worker.plan, record), worker.harmless(reason)});
  batch.trailing_refusals.insert(record.offset);
}

enum class Taken : std::uint8_t { item, skipped, refused };

Taken take_record(SinkBatch& batch, const Worker& worker, const ext::Record& record) {
  std::optional<Item> item = item_for(batch, *worker.plan, record);
  try {
    if (item) take_type_headers(*item, *worker.plan);
    const bool is_sparkplug = item && batch.decodes_sparkplug && formats::decode_sparkplug_item(*item);
    if (item && batch.decoded && !is_sparkplug)
      take_decoded(*item, (*batch.decoded)[2 * batch.taken], (*batch.decoded)[2 * batch.taken + 1]);
    if (!item || !worker.shape(*item)) return batch.skipped.push_back(record.offset), Taken::skipped;
  } catch (const Refused& refusal) {
    return refuse_record(batch, worker, record, refusal.what()), Taken::refused;
  }
  batch.items.push_back(std::move(*item));
  batch.origins.push_back(&record);
  return Taken::item;
}

/// Stops after a run of refusals that will make the sink hold, so that the target gets nothing that follows it.
void take_records(SinkBatch& batch, const Worker& worker) {
  std::size_t place = 0, run = batch.refusals_before;
  batch.items.reserve(batch.record_count());
  for (const SinkBatch::Slice& slice : batch.slices)
    for (const ext::Record& record : slice.records) {
      if (place++ < batch.taken) continue;
      const Taken taken = take_record(batch, worker, record);
      ++batch.taken;
      if (taken == Taken::item) run = 0;
      if (taken == Taken::refused && ++run >= batch.refusal_limit && batch.refusal_limit != 0) return;
    }
}

/// Dead letters are of any topic, and a driver gets those of one: all at once, since it knows a batch that comes again
/// only by the beginning of its last write.
void divide_by_topic(SinkBatch& batch) {
  if (batch.items.empty()) return;
  if (!batch.input.is_replay) return void(batch.to_write.emplace_back(std::size_t{0}, batch.items.size()));
  std::map<std::string, std::vector<std::size_t>> places;
  for (std::size_t i = 0; i < batch.items.size(); ++i) places[batch.items[i].topic].push_back(i);
  std::vector<Item> items;
  std::vector<const ext::Record*> origins;
  for (const auto& of_topic : places) {
    batch.to_write.emplace_back(items.size(), items.size() + of_topic.second.size());
    for (const std::size_t place : of_topic.second) {
      items.push_back(std::move(batch.items[place]));
      origins.push_back(batch.origins[place]);
    }
  }
  batch.items = std::move(items);
  batch.origins = std::move(origins);
}

/// The target has answered for so many items of the next range.
void pass_items(SinkBatch& batch, const Worker& worker, std::size_t count, const std::vector<Rejection>& rejections) {
  auto& [first, end] = batch.to_write.back();
  for (const Rejection& each : rejections) {
    if (each.index >= count || !batch.origins[first + each.index]) continue;
    const ext::Record& record = *std::exchange(batch.origins[first + each.index], nullptr);
    if (each.is_skipped || (worker.plan->preset->driver->skips_tombstones && !batch.items[first + each.index].value))
      batch.skipped.push_back(record.offset);
    else
      refuse_record(batch, worker, record, each.reason);
  }
  for (std::size_t i = first + count; i > first; --i) {
    if (!batch.origins[i - 1]) continue;
    batch.has_accepted = true;
    batch.trailing_refusals.erase(batch.trailing_refusals.begin(),
                                  batch.trailing_refusals.lower_bound(batch.origins[i - 1]->offset));
    break;
  }
  if ((first += count) == end) batch.to_write.pop_back();
}

/// How many refusals directly precede what is still to be written, counted up to the limit.
std::size_t refusals_in_a_row(const SinkBatch& batch) {
  if (batch.refusal_limit == 0) return 0;
  const std::int64_t unwritten = batch.to_write.empty() ? INT64_MAX : batch.items[batch.to_write.back().first].offset;
  std::size_t run = batch.has_accepted ? 0 : batch.refusals_before;
  for (const std::int64_t offset : batch.trailing_refusals) {
    if (offset > unwritten || run >= batch.refusal_limit) break;
    ++run;
  }
  return run;
}

/// Ends the batch before its trailing refusals, if they are too many. They are read again later.
bool cut_before_long_run(SinkBatch& batch) {
  if (batch.refusal_limit == 0 || batch.trailing_refusals.empty() || refusals_in_a_row(batch) < batch.refusal_limit)
    return false;
  batch.next = *batch.trailing_refusals.begin();
  for (const DeadLetter& each : batch.dead)
    if (each.item.offset == batch.next) batch.hold_reason = each.reason;
  std::erase_if(batch.dead, [&](const DeadLetter& each) { return each.item.offset >= batch.next; });
  std::erase_if(batch.skipped, [&](std::int64_t offset) { return offset >= batch.next; });
  for (std::size_t i = batch.answered(); i < batch.origins.size(); ++i) batch.origins[i] = nullptr;
  batch.trailing_refusals.clear();
  batch.to_write.clear();
  return true;
}

std::int64_t first_offset_of(const SinkBatch& batch) {
  for (const SinkBatch::Slice& slice : batch.slices)
    if (!slice.records.empty()) return slice.records.front().offset;
  return batch.next;
}

/// Writes the next range, or divides it.
void write_range(SinkBatch& batch, Worker& worker) {
  const auto [first, end] = batch.to_write.back();
  const auto divide_at = [&batch, begin = first](std::size_t middle) {
    batch.to_write.back().first = middle;
    batch.to_write.emplace_back(begin, middle);
  };
  worker.task.refusal_limit = batch.refusal_limit;
  worker.task.refusals_before = refusals_in_a_row(batch);
  worker.task.topic_id = batch.input.topic.id;
  worker.task.batch_start = first_offset_of(batch);
  try {
    pass_items(batch, worker, end - first, worker.sink->write(std::span(batch.items).subspan(first, end - first)));
  } catch (const CutShort& cut) {
    cut.rejections ? pass_items(batch, worker, cut.end, *cut.rejections) : divide_at(first + cut.end);
  } catch (const Interrupted& interruption) {
    pass_items(batch, worker, interruption.done, interruption.rejections);
    throw;
  } catch (const Refused& refusal) {
    end - first == 1 ? pass_items(batch, worker, 1, {Rejection{0, refusal.what()}}) : divide_at((first + end) / 2);
  }
}

}  // namespace

std::size_t SinkBatch::record_count() const {
  std::size_t count = 0;
  for (const Slice& each : slices) count += each.records.size();
  return count;
}

void SinkBatch::write(Worker& worker) {
  if (!has_items) {
    // A task that starts again may have a lower limit than the run that it finds.
    if (refusal_limit != 0) refusals_before = std::min(refusals_before, refusal_limit - 1);
    take_records(*this, worker);
    divide_by_topic(*this);
    has_items = true;
    decoded.reset();
    std::ranges::reverse(to_write);
  }
  while (!cut_before_long_run(*this) && !to_write.empty()) {
    if (worker.task.is_ending) throw Unavailable("it ends");
    write_range(*this, worker);
  }
  filtered = std::ssize(skipped);
  for (std::size_t i = 0; i < items.size(); ++i)
    if (origins[i]) {
      ++written;
      written_bytes += std::ssize(origins[i]->key) + (items[i].value ? std::ssize(*items[i].value) : 0);
    }
  // Freeing them is work too.
  items = std::vector<Item>();
  origins = std::vector<const ext::Record*>();
  slices.clear();
}

}  // namespace braid::connect
