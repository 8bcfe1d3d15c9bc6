// Braid, Apache-2.0.
//
// How a connection begins. How it ends is in session_leave.cpp.
#include <fmt/format.h>

#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/sessions/only_subscribes.hpp"
#include "codecs/protocol_guess.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

namespace {
/// What stands before the properties.
constexpr std::size_t kConnackBytes = 2;
constexpr std::int64_t kWatchForEndAfterMs = 250;

/// Mosquitto takes so many at a time unless it is told otherwise. Before MQTT 5 it cannot say so: beyond them it drops
/// messages of QoS 2 and acknowledges them, or hangs up.
constexpr std::uint16_t kMostInFlightToBridge = 20;

std::string name_in(const std::string& owner_key) {
  return security::user_subject(owner_key.substr(owner_key.find('/') + 1));
}
}  // namespace

void Session::refuse(ReasonCode reason, std::string_view sentence) {
  BRAID_LOG_LIMITED(warning, "mqtt", {{"peer", peer()}, {"client", client_id_}}, "refused: {}",
                    describe(DecodeError{reason, sentence}));
  if (services_.settings.mqtt_protocol.client_events)
    tell_event("client/refused", {{"reason", to_string(reason)}, {"detail", sentence}});
  send_refusal(reason, sentence);
  phase_ = Phase::ended;
  quit();
}

void Session::send_refusal(ReasonCode reason, std::string_view sentence) {
  // Before MQTT 5 some reasons have no return code; then the connection just closes. As it does when the client, if it
  // has come to say so, has no room for even the shortest CONNACK.
  const bool fits = client_max_packet_bytes_ == 0 || packet_bytes(kConnackBytes + 1) <= client_max_packet_bytes_;
  if (fits && (v5() || return_code(reason))) {
    Connack connack;
    connack.reason = reason;
    const PropertyWriter properties = explain(reason, sentence, kConnackBytes);
    connack.properties.block = properties.view();
    encode(out(), level_, connack);
    flush();
  }
}

PropertyWriter Session::explain(ReasonCode reason, std::string_view sentence, std::size_t bytes_before) const {
  PropertyWriter properties;
  const auto add = [&](PropertyId id, std::string_view text) {
    // An identifier, a length and the text [MQTT-3.2.2-19] [MQTT-3.14.2-3].
    const std::size_t bytes = packet_bytes(bytes_before + property_block_bytes(properties.size() + 3 + text.size()));
    if (v5() && bytes <= client_max_packet_bytes_) properties.text(id, text);
  };
  if (reason == ReasonCode::use_another_server || reason == ReasonCode::server_moved)
    add(PropertyId::server_reference, redirect());
  add(PropertyId::reason_string, sentence);
  return properties;
}

void Session::handle(const Connect& connect) {
  level_ = connect.level;
  bridge_ = connect.bridge;
  only_subscribes_ = !listener_ && connect.user_name == kOnlySubscribes;
  client_id_ = std::string(connect.client_id);
  client_max_packet_bytes_ = connect.properties.maximum_packet_size;
  wants_reasons_ = connect.properties.request_problem_information == 1;
  asked_for_response_information_ = connect.properties.request_response_information == 1;
  if (services_.settings.tls.user_as_client_id && security::is_valid_name(access_.transport_user())) {
    client_id_assigned_ = client_id_.empty();
    client_id_ = access_.transport_user();
  }
  if (client_id_.empty()) {
    // [MQTT-3.1.3-6]; before MQTT 5 a client without identifier must want a clean session [MQTT-3.1.3-8].
    if (!v5() && !connect.clean_start)
      return refuse(ReasonCode::client_identifier_not_valid, "an empty client identifier with Clean Session 0");
    client_id_ = fmt::format("braid-{:016x}{:016x}", loop().random(), loop().random());
    client_id_assigned_ = true;
  }
  said_user_ = connect.user_name.value_or("");
  if (const auto refusal = check_arrival(connect)) return refuse(refusal->reason, refusal->sentence);
  if (connect.will) {
    const auto& will = *connect.will;
    if (!is_open_to_clients(will.topic)) return refuse(ReasonCode::not_authorized, "a will under $SYS or $events");
    if (will.topic.starts_with(kDelayedPrefix))
      return refuse(ReasonCode::topic_name_invalid, "a will under $delayed; use the Will Delay Interval instead");
    will_ = std::make_shared<WillMessage>(WillMessage{Bytes::copy(will.topic), Bytes::copy(will.payload),
                                                      Bytes::copy(will.properties.block), will.qos, will.retain,
                                                      will.properties.will_delay_interval_s});
  }
  const auto& settings = services_.settings.mqtt_protocol;
  clean_start_ = connect.clean_start;
  // Before MQTT 5 a session ends with its connection or never.
  asked_expiry_s_ = v5() ? connect.properties.session_expiry_interval_s : connect.clean_start ? 0 : never_expires;
  granted_expiry_s_ = listener_ ? std::min(asked_expiry_s_, settings.max_session_expiry_s) : asked_expiry_s_;
  expiry_s_ = granted_expiry_s_;
  keep_alive_s_ = connect.keep_alive_s;
  if (v5() && settings.max_keep_alive_s != 0 && (keep_alive_s_ == 0 || keep_alive_s_ > settings.max_keep_alive_s)) {
    keep_alive_s_ = settings.max_keep_alive_s;
    keep_alive_overridden_ = true;
  }
  receive_maximum_ =
      connect.properties.has(PropertyId::receive_maximum) ? connect.properties.receive_maximum : settings.max_inflight;
  if (bridge_) receive_maximum_ = std::min(receive_maximum_, kMostInFlightToBridge);
  if (const auto aliases = std::min(connect.properties.topic_alias_maximum, settings.topic_alias_maximum); aliases != 0)
    outbound_aliases_ = std::make_unique<OutboundAliases>(aliases);
  log_in(connect);
}

