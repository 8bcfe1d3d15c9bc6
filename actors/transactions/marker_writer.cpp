// Braid, Apache-2.0.
#include "actors/transactions/marker_writer.hpp"

#include "actors/groups/coordinator_of.hpp"
#include "actors/groups/group_calls.hpp"
#include "model/internal_topics.hpp"

namespace braid {

template <class Reply, class Request>
void MarkerWriter::ask_group(ShardId shard, Request request, const std::function<void(Reply*)>& done) {
  constexpr calls::Patience kPatience{5000};
  if (services_.is_replicated() || calls::encodes_local_calls())
    return calls::call_group<Reply>(&owner_, services_, {.shard = shard, .sender = epoch_},
                                    calls::PendingOffsetsCall{std::move(request)}, kPatience, done);
  ask(
      owner_.caf_actor(), groups_.at(services_.loop_of(shard)), std::move(request),
      [done](Reply& reply) { done(&reply); }, [done](const caf::error&) { done(nullptr); });
}

void MarkerWriter::commit_pending(CommitOffsets request, const std::function<void(OffsetsCommitted*)>& done) {
  const auto shard = find_coordinator_shard(services_, kOffsetsTopic, request.group);
  shard ? ask_group<OffsetsCommitted>(*shard, std::move(request), done) : done(nullptr);
}

void MarkerWriter::write(const MarkerRef& marker, const std::function<void(Errc)>& marked) {
  const Topic& topic = *marker->topic;
  const PartitionPlacement* partition = topic.partition(PartitionIndex{marker->partition});
  if (!partition) return marked(Errc::unknown_partition);
  if (topic.name == kOffsetsTopic)
    return ask_group<GroupError>(
        partition->shard, EndPendingOffsets{PartitionIndex{marker->partition}, marker->producer.id, marker->marker},
        [marked](const GroupError* ended) {
          marked(!ended ? Errc::not_leader : ended->error == kafka::ErrorCode::none ? Errc::none : Errc::overloaded);
        });
  if (marker->marker == Marker::abort ||
      (services_.interested_loops(topic).empty() && !services_.is_wanted_elsewhere(topic)))
    marker->unpublished = Offset{-1};
  publish_committed(marker, partition->id, [this, marker, id = partition->id, marked](Errc error) {
    if (error != Errc::none) return marked(error);
    const LeaderEpoch epoch = epoch_ ? epoch_->epoch : services_.first_epoch;
    AppendBatch append;
    append.batch = encode_marker(marker->producer, marker->marker, epoch.value,
                                 marker->time.value_or(services_.loop.wall_clock()));
    append.internal = true;
    append.trusted = marker->is_decided;
    append.durability = durability_in(*marker->topic);
    append.sender = epoch_;
    services_.partitions.request(&owner_, id, std::move(append),
                                 [marked](const Appended& appended) { marked(appended.error); });
  });
}

void MarkerWriter::publish_committed(const MarkerRef& marker, PartitionId partition,
                                     const std::function<void(Errc)>& published) {
  if (marker->unpublished.value < 0) return published(Errc::none);
  services_.partitions.request(&owner_, partition, PublishCommitted{marker->producer.id, marker->unpublished, epoch_},
                               [this, marker, partition, published](const Appended& part) {
                                 if (part.error != Errc::none) return published(part.error);
                                 marker->unpublished = part.base_offset;
                                 publish_committed(marker, partition, published);
                               });
}

Durability MarkerWriter::durability() const {
  const bool syncs = services_.settings.kafka_protocol.transaction_durability == DiskDurability::sync;
  return syncs ? Durability::sync : Durability::os;
}

/// No less than the state's. A batch that a power cut takes after "prepare" would leave half a transaction committed,
/// and a marker that it takes after "complete" would never be written again.
std::optional<Durability> MarkerWriter::durability_in(const Topic& topic) const {
  return topic.settings.durability == Durability::os ? std::optional(durability()) : std::nullopt;
}

}  // namespace braid
