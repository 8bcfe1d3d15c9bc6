// Braid, Apache-2.0.
//
// Who the client is: SASL before its first request of any other kind, or else its certificate. It may log in again on
// the same connection, as the same user, and has to when it was told a lifetime (KIP-368).
#include "actors/kafka/fetch_work.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/session.hpp"
#include "codecs/kafka/frame.hpp"
#include "model/receive_buffer.hpp"
#include "runtime/turn_time.hpp"

namespace braid::kafka {

namespace {
/// ApiVersions twice, the handshake, the steps of SCRAM; and some to spare.
constexpr unsigned kMostRequestsOutside = 8;
}  // namespace

void sasl_handshake(Session& session, const Call& call, SaslHandshakeRequest request) {
  session.begin_sasl(call, request.mechanism.view());
}

void sasl_authenticate(Session& session, const Call& call, SaslAuthenticateRequest request) {
  session.step_sasl(call, request.auth_bytes.view());
}

void Session::enter_unnamed() {
  if (access_.enter_unnamed()) access_.watch(this, [this] { rights_changed(); });
}

bool Session::admits(ApiKey key) {
  const auto refuse = [this](std::string_view reason) {
    disconnect(reason);
    return false;
  };
  if (key == ApiKey::api_versions || key == ApiKey::sasl_handshake || key == ApiKey::sasl_authenticate)
    return (access_.is_in() && !access_.has_run_out()) || ++login_.requests_outside <= kMostRequestsOutside ||
           refuse("the client did not authenticate");
  login_.is_fixed = true;
  if (access_.is_unlimited() && !login_.exchange) return true;
  if (!access_.is_in()) access_.note_unnamed();
  if (!access_.is_in() || login_.exchange)
    return refuse("a request before authentication; this broker requires SASL or a certificate");
  if (access_.rights().is_revoked() || loop().now_ms() >= login_.ends_ms)
    return refuse("its authentication has expired");
  if (const auto excess = access_.count_connection(access_.owner())) return refuse(excess->text());
  if (!access_.tenant().empty()) kept_.join(access_.tenant());
  return true;
}

void Session::begin_sasl(const Call& call, std::string_view name) {
  SaslHandshakeResponse response;
  for (const std::string_view each : security::kMechanismNames) response.mechanisms.push_back(Text::literal(each));
  const auto mechanism = security::parse_mechanism(name);
  if (!mechanism)
    response.error_code = ErrorCode::unsupported_sasl_mechanism;
  else if (login_.exchange || (login_.is_fixed && call.version == 0))
    response.error_code = ErrorCode::illegal_sasl_state;
  respond(call, response);
  if (response.error_code != ErrorCode::none) return disconnect(to_string(response.error_code));
  if (!login_.is_fixed) access_.leave();
  login_.exchange = access_.begin_sasl(*mechanism);
  login_.bare_frames = call.version == 0;
}

/// Behind version 0 of the handshake. False when the buffer has no whole one.
bool Session::take_bare_frame(ReceiveBuffer& buffer) {
  if (buffer.size() < frame_prefix_bytes) return false;
  const std::size_t bytes =
      frame_prefix_bytes + load_big<std::uint32_t>(reinterpret_cast<const std::uint8_t*>(buffer.readable().data()));
  if (bytes > security::kLoginFrameBytes) end_after_protocol_error("a SASL message is too long");
  if (ended_ || buffer.size() < bytes) return false;
  const Call call{ApiKey::sasl_authenticate, 0, 0, queue_.open(bytes), bytes, turn_began_us};
  step_sasl(call, buffer.take(bytes).view().substr(frame_prefix_bytes));
  return true;
}

void Session::step_sasl(const Call& call, std::string_view message) {
  if (!login_.exchange) return refuse_sasl(call, ErrorCode::illegal_sasl_state, "SaslAuthenticate without a handshake");
  auto step = access_.step_sasl(*login_.exchange, message);
  if (!step.claim) return answer_sasl(call, step.reply, 0);
  login_.exchange.reset();
  hold_requests();
  set_patient(call, message.size());  // behind a fleet, or behind somebody's wrong passwords
  access_.log_in(this, std::move(*step.claim), [this, call, reply = std::move(step.reply)](Login login) {
    // Clients give up for good when they are told that it failed, and try again when the connection just ends.
    if (login == Login::unavailable) return disconnect("authentication is temporarily unavailable; try again later");
    if (login == Login::refused)
      return refuse_sasl(call, ErrorCode::sasl_authentication_failed, "Authentication failed: invalid credentials");
    std::int64_t lifetime_ms = access_.is_unlimited() ? 0 : services_.settings.security.reauthenticate_after_ms;
    if (const std::int64_t expires_ms = access_.principal().expires_ms)
      lifetime_ms = std::clamp<std::int64_t>(expires_ms - loop().wall_clock().value, 1,
                                             lifetime_ms != 0 ? lifetime_ms : INT32_MAX);
    answer_sasl(call, reply, lifetime_ms);
    login_ = {.ends_ms = lifetime_ms != 0 ? loop().now_ms() + lifetime_ms : INT64_MAX, .is_fixed = true};
    access_.watch(this, [this] { rights_changed(); });
    release_requests();
  });
}

void Session::answer_sasl(const Call& call, std::string_view message, std::int64_t lifetime_ms) {
  if (!login_.bare_frames)
    return respond(call, SaslAuthenticateResponse{ErrorCode::none, {}, Bytes::copy(message), lifetime_ms});
  ByteWriter frame;
  frame.u32(static_cast<std::uint32_t>(message.size()));
  frame.raw(message);
  answer(call, {frame.finish()});
}

void Session::refuse_sasl(const Call& call, ErrorCode error, std::string_view reason) {
  if (!login_.bare_frames) respond(call, SaslAuthenticateResponse{error, Text(reason), {}});
  disconnect(reason);
}

void Session::rights_changed() {
  // One that was idle while its token ran out may still come with the next.
  if (access_.rights().is_revoked() && !access_.has_run_out()) return disconnect("its user was deleted");
  // What waits was allowed when it began to.
  if (fetching_) fetches_.front()->hurry();
}

}  // namespace braid::kafka
