// Braid, Apache-2.0.
//
// Who is turned away although the specification would have it, and how quickly a client may publish. What rests on a
// client's identifier or name is counted behind its log-in, so that nobody can use up another's rate or have it banned.
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

std::optional<Session::Refusal> Session::check_arrival(const Connect& connect) {
  if (!listener_) return std::nullopt;
  if (const auto refusal = check_redirect()) return refusal;
  if (client_id_.starts_with(kBridgeClientPrefix))
    return Refusal{ReasonCode::client_identifier_not_valid,
                   "client identifiers that start with $bridge/ are reserved for the broker"};
  if (const auto refusal = check_rate({RatePer::listener, listener_->name})) return refusal;
  return connect.will ? check_flags(connect.will->qos, connect.will->retain) : std::nullopt;
}

std::optional<Session::Refusal> Session::check_client() {
  if (!listener_) return std::nullopt;
  if (const auto refusal = check_bans()) return refusal;
  FlappingClients& flapping = extensions_.counts->flapping;
  const MqttSettings& settings = services_.settings.mqtt_protocol;
  const std::uint64_t client = client_number(access_.whole_id());
  const std::int64_t now_ms = loop().now_ms();
  // Who is told to come later does not flap by doing so, and who is kept out takes nothing of its user's rate.
  if (!flapping.keeps_out(client, settings, now_ms)) {
    if (const auto refusal = check_rate({RatePer::client, client_id_, access_.tenant()})) return refusal;
    if (const auto refusal = check_rate({RatePer::user, user()})) return refusal;
  }
  if (!client_id_assigned_ && !flapping.admit(client, settings, now_ms)) {
    ++services_.metrics.mqtt_flapping;
    return Refusal{ReasonCode::banned, "the client has connected too often (mqtt.flapping)"};
  }
  draw_from_rates(0);  // what its connections before have drawn too much is waited for
  return std::nullopt;
}

std::optional<Session::Refusal> Session::check_redirect() {
  if (redirect().empty()) return std::nullopt;
  ++services_.metrics.mqtt_redirected;
  const bool is_permanent = services_.settings.mqtt_protocol.redirect_is_permanent;
  return Refusal{is_permanent ? ReasonCode::server_moved : ReasonCode::use_another_server,
                 "clients are redirected to another server"};
}

std::optional<Session::Refusal> Session::check_bans() {
  const BanSetting* ban = extensions_.bans.find(client_id_, user(), stream().peer().ip, loop().wall_clock());
  if (!ban) return std::nullopt;
  ++services_.metrics.mqtt_banned;
  if (!ban->reason.empty()) BRAID_LOG_LIMITED(info, "mqtt", {{"client", client_id_}}, "banned: {}", ban->reason);
  return Refusal{ReasonCode::banned, "the client is banned"};
}

std::optional<Session::Refusal> Session::check_rate(const RateSubject& subject) {
  const auto& rates = services_.settings.mqtt_protocol.rates;
  if (rates.empty()) return std::nullopt;
  if (!pace_) pace_ = std::make_unique<Pace>();
  const bool is_admitted = extensions_.counts->rates.admit(rates, subject, loop().now_us(), pace_->rates);
  if (pace_->rates.empty()) pace_.reset();
  if (is_admitted) return std::nullopt;
  ++services_.metrics.mqtt_too_often;
  return Refusal{ReasonCode::connection_rate_exceeded, "more connections than mqtt.rates allows"};
}

std::optional<Session::Refusal> Session::check_flags(QoS qos, bool retain) {
  if (qos <= max_qos() && (!retain || takes_retained())) return std::nullopt;
  ++services_.metrics.mqtt_unsupported;
  if (qos > max_qos()) return Refusal{ReasonCode::qos_not_supported, "a QoS above Maximum QoS [MQTT-3.2.2-11]"};
  return Refusal{ReasonCode::retain_not_supported, "retained messages are disabled [MQTT-3.2.2-14]"};
}

void Session::reconsider() {
  enter([&] {
    // Also who still waits for its CONNACK: nobody asks again when that is sent.
    if (!listener_ || client_id_.empty() || closed_early_ || phase_ > Phase::connected) return;
    if (const auto refusal = check_redirect()) return end(refusal->reason, refusal->sentence);
    if (!access_.is_in()) return;  // bans come behind its log-in
    // A DISCONNECT has no word for a ban.
    if (const auto refusal = check_bans()) end(ReasonCode::administrative_action, refusal->sentence);
  });
}

QoS Session::max_qos() const {
  return listener_ ? QoS{std::min(listener_->max_qos, services_.settings.mqtt_protocol.max_qos)} : QoS::exactly_once;
}

bool Session::takes_retained() const {
  return !listener_ || (listener_->retain_available && services_.settings.mqtt_protocol.retain_available);
}

const std::string& Session::redirect() const {
  return listener_->redirect.empty() ? services_.settings.mqtt_protocol.redirect : listener_->redirect;
}

std::string_view Session::user() const {
  return access_.has_name() || (access_.is_in() && !access_.is_unlimited() && access_.needs_login())
             ? access_.principal().name
             : said_user_;
}

void Session::draw_from_rates(std::size_t bytes) {
  const std::int64_t pause_ms = pace_ ? pace_->rates.draw_us(bytes, loop().now_us()) / 1000 : 0;
  if (pause_ms == 0) return;
  ++services_.metrics.mqtt_rate_pauses;
  pace_->pause = after(pause_ms, [this] {
    last_received_ms_ = loop().now_ms();  // its pings have waited behind its publishes
    put_back_pressure();
  });
}

bool Session::is_held_back() const {
  return awaits_hook_ || (pace_ && pace_->pause.running()) || (access_.delays() && access_.delays()->has_enough());
}

}  // namespace braid::mqtt
