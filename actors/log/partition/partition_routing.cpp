// Braid, Apache-2.0.
//
// The way of a committed batch to its subscribers. Its producer is answered when they have it (../delivery/).
#include "actors/log/delivery/remote_routing.hpp"
#include "actors/log/partition/partition.hpp"

namespace braid {

void Partition::route(const AppendBatch& stored, std::int64_t arrived_us, Promise<Appended>& promise,
                      const Appended& answer) {
  const std::uint64_t token = local_routing_.draw_token();
  const std::size_t parts = begin_routing(token, stored, answer.base_offset, {arrived_us});
  if (parts == 0) return promise.deliver(answer);
  storing_.emplace(token,
                   Storing{.promise = std::move(promise), .answer = answer, .missing = parts, .once = stored.once});
}

std::size_t Partition::begin_routing(std::uint64_t token, const AppendBatch& stored, Offset offset,
                                     const delivery::LocalRouting::Options& options) {
  if (stored.is_routed_by_sender) return 0;
  // In a cluster only the table of interest says which node's routers have a shard's sessions. A batch with a receipt
  // for retained messages was published while the node was alone.
  if ((services_.is_replicated() && !stored.retained.waiter) || has_lost_lead())
    return begin_remote_routing(token, stored, offset);
  return !stored.routed_at && begin_local_routing(token, stored, options);
}

bool Partition::begin_local_routing(std::uint64_t token, const AppendBatch& stored,
                                    const delivery::LocalRouting::Options& options) {
  if (!stored.retained.waiter || stored.once.names.empty()) return local_routing_.route(token, topic_, stored, options);
  AppendBatch watched = stored;
  watched.retained = {local_routing_.draw_token(), this};
  retaining_.emplace(watched.retained.token, Retaining{stored.retained, stored.once});
  return local_routing_.route(token, topic_, watched, options);
}

bool Partition::begin_remote_routing(std::uint64_t token, const AppendBatch& stored, Offset offset) {
  if ((!remote_routing_ || remote_routing_->is_idle()) &&
      delivery::RemoteRouting::is_unwanted(services_, *topic_, stored))
    return false;
  if (!remote_routing_)
    remote_routing_ = std::make_unique<delivery::RemoteRouting>(
        *this, services_, topic_, placement_,
        delivery::RemoteRouting::Callbacks{std::bind_front(&Partition::routed, this),
                                           std::bind_front(&Partition::answer_late, this),
                                           [this] { return !has_lost_lead(); }});
  remote_routing_->add(token, stored, offset);
  return true;
}

bool Partition::is_routing_late() const {
  return remote_routing_ && remote_routing_->is_late();
}

void Partition::answer_retry(const AppendBatch& retry, bool is_transactional, Promise<Appended>& promise,
                             const Appended& answer) {
  if (is_transactional || !(services_.is_replicated() || services_.waits_for_sessions()))
    return promise.deliver(answer);
  for (auto& [_, storing] : storing_)
    if (storing.answer.base_offset == answer.base_offset) return storing.retries.push_back(std::move(promise));
  if (answer.base_offset >= routed_from_) return promise.deliver(answer);
  // The broker may have ended between its commit and theirs. Rather twice than never.
  AppendBatch again = retry;
  stamp_batch(again.batch, answer.base_offset, epoch_);
  route(again, 0, promise, answer);
}

void Partition::retained(const Retaining& retaining, Errc error) {
  // Who is refused for a limit does not come again under that name.
  if (error != Errc::none && error != Errc::batch_too_large && error != Errc::overloaded)
    services_.publish_names.know(names_here(retaining.once), services_.expiry_clock.now());
  send(retaining.receipt.waiter, MessagesStored{retaining.receipt.token, error});
}

void Partition::stored(const MessagesStored& message) {
  if (const auto kept = retaining_.extract(message.token)) return retained(kept.mapped(), message.error);
  local_routing_.stored(message);
}

void Partition::routed(std::uint64_t token, Errc error) {
  Storing& storing = storing_.at(token);
  // The record is in the log, and some session has not got it: who publishes it again does no harm.
  if (error != Errc::none) {
    routed_from_ = std::max(routed_from_, Offset(storing.answer.base_offset.value + 1));
    storing.answer.error = Errc::unknown_outcome;
    storing.answer.reason = delivery::kNotStoredForAll;
    if (const OnceNames once = std::exchange(storing.once, {}); !once.names.empty())
      services_.publish_names.know(names_here(once), services_.expiry_clock.now());
  }
  if (--storing.missing != 0) return;
  Storing stored = std::move(storing_.extract(token).mapped());
  stored.promise.deliver(stored.answer);
  for (Promise<Appended>& retry : stored.retries) retry.deliver(stored.answer);
}

/// The batch stays on its way, and a retry of it waits for that again.
void Partition::answer_late(std::uint64_t token) {
  Storing& storing = storing_.at(token);
  if (!storing.promise.pending() && storing.retries.empty()) return;
  Appended late = storing.answer;
  late.error = Errc::unknown_outcome;
  late.reason = "it is stored, but a node with subscribers for it does not answer";
  storing.promise.deliver(late);
  for (Promise<Appended>& retry : std::exchange(storing.retries, {})) retry.deliver(late);
}

}  // namespace braid
