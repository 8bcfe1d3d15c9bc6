// Braid, Apache-2.0.
#include "actors/log/partition/client.hpp"

#include "runtime/pinned.hpp"

namespace braid {

namespace {
/// Seconds' worth may have gathered while a shard was on its way, and each request that an actor has open makes its
/// next one dearer.
constexpr std::size_t kResumedAtOnce = 500;
}  // namespace

template <class Request>
void PartitionClient::request(PinnedBase* self, PartitionId partition, Request request, PartitionDone<Request> done) {
  Slot& slot = slots_[partition];
  if (slot.actor && keeps_ && loop_->now_ms() >= slot.kept_until_ms && !ask_keeper(partition, slot))
    slot.actor = nullptr;
  if (slot.actor) return send(self, partition, slot.actor, std::move(request), std::move(done));
  auto go_on = self->guard([this, self, partition, done = std::move(done)](Errc error, const PartitionActor& actor,
                                                                           Request& waited, bool& asked) mutable {
    asked = true;
    if (actor) return send(self, partition, actor, std::move(waited), std::move(done));
    PartitionReply<Request> reply;
    reply.error = error;
    done(reply);
  });
  slot.waiting.emplace_back() = [request = std::move(request), go_on = std::move(go_on)](
                                    Errc error, const PartitionActor& actor) mutable {
    bool asked = false;
    go_on(error, actor, request, asked);
    if constexpr (std::is_same_v<Request, AppendBatch>)
      if (!asked && actor) tell_from_outside(actor, std::move(request));
  };
  if (slot.waiting.size() == 1 && opener_) opener_(partition);
}

template <class Request>
void PartitionClient::send(PinnedBase* self, PartitionId partition, const PartitionActor& actor, Request request,
                           PartitionDone<Request> done) {
  const auto shared_done = std::make_shared<PartitionDone<Request>>(std::move(done));
  ask(
      self->caf_actor(), actor, std::move(request),
      [shared_done](const PartitionReply<Request>& reply) { (*shared_done)(reply); },
      [this, shared_done, partition, actor](const caf::error&) {
        if (auto at = slots_.find(partition); at != slots_.end() && at->second.actor == actor) forget(partition);
        PartitionReply<Request> reply;
        reply.error = Errc::unknown_outcome;
        (*shared_done)(reply);
      });
}

template void PartitionClient::request(PinnedBase*, PartitionId, AppendBatch, PartitionDone<AppendBatch>);
template void PartitionClient::request(PinnedBase*, PartitionId, PublishCommitted, PartitionDone<PublishCommitted>);
template void PartitionClient::request(PinnedBase*, PartitionId, ReadBatches, PartitionDone<ReadBatches>);
template void PartitionClient::request(PinnedBase*, PartitionId, FindOffset, PartitionDone<FindOffset>);
template void PartitionClient::request(PinnedBase*, PartitionId, DeleteRecords, PartitionDone<DeleteRecords>);
template void PartitionClient::request(PinnedBase*, PartitionId, DescribeLog, PartitionDone<DescribeLog>);
template void PartitionClient::request(PinnedBase*, PartitionId, FindEpochEnd, PartitionDone<FindEpochEnd>);
template void PartitionClient::request(PinnedBase*, PartitionId, DescribeProducers, PartitionDone<DescribeProducers>);

void PartitionClient::set_opener(Opener opener) {
  opener_ = std::move(opener);
  std::vector<PartitionId> early;
  for (const auto& [partition, slot] : slots_) early.push_back(partition);
  for (const auto partition : early) opener_(partition);
}

void PartitionClient::set_keeper(Loop& loop, Keeps keeps) {
  loop_ = &loop;
  keeps_ = std::move(keeps);
}

bool PartitionClient::ask_keeper(PartitionId partition, Slot& slot) {
  constexpr std::int64_t kHoldsMs = 250;
  if (!keeps_(partition, slot.shard)) return false;
  slot.kept_until_ms = loop_->now_ms() + kHoldsMs;
  return true;
}

void PartitionClient::opened(PartitionId partition, const PartitionOpened& answer) {
  auto at = slots_.find(partition);
  if (at == slots_.end()) return;
  Slot& slot = at->second;
  // Fewer each time, however many have come since.
  const std::size_t backlog = slot.put_off == 0 ? slot.waiting.size() : std::min(slot.put_off, slot.waiting.size());
  const std::size_t put_off = answer.error == Errc::none ? backlog - std::min(backlog, kResumedAtOnce) : 0;
  const auto end = slot.waiting.end() - static_cast<std::ptrdiff_t>(put_off);
  std::vector<Waiting> due(std::make_move_iterator(slot.waiting.begin()), std::make_move_iterator(end));
  slot.waiting.erase(slot.waiting.begin(), end);
  if (answer.error == Errc::none) {
    slot.shard = answer.shard;
    slot.put_off = put_off;
    // A waiter may send further requests at once: they must find the handle, or stand behind those that still wait.
    if (put_off == 0) slot = {answer.actor, {}, answer.shard};
  } else {
    slots_.erase(at);
  }
  for (Waiting& each : due) each(answer.error, answer.actor);
  if (put_off > 0) opener_(partition);
}

void PartitionClient::forget(PartitionId partition) {
  auto at = slots_.find(partition);
  if (at == slots_.end() || !at->second.actor) return;
  slots_.erase(at);
}

}  // namespace braid
