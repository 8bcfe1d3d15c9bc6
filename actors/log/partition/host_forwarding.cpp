// Braid, Apache-2.0.
//
// What MQTT and AMQP publish to a shard that is kept apart goes to its borrower. To bring the shard home may take an
// hour, and the bridge, wills and delayed messages of all other topics would wait with it.
//
// Such a partition is never opened here: its requests stay among those that wait, in their order, and one call at a
// time takes the first of them. The first that a borrower cannot do claims the shard.
#include "actors/log/partition/host.hpp"
#include "cluster/shards/loans.hpp"
#include "model/portion.hpp"
#include "model/record_batch.hpp"

namespace braid {
namespace {

constexpr std::size_t kForwardedBytes = 1 << 20, kForwardedAtOnce = 32;
constexpr std::int64_t kForwardAgainMs = 50;

/// The names of QoS 2 messages, and transactions, are the data node's.
bool needs_no_resident(const PartitionClient::Waiting& waiting) {
  const AppendBatch* it = waiting.append.get();
  if (!it || !it->trusted || it->internal || it->durability || !it->once.names.empty()) return false;
  const auto header = peek_batch_header(it->batch.span());
  return header && !header->has_producer();
}

/// No client of MQTT repeats a publish that was refused, and one of QoS 1 may come twice.
bool is_to_be_repeated(const AppendBatch& append, Errc outcome) {
  const auto is_at_least_once = [](std::uint8_t flags) { return (flags & PublishFlags::qos_mask) == 1; };
  return outcome == Errc::not_leader || outcome == Errc::shutting_down ||
         (outcome == Errc::unknown_outcome && std::ranges::all_of(append.publish_flags.span(), is_at_least_once));
}

}  // namespace

bool PartitionHostActor::may_forward(const PartitionPlace& place) const {
  const PartitionPlacement& partition = *place.topic->partition(place.index);
  return services_.loans->set_of(partition.shard) && services_.has_residents &&
         !services_.lending.is_bound(*place.topic) && !services_.lending.is_withheld(partition) &&
         needs_no_resident(services_.partitions.waiting(partition.id).front());
}

void PartitionHostActor::forward(const PartitionPlace& place) {
  await([this, place] {
    const PartitionPlacement& partition = *place.topic->partition(place.index);
    const auto borrower = services_.loans->of(partition.shard).borrower;
    if (forwarding_[borrower] >= kForwardedAtOnce) return false;
    cluster::RemoteCall call{cluster::RemoteCall::Kind::append, {partition.id}};
    std::size_t bytes = 0;
    for (const PartitionClient::Waiting& each : services_.partitions.waiting(partition.id)) {
      if (!needs_no_resident(each) || bytes >= kForwardedBytes || call.batches.size() == portion(call.most_batches))
        break;
      bytes += call.batches.emplace_back(each.append->batch).size();
    }
    ++forwarding_[borrower];
    call_leader(this, services_, {partition.shard, std::move(call)}, [=, this](const cluster::RemoteReply& reply) {
      --forwarding_[borrower];
      look_at_awaited();  // before this partition's next call
      forwarded(place, reply.outcomes);
    });
    return true;
  });
}

void PartitionHostActor::forwarded(const PartitionPlace& place, const std::vector<Errc>& told) {
  const PartitionId partition = place.topic->partition(place.index)->id;
  const auto& waiting = services_.partitions.waiting(partition);
  const auto has_time = [&](std::size_t i) {
    return loop().now_ms() < waiting[i].since_ms + Lending::kAwaitHomecomingMs;
  };
  std::vector<std::optional<Errc>> outcomes(told.begin(), told.end());
  // Only behind the last that is stored, so that none overtakes another.
  for (std::size_t i = told.size(); i-- > 0 && told[i] != Errc::none;)
    if (has_time(i) && is_to_be_repeated(*waiting[i].append, told[i])) outcomes[i].reset();
  // Else a backlog for a shard without a leader would be refused at one call's worth in three seconds.
  for (std::size_t i = told.size();
       told.back() != Errc::none && i < waiting.size() && waiting[i].append && !has_time(i); ++i)
    outcomes.emplace_back(Errc::not_leader);
  for (std::size_t i = 0; i < outcomes.size(); ++i)
    if (const AppendBatch& it = *waiting[i].append; outcomes[i] == Errc::none && it.retained.waiter)
      tell_from_outside(services_.batch_retainer,
                        Retain{{place.topic, it.batch, it.publish_flags, it.publisher}, it.retained});
  if (!services_.partitions.settle(partition, outcomes)) return;
  if (outcomes.front()) return ask_owner(services_.partitions, {partition});
  loop().after(kForwardAgainMs, guard([=, this] { ask_owner(services_.partitions, {partition}); }));
}

}  // namespace braid
