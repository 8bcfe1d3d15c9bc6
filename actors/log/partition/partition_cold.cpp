// Braid, Apache-2.0.
//
// What object stores mean to a partition (cold_logs.hpp): reads from before its local start, or of references.
#include "actors/log/cold_logs.hpp"
#include "actors/log/partition/partition.hpp"

namespace braid {

namespace {
/// A reader may wait for other partitions too, which a slow store must not hold up: it is parked then, as if there
/// were nothing yet. Who cannot be parked is told to try again, but later.
constexpr std::int64_t kParkColdReadMs = 100, kFailColdReadMs = 10000;
}  // namespace

Offset Partition::log_start_from(Offset local) const {
  return std::min(topic_->internal || !services_.cold ? local : services_.cold->log_start(placement_.id, local),
                  high_watermark_);
}

bool Partition::has_lost_manifest() const {
  return services_.cold && !topic_->internal && services_.is_replicated() &&
         (tenure_ != services_.tenure_of(placement_.shard) || !services_.has_partitions_of(placement_.shard));
}

bool Partition::is_cold(Offset offset) const {
  return services_.cold && offset < local_start() && services_.cold->has(placement_.id);
}

bool Partition::is_read_by_tier(Offset offset) const {
  return services_.cold && (is_cold(offset) || services_.cold->has_references(placement_.id));
}

void Partition::read_cold(const ReadBatches& request, std::shared_ptr<ReadPromise<BatchesRead>> promise) {
  const auto is_answered = std::make_shared<bool>(false);
  const auto put_off = [this, request, promise, is_answered] {
    if (std::exchange(*is_answered, true)) return;
    BatchesRead reply = watermarks(request.park ? Errc::none : Errc::storage_failed);
    reply.readable_from = request.from;
    reply.parked = static_cast<bool>(request.park);
    if (request.park) park(request);
    promise->deliver(std::move(reply));
  };
  ++reading_;
  services_.cold->read({.partition = placement_.id,
                        .from = request.from,
                        .limit = readable_end(request.committed_only),
                        .max_bytes = request.max_bytes,
                        .at_least_one = request.at_least_one,
                        .asker = promise.get()},
                       guard([this, asked = request, promise, is_answered, put_off](ColdBatches got) mutable {
                         --reading_;
                         if (got.error != Errc::none) put_off();
                         if (std::exchange(*is_answered, true)) return wake_readers();
                         if (got.go_on_from) {
                           asked.from = *got.go_on_from;
                           return read_or_park(asked, promise);
                         }
                         BatchesRead reply = watermarks(Errc::none);
                         reply.bytes = got.batches.size();
                         reply.is_cold = is_cold(asked.from);
                         if (reply.bytes > 0) reply.batches.push_back(std::move(got.batches));
                         if (asked.committed_only) reply.aborted = std::move(got.aborted);
                         promise->deliver(std::move(reply));
                       }));
  // Who asks for one batch only wants its time, and of many partitions in a row.
  const bool is_patient = !request.park && request.max_bytes > 1;
  if (!*is_answered) loop().after(is_patient ? kFailColdReadMs : kParkColdReadMs, guard(put_off));
}

void Partition::read_anywhere(const ReadRequest& request, std::function<void(ReadResult)> reply) {
  if (has_lost_manifest()) {
    ReadResult refused;
    refused.error = Errc::not_leader;
    return reply(std::move(refused));
  }
  if (!is_read_by_tier(request.from)) return log_.read(request, std::move(reply));
  services_.cold->read(request, guard([this, asked = request, reply](ColdBatches got) mutable {
                         if (got.go_on_from) return asked.from = *got.go_on_from, read_anywhere(asked, reply);
                         ReadResult result;
                         result.error = got.error;
                         if (!got.batches.empty()) result.batches.push_back(std::move(got.batches));
                         reply(std::move(result));
                       }));
}

void Partition::find_batch_by_time(Offset from, Timestamp at, std::function<void(Errc, std::optional<Offset>)> reply) {
  if (has_lost_manifest()) return reply(Errc::not_leader, std::nullopt);
  if (!is_cold(from)) return log_.batch_for_timestamp(placement_.id, from, at, std::move(reply));
  services_.cold->batch_for_timestamp(
      placement_.id, from, at,
      guard([this, at, reply, searched = local_start()](Errc error, std::optional<Offset> base) {
        error != Errc::none || base ? reply(error, base) : find_batch_by_time(searched, at, reply);
      }));
}

OffsetFound Partition::find_tier_border(std::int64_t which) const {
  OffsetFound found;
  const auto end = services_.cold && !topic_->internal ? services_.cold->tiered_end(placement_.id) : std::nullopt;
  if (end) found.offset = which == kLatestTieredTimestamp ? Offset(end->value - 1) : std::max(*end, log_start());
  return found;
}

}  // namespace braid
