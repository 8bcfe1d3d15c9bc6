// Braid, Apache-2.0.
//
// Messages to the client: its window, its limits, and the retained messages of its new subscriptions.
#include "actors/core/spans.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/mqtt/session.hpp"
#include "model/portion.hpp"

namespace braid::mqtt {

namespace {
/// Payloads up to this size are copied behind their header; larger ones are sent from where they lie.
constexpr std::size_t kCopiedPayloadBytes = 1024;
constexpr std::uint32_t kRetainedAtOnce = 100;
/// Of what waited: a window has 65,535, and most of a send buffer's 64 MiB may be free.
constexpr std::size_t kPumpedAtOnce = 2500;
}  // namespace

bool Session::may_send() const {
  // It is about to end, and others are to get what waits for it as a member of shared subscriptions.
  if (is_revoked()) return false;
  const std::uint64_t most_bytes = services_.settings.limits.max_send_buffer_bytes;
  return const_cast<Session*>(this)->stream().unsent_bytes() <= most_bytes &&
         !(delivery_waits_ && gates_->out->bytes() > most_bytes) && !access_.is_over_quota(Direction::consume);
}

void Session::deliver(const Delivery& delivery) {
  if (lasting_ && phase_ == Phase::leaving) return;

  switch (phase_) {
    case Phase::connected:
      break;
    case Phase::claiming:
      early_.push_back(delivery);
      return;
    case Phase::leaving:
      if (!enqueue(delivery)) drop_for_no_room(delivery);
      return;
    default:
      return;
  }
  if (overtaking_) [[unlikely]]
    overtaking_->note_live(delivery.publication);
  if (lasting_)  // what is stored comes from the queue
    return may_send() ? write_publish(delivery) : drop_for_no_room(delivery);
  if (!send_or_enqueue(delivery)) drop_for_no_room(delivery);
}

bool Session::send_or_enqueue(const Delivery& delivery) {
  const bool is_first = !state_.queue || state_.queue->empty();
  const bool goes_now = delivery.qos == 0 ? is_first || !services_.settings.mqtt_protocol.queue_qos0
                                          : is_first && state_.outbound.window_open() && !delivery_waits_;
  if (!goes_now || !may_send()) return enqueue(delivery);
  write_publish(delivery);
  return true;
}

bool Session::enqueue(const Delivery& delivery) {
  // What it will not get takes no room from what it will.
  if (std::string_view name = delivery.publication->topic.view();
      delivery.share == 0 && !access_.receive(name, *delivery.publication))
    return true;
  const auto& settings = services_.settings.mqtt_protocol;
  if (delivery.qos == 0 && !settings.queue_qos0) return false;
  if (!state_.queue) state_.queue = access_.make_delivery_queue();
  return state_.queue->push(delivery);
}

void Session::drop_for_no_room(const Delivery& delivery) {
  ++state_.dropped;
  ++services_.metrics.mqtt_dropped;
  count_dropped(*delivery.publication, "queue_full");
}

void Session::work_on_queue() {
  if (!state_.queue || phase_ != Phase::connected) return;
  const MqttSettings& limits = services_.settings.mqtt_protocol;
  const bool is_half_full =
      2 * state_.queue->messages() > limits.max_queued_messages || 2 * state_.queue->bytes() > limits.max_queued_bytes;
  if ((is_half_full || state_.queue->spilled() || state_.queue->bytes() > limits.queue_memory_bytes) != busy_)
    tell_busy(!busy_);
  access_.work_on(*state_.queue, this, [this] {
    const auto lost = state_.queue ? state_.queue->take_lost() : 0;
    state_.dropped += lost;
    services_.metrics.mqtt_dropped += lost;
    if (phase_ == Phase::leaving) return go_on_leaving();
    pump();
    flush();
  });
}

void Session::tell_busy(bool busy) {
  busy_ = busy;
  tell_standing();
}

void Session::tell_standing() {
  if (!lasting_ && !has_shared_filters(state_.filters)) return;
  const MemberBusy standing{state_.number, lasting_ ? lasting_->busy : busy_};
  const LoopSet routers = lasting_ ? lasting_->share_loops : state_.routers();
  routers.each([&](std::size_t i) { send(access_.router(i), standing); });
}

void Session::write_publish(const Delivery& delivery, const Publication* judged) {
  const Publication* shown = delivery.publication.get();
  OutboundPublish publish;
  publish.topic = shown->topic.view();
  if (!access_.receive(publish.topic, *shown)) return;
  if (services_.delivery_hooks || judged) [[unlikely]]
    if (!(shown = judged)) return hook_delivery(delivery, publish.topic, std::nullopt);
  const Publication& publication = *shown;
  publish.qos = static_cast<QoS>(delivery.qos);
  publish.retain = delivery.retain;
  publish.subscription_identifiers = delivery.subscription_identifiers;
  if (publication.expiry_interval_s) {
    publish.message_expiry_interval_s = remaining_expiry_s(publication, services_.expiry_clock.now());
    if (*publish.message_expiry_interval_s == 0) {  // [MQTT-3.3.2-5]
      ++services_.metrics.mqtt_expired;
      return count_dropped(publication, "expired");
    }
  }
  if (!fits(publication, publish)) {
    ++services_.metrics.mqtt_too_large;
    return count_dropped(publication, "too_large");
  }
  if (delivery.qos != 0) {
    publish.packet_id = state_.outbound.begin(delivery.qos);
    if (delivery.share != 0 && delivery.qos == 1) state_.outbound.keep(publish.packet_id, delivery);
  }
  write(publication, publish);
  ++services_.metrics.mqtt_delivered;
}

bool Session::fits(const Publication& publication, OutboundPublish& publish) const {
  publish.payload_bytes = publication.payload.size();
  publish.application_properties = publication.properties.view();
  // Too large for the client: as if it had been sent [MQTT-3.1.2-25].
  if (!outbound_aliases_) return publish_bytes(level_, publish) <= client_max_packet_bytes_;
  const std::string_view name = publish.topic;
  const auto use = outbound_aliases_->use(publish.topic);
  publish.topic_alias = use.alias;
  if (use.known) publish.topic = {};
  if (publish_bytes(level_, publish) <= client_max_packet_bytes_) return true;
  if (use.alias == 0) return false;
  // The name alone is shorter than with its alias, and one of a letter or two is shorter than the alias.
  publish.topic_alias = 0;
  publish.topic = name;
  return publish_bytes(level_, publish) <= client_max_packet_bytes_;
}

void Session::write(const Publication& publication, const OutboundPublish& publish) {
  if (publish.topic_alias != 0 && !publish.topic.empty())
    outbound_aliases_->sent(publish.topic, {publish.topic_alias, false});
  ++services_.metrics.mqtt_packets_sent;
  if (services_.spans) [[unlikely]]
    services_.spans->note_mqtt(SpanRecorder::Step::deliver, publication.topic.view(), publication.properties.view(),
                               access_.whole_id(), {id(), 0, publish.packet_id.value});
  if (extensions_.inspects_deliveries) [[unlikely]]
    inspect_delivery(publication, publish);
  encode_publish_header(out(), level_, publish);
  if (!access_.is_unlimited()) charge(Direction::consume, publish.topic.size() + publish.payload_bytes);
  if (publication.payload.size() <= kCopiedPayloadBytes) {
    out().raw(publication.payload);
    return;
  }
  chunks_.push_back(take_out());
  chunks_.push_back(publication.payload);
}

void Session::pump() {
  if (phase_ != Phase::connected) return;
  if (lasting_) tell_queue();
  std::size_t left = portion(kPumpedAtOnce);
  if (state_.queue) {
    auto& queue = *state_.queue;
    for (; left > 0 && queue.ready() && may_send() && !delivery_waits_ &&
           (queue.front().qos == 0 || state_.outbound.window_open());
         --left)
      write_publish(queue.pop());
    work_on_queue();
  }
  if (left == 0 && !std::exchange(pumps_on_, true))
    loop().post(guard([this] {
      pumps_on_ = false;
      pump();
      flush();
      put_back_pressure();
    }));
  if (!state_.retained.empty()) advance_retained();
  if (replays_) [[unlikely]]
    send_replayed();
}

/// A replay waits for its SUBACK and for the messages in the queue. It fills only a small part of the send buffer, so
/// that a slow client costs little memory and still gets its other messages.
void Session::send_replayed() {
  constexpr std::size_t kUnsentReplayBytes = 512 << 10;
  if (phase_ != Phase::connected || subscribing_ != 0) return;
  const auto has_room = [this] {
    return stream().unsent_bytes() < kUnsentReplayBytes && may_send() && !delivery_waits_ &&
           (!state_.queue || state_.queue->empty());
  };
  for (std::size_t unflushed = 0; has_room();) {
    const auto delivery = replays_->take_next(!lasting_ && state_.outbound.window_open());
    if (!delivery) return count_kept();
    write_publish(*delivery);
    unflushed += delivery->publication->payload.size();
    if (unflushed < kUnsentReplayBytes) continue;
    unflushed = 0;
    flush();
  }
  replays_->try_later();
  count_kept();
}

// An acknowledgement that the message's quality of service does not have would leave its place in the window taken for
// ever: the client stalls, and nobody knows why. One for an identifier that is free already is harmless.

void Session::handle(const Puback& puback) {
  if (services_.spans) [[unlikely]]
    services_.spans->note_acknowledged({id(), 0, puback.packet_id.value}, 1,
                                       is_failure(puback.reason) ? "rejected" : "accepted");
  if (lasting_) return handle_stored(puback);
  const auto state = state_.outbound.state(puback.packet_id);
  if (!state) return;
  if (*state != Outbound::State::wants_puback)
    return end_after_protocol_error(ReasonCode::protocol_error, "a PUBACK for a message of QoS 2 [MQTT-4.3.3-4]");
  state_.outbound.finish(puback.packet_id);
  pump();
}

void Session::handle(const Pubrec& pubrec) {
  if (services_.spans) [[unlikely]]
    services_.spans->note_acknowledged({id(), 0, pubrec.packet_id.value}, 1,
                                       is_failure(pubrec.reason) ? "rejected" : "accepted");
  if (lasting_) return handle_stored(pubrec);
  const auto state = state_.outbound.state(pubrec.packet_id);
  if (state == Outbound::State::wants_puback)
    return end_after_protocol_error(ReasonCode::protocol_error, "a PUBREC for a message of QoS 1 [MQTT-4.3.2-3]");
  if (is_failure(pubrec.reason)) {
    // The message is over, and PUBREL has no place in that [MQTT-4.3.3-4].
    if (state) state_.outbound.finish(pubrec.packet_id);
    return pump();
  }
  if (state) state_.outbound.received(pubrec.packet_id);
  encode_acknowledgement(out(), level_, PacketType::pubrel, pubrec.packet_id,
                         state ? ReasonCode::success : ReasonCode::packet_identifier_not_found);
}

void Session::handle(const Pubcomp& pubcomp) {
  if (lasting_) return handle_stored(pubcomp);
  const auto state = state_.outbound.state(pubcomp.packet_id);
  if (!state) return;
  if (*state != Outbound::State::wants_pubcomp)
    return end_after_protocol_error(ReasonCode::protocol_error,
                                    "a PUBCOMP for a message that no PUBREL was sent for [MQTT-4.3.3-5]");
  state_.outbound.finish(pubcomp.packet_id);
  pump();
}

bool Session::advance_retained(const std::function<void()>& answered) {
  // The next lot is asked for only when the last has gone, so that what the client does not take stays in the keeper.
  if (asking_retained_ || state_.retained.empty() || (state_.queue && !state_.queue->empty()) ||
      (lasting_ && lasting_->retained_waiting != 0) || !may_send() || delivery_waits_ || only_subscribes_)
    return false;
  asking_retained_ = true;
  const auto& cursor = state_.retained.front();
  if (!lasting_) overtaking_ = std::make_unique<OvertakingRetained>();
  ask(
      this, access_.retained(),
      FindRetained{cursor.filter, cursor.position, portion(kRetainedAtOnce), cursor.as_of, taker_of(cursor)},
      [this, answered](const RetainedFound& found) {
        if (answered) answered();
        take_retained(found);
      },
      [this](caf::error) {
        asking_retained_ = false;
        overtaking_.reset();
        state_.retained.clear();
        put_back_pressure();
      });
  return true;
}

RetainedTaker Session::taker_of(const RetainedCursor& cursor) const {
  return {state_.number, state_.router, cursor.qos, cursor.subscription_identifier};
}

void Session::take_retained(RetainedFound found) {
  asking_retained_ = false;
  if (const auto overtaking = std::move(overtaking_)) overtaking->correct(found.messages);
  if (phase_ != Phase::connected || state_.retained.empty()) return;
  auto& current = state_.retained.front();
  if (current.filter.empty()) {
    state_.retained.pop_front();
    advance_retained();
    return put_back_pressure();
  }
  if (lasting_) return store_retained(found);
  for (const auto& publication : found.messages) {
    const Delivery delivery = retained_delivery(publication, current.qos, current.subscription_identifier);
    // Those of QoS 0 have no queue to wait in, and were asked for when there was room.
    delivery.qos == 0 ? write_publish(delivery) : deliver(delivery);
  }
  if (found.more)
    current.position = found.position.compact();
  else
    state_.retained.pop_front();
  work_on_queue();
  flush();  // first, or this lot would not count as unsent
  advance_retained();
  put_back_pressure();
}

}  // namespace braid::mqtt
