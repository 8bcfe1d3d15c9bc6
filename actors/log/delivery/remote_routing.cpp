// Braid, Apache-2.0.
#include "actors/log/delivery/remote_routing.hpp"

#include "actors/log/delivery/destinations.hpp"
#include "actors/log/delivery/may_answer.hpp"
#include "actors/log/health/node_health.hpp"
#include "model/portion.hpp"

namespace braid::delivery {
namespace {

constexpr std::size_t kRoundBytes = 1u << 20, kRoundBatches = 256;
constexpr std::int64_t kWatchRoundMs = 100, kFirstPauseMs = 10, kShortestCallMs = 1000;
/// A call gets time for a link of this speed, so that a large batch is not sent again while it is on its way.
constexpr std::size_t kSlowLinkBytesPerMs = 1000;

}  // namespace

RemoteRouting::RemoteRouting(PinnedBase& owner, LogServices& services, const TopicRef& topic,
                             PartitionPlacement partition, Callbacks callbacks)
    : owner_(owner),
      services_(services),
      topic_(topic),
      partition_(partition),
      callbacks_(std::move(callbacks)),
      memory_(services.budget, true) {}

bool RemoteRouting::is_unwanted(LogServices& services, const Topic& topic, const AppendBatch& stored) {
  const auto& snapshot = services.cluster_interest.leased_snapshot();
  const auto wanted = snapshot ? find_owners(*snapshot, services.routes, topic, stored) : std::nullopt;
  return wanted && wanted->empty();
}

bool RemoteRouting::is_late() const {
  return !batches_.empty() && is_late(batches_.front());
}

bool RemoteRouting::is_late(const Batch& batch) const {
  return owner_.loop().now_ms() - batch.since_ms >=
         (services_.health->is_stopping() ? kLateWhileStoppingMs : kLateAfterMs);
}

void RemoteRouting::add(std::uint64_t token, const AppendBatch& stored, Offset offset) {
  memory_.set(memory_.bytes() + stored.batch.size());
  batches_.push_back({token, stored, offset, owner_.loop().now_ms()});
  if (!watch_.running()) watch_ = owner_.after(kWatchRoundMs, [this] { watch(); });
  if (batches_.size() > 1) return;
  // The other batches of this commit are added before the round begins.
  owner_.loop().post(owner_.guard([this] { begin_round(); }));
}

void RemoteRouting::begin_round() {
  if (in_round_ != 0 || batches_.empty()) return;
  next_round_.cancel();
  const std::shared_ptr<const interest::Snapshot> snapshot = services_.cluster_interest.leased_snapshot();
  for (std::size_t bytes = 0;
       snapshot && in_round_ < std::min(batches_.size(), portion(kRoundBatches)) && bytes < portion(kRoundBytes, 1024);
       ++in_round_) {
    Batch& batch = batches_[in_round_];
    const auto wanted = find_owners(*snapshot, services_.routes, *topic_, batch.stored);
    if (!wanted) break;
    bytes += batch.stored.batch.size();
    batch.missing = 0;
    for (const interest::Owner owner : *wanted) {
      if (batch.done.contains(owner)) continue;
      ++batch.missing;
      // One call for each node keeps the order.
      const interest::Destination to = snapshot->destination_of(owner);
      auto sent = std::ranges::find(calls_, to.node, &Sent::to);
      if (sent == calls_.end()) sent = calls_.insert(sent, {to.node});
      sent->destinations.emplace(owner, to);
      sent->owners[in_round_].push_back(owner);
    }
  }
  if (calls_.empty()) return end_round();
  for (std::size_t call = 0; call < calls_.size(); ++call) send(call);
}

void RemoteRouting::send(std::size_t call) {
  const Sent& sent = calls_[call];
  calls::RouteBatches request;
  for (const auto& [owner, to] : sent.destinations)
    if (owner.kind == interest::Owner::Kind::shard) request.shards.push_back({ShardId{owner.id}, to.life});
  std::size_t bytes = 0;
  for (const auto& [place, owners] : sent.owners) {
    const AppendBatch& stored = batches_[place].stored;
    request.parts.push_back(
        {batches_[place].offset, stored.batch, stored.publish_flags, stored.publisher, stored.once});
    for (const interest::Owner owner : owners)
      if (owner.kind == interest::Owner::Kind::shard) request.parts.back().shards.emplace_back(owner.id);
    bytes += stored.batch.size();
  }
  const calls::Patience once{kShortestCallMs + static_cast<std::int64_t>(bytes / kSlowLinkBytesPerMs), 0};
  calls::call(&owner_, services_, {partition_.shard, partition_.id, sent.to}, request, once,
              [this, call, round = round_](const Result<calls::BatchesRouted, Errc>& answer) {
                if (round == round_) take_answer(calls_[call], answer);
              });
}

void RemoteRouting::take_answer(Sent& sent, const Result<calls::BatchesRouted, Errc>& answer) {
  sent.is_answered = true;
  if (!answer) services_.cluster_interest.note_unanswered(sent.to, batches_.front().since_ms);
  if (answer && answer->errors.size() == sent.owners.size()) {
    auto error = answer->errors.begin();
    for (const auto& [place, owners] : sent.owners) {
      Batch& batch = batches_[place];
      for (const interest::Owner owner : owners) {
        if (owner.kind == interest::Owner::Kind::shard &&
            !std::ranges::binary_search(answer->served, ShardId{owner.id}))
          continue;
        --batch.missing;
        batch.done.insert(owner);
      }
      if (*error != Errc::none) batch.error = *error;
      ++error;
    }
  }
  if (std::ranges::all_of(calls_, &Sent::is_answered)) end_round();
}

void RemoteRouting::end_round() {
  ++round_;
  calls_.clear();
  std::size_t left = std::exchange(in_round_, 0);
  const bool has_begun = left > 0;
  for (; left > 0 && batches_.front().missing == 0; --left) finish_front(batches_.front().error);
  failed_rounds_ = has_begun && left == 0 ? 0 : failed_rounds_ + 1;
  if (batches_.empty()) return;
  if (failed_rounds_ == 0) return owner_.loop().post(owner_.guard([this] { begin_round(); }));
  next_round_ = owner_.after(kFirstPauseMs << std::min(failed_rounds_ - 1, 4u), [this] { begin_round(); });
}

void RemoteRouting::finish_front(Errc error) {
  const std::uint64_t token = batches_.front().token;
  memory_.set(memory_.bytes() - batches_.front().stored.batch.size());
  batches_.pop_front();
  callbacks_.finished(token, error);
}

void RemoteRouting::watch() {
  if (batches_.empty()) return;
  watch_ = owner_.after(kWatchRoundMs, [this] { watch(); });
  const auto& snapshot = services_.cluster_interest.leased_snapshot();
  const auto is_in_vain = [&](const Sent& each) {
    const auto has_left = [&](const auto& it) { return !snapshot->leads_to(it.first, it.second); };
    // A node that lives says whether a shard has got the batches before it moved.
    return !each.is_answered && std::ranges::any_of(each.destinations, has_left) && !may_answer(services_, each.to);
  };
  const bool gives_up = is_late() && !callbacks_.leads();
  if (in_round_ != 0 && (gives_up || (snapshot && std::ranges::any_of(calls_, is_in_vain)))) end_round();
  while (gives_up && !batches_.empty()) finish_front(Errc::unknown_outcome);
  for (auto each = batches_.begin(); each != batches_.end() && is_late(*each); ++each) callbacks_.late(each->token);
}

}  // namespace braid::delivery
