// Braid, Apache-2.0.
#include "actors/routing/origin/node_routers.hpp"

#include "codecs/mqtt/topic.hpp"

namespace braid::routing {

StoreReceipt NodeRouters::await(std::size_t answers, Done done) {
  open_.emplace(++last_token_, Open{answers, std::move(done)});
  return {last_token_, caf::actor_cast<Waiter>(owner_.caf_actor()->ctrl())};
}

bool NodeRouters::route(PublishBatch published, bool is_for_connections, const delivery::AdmissionRef& shards,
                        const Done& done) {
  const bool is_for_sessions = shards && !shards->empty();
  if (!is_for_connections && !is_for_sessions) return done(Errc::none), false;
  published.audience = !is_for_sessions     ? Audience::connections
                       : is_for_connections ? Audience::all
                                            : Audience::sessions;
  if (is_for_sessions) {
    published.shards = {shards, &shards->shards()};
    published.admission = shards;
  }
  const LoopSet possible = services_.interest.any();
  LoopSet loops;
  if (!possible.empty())
    each_topic_name(published, [&](std::string_view name) {
      loops |= services_.interest.loops(mqtt::first_level(name));
      return loops != possible;
    });
  if (is_for_sessions) shards->note_moved();
  // The routers answer when the sessions have stored the batch, for which this setting does not wait.
  const bool waits = !loops.empty() && (published.audience == Audience::connections ||
                                        services_.settings.mqtt_protocol.session_durability != Durability::memory);
  if (waits) published.stored = await(loops.size(), done);
  loops.each([&](std::size_t i) { tell_from_outside(services_.routers[i], published); });
  if (!waits) done(Errc::none);
  return !loops.empty();
}

void NodeRouters::store_retained(PublishBatch published, usage::OwnerRef owner, delivery::AdmissionRef shard,
                                 Done done) {
  if (shard->empty()) return done(Errc::none);
  StoreReceipt receipt = await(1, std::move(done));
  open_.at(receipt.token).retained_shard = std::move(shard);
  receipt.owner = std::move(owner);
  ask(
      owner_.caf_actor(), services_.retained, Retain{std::move(published), receipt, true}, [](const Retained&) {},
      [this, token = receipt.token](const caf::error&) {
        stored({token, Errc::unknown_outcome});
      });
}

void NodeRouters::fail_moved_stores() {
  std::vector<std::uint64_t> tokens;
  for (const auto& [token, open] : open_)
    if (open.retained_shard && open.retained_shard->is_over()) tokens.push_back(token);
  for (const std::uint64_t token : tokens) stored({token, Errc::unknown_outcome});
}

void NodeRouters::stored(const MessagesStored& message) {
  const auto found = open_.find(message.token);
  if (found == open_.end()) return;
  if (message.error != Errc::none) found->second.error = message.error;
  if (--found->second.missing != 0) return;
  const Open finished = std::move(open_.extract(found).mapped());
  if (finished.retained_shard && finished.error != Errc::none) finished.retained_shard->note_moved();
  finished.done(finished.error);
}

}  // namespace braid::routing
