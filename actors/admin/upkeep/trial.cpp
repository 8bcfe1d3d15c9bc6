// Braid, Apache-2.0.
#include "actors/admin/upkeep/trial.hpp"

#include "actors/access/amqp_access.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/gate.hpp"

namespace braid {

namespace {

TrialStage try_exchange(Services& services, const Caller& sender, const HookedMessage::Parts& message) {
  amqp::Access access(sender.deputy(), services);
  access.stop_auditing();
  const auto refused = [&](std::string why) {
    return TrialStage{"acl", sender.principal().name, std::move(why), Fate::refused};
  };
  amqp::OpenVhost request{std::string(message.vhost)};
  if (const auto opened = access.open(request); !opened) return refused(opened.error().text);
  const auto vhost = access.opened();
  if (!vhost) return refused("the virtual host does not exist");
  const amqp::BasicProperties none;
  const auto exchange = vhost->topology().publishable(message.exchange);
  if (!access.allow_exchange(message.exchange, message.key, none) ||
      (exchange && !access.publish({message.key, none}, access.route(*exchange, {message.key, none}))))
    return refused(access.refusal().text);
  return {"acl", sender.principal().name, "may publish to the exchange with this key"};
}

TrialStage try_acls(Services& services, const ConnectionAccess& sender, const HookedMessage::Parts& message) {
  if (message.named == HookedMessage::Named::by_routing_key) return try_exchange(services, sender, message);
  const bool is_record = message.named == HookedMessage::Named::by_topic;
  const security::Decision decision =
      is_record ? sender.acls().decide_record(Verb::write, message.topic, message.key)
                : sender.decide_names(Verb::write, message.topic, whole_mqtt_name(sender.tenant(), message.topic));
  TrialStage stage{"acl", sender.principal().name, decision.why(), decision ? Fate::passed : Fate::refused};
  if (const auto whole = sender.acls().decide_whole(Verb::write, message.topic); is_record && decision && !whole)
    stage.why += "; but a Kafka producer is refused: " + whole.why();
  return stage;
}

}  // namespace

std::vector<TrialStage> try_rights(Services& services, const ConnectionAccess& sender,
                                   const HookedMessage::Parts& message) {
  std::vector<TrialStage> stages{try_acls(services, sender, message)};
  if (const auto excess = stages.front().fate == Fate::passed ? sender.check_disk() : std::nullopt)
    stages.push_back({"quota", sender.principal().name, excess->text(), Fate::refused});
  return stages;
}

void try_checks(AdminCall& call, const Caller& sender, const HookedMessage::Parts& message,
                std::function<void(std::optional<TrialStage>)> done) {
  if (!call.services.store_hooks) return done(std::nullopt);
  const CallerView client(sender);
  HookedMessage shown(client, message);
  call.gate = make_gate(call, call.services, Gate::Way::trial);
  call.gate->pass(shown, [done = std::move(done)](const HookedMessage& judged) {
    if (judged.fate() == Fate::passed) return done(std::nullopt);
    done(TrialStage{"check", judged.stored_in(), std::string(judged.reason()), judged.fate()});
  });
}

}  // namespace braid
