// Braid, Apache-2.0.
//
// Publishes, wills and deliveries on their way through the hooks of extensions (actors/hooks/).
#include "actors/door/caller_view.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"

namespace braid::mqtt {
namespace {

HookedMessage::Parts parts_of(std::string_view name, std::string_view payload, std::string_view properties) {
  return {name, name, payload, {HookedHeaders::Form::mqtt, properties}};
}

bool may_be_routed_to(std::string_view name, const MqttSettings& settings) {
  return check_topic_name(name, settings.max_topic_levels) == TopicFault::none && is_open_to_clients(name) &&
         !name.starts_with(kDelayedPrefix);
}

ReasonCode reason_of(ext::Verdict verdict) {
  return verdict == ext::Verdict::refuse ? ReasonCode::implementation_specific_error : ReasonCode::success;
}

}  // namespace

ReasonCode Session::store_hooked(DelayedName meant, const Publish& publish, Acknowledger::Receipt receipt) {
  if (std::string_view name = meant.name; !access_.allow_publish(name)) return ReasonCode::not_authorized;
  const CallerView client(access_);
  HookedMessage message(client, parts_of(meant.name, publish.payload, publish.properties.block));
  const ext::Verdict verdict = services_.store_hooks->before_store(message);
  if (verdict == ext::Verdict::pass)
    return message.is_changed() ? store_revised(message, meant.delay_ms, publish, receipt)
                                : store(meant, publish, receipt);
  if (verdict != ext::Verdict::later) return reason_of(verdict);
  awaits_hook_ = is_limited_ = true;
  acknowledger_.expect(receipt);
  // Of `publish` only the flags are good by then.
  message.when_judged(guard([this, delay_ms = meant.delay_ms, publish, receipt, once = once_](
                                ext::Verdict answer, const HookedMessage& judged) {
    awaits_hook_ = false;
    if (phase_ == Phase::ended) return;
    once_ = once;
    const ReasonCode reason =
        answer == ext::Verdict::pass ? store_revised(judged, delay_ms, publish, receipt) : reason_of(answer);
    acknowledger_.finish(receipt, v5() ? reason : ReasonCode::success);
    finish_read();
  }));
  return ReasonCode::success;
}

ReasonCode Session::store_revised(const HookedMessage& message, std::int64_t delay_ms, Publish publish,
                                  Acknowledger::Receipt receipt) {
  if (message.is_routed() && !may_be_routed_to(message.topic(), services_.settings.mqtt_protocol))
    return ReasonCode::topic_name_invalid;
  const Bytes block = message.mqtt_properties();
  publish.topic = message.topic();
  publish.payload = message.value();
  publish.properties = {};
  if (parse_properties(block.view(), place(PacketType::publish), Sender::client, UINT16_MAX, publish.properties))
    return reason_of(ext::Verdict::refuse);
  return store({delay_ms, message.topic()}, publish, receipt);
}

/// Now, since later there may be nobody whose will it is.
void Session::hook_will() {
  const auto said = will_;
  std::string room;
  std::string_view name = said->topic.view();
  const bool is_open = rewrite(name, Rewritten::publish, room) && is_open_to_clients(name);
  if (std::string_view whole = name; !is_open || !access_.allow_publish(whole)) {
    will_ = nullptr;
    return v5() ? refuse(ReasonCode::not_authorized, "the will may not be published") : claim_with_will();
  }
  const auto judged = [this](ext::Verdict verdict, const HookedMessage& message) {
    if (phase_ != Phase::handshake && phase_ != Phase::verifying) return;
    const auto revised = std::make_shared<WillMessage>(*will_);
    revised->topic = Bytes::copy(message.topic());
    revised->payload = Bytes::copy(message.value());
    revised->properties = message.mqtt_properties();
    if (verdict == ext::Verdict::pass && !may_be_routed_to(message.topic(), services_.settings.mqtt_protocol))
      verdict = ext::Verdict::refuse;
    if (verdict == ext::Verdict::refuse && v5()) return refuse(reason_of(verdict), "an extension refuses the will");
    will_ = verdict == ext::Verdict::pass ? revised : nullptr;
    claim_with_will();
  };
  const CallerView client(access_, client_id_);
  HookedMessage::Parts parts = parts_of(name, said->payload.view(), said->properties.view());
  parts.is_will = true;
  HookedMessage message(client, parts);
  const ext::Verdict verdict = services_.store_hooks->before_store(message);
  if (verdict != ext::Verdict::later) return judged(verdict, message);
  phase_ = Phase::verifying;
  message.when_judged(guard(judged));
}

const Publication* Session::hook_delivery(const Publication& publication, std::string_view name) {
  const CallerView client(access_);
  HookedMessage message(client, parts_of(name, publication.payload.view(), publication.properties.view()));
  if (!services_.delivery_hooks->before_delivery(message)) return nullptr;
  if (!message.is_changed()) return &publication;
  const auto revised = std::make_shared<Publication>(publication);
  if (message.has_other_value()) revised->payload = Bytes::copy(message.value());
  if (message.has_other_headers()) revised->properties = message.mqtt_properties();
  return (extensions_.revised = revised).get();
}

}  // namespace braid::mqtt
