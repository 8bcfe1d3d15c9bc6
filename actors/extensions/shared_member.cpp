// Braid, Apache-2.0.
#include "actors/extensions/shared_member.hpp"

#include "actors/extensions/agent.hpp"
#include "model/tenant.hpp"

namespace braid {

SharedMember::SharedMember(ExtensionAgent& agent)
    : agent_(agent),
      client_id_(whole_client_id(agent.caller().tenant(),
                                 fmt::format("$extension/{}/{:016x}", agent.extension.name, agent.loop().random()))),
      proxy_(agent.services.proxies.at(agent.services.loop_of(mqtt::client_shard(agent.services, client_id_)))) {}

void SharedMember::join(Subscribe request, std::function<void(bool)> done) {
  when_claimed([this, request = std::move(request), done = std::move(done)] {
    ask(
        &agent_, proxy_, request, [done](const Subscribed&) { done(true); },
        [done](const caf::error&) { done(false); });
  });
}

void SharedMember::leave(const Bytes& filter) {
  when_claimed([this, filter] { agent_.send(proxy_, ForgetSession{0, {filter}}); });
}

void SharedMember::release() {
  agent_.send(proxy_, mqtt::ReleaseClient{client_id_, agent_.id(), nullptr, nullptr});
  ++releases_;
  is_claimed_ = false;
  waiting_.clear();
  retry_ = {};
}

void SharedMember::when_claimed(std::function<void()> work) {
  if (is_claimed_) return work();
  waiting_.push_back(std::move(work));
  if (waiting_.size() == 1) claim();
}

void SharedMember::claim() {
  constexpr std::int64_t kClaimAgainMs = 250;
  const auto take_answer = [this, releases = releases_](bool is_granted) {
    if (releases != releases_) return;
    is_claimed_ = is_granted;
    if (!is_granted) return void(retry_ = agent_.after(kClaimAgainMs, [this] { claim(); }));
    for (const auto& work : std::exchange(waiting_, {})) work();
  };
  const mqtt::ClaimClient request{
      .client_id = client_id_, .connection = agent_.id(), .owner = mqtt::TakeoverTarget(AgentActor(&agent_))};
  ask(
      &agent_, proxy_, request, [take_answer](const mqtt::ClientClaimed& reply) { take_answer(reply.granted); },
      [take_answer](const caf::error&) { take_answer(false); });
}

}  // namespace braid
