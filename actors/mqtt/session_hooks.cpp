// Braid, Apache-2.0.
//
// Publishes, wills and deliveries as the gates (actors/hooks/gate.hpp) are shown them, and their fates in MQTT's words.
#include "actors/access/hooked_forms.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"

namespace braid::mqtt {
namespace {

constexpr ReasonCode kRefusedByHook = ReasonCode::implementation_specific_error;
constexpr std::size_t kReasonBytes = 280;

}  // namespace

Gate& Session::gate(bool is_inbound) {
  if (!gates_) gates_ = std::make_unique<Gates>();
  std::shared_ptr<Gate>& it = is_inbound ? gates_->in : gates_->out;
  if (it) return *it;
  const auto enter = [this, is_inbound](const Gate::Work& work) {
    if (phase_ == Phase::ended) return;
    work();
    if (is_inbound) {
      awaits_hook_ = gates_->in->is_waiting();
      return finish_read();
    }
    delivery_waits_ = gates_->out->is_waiting();
    if (phase_ != Phase::connected) return;
    if (lasting_) send_stored();
    drained();
  };
  return *(it = std::make_shared<Gate>(services_, is_inbound ? Gate::Way::in : Gate::Way::out, guard(enter)));
}

std::size_t Session::gated_bytes() const {
  const std::size_t behind = delivery_waits_ && lasting_ ? lasting_->written_bytes : 0;
  return (gates_->out ? gates_->out->bytes() : 0) + behind + gates_->reasons.size() * kReasonBytes;
}

// -- in ---------------------------------------------------------------------------------------------------------------

ReasonCode Session::store_hooked(DelayedName meant, const Publish& publish, Acknowledger::Receipt receipt) {
  if (std::string_view name = meant.name; !access_.allow_publish(name)) return ReasonCode::not_authorized;
  const CallerView client(access_);
  HookedMessage message(client, [&] {
    auto parts = hooked_mqtt(meant.name, publish.payload, publish.properties.block,
                             static_cast<std::uint8_t>(publish.qos), publish.retain);
    parts.feedback = publish.qos == QoS::at_most_once ? Feedback::none : v5() ? Feedback::refusals : Feedback::failures;
    return parts;
  });
  acknowledger_.expect(receipt);
  Gate& in = gate(true);
  in.pass(message, [this, delay_ms = meant.delay_ms, publish, receipt, once = once_](const HookedMessage& judged) {
    once_ = once;
    const ReasonCode reason = store_judged(judged, delay_ms, publish, receipt);
    if (reason == ReasonCode::not_authorized && is_revoked())  // while a hook had it
      return acknowledger_.finish(receipt, ReasonCode::unspecified_error);
    acknowledger_.finish(receipt, v5() || judged.has_failed() ? reason : ReasonCode::success);
  });
  if (in.is_waiting()) awaits_hook_ = is_limited_ = true;
  return ReasonCode::success;
}

ReasonCode Session::store_judged(const HookedMessage& message, std::int64_t delay_ms, const Publish& publish,
                                 Acknowledger::Receipt receipt) {
  const auto held = gates_->in->take_holds();
  const bool is_answered = receipt != Acknowledger::none;
  if (message.fate() == Fate::refused) {
    if (is_answered && v5()) gates_->reasons[publish.packet_id.value] = message.reason();
    return kRefusedByHook;
  }
  if (held && is_answered) {
    acknowledger_.expect(receipt);
    ++gates_->held;
    // Then its receipt has to tell whether it is stored: see `note_failed_hold`.
    const bool is_stored_once = lasting_ && publish.qos == QoS::exactly_once && message.fate() == Fate::passed;
    held->then([this, receipt, is_stored_once, packet_id = publish.packet_id](const ext::Status& status) {
      --gates_->held;
      if (!status) gates_->reasons[packet_id.value] = status.text;
      acknowledger_.finish(receipt, status || is_stored_once ? ReasonCode::success : ReasonCode::unspecified_error);
    });
  }
  if (message.fate() == Fate::dropped || (once_.again && once_.name == 0)) return ReasonCode::success;
  return message.is_changed() || message.is_copy() ? store_revised(message, delay_ms, publish, receipt)
                                                   : store({delay_ms, message.topic()}, publish, receipt);
}

bool Session::note_failed_hold(const Acknowledger::Ready& ready) {
  if (ready.qos != QoS::exactly_once || ready.repeated || is_failure(ready.reason)) return false;
  if (gates_->reasons.erase(ready.packet_id.value) == 0) return false;
  if (UnreleasedIds::Publish* publish = state_.unreleased.find(ready.packet_id)) *publish = {.uncertain = true};
  return true;
}

/// Of `publish` only the flags are good.
ReasonCode Session::store_revised(const HookedMessage& message, std::int64_t delay_ms, Publish publish,
                                  Acknowledger::Receipt receipt) {
  if (message.is_routed() && !is_routable_name(message.topic(), services_.settings.mqtt_protocol))
    return ReasonCode::topic_name_invalid;
  const Bytes block = message.mqtt_properties();
  publish.topic = message.topic();
  publish.payload = message.value();
  publish.properties = {};
  if (parse_properties(block.view(), place(PacketType::publish), Sender::client, UINT16_MAX, publish.properties))
    return kRefusedByHook;
  return store({delay_ms, message.topic()}, publish, receipt);
}

void Session::write_refusal(PacketType type, PacketId packet_id, ReasonCode reason) {
  constexpr std::size_t bytes_before = 3;
  const auto sentence = gates_->reasons.extract(packet_id.value);
  if (!sentence || !wants_reasons_)  // [MQTT-3.1.2-29]
    return encode_acknowledgement(out(), level_, type, packet_id, reason);
  const PropertyWriter explained = explain(reason, sentence.mapped(), bytes_before);
  Properties properties;
  properties.block = explained.view();
  type == PacketType::puback ? encode(out(), level_, Puback{packet_id, reason, properties})
                             : encode(out(), level_, Pubrec{packet_id, reason, properties});
}

/// Now, since later there may be nobody whose will it is.
void Session::hook_will() {
  const auto said = will_;
  std::string room;
  std::string_view name = said->topic.view();
  const bool is_open = rewrite(name, Rewritten::publish, room) && is_open_to_clients(name);
  if (std::string_view whole = name; !is_open || !access_.allow_publish(whole)) {
    will_ = nullptr;
    return v5() ? refuse(ReasonCode::not_authorized, "the will may not be published") : claim_with_will(true);
  }
  const CallerView client(access_, client_id_);
  auto parts = hooked_mqtt(name, said->payload.view(), said->properties.view(), static_cast<std::uint8_t>(said->qos),
                           said->retain);
  parts.is_will = true;
  parts.feedback = v5() ? Feedback::refusals : Feedback::none;
  HookedMessage message(client, parts);
  gate(true).pass(message, [this](const HookedMessage& judged) {
    gates_->in->take_holds();  // nobody is answered
    if (phase_ != Phase::handshake && phase_ != Phase::verifying) return;
    const bool passes =
        judged.fate() == Fate::passed && is_routable_name(judged.topic(), services_.settings.mqtt_protocol);
    if (!passes && judged.fate() != Fate::dropped && v5()) return refuse(kRefusedByHook, judged.reason());
    const auto will = std::make_shared<WillMessage>(*will_);
    will->topic = Bytes::copy(judged.topic());
    will->payload = Bytes::copy(judged.value());
    will->properties = judged.mqtt_properties();
    will_ = passes ? will : nullptr;
    claim_with_will(true);
  });
  if (gates_->in->is_waiting()) phase_ = Phase::verifying;
}

// -- out --------------------------------------------------------------------------------------------------------------

void Session::hook_delivery(const Delivery& delivery, std::string_view name,
                            std::optional<std::pair<Offset, bool>> stored) {
  Gate& outbound = gate(false);
  const CallerView client(access_);
  HookedMessage message(client, hooked_mqtt(delivery, name));
  outbound.pass(message, [this, delivery, stored](const HookedMessage& judged) {
    if (judged.fate() == Fate::passed) {
      const auto shown = judged.is_changed() ? revised(delivery.publication, judged) : nullptr;
      const Publication* it = shown ? shown.get() : delivery.publication.get();
      stored ? send_stored({stored->first, delivery, stored->second}, it) : write_publish(delivery, it);
    } else if (judged.fate() == Fate::dropped) {
      if (stored) drop_stored({stored->first, delivery, stored->second});
    } else if (phase_ == Phase::leaving && !lasting_ && delivery.share != 0) {
      deliver(delivery);  // into its queue, for another member
    }
  });
  delivery_waits_ = outbound.is_waiting();
}

void Session::give_up_deliveries() {
  gates_->out->give_up();
  delivery_waits_ = false;
}

}  // namespace braid::mqtt
