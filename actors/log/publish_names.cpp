// Braid, Apache-2.0.
#include "actors/log/publish_names.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "model/batch_builder.hpp"
#include "model/batch_walker.hpp"
#include "model/byte_io.hpp"
#include "model/record_batch.hpp"
#include "persistence/queue/types.hpp"

namespace braid {
namespace {

constexpr std::int64_t kMarkMs = 60'000;
constexpr std::uint64_t kMarkNames = 4096;
constexpr int kReadTries = 10;
/// No log ever goes there.
constexpr Offset kNowhere{INT64_MAX};

/// Beside the queues of the shard's sessions, whose numbers begin at 1.
PartitionId names_partition(ShardId shard) {
  return queue_partition(session_queue(shard, 0), 0);
}

void read_patiently(ShardLog& log, const ReadRequest& request, int tries, const std::function<void(ReadResult)>& done) {
  log.read(request, [=, &log](ReadResult read) {
    read.error == Errc::storage_failed&& tries > 1 ? read_patiently(log, request, tries - 1, done)
                                                   : done(std::move(read));
  });
}

}  // namespace

void PublishNames::note(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now,
                        std::optional<Place> message) {
  if (names.empty()) return;
  ByteWriter place(16);
  if (message) {
    place.u64(message->partition.value);
    place.i64(message->offset.value);
  }
  const Bytes key = place.finish();
  BatchBuilder builder;
  builder.add(now, message ? std::optional(key.view()) : std::nullopt,
              std::string_view(reinterpret_cast<const char*>(names.data()), names.size_bytes()));
  const PartitionId partition = names_partition(log.shard());
  const Offset end = log.state(partition).end;
  Bytes batch = builder.finish();
  stamp_batch(batch, end, LeaderEpoch(0));
  // With the message behind it, it is as durable as that.
  const Errc taken = log.append({.partition = partition,
                                 .batch = std::move(batch),
                                 .base_offset = end,
                                 .last_offset = end,
                                 .max_timestamp = now,
                                 .arrived = now,
                                 .durability = Durability::os},
                                [](Errc) {});
  if (taken != Errc::none) return;
  Noted& noted = noted_[log.shard()];
  noted.log = &log;
  noted.names += names.size();
  mark(noted, now);
}

void PublishNames::revoke(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now) {
  note(log, names, now, Place{names_partition(log.shard()), kNowhere});
}

void PublishNames::mark(Noted& noted, Timestamp now) {
  if (!noted.marks.empty() && now.value - noted.marks.back().at.value < kMarkMs &&
      noted.names - noted.marks.back().names < kMarkNames)
    return;
  noted.marks.push_back({now, noted.log->state(names_partition(noted.log->shard())).end, noted.names});
}

void PublishNames::trim(Timestamp now) {
  for (auto& [shard, noted] : noted_) {
    Offset start{0};
    while (!noted.marks.empty() && (now.value - noted.marks.front().at.value > kKeptMs ||
                                    noted.names - noted.marks.front().names > kMostNames)) {
      start = noted.marks.front().end;
      noted.marks.pop_front();
    }
    if (start.value > 0) noted.log->set_log_start(names_partition(shard), start, [](Errc) {});
  }
  if (now.value - known_since_.value > kKeptMs) known_ = std::vector<std::uint64_t>();
}

void PublishNames::load(ShardLog& log, Timestamp now, std::function<void(std::vector<std::uint64_t>)> finished) {
  const LogState state = log.state(names_partition(log.shard()));
  if (state.log_start == state.end) return finished({});
  read_on(std::make_shared<Reading>(Reading{log, now, std::move(finished)}), state.log_start);
}

void PublishNames::read_on(const std::shared_ptr<Reading>& reading, Offset from) {
  ShardLog& log = reading->log;
  const PartitionId partition = names_partition(log.shard());
  const Offset end = log.state(partition).end;
  if (from >= end) {
    // Written anew without places: other messages will lie there.
    if (reading->names.size() > kMostNames)
      reading->names.erase(reading->names.begin(), reading->names.end() - kMostNames);
    note(log, reading->names, reading->now);
    log.set_log_start(partition, end, [](Errc) {});
    return reading->finished(std::move(reading->names));
  }
  read_patiently(log, {.partition = partition, .from = from, .limit = end, .with_base_offsets = true}, kReadTries,
                 [this, reading, from](ReadResult read) {
                   Offset next = from;
                   for (std::size_t i = 0; i < read.batches.size(); ++i) {
                     take(*reading, read.batches[i]);
                     // Notes that the journal has moved are several in one batch.
                     const auto header = read_batch_header(read.batches[i]);
                     next = Offset(read.base_offsets[i].value + (header ? header->last_offset_delta : 0) + 1);
                   }
                   // What cannot be read any more is passed over: these messages may come twice.
                   if (next <= from) next = std::max(Offset(from.value + 1), read.readable_from);
                   read_on(reading, next);
                 });
}

void PublishNames::take(Reading& reading, const Bytes& batch) {
  auto walker = BatchWalker::open(batch, batch.size());
  RecordView record;
  const Offset start = reading.log.state(names_partition(reading.log.shard())).log_start;
  while (walker && walker->next(record)) {
    if (!record.value || record.offset < start) continue;
    std::vector<std::uint64_t> names(record.value->size() / sizeof(std::uint64_t));
    std::memcpy(names.data(), record.value->data(), names.size() * sizeof(std::uint64_t));
    if (record.key) {
      ByteReader in(walker->share(*record.key));
      const PartitionId partition(in.u64());
      const Offset offset(in.i64());
      if (offset == kNowhere)
        std::erase_if(reading.names,
                      [&](std::uint64_t name) { return std::find(names.begin(), names.end(), name) != names.end(); });
      if (reading.log.state(partition).end <= offset) continue;
    }
    reading.names.insert(reading.names.end(), names.begin(), names.end());
  }
}

void PublishNames::know(std::span<const std::uint64_t> names, Timestamp now) {
  const auto added = known_.insert(known_.end(), names.begin(), names.end());
  std::sort(added, known_.end());
  std::inplace_merge(known_.begin(), added, known_.end());
  known_.erase(std::unique(known_.begin(), known_.end()), known_.end());
  known_since_ = now;
}

bool PublishNames::has(std::uint64_t name) const {
  return std::binary_search(known_.begin(), known_.end(), name);
}

}  // namespace braid
