// Braid, Apache-2.0.
//
// Who the client is: a name and a password in CONNECT, its certificate, or an exchange of AUTH packets (section 4.12);
// and what follows when its rights change while it is connected.
#include "actors/mqtt/session.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::mqtt {

void Session::log_in(const Connect& connect) {
  if (!listener_) {
    access_.enter_as_broker();
    return claim_client();
  }
  if (const auto method = connect.properties.text(PropertyId::authentication_method)) {
    const auto mechanism = security::parse_mechanism(*method);
    if (!mechanism)
      return refuse(ReasonCode::bad_authentication_method,
                    "the supported methods are SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and PLAIN");
    enhanced_ = std::make_unique<Enhanced>(Enhanced{*mechanism, access_.begin_sasl(*mechanism)});
    const auto data = connect.properties.text(PropertyId::authentication_data);
    return data ? step_sasl(*data) : write_auth(ReasonCode::continue_authentication, {});
  }
  // Beside a certificate many send a name that means nothing.
  const std::string_view user = connect.user_name.value_or(""), password = connect.password.value_or("");
  if (!password.empty() || (!user.empty() && access_.transport_user().empty()))
    return verify({security::Claim::By::password, std::string(user), std::string(password)});
  if (access_.enter_unnamed()) return claim_client();
  access_.note_unnamed();
  refuse(ReasonCode::not_authorized, "this broker requires authentication");
}

void Session::handle(const Auth& auth) {
  if (!enhanced_ || security::parse_mechanism(auth.properties.text(PropertyId::authentication_method).value_or("")) !=
                        enhanced_->mechanism)
    return end_after_protocol_error(ReasonCode::protocol_error,
                                    "AUTH without the authentication method of CONNECT [MQTT-4.12.1-1]");
  if (access_.is_logging_in() || (auth.reason == ReasonCode::reauthenticate) == (enhanced_->exchange != nullptr))
    return end_after_protocol_error(ReasonCode::protocol_error, "an unexpected AUTH [MQTT-4.12.0-3]");
  if (!enhanced_->exchange) enhanced_->exchange = access_.begin_sasl(enhanced_->mechanism);
  step_sasl(auth.properties.text(PropertyId::authentication_data).value_or(""));
}

void Session::step_sasl(std::string_view data) {
  auto step = access_.step_sasl(*enhanced_->exchange, data);
  if (!step.claim) return write_auth(ReasonCode::continue_authentication, step.reply);
  enhanced_->exchange.reset();
  enhanced_->last_words = std::move(step.reply);
  verify(std::move(*step.claim));
}

void Session::add_authentication(PropertyWriter& properties, std::string_view data) const {
  properties.text(PropertyId::authentication_method,
                  security::kMechanismNames[static_cast<std::size_t>(enhanced_->mechanism)]);  // [MQTT-4.12.0-5]
  if (!data.empty()) properties.text(PropertyId::authentication_data, data);
}

void Session::write_auth(ReasonCode reason, std::string_view data) {
  PropertyWriter properties;
  add_authentication(properties, data);
  if (packet_bytes(1 + property_block_bytes(properties.size())) > client_max_packet_bytes_)
    return end(ReasonCode::packet_too_large, "the Maximum Packet Size is too small for an AUTH");
  Auth auth;
  auth.reason = reason;
  auth.properties.block = properties.view();
  encode(out(), level_, auth);
}

void Session::verify(security::Claim claim) {
  if (phase_ == Phase::handshake) {
    phase_ = Phase::verifying;
    timer_ = Timer();  // the client has done its part; behind a fleet ours may take longer
  }
  access_.log_in(this, std::move(claim), [this](Login login) { verified(login); });
}

void Session::verified(Login login) {
  if (phase_ == Phase::connected) {
    if (login != Login::accepted) return end(ReasonCode::not_authorized, "reauthentication failed [MQTT-4.12.1-2]");
    write_auth(ReasonCode::success, enhanced_->last_words);
    flush();
    return rights_changed();
  }
  if (phase_ != Phase::verifying) return;
  if (login == Login::accepted) return claim_client();
  if (login == Login::unavailable)
    return refuse(ReasonCode::server_unavailable, "authentication is temporarily unavailable; try again later");
  refuse(ReasonCode::not_authorized, "authentication failed");
}

void Session::rights_changed() {
  if (access_.is_unlimited()) return;
  if (access_.has_run_out()) return end(ReasonCode::maximum_connect_time, "the token has expired");
  // Before, a hook may have it, under the name that the client has said.
  if (accepted_) judge_will();
  if (is_revoked()) return end(ReasonCode::not_authorized, "the user was deleted, disabled or disconnected");
  if (phase_ == Phase::connected) judge_shares();
  if (phase_ == Phase::connected && replays_) replays_->follow_rights();
  if (phase_ == Phase::connected && lasting_) offer_set_aside();
}

void Session::judge_will() {
  if (said_goodbye_ || phase_ != Phase::connected) forbidden_will_.reset();
  const auto& will = will_ ? will_ : forbidden_will_;
  if (!will) return;
  const std::string said = mqtt_name_within(access_.tenant(), will->topic.view()).value_or("");
  if (std::string_view name = said; access_.allow_publish(name) == (will_ != nullptr)) return;
  will_.swap(forbidden_will_);
  if (phase_ != Phase::connected) return;
  // The log may have it too, for the next start or the next leader.
  ask(
      this, access_.registry(),
      ClaimClient{access_.whole_id(), id(), false, expiry_s_, will_, TakeoverTarget(SessionActor(this))},
      [](const ClientClaimed&) {}, [](caf::error) {});
}

}  // namespace braid::mqtt
