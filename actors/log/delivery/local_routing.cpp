// Braid, Apache-2.0.
#include "actors/log/delivery/local_routing.hpp"

namespace braid::delivery {

bool LocalRouting::route(std::uint64_t token, const TopicRef& topic, const AppendBatch& stored, Options options) {
  const bool through_keeper = stored.retained.waiter || at_keeper_ != 0;
  const LoopSet loops = through_keeper ? LoopSet() : services_.interested_loops(*topic, !stored.publish_flags.empty());
  if (options.admission) options.admission->note_moved();
  if (!through_keeper && loops.empty()) return false;
  PublishBatch message{topic, stored.batch, stored.publish_flags, stored.publisher, stored.source, options.arrived_us,
                       {},    stored.once};
  message.audience = options.audience;
  message.shards = std::move(options.shards);
  message.admission = std::move(options.admission);
  const std::uint64_t id = message.stored.token = draw_token();
  if (options.awaits_routers || services_.waits_for_sessions())
    message.stored.waiter = caf::actor_cast<Waiter>(owner_.caf_actor()->ctrl());
  // The routers have it before it is answered, so the publisher's next SUBSCRIBE or UNSUBSCRIBE cannot overtake it.
  loops.each([&](std::size_t i) { tell_from_outside(services_.batch_routers[i], message); });
  if (!through_keeper && !message.stored.waiter) return false;
  open_.emplace(id, Open{token, static_cast<std::int64_t>(loops.size()), !through_keeper});
  if (through_keeper) route_through_keeper({std::move(message), stored.retained});
  return true;
}

/// Retained messages are kept and routed in one step. What is committed after them takes the same way until that is
/// done, so that nothing overtakes them.
void LocalRouting::route_through_keeper(Retain request) {
  ++at_keeper_;
  const StoreReceipt receipt = request.receipt;
  const std::uint64_t id = request.published.stored.token;
  const bool routers_answer = static_cast<bool>(request.published.stored.waiter);
  ask(
      owner_.caf_actor(), services_.batch_retainer, std::move(request),
      [this, id, routers_answer](const Retained& reply) { count(id, routers_answer ? reply.routers : 0); },
      [this, receipt, id](const caf::error&) {
        if (receipt.waiter) tell_from_outside(receipt.waiter, MessagesStored{receipt.token, Errc::unknown_outcome});
        count(id, 0);
      });
}

void LocalRouting::count(std::uint64_t id, std::size_t routers) {
  --at_keeper_;
  Open& open = open_.at(id);
  open.is_counted = true;
  open.missing += static_cast<std::int64_t>(routers);
  finish_if_answered(id);
}

void LocalRouting::stored(const MessagesStored& message) {
  const auto found = open_.find(message.token);
  if (found == open_.end()) return;
  if (message.error != Errc::none) found->second.error = message.error;
  --found->second.missing;
  finish_if_answered(message.token);
}

void LocalRouting::finish_if_answered(std::uint64_t id) {
  const auto found = open_.find(id);
  const Open open = found->second;
  if (!open.is_counted || open.missing != 0) return;
  open_.erase(found);
  finished_(open.token, open.error);
}

}  // namespace braid::delivery
