// Braid, Apache-2.0.
//
// What a partition tells those who read it: batches, offsets by time, the ends of epochs, its producers; and the moving
// of its start.
#include <algorithm>

#include "actors/core/inflation.hpp"
#include "actors/core/work_elsewhere.hpp"
#include "actors/log/cold_logs.hpp"
#include "actors/log/partition/epoch_search.hpp"
#include "actors/log/partition/partition.hpp"
#include "actors/log/partition/time_search.hpp"
#include "cluster/shards/loans.hpp"
#include "model/portion.hpp"

namespace braid {

namespace {
/// A log may end without a record: in a gap of batches that were in memory before a start, or in a batch that has none.
/// Its readers get a marker of no producer at the last offset. A batch without records would not do: kafkajs asks for
/// that again and again without a pause, and librdkafka does not commit the offset behind it.
/// It bears the epoch of that batch if that has one, or else `epoch`.
void mark_bare_end(ReadResult& read, Offset end, LeaderEpoch epoch) {
  if (!read.batches.empty()) {
    if (read.batches.back().size() != kBatchHeaderBytes) return;
    const auto last = read_batch_header(read.batches.back());
    if (!last || last->next_offset() != end) return;
    if (last->partition_leader_epoch.value >= 0) epoch = last->partition_leader_epoch;
    read.batches.pop_back();
    read.bytes -= kBatchHeaderBytes;
  }
  Bytes& marker = read.batches.emplace_back(encode_marker({}, Marker::commit, 0, Timestamp{-1}));
  stamp_batch(marker, Offset(end.value - 1), epoch);
  read.bytes += marker.size();
}
}  // namespace

// -- read -------------------------------------------------------------------------------------------------------------

BatchesRead Partition::watermarks(Errc error) const {
  BatchesRead reply;
  reply.error = error;
  reply.high_watermark = high_watermark_;
  reply.last_stable = last_stable();
  reply.log_start = log_start();
  return reply;
}

/// Without a word to this actor the end moves by what one before it had appended when it failed, by a restore, and by
/// another node that leads.
void Partition::catch_up() {
  if (!pending_.empty()) return;
  high_watermark_ = log_.committed_end(placement_.id);
  if (first_unstable_) find_first_unstable();
}

caf::result<BatchesRead> Partition::read(const ReadBatches& request) {
  ++uses_;
  catch_up();
  if (const Errc error = check_epoch(request.current_leader_epoch); error != Errc::none) return watermarks(error);
  if (request.last_read_epoch) return read_after_epoch(request);
  return read_in_range(request);
}

caf::result<BatchesRead> Partition::read_in_range(const ReadBatches& request) {
  if (request.from < log_start() || request.from > log_.state(placement_.id).end)
    return watermarks(Errc::offset_out_of_range);
  if (request.from >= readable_end(request.committed_only)) {
    auto reply = watermarks(Errc::none);
    if (request.park) {
      park(request);
      reply.parked = true;
    }
    return reply;
  }
  auto promise = std::make_shared<ReadPromise<BatchesRead>>(this);
  auto later = promise->later();
  read_journal(request, promise);
  return later;
}

void Partition::read_or_park(const ReadBatches& request, std::shared_ptr<ReadPromise<BatchesRead>> promise) {
  if (has_lost_manifest()) return promise->deliver(watermarks(Errc::not_leader));
  if (request.from < log_start()) return promise->deliver(watermarks(Errc::offset_out_of_range));
  if (request.from < readable_end(request.committed_only)) return read_journal(request, std::move(promise));
  auto reply = watermarks(Errc::none);
  if (request.park) park(request);
  reply.parked = static_cast<bool>(request.park);
  promise->deliver(std::move(reply));
}

void Partition::read_journal(const ReadBatches& request, std::shared_ptr<ReadPromise<BatchesRead>> promise) {
  if (is_read_by_tier(request.from)) return read_cold(request, std::move(promise));
  ++reading_;
  const Offset limit = readable_end(request.committed_only);
  log_.read(
      {.partition = placement_.id,
       .from = request.from,
       .limit = limit,
       .max_bytes = request.max_bytes,
       .at_least_one = request.at_least_one,
       .asker = promise.get()},
      guard([this, promise, request, limit,
             forgotten = request.committed_only ? std::optional(forgettings()) : std::nullopt](ReadResult result) {
        --reading_;
        // A former leader may have dropped its replica, and aborted records would then pass for committed ones.
        if (forgotten && services_.is_replicated() && tenure_ != services_.tenure_of(placement_.shard))
          return promise->deliver(watermarks(Errc::not_leader));
        // What has left the disk meanwhile is still in the log.
        const bool has_moved = result.batches.empty() && is_cold(request.from);
        if (has_moved || has_lost_manifest() || (forgotten && forgotten != forgettings()))
          return read_or_park(request, promise);
        // That nothing fits says nothing of what is there; and a log that was cut meanwhile has no gap for that.
        // A crash may give the offsets of a gap at the end out again, which only a reader with an epoch finds out. But
        // batches behind the limit may be of earlier epochs, and a reader's must not fall.
        if (const Offset end = log_.state(placement_.id).end;
            result.error == Errc::none && (request.at_least_one || !result.batches.empty()) && limit <= end)
          mark_bare_end(result, limit, limit == end ? epoch_ : LeaderEpoch{-1});
        auto reply = watermarks(result.error);
        if (forgotten) reply.aborted = find_aborted(result.batches);
        reply.batches = std::move(result.batches);
        reply.bytes = result.bytes;
        reply.readable_from = result.readable_from;
        promise->deliver(std::move(reply));
      }));
}

caf::result<BatchesRead> Partition::read_after_epoch(const ReadBatches& request) {
  auto promise = std::make_shared<ReadPromise<BatchesRead>>(this);
  auto later = promise->later();
  find_epoch_end(*request.last_read_epoch, log_.state(placement_.id).end,
                 [this, request, promise](Errc error, EpochEnd end) {
                   if (has_lost_manifest()) error = Errc::not_leader;
                   if (error == Errc::none && (end.epoch.value < 0 || request.from < log_start()))
                     error = Errc::offset_out_of_range;
                   if (error != Errc::none) return promise->deliver(watermarks(error));
                   if (end.epoch < *request.last_read_epoch || end.end < request.from) {
                     auto reply = watermarks(Errc::none);
                     reply.diverging = end;
                     return promise->deliver(std::move(reply));
                   }
                   read_or_park(request, promise);
                 });
  return later;
}

void Partition::park(const ReadBatches& request) {
  // A reader at the very end is also woken by the first records of a transaction, which move the high watermark.
  const bool awaits_commit = request.committed_only && request.from < readable_end(false);
  parked_.insert_or_assign(request.park.id(),
                           ParkedReader{request.park, request.token, request.from, awaits_commit, loop().now_ms()});
  if (parked_.size() > parked_before_next_look_) forget_ended_readers();
}

/// One that ends before it has heard that it is parked sends no Unpark. Its handle keeps it, and all that it is counted
/// as, until the next record comes, which may be never.
void Partition::forget_ended_readers() {
  std::erase_if(parked_, [](const auto& it) {
    return caf::actor_cast<caf::abstract_actor*>(it.second.target)->getf(caf::abstract_actor::is_cleaned_up_flag);
  });
  parked_before_next_look_ = 2 * parked_.size();
}

void Partition::wake_readers() {
  for (auto at = parked_.begin(); at != parked_.end();) {
    if (at->second.from < readable_end(at->second.committed_only)) {
      send(at->second.target, Wake{at->second.token});
      at = parked_.erase(at);
    } else {
      ++at;
    }
  }
}

// -- offsets ----------------------------------------------------------------------------------------------------------

caf::result<OffsetFound> Partition::find(const FindOffset& request) {
  ++uses_;
  catch_up();
  OffsetFound found;
  found.error = check_epoch(request.current_leader_epoch);
  if (found.error != Errc::none) return found;
  switch (request.timestamp) {
    case kLatestTimestamp:
      found.leader_epoch = epoch_;
      found.offset = high_watermark_;
      found.last_stable = last_stable();
      return found;
    case kEarliestTimestamp:
      return find_earliest(log_start());
    case kEarliestLocalTimestamp:
      return find_earliest(std::max(local_start(), log_start()));
    case kLatestTieredTimestamp:
    case kEarliestPendingUploadTimestamp:
      return find_tier_border(request.timestamp);
    case kMaxTimestamp:
      return find_max_timestamp();
    default:
      break;
  }
  auto promise = std::make_shared<ReadPromise<OffsetFound>>(this);
  auto later = promise->later();
  find_by_time(promise, log_start(), Timestamp{request.timestamp});
  return later;
}

caf::result<OffsetFound> Partition::find_max_timestamp() {
  const auto base = log_.batch_of_max_timestamp(placement_.id);
  const Timestamp cold = is_cold(log_start()) ? services_.cold->max_timestamp(placement_.id) : Timestamp{-1};
  const bool is_in_store = cold.value >= 0 && cold >= log_.state(placement_.id).max_timestamp;
  if (!is_in_store && (!base || *base >= high_watermark_)) return OffsetFound{};
  auto promise = std::make_shared<ReadPromise<OffsetFound>>(this);
  auto later = promise->later();
  is_in_store ? find_by_time(promise, log_start(), cold) : find_in_batch(promise, *base, kMaxTimestamp);
  return later;
}

void Partition::find_by_time(std::shared_ptr<ReadPromise<OffsetFound>> promise, Offset from, Timestamp at) {
  ++reading_;
  find_batch_by_time(from, at, guard([this, promise, at](Errc error, std::optional<Offset> base) {
                       --reading_;
                       if (error == Errc::none && base && *base < high_watermark_)
                         return find_in_batch(promise, *base, at.value);
                       OffsetFound none;
                       none.error = error;
                       promise->deliver(none);
                     }));
}

void Partition::find_in_batch(std::shared_ptr<ReadPromise<OffsetFound>> promise, Offset base, std::int64_t at) {
  ++reading_;
  // The log may begin inside the batch. What is before that cannot be read, and the batch comes whole all the same.
  const ReadRequest first{.partition = placement_.id,
                          .from = std::max(base, log_start()),
                          .limit = high_watermark_,
                          .max_bytes = 1,
                          .asker = promise.get()};
  const auto answer = [this, promise, at, from = first.from](const TimeFound& searched) {
    --reading_;
    if (searched.go_on_from) return find_by_time(promise, *searched.go_on_from, Timestamp{at});
    OffsetFound found = searched.found;
    // No later try would get nearer. What becomes of a batch that cannot be opened is for its reader to say.
    if (found.error == Errc::damaged && at != kMaxTimestamp) found = {.offset = from, .timestamp = Timestamp{at}};
    found.last_stable = last_stable();
    promise->deliver(found);
  };
  read_anywhere(first, guard([this, answer, at](ReadResult result) {
                  if (result.error != Errc::none || result.batches.empty()) return answer({{result.error}, {}});
                  const TimeSearch search{at, log_start(), max_inflated_bytes(topic_->settings, services_.budget)};
                  Bytes batch = std::move(result.batches.front());
                  const auto header = read_batch_header(batch);
                  if (batch.size() <= inflated_here_bytes && header && header->compression() == Compression::none)
                    return answer(search_by_time(batch, search));
                  const auto searched = std::make_shared<TimeFound>();
                  searched->found.error = Errc::overloaded;  // unless there is memory for it
                  const auto then = [searched, answer] { answer(*searched); };
                  work_elsewhere(
                      this, [searched, batch, search] { *searched = search_by_time(batch, search); }, then, then);
                }));
}

/// The first record's epoch goes with its offset, so that a consumer that begins there knows what it has read.
caf::result<OffsetFound> Partition::find_earliest(Offset start) {
  OffsetFound found;
  found.offset = start;
  if (is_cold(start)) return found;  // its epoch is not worth waiting for a store
  found.leader_epoch = epoch_;
  if (found.offset >= high_watermark_) return found;
  auto promise = std::make_shared<ReadPromise<OffsetFound>>(this);
  auto later = promise->later();
  ++reading_;
  log_.read({.partition = placement_.id,
             .from = found.offset,
             .limit = high_watermark_,
             .max_bytes = 1,
             .asker = promise.get()},
            guard([this, promise, found](const ReadResult& result) mutable {
              --reading_;
              // The offset is right whatever became of the batch behind it.
              if (result.error == Errc::none && !result.batches.empty())
                if (const auto header = read_batch_header(result.batches.front()))
                  found.leader_epoch = header->partition_leader_epoch;
              promise->deliver(found);
            }));
  return later;
}

// -- epochs -----------------------------------------------------------------------------------------------------------

void Partition::find_epoch_end(LeaderEpoch epoch, Offset limit, std::function<void(Errc, EpochEnd)> found) {
  if (epoch.value < 0 || epoch > epoch_) return found(Errc::none, {});
  if (epoch == epoch_) return found(Errc::none, {epoch, limit});
  ++reading_;
  find_epoch_boundary(
      log_, placement_.id, local_start(), limit, epoch,
      guard([this, epoch, limit, found = std::move(found)](const EpochBoundary& boundary) {
        --reading_;
        if (boundary.error != Errc::none) return found(boundary.error, {});
        // Where no record is that old, nothing before the log's start is known to be of another epoch.
        found(Errc::none, {boundary.last.value < 0 ? epoch : boundary.last, boundary.next_from.value_or(limit)});
      }));
}

caf::result<EpochEndFound> Partition::epoch_end(const FindEpochEnd& request) {
  ++uses_;
  catch_up();
  if (const Errc error = check_epoch(request.current_leader_epoch); error != Errc::none)
    return EpochEndFound{error, {}};
  auto promise = std::make_shared<Promise<EpochEndFound>>(this);
  auto later = promise->later();
  find_epoch_end(request.epoch, high_watermark_, [promise](Errc error, EpochEnd end) {
    promise->deliver({error, end});
  });
  return later;
}

struct Partition::Describing {
  Promise<ProducersDescribed> promise;
  ProducersDescribed described = {};
  ProducerId next{0};
};

caf::result<ProducersDescribed> Partition::describe_producers() {
  ++uses_;
  ++reading_;
  const auto work = std::make_shared<Describing>(Describing{Promise<ProducersDescribed>(this)});
  auto later = work->promise.later();
  work->described.producers.reserve(log_.producers(placement_.id).all().size());
  describe_some_producers(work);
  return later;
}

/// Each is as its slice finds it.
void Partition::describe_some_producers(const std::shared_ptr<Describing>& work) {
  if (log_.transactions(placement_.id)) {  // or its log has been dropped meanwhile
    const ProducerStates& producers = log_.producers(placement_.id);
    std::size_t left = portion(ProducerStates::kSlice);
    for (auto at = producers.all().lower_bound(work->next); at != producers.all().end(); ++at, --left) {
      const auto& [id, producer] = *at;
      work->next = id;
      if (left == 0) return loop().post(guard([this, work] { describe_some_producers(work); }));
      ProducerDescription description{id, producer.epoch, -1, producer.last_used};
      description.transaction_from = producers.transactions().open_from(id).value_or(Offset{-1});
      if (producer.count > 0) description.last_sequence = producer.batches[producer.count - 1u].last_sequence;
      if (producer.count > 0) description.last_timestamp = producer.batches[producer.count - 1u].timestamp;
      work->described.producers.push_back(description);
    }
  }
  --reading_;
  work->promise.deliver(std::move(work->described));
}

caf::result<RecordsDeleted> Partition::delete_records(const DeleteRecords& request) {
  ++uses_;
  if (has_lost_manifest()) return RecordsDeleted{Errc::not_leader, Offset{-1}};
  const Offset before = request.before.value == -1 ? high_watermark_ : request.before;
  if (before > high_watermark_ || before.value < 0) return RecordsDeleted{Errc::offset_out_of_range, Offset{-1}};
  const bool is_cold = services_.cold && services_.cold->has(placement_.id);
  if (before.value == 0) return RecordsDeleted{Errc::none, log_start()};
  auto promise = std::make_shared<Promise<RecordsDeleted>>(this);
  ++reading_;
  auto later = promise->later();
  // Also where the start is there already: the request that has moved it may not be durable yet.
  const AppendDone deleted = guard([this, promise](Errc result) {
    --reading_;
    promise->deliver(RecordsDeleted{result, log_start()});
  });
  if (is_cold) {
    services_.cold->delete_before(placement_.id, before, deleted);
    return later;
  }
  const Errc taken = log_.set_log_start(placement_.id, std::max(before, log_start()), deleted);
  if (taken != Errc::none) {
    --reading_;
    promise->deliver(RecordsDeleted{taken, Offset{-1}});
  }
  return later;
}

}  // namespace braid