void Session::claim_client() {
  access_.connect(client_id_);
  if (access_.has_name() || access_.needs_login()) said_user_ = std::string();
  if (!access_.tenant().empty()) kept_.join(access_.tenant());
  if (const auto refusal = check_client()) return refuse(refusal->reason, refusal->sentence);
  is_limited_ = pace_ || max_qos() != QoS::exactly_once || !takes_retained();
  access_.watch(this, [this] { rights_changed(); });
  DecodeLimits limits = decoder_.limits();
  limits.max_packet_bytes = services_.settings.mqtt_protocol.max_packet_bytes;
  decoder_.set_limits(limits);
  will_&& services_.store_hooks ? hook_will() : claim_with_will(false);
}

void Session::claim_with_will(bool is_rewritten) {
  if (const auto said = std::exchange(will_, nullptr)) {
    // Before MQTT 5 a forbidden will is dropped, as a forbidden publish is.
    std::string room;
    if (std::string_view name = said->topic.view(); (is_rewritten || rewrite(name, Rewritten::publish, room)) &&
                                                    is_open_to_clients(name) && access_.allow_publish(name)) {
      WillMessage will = *said;
      will.topic = Bytes::copy(name);
      will.publisher = client_number(access_.whole_id());
      will.owner = access_.owner();
      will_ = std::make_shared<WillMessage>(std::move(will));
    } else if (v5()) {
      return refuse(ReasonCode::not_authorized, "the will may not be published");
    }
  }

  // What the client has to know does not fit what it takes [MQTT-3.1.2-24]. Found out before the client identifier is
  // claimed, so that neither its connection of now nor its session notices.
  if (packet_bytes(kConnackBytes + property_block_bytes(connack_properties().size())) > client_max_packet_bytes_)
    return refuse(ReasonCode::packet_too_large, "the Maximum Packet Size is too small for a CONNACK");

  phase_ = Phase::claiming;
  claimed_ = true;
  // A claim can wait seconds for its shard's leader. If its client has given up meanwhile, it would take over the
  // connection that the client has made since. So the session watches for the end of the stream.
  timer_ = after(kWatchForEndAfterMs, [this] {
    if (phase_ == Phase::claiming && !closed_early_) stream().resume_reading();
  });
  ask(
      this, access_.registry(),
      ClaimClient{access_.whole_id(), id(), clean_start_, granted_expiry_s_, will_, TakeoverTarget(SessionActor(this)),
                  access_.owner(), access_.respects_session_owners()},
      [this](const ClientClaimed& reply) { claimed(reply); },
      [this](caf::error) { refuse(ReasonCode::server_unavailable, "the registry of clients is gone"); });
  if (!in_read_) put_back_pressure();
}

PropertyWriter Session::connack_properties() const {
  PropertyWriter properties;
  if (!v5()) return properties;
  const auto& settings = services_.settings.mqtt_protocol;
  if (granted_expiry_s_ != asked_expiry_s_) properties.number(PropertyId::session_expiry_interval, granted_expiry_s_);
  properties.number(PropertyId::receive_maximum, settings.receive_maximum);
  properties.number(PropertyId::maximum_packet_size, settings.max_packet_bytes);
  if (max_qos() != QoS::exactly_once)
    properties.number(PropertyId::maximum_qos, static_cast<std::uint32_t>(max_qos()));  // [MQTT-3.2.2-9]
  if (!takes_retained()) properties.number(PropertyId::retain_available, 0);
  if (client_id_assigned_) properties.text(PropertyId::assigned_client_identifier, client_id_);
  if (settings.topic_alias_maximum != 0)
    properties.number(PropertyId::topic_alias_maximum, settings.topic_alias_maximum);
  if (keep_alive_overridden_) properties.number(PropertyId::server_keep_alive, keep_alive_s_);
  if (asked_for_response_information_ && !settings.response_information.empty())
    properties.text(PropertyId::response_information, settings.response_information);
  if (enhanced_) add_authentication(properties, enhanced_->last_words);
  return properties;
}

