// Braid, Apache-2.0.
#include "connect/runtime/sink_batch.hpp"

#include <algorithm>

#include "codecs/mqtt/topic.hpp"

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

void take_record(SinkBatch& batch, const Worker& worker, const ext::Record& record, const ext::Decoded& decoded) {
  std::optional<Item> item = item_for(batch, *worker.plan, record);
  try {
    if (item && decoded.is == ext::Decoded::Is::failed) throw Refused(decoded.text);
    if (item && decoded.is == ext::Decoded::Is::json) item->value = decoded.text;
    if (!item || !worker.shape(*item)) return void(++batch.filtered);
  } catch (const Refused& refusal) {
    return batch.dead.push_back({*item_for(batch, *worker.plan, record), worker.harmless(refusal.what())});
  }
  batch.items.push_back(std::move(*item));
  batch.origins.push_back(&record);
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
  for (const Rejection& each : rejections)
    if (each.index < count && batch.origins[first + each.index])
      batch.dead.push_back({*item_for(batch, *worker.plan, *std::exchange(batch.origins[first + each.index], nullptr)),
                            worker.harmless(each.reason)});
  if ((first += count) == end) batch.to_write.pop_back();
}

}  // namespace

void SinkBatch::write(Worker& worker) {
  if (!has_items) {
    std::size_t place = 0;
    for (const Slice& slice : slices)
      for (const ext::Record& record : slice.records) {
        if (place++ < taken) continue;
        take_record(*this, worker, record, decoded.empty() ? ext::Decoded() : decoded[taken]);
        ++taken;
      }
    divide_by_topic(*this);
    has_items = true;
    decoded = std::vector<ext::Decoded>();
    std::ranges::reverse(to_write);
  }
  while (!to_write.empty()) {
    if (worker.task.is_ending) throw Unavailable("it ends");
    const auto [first, end] = to_write.back();
    try {
      pass_items(*this, worker, end - first, worker.sink->write(std::span(items).subspan(first, end - first)));
    } catch (const Interrupted& interruption) {
      pass_items(*this, worker, interruption.done, interruption.rejections);
      throw;
    } catch (const Refused& refusal) {
      if (end - first == 1) {
        pass_items(*this, worker, 1, {Rejection{0, refusal.what()}});
        continue;
      }
      to_write.back().first = (first + end) / 2;
      to_write.emplace_back(first, (first + end) / 2);
    }
  }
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
