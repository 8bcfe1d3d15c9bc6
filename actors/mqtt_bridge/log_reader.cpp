// Braid, Apache-2.0.
#include "actors/mqtt_bridge/log_reader.hpp"

#include <algorithm>
#include <set>

#include "actors/routing/mapping.hpp"
#include "codecs/mqtt/topic.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {
namespace {

constexpr std::uint32_t kLogReadBytes = 64 << 10;
constexpr std::size_t kRecordsOfRead = 1000;

/// The header counts only where an MQTT session has written it, since other clients may copy it.
bool has_come_over(std::string_view bridge, const BatchHeader& batch, HeaderReader headers) {
  for (HeaderView each; batch.producer_epoch == kEpochOfMqtt && headers.next(each);)
    if (each.key == header::bridge) return each.value == bridge;
  return false;
}

}  // namespace

std::optional<BridgeLogReader::Message> BridgeLogReader::take_next() {
  while (taken_ < entries_.size() && !entries_[taken_].message.publication) ++taken_;
  finish_skipped();
  if (taken_ < entries_.size()) return entries_[taken_++].message;
  if (!is_reading_) read_next();
  return std::nullopt;
}

void BridgeLogReader::note_finished() {
  if (taken_ != 0) entries_.front().message = {};
  finish_skipped();
}

void BridgeLogReader::finish_skipped() {
  for (; taken_ != 0 && !entries_.front().message.publication; --taken_, entries_.pop_front())
    if (const auto log = logs_.all().find(entries_.front().partition); log != logs_.all().end())
      log->second.forwarded = entries_.front().next;
}

void BridgeLogReader::rewind() {
  ++generation_;
  is_reading_ = false;
  entries_.clear();
  taken_ = 0;
  for (auto& [id, log] : logs_.all()) {
    log.next = log.forwarded;
    log.may_have_more = true;
  }
}

void BridgeLogReader::read_next() {
  auto& all = logs_.all();
  const auto is_due = [](const auto& each) { return each.second.may_have_more && each.second.next >= 0; };
  auto log = std::find_if(all.upper_bound(last_read_), all.end(), is_due);
  if (log == all.end()) log = std::ranges::find_if(all, is_due);
  if (log == all.end()) return;
  is_reading_ = true;
  last_read_ = log->first;
  log->second.may_have_more = false;
  follow_partition(bridge_, services_, log->first, {.from = Offset(log->second.next), .max_bytes = kLogReadBytes}, {},
                   [this, partition = log->first, generation = generation_](const PlainRead& read) {
                     if (generation == generation_) take_read(partition, read);
                   });
}

void BridgeLogReader::take_read(PartitionId partition, const PlainRead& read) {
  const auto found = logs_.all().find(partition);
  // After an error, the next measurement finds that there is more.
  if (found == logs_.all().end() || read.next.value == found->second.next) return finish_reading({});
  const auto entries = std::make_shared<std::vector<Entry>>(entries_of(partition, found->second, read));
  std::set<std::string_view> names;
  FindRetained request;
  for (const Entry& each : *entries)
    if (each.message.publication && names.insert(each.message.publication->topic.view()).second)
      request.names.push_back(each.message.publication->topic);
  request.limit = static_cast<std::uint32_t>(names.size());
  names.empty() ? finish_reading(std::move(*entries)) : find_retained(entries, request);
}

std::vector<BridgeLogReader::Entry> BridgeLogReader::entries_of(PartitionId partition, const BridgedLogs::Log& log,
                                                                const PlainRead& read) {
  std::vector<Entry> entries;
  std::size_t records = 0;
  for (const PlainBatch& batch : read.batches) {
    BatchWalker walker = batch.walk();
    for (RecordView record; walker.next(record);) {
      if (++records > kRecordsOfRead) {
        entries.push_back({partition, record.offset.value});
        return entries;
      }
      const std::string name = services_.routes.name_of(record.key, log.topic->name);
      if (!logs_.is_forwarded_reliably(name) || batch.header.is_history() ||
          has_come_over(logs_.bridge(), batch.header, record.headers))
        continue;
      auto publication = to_publication(Bytes::copy(name), walker, record, 1, 0);
      // An empty message clears a retained one, unless the name still has one.
      const bool clears = publication->payload.empty();
      entries.push_back({partition, record.offset.value + 1, {std::move(publication), clears}});
    }
  }
  entries.push_back({partition, read.next.value});
  return entries;
}

void BridgeLogReader::find_retained(const std::shared_ptr<std::vector<Entry>>& entries, const FindRetained& request) {
  const auto take = [this, entries, request, generation = generation_](const RetainedFound& found) {
    if (generation != generation_) return;
    std::map<std::string_view, std::string_view> retained;
    for (const auto& each : found.messages) retained[each->topic.view()] = each->payload.view();
    for (Entry& each : *entries)
      if (const auto& it = each.message.publication; it && retained.contains(it->topic.view()))
        each.message.is_retained = retained[it->topic.view()] == it->payload.view();
    FindRetained rest = request;
    rest.position = found.position;
    found.more ? find_retained(entries, rest) : finish_reading(std::move(*entries));
  };
  ask(bridge_.caf_actor(), services_.retained, request, take, [this, generation = generation_](const caf::error&) {
    if (generation == generation_) finish_reading({});
  });
}

void BridgeLogReader::finish_reading(std::vector<Entry> entries) {
  is_reading_ = false;
  if (const auto log = entries.empty() ? logs_.all().end() : logs_.all().find(entries.back().partition);
      log != logs_.all().end()) {
    log->second.may_have_more |= log->second.next != entries.back().next;
    log->second.next = entries.back().next;
  }
  std::ranges::move(entries, std::back_inserter(entries_));
  has_messages_();
}

}  // namespace braid::mqtt
