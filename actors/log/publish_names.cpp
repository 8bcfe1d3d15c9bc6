// Braid, Apache-2.0.
#include "actors/log/publish_names.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "model/batch_builder.hpp"
#include "model/batch_walker.hpp"
#include "model/byte_io.hpp"
#include "model/record_batch.hpp"
#include "persistence/journal/shard_log.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

constexpr std::int64_t kMarkMs = 60'000;
constexpr std::uint64_t kMarkNames = 4096;
/// A log is looked up for every nine bytes of partial notes.
constexpr std::uint32_t kReadBytes = 256u << 10;
/// No log ever goes there.
constexpr Offset kNowhere{INT64_MAX};

std::vector<QueueId> take_queues(ByteReader& in) {
  std::vector<QueueId> queues;
  while (in.remaining() >= sizeof(std::uint64_t)) queues.emplace_back(in.u64());
  return queues;
}

/// Leaves those that go further than they did before their entry. Its fate is not the same in all: some are dropped,
/// and behind a failed sync it is written again for one after the other.
void keep_grown(std::vector<QueueId>& queues, const ShardLog& log, ByteReader ends) {
  std::size_t kept = 0;
  for (const QueueId queue : queues)
    if (const Offset end(ends.zigzag64()); !ends.failed() && log.state(queue_partition(queue, 0)).end > end)
      queues[kept++] = queue;
  queues.resize(kept);
}

}  // namespace

PartitionId PublishNames::Logs::of(const ShardLog& log) const {
  return queue_partition(session_queue(log.shard(), 0), priority);
}

PartitionId PublishNames::log_in(const ShardLog& log) {
  return queue_partition(session_queue(log.shard(), 0), 0);
}

std::vector<std::uint64_t> PublishNames::spread(std::span<const std::uint64_t> names, std::span<const QueueId> queues,
                                                std::size_t most) {
  std::vector<std::uint64_t> all;
  for (const std::uint64_t name : names) {
    if (all.size() + 1 + queues.size() > most) break;
    all.push_back(name);
    for (const QueueId queue : queues) all.push_back(at(name, queue.value));
  }
  return all;
}

Errc PublishNames::note(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now, Place message,
                        std::span<const QueueId> queues) {
  if (names.empty()) return Errc::none;
  const Errc refused = log.refusal_to_insist();
  if (refused == Errc::none) write_placed(log, names, now, message, queues);
  return refused;
}

/// The key is the place of the message, and behind it the queues of a partial note. Where each of these ends is in a
/// header. Older versions neither write nor read that: there the place in the first queue stands for all.
void PublishNames::write_placed(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now, Place message,
                                std::span<const QueueId> queues) {
  if (names.empty()) return;
  ByteWriter key(16 + queues.size_bytes());
  key.u64(message.partition.value);
  key.i64(message.offset.value);
  for (const QueueId queue : queues) key.u64(queue.value);
  if (queues.empty()) return write(whole_, log, key.view(), names, names.size(), now);
  ByteWriter ends;
  if (message.offset != kNowhere)
    for (const QueueId queue : queues) ends.zigzag64(log.state(queue_partition(queue, 0)).end.value);
  write(partial_, log, key.view(), names, names.size() * (1 + queues.size()), now, ends.view());
}

void PublishNames::note_later(ShardLog& log, std::uint64_t name) {
  Owed& owed = owed_[log.shard()];
  owed.log = &log;
  // While there is no room nothing is stored under a note, so those that matter are the first.
  if (owed.names.size() < (owed.has_found_no_room ? partial_ : whole_).most_names) owed.names.push_back(name);
}

void PublishNames::write_owed(Timestamp now) {
  std::uint64_t written = 0;
  for (auto at = owed_.begin(); at != owed_.end() && written < whole_.most_names;) {
    Owed& owed = at->second;
    if (owed.log->refusal_to_insist() != Errc::none) {
      owed.has_found_no_room = true;
      ++at;
      continue;
    }
    for (std::size_t from = 0; from < owed.names.size(); from += kMarkNames) {
      const auto some =
          std::span(owed.names).subspan(from, std::min<std::size_t>(kMarkNames, owed.names.size() - from));
      write(whole_, *owed.log, std::nullopt, some, some.size(), now);
    }
    written += owed.names.size();
    at = owed_.erase(at);
  }
}

void PublishNames::write(Logs& logs, ShardLog& log, std::optional<std::string_view> key,
                         std::span<const std::uint64_t> names, std::uint64_t counted, Timestamp now,
                         std::string_view ends) {
  const HeaderView header{"ends", ends};
  BatchBuilder builder;
  builder.add(now, key, std::string_view(reinterpret_cast<const char*>(names.data()), names.size_bytes()),
              std::span(&header, ends.empty() ? 0u : 1u));
  const PartitionId partition = logs.of(log);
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
                                 .durability = Durability::os,
                                 .insists = true},
                                [](Errc) {});
  if (taken != Errc::none) return;  // this node leads no more, and takes no message either
  Noted& noted = logs.shards[log.shard()];
  noted.log = &log;
  noted.names += counted;
  if (noted.marks.empty() || now.value - noted.marks.back().at.value >= kMarkMs ||
      noted.names - noted.marks.back().names >= kMarkNames)
    noted.marks.push_back({now, log.state(partition).end, noted.names});
}

void PublishNames::revoke(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now,
                          std::span<const QueueId> queues) {
  write_placed(log, names, now, Place{whole_.of(log), kNowhere}, queues);
}

