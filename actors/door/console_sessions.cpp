// Braid, Apache-2.0.
#include "actors/door/console_sessions.hpp"

#include <algorithm>
#include <utility>

#include "actors/door/door.hpp"
#include "actors/door/principal_fields.hpp"
#include "config/units.hpp"

namespace braid::calls {

BRAID_CALL_FIELDS(CheckConsoleSession, &S::secret, &S::ends_it);
BRAID_CALL_FIELDS(ConsoleSessionChecked, &S::principal);

}  // namespace braid::calls

namespace braid {
namespace {

constexpr std::size_t kMostCookieBytes = 128;

/// One call to the node that has a session.
class SessionQuestion final : public Pinned<WakeTarget::base> {
 public:
  using Done = std::function<void(security::Verdict)>;

  SessionQuestion(caf::actor_config& config, Loop& loop, LogServices& services, NodeId node,
                  calls::CheckConsoleSession request, Done then)
      : Pinned(config, loop), services_(services), node_(node), request_(std::move(request)), then_(std::move(then)) {}
  const char* name() const override { return "console-session-question"; }

 protected:
  behavior_type make_behavior() override {
    ask_node();
    return {[](const Wake&) {}};
  }

 private:
  using Is = security::Verdict::Is;
  static constexpr calls::Patience kPatience{3000, 500};

  /// Without a list of members, this node cannot tell that the other one is gone.
  bool is_node_gone() const {
    if (!services_.is_replicated()) return true;
    const auto& membership = services_.cluster_interest.membership();
    return membership && std::ranges::count(membership->all.unfenced(), node_, &leases::Incarnation::node) == 0;
  }

  void ask_node() {
    if (is_node_gone()) return finish({Is::refused, "the session's node is down"});
    calls::call(this, services_, {ShardId{0}, std::nullopt, node_}, request_, kPatience,
                [this](const Result<calls::ConsoleSessionChecked, Errc>& answer) {
                  if (!answer)
                    return finish({is_node_gone() ? Is::refused : Is::unavailable, "the session's node is down"});
                  if (!answer->principal) return finish({Is::refused, "the session has expired"});
                  finish({Is::accepted, {}, *answer->principal});
                });
  }

  void finish(security::Verdict verdict) {
    loop().post([then = then_, verdict = std::move(verdict)] { then(verdict); });
    quit();
  }

  LogServices& services_;
  const NodeId node_;
  const calls::CheckConsoleSession request_;
  const Done then_;
};

}  // namespace

std::optional<SessionCookie> SessionCookie::parse(std::string_view text) {
  const std::size_t dot = text.find('.');
  if (dot == std::string_view::npos || text.size() > kMostCookieBytes) return std::nullopt;
  const std::int64_t node = parse_integer(text.substr(0, dot)).value_or(-1);
  if (node < 0 || !std::in_range<std::int32_t>(node)) return std::nullopt;
  return SessionCookie{NodeId{static_cast<std::int32_t>(node)}, std::string(text.substr(dot + 1))};
}

std::string SessionCookie::text() const {
  return std::to_string(node.value) + '.' + secret;
}

void ask_session_node(LogServices& services, NodeId node, calls::CheckConsoleSession request,
                      std::function<void(security::Verdict)> done) {
  spawn_on<SessionQuestion>(services.loop, services, node, std::move(request), std::move(done));
}

void serve_console_sessions(LogServices& services, const Door& door) {
  services.call_handlers[static_cast<std::size_t>(calls::Kind::check_console_session)] =
      [&services, &door](const calls::Caller&, const cluster::CallBody& body, const calls::Respond& respond) {
        const auto asked = calls::decode<calls::CheckConsoleSession>(body);
        if (!asked) return false;
        const auto verifier = door.house().verifier.load();
        if (asked->ends_it) verifier->end_session(asked->secret);
        const auto verdict = verifier->recall(
            {{security::Claim::By::session, {}, asked->secret}, door.accounts(), services.loop.wall_clock().value});
        calls::ConsoleSessionChecked checked;
        if (verdict && verdict->is == security::Verdict::Is::accepted) checked.principal = verdict->principal;
        respond(Errc::none, calls::encode(checked));
        return true;
      };
}

}  // namespace braid