void Session::claimed(const ClientClaimed& reply) {
  if (phase_ != Phase::claiming) return;
  if (!reply.granted) {
    claimed_ = false;
    if (reply.is_unanswered)
      BRAID_LOG_LIMITED(warning, "mqtt", {{"peer", peer()}, {"client", client_id_}},
                        "refused: the leader of the client's shard is unreachable");
    // Some clients would never come again after a CONNACK that says so.
    if (closed_early_ || reply.is_unanswered) {
      phase_ = Phase::ended;
      return quit();
    }
    if (!reply.excess.empty()) return refuse(ReasonCode::quota_exceeded, reply.excess);
    if (reply.is_foreign) {
      access_.note_denial("take over the session " + client_id_, "it belongs to " + name_in(reply.other_user));
      return refuse(ReasonCode::not_authorized, "the client identifier belongs to another user");
    }
    if (reply.failed) return refuse(ReasonCode::server_unavailable, "the session cannot be stored");
    return refuse(ReasonCode::server_busy, "a newer connection has the client identifier");
  }
  if (reply.took_over || !reply.other_user.empty())
    access_.note_change("take over the session " + client_id_ +
                        (reply.other_user.empty() ? "" : " of " + name_in(reply.other_user)));
  state_.number = id();
  state_.router = static_cast<std::uint8_t>(loop().index().value);
  if (reply.lasting) take_up(*reply.lasting);
  if (closed_early_) {
    // Nobody was accepted: the session, if there is one, stays as it was.
    will_.reset();
    phase_ = Phase::leaving;
    return go_on_leaving();
  }
  accept(reply.resumed);
}

void Session::accept(bool resumed) {
  Connack connack;
  connack.session_present = resumed;
  const auto properties = connack_properties();
  connack.properties.block = properties.view();
  encode(out(), level_, connack);
  ++services_.metrics.mqtt_packets_sent;
  begin_connected();
  access_.announce(client_id_, {expiry_s_, static_cast<std::uint16_t>(keep_alive_s_), static_cast<std::uint8_t>(level_),
                                clean_start_});
  if (services_.settings.mqtt_protocol.client_events)
    tell_event("client/connected", {{"version", to_string(level_)},
                                    {"keep_alive_s", std::int64_t{keep_alive_s_}},
                                    {"session_expiry_s", std::int64_t{expiry_s_}},
                                    {"session_present", resumed}});
  state_.outbound.connect(receive_maximum_, services_.settings.mqtt_protocol.queue_memory_bytes);
  if (lasting_ && lasting_->consuming) consume();
  for (const auto& delivery : std::exchange(early_, {})) deliver(delivery);
  advance_retained();
  work_on_queue();
  subscribe_automatically();
  if (subscribing_ == 0) flush();  // else the CONNACK goes out when those are in force
  put_back_pressure();
  // Its subscriptions may be of another time, or of another user; its will was allowed before the claim.
  if (resumed || will_) rights_changed();
}

void Session::begin_connected() {
  phase_ = Phase::connected;
  accepted_ = true;
  ++services_.metrics.mqtt_connections;
  last_received_ms_ = loop().now_ms();
  accepted_at_ = loop().wall_clock();
  keep_alive_s_ != 0 ? watch_keep_alive() : timer_.cancel();
}

void Session::answer_unread_pings() {
  if (keep_alive_s_ == 0) return;
  ping_timer_ = after(std::int64_t{keep_alive_s_} * 500, [this] {
    if (!paused_ || phase_ != Phase::connected) return;
    if (is_publishing() || subscribing_ + unsubscribing_ != 0 || asking_retained_ ||
        (lasting_ && lasting_->answering != 0)) {
      last_received_ms_ = loop().now_ms();
      encode_pingresp(out());
      flush();
    }
    answer_unread_pings();
  });
}

void Session::watch_keep_alive() {
  // One and a half times the keep alive without a packet [MQTT-3.1.2-22].
  const std::int64_t limit_ms = std::int64_t{keep_alive_s_} * 1500;
  const std::int64_t left_ms = last_received_ms_ + limit_ms - loop().now_ms();
  if (left_ms <= 0 && !paused_ && catching_up_ms(loop()) == 0)
    return end(ReasonCode::keep_alive_timeout, "no packet was received within 1.5 times the keep alive");
  timer_ = after(std::max<std::int64_t>(left_ms, 100), [this] { watch_keep_alive(); });
}

}  // namespace braid::mqtt