void PublishNames::trim(Timestamp now) {
  write_owed(now);
  for (Logs* logs : {&whole_, &partial_})
    for (auto& [shard, noted] : logs->shards) {
      if (logs == &partial_ && owed_.contains(shard)) continue;  // they stand for what is owed
      Offset start{0};
      while (!noted.marks.empty() &&
             (now.value - std::max(noted.marks.front().at, logs->renewed).value > logs->kept_ms ||
              noted.names - noted.marks.front().names > logs->most_names)) {
        start = noted.marks.front().end;
        noted.marks.pop_front();
      }
      if (start.value > 0) noted.log->set_log_start(logs->of(*noted.log), start, [](Errc) {});
    }
  if (now.value - known_since_.value > whole_.kept_ms) known_ = std::vector<std::uint64_t>();
}

void PublishNames::load(ShardLog& log, Timestamp now, Later later,
                        std::function<void(std::vector<std::uint64_t>)> finished) {
  read_on(std::make_shared<Reading>(Reading{log, now, std::move(later), std::move(finished)}), whole_,
          log.state(whole_.of(log)).log_start);
}

void PublishNames::read_on(const std::shared_ptr<Reading>& reading, const Logs& logs, Offset from, int failures) {
  ShardLog& log = reading->log;
  const PartitionId partition = logs.of(log);
  const Offset end = log.state(partition).end;
  if (from >= end)
    return &logs == &whole_ ? read_on(reading, partial_, log.state(partial_.of(log)).log_start) : finish(*reading);
  const ReadRequest request{
      .partition = partition, .from = from, .limit = end, .max_bytes = kReadBytes, .with_base_offsets = true};
  log.read(request, [this, reading, &logs, partition, from, failures](ReadResult read) {
    if (read.error == Errc::storage_failed) {
      if (failures == 1)
        BRAID_LOG_LIMITED(error, "mqtt", {}, "the names of QoS 2 publishes of shard {} cannot be read; trying again",
                          reading->log.shard().value);
      return reading->later([this, reading, &logs, from, failures] { read_on(reading, logs, from, failures + 1); });
    }
    Offset next = from;
    for (std::size_t i = 0; i < read.batches.size(); ++i) {
      take(*reading, read.batches[i], reading->log.state(partition).log_start);
      // Notes that the journal has moved are several in one batch.
      const auto header = read_batch_header(read.batches[i]);
      next = Offset(read.base_offsets[i].value + (header ? header->last_offset_delta : 0) + 1);
    }
    // What is damaged is passed over: these messages may come twice.
    if (next <= from) next = std::max(Offset(from.value + 1), read.readable_from);
    read_on(reading, logs, next);
  });
}

/// All is written anew as one note without a place: other messages will lie there.
void PublishNames::finish(Reading& reading) {
  ShardLog& log = reading.log;
  std::vector<std::uint64_t>& names = reading.names;
  std::size_t kept = 0;
  for (std::size_t i = 0; i < names.size(); ++i)
    if (const auto revoked = reading.revoked.find(names[i]); revoked == reading.revoked.end() || i >= revoked->second)
      names[kept++] = names[i];
  names.resize(kept);
  if (names.size() > whole_.most_names) names.erase(names.begin(), names.end() - std::ptrdiff_t(whole_.most_names));
  const LogState whole = log.state(whole_.of(log)), partial = log.state(partial_.of(log));
  if (!names.empty()) write(whole_, log, std::nullopt, names, names.size(), reading.now);
  if (whole.log_start < whole.end) log.set_log_start(whole_.of(log), whole.end, [](Errc) {});
  if (partial.log_start < partial.end) log.set_log_start(partial_.of(log), partial.end, [](Errc) {});
  reading.finished(std::move(names));
}

void PublishNames::take(Reading& reading, const Bytes& batch, Offset log_start) {
  auto walker = BatchWalker::open(batch, batch.size());
  RecordView record;
  while (walker && walker->next(record)) {
    if (!record.value || record.offset < log_start) continue;
    std::vector<std::uint64_t> names(record.value->size() / sizeof(std::uint64_t));
    std::memcpy(names.data(), record.value->data(), names.size() * sizeof(std::uint64_t));
    if (record.key) {
      ByteReader in(walker->share(*record.key));
      const PartitionId partition(in.u64());
      const Offset offset(in.i64());
      std::vector<QueueId> queues = take_queues(in);
      HeaderView ends;
      const bool has_ends = record.headers.next(ends) && ends.value;
      if (has_ends) keep_grown(queues, reading.log, ByteReader(walker->share(*ends.value)));
      names = spread(names, queues);
      if (offset == kNowhere) {
        for (const std::uint64_t name : names) reading.revoked[name] = reading.names.size();
        continue;
      }
      if (has_ends ? queues.empty() : reading.log.state(partition).end <= offset) continue;
    }
    reading.names.insert(reading.names.end(), names.begin(), names.end());
  }
}

void PublishNames::load_shared(const ShardEpochRef& epoch, ShardLog& log, Timestamp now, Later later,
                               std::function<void(std::vector<std::uint64_t>)> finished) {
  if (const auto first = shared_loads_.extract(log.shard()); first && first.mapped()->epoch == epoch) {
    SharedLoad& begun = *first.mapped();
    return begun.names ? finished(std::move(*begun.names)) : void(begun.second = std::move(finished));
  }
  const auto shared = shared_loads_[log.shard()] = std::make_shared<SharedLoad>(SharedLoad{epoch});
  load(log, now, std::move(later), [shared, finished = std::move(finished)](std::vector<std::uint64_t> names) {
    shared->second ? shared->second(names) : void(shared->names = names);
    finished(std::move(names));
  });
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
