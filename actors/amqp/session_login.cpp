// Braid, Apache-2.0.
//
// Who the client is: PLAIN (RFC 4616), AMQPLAIN (RabbitMQ's, a table without its length), EXTERNAL for whom TLS has
// proved, ANONYMOUS (RFC 4505); and what follows when its rights change while it is connected.
#include <fmt/format.h>

#include "actors/amqp/session.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {

using security::Claim;

/// What clients say when they are told nothing. A broker that asks nobody takes it for just that.
constexpr std::string_view kGuest = "guest";

Claim read_amqplain(std::string_view response, const TableLimits& limits) {
  if (check_table(response, limits)) return {};
  const Table table(response);
  const auto user = table.find("LOGIN"), password = table.find("PASSWORD");
  if (!user || !password || !user->is_bytes() || !password->is_bytes()) return {};
  return {Claim::By::password, std::string(user->as_text()), std::string(password->as_text())};
}

}  // namespace

std::string Session::mechanisms() const {
  return fmt::format("PLAIN AMQPLAIN{}{}", access_.transport_user().empty() ? "" : " EXTERNAL",
                     access_.takes_anonymous() ? " ANONYMOUS" : "");
}

void Session::log_in(std::string_view response) {
  user_ = kGuest;
  if (mechanism_ != "PLAIN" && mechanism_ != "AMQPLAIN") {
    const bool offered = mechanism_ == "EXTERNAL" ? !access_.transport_user().empty()
                                                  : mechanism_ == "ANONYMOUS" && access_.takes_anonymous();
    if (offered && access_.enter_unnamed()) return verified(Login::accepted);
    if (access_.needs_login()) access_.note_unnamed();
    return verified(Login::refused);
  }
  if (response.empty() && phase_ == Phase::start) {
    // The client did not begin with its response: it is asked for it.
    phase_ = Phase::secure;
    return write(0, ConnectionSecure{});
  }
  Claim claim = mechanism_ == "PLAIN" ? security::read_plain(response) : read_amqplain(response, content_limits_.table);
  // As a fresh RabbitMQ, a fresh broker knows one user.
  const bool fresh = !access_.needs_login() && services_.settings.security.authentication != Authentication::off;
  if (fresh && (claim.by == Claim::By::nothing || !access_.can_judge(claim)) &&
      (claim.user != kGuest || claim.secret != kGuest))
    return verified(Login::refused);
  user_ = claim.user;
  phase_ = Phase::verifying;
  timer_.cancel();  // the client has done its part; behind a fleet ours may take longer
  access_.log_in(this, std::move(claim), [this](Login login) {
    if (phase_ != Phase::verifying) return;
    watch_handshake();
    turn([&] { verified(login); });
  });
}

void Session::verified(Login login) {
  if (login == Login::accepted) {
    if (access_.has_name() || access_.needs_login()) user_ = access_.principal().name;
    access_.watch(this, [this] { turn([this] { rights_changed(); }); });
    return say_tune();
  }
  if (login == Login::unavailable)
    return fail_connection(ReplyCode::connection_forced, "authentication is temporarily unavailable; try again later");
  BRAID_LOG_LIMITED(warning, "amqp", {{"peer", peer_}, {"client", client_name_}},
                    "refused: login was refused using mechanism {}", mechanism_);
  // Clients without the capability take the closed socket for the answer (RabbitMQ's authentication_failure_close).
  if (!wants_login_failure_) return end();
  fail_connection(
      ReplyCode::access_refused,
      fmt::format("Login was refused using authentication mechanism {}. For details see the broker logfile.",
                  mechanism_));
}

void Session::handle(const ConnectionUpdateSecret& method) {
  // Only a token runs out.
  if (access_.principal().expires_ms == 0) return write(0, ConnectionUpdateSecretOk{});
  if (access_.is_logging_in())
    return fail_connection(ReplyCode::command_invalid, "a second connection.update-secret",
                           ConnectionUpdateSecret::info.id);
  access_.log_in(
      this, {Claim::By::token, {}, std::string(method.new_secret.text.substr(0, security::kLoginFrameBytes))},
      [this](Login login) {
        turn([&] {
          if (login != Login::accepted)
            fail_connection(ReplyCode::not_allowed, "New secret was refused", ConnectionUpdateSecret::info.id);
          if (!is_open()) return;
          write(0, ConnectionUpdateSecretOk{});
          rights_changed();
        });
      });
}

void Session::rights_changed() {
  if (access_.has_run_out()) return fail_connection(ReplyCode::connection_forced, "credential expired");
  if (access_.rights().is_revoked())
    return fail_connection(ReplyCode::connection_forced,
                           fmt::format("user '{}' is deleted, disabled or disconnected", user_));
  if (!is_open()) return;
  if (!access_.may_stay())
    return fail_connection(ReplyCode::not_allowed,
                           fmt::format("access to vhost '{}' refused for user '{}'", vhost_->name(), user_));
  std::map<ChannelNumber, TopologyError> refused;
  for (const auto& [number, consumer] : consumers_)
    if (!refused.contains(consumer->channel) &&
        (!access_.consume(consumer->queue_name) || (consumer->stream && !access_.allow_stream(consumer->queue_name))))
      refused.emplace(consumer->channel, access_.refusal());
  for (const auto& [number, refusal] : refused)
    if (Channel* channel = find(number)) fail(*channel, refusal, BasicConsume::info.id);
}

}  // namespace braid::amqp
