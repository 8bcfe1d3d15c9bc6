// Braid, Apache-2.0.
#include "actors/node/connection_watch.hpp"

#include "actors/core/connected_client.hpp"
#include "actors/log/calls/channel.hpp"
#include "actors/node/client_admission.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"

namespace braid {

namespace {

class ConnectionWatch final : public Pinned<WakeTarget::base> {
 public:
  ConnectionWatch(caf::actor_config& config, Loop& loop, Services& services,
                  const std::atomic<bool>& has_stopped_accepting)
      : Pinned(config, loop), services_(services), has_stopped_accepting_(has_stopped_accepting) {}
  const char* name() const override { return "connection-watch"; }

 protected:
  behavior_type make_behavior() override {
    look_later();
    return {[](const Wake&) {}};
  }

 private:
  static constexpr std::size_t kClosedAtOnce = 100;
  static constexpr std::int64_t kAwaitAnswersMs = 2000;

  void look_later() {
    timer_ = after(until_next_round(loop(), kRoundEveryMs), [this] { look(0); });
  }

  void look(caf::actor_id from) {
    if (!services_.is_replicated()) return look_later();
    const std::int64_t limit_ms = services_.settings.cluster.close_connections_after_ms;
    const bool is_cut_off = limit_ms != 0 && services_.cluster_interest.without_lease_ms() >= limit_ms;
    const bool ends_sessions = is_cut_off || !explain_refusal(*services_.member, has_stopped_accepting_).empty();
    services_.lacks_quorum = !reaches_majority(*services_.member);
    has_warned_ &= is_cut_off;
    if (!ends_sessions) kept_sessions_at_ms_ = loop().now_ms();
    services_.abandons_sessions = loop().now_ms() - kept_sessions_at_ms_ > kRoundEveryMs + kAwaitAnswersMs;
    if (!ends_sessions) return look_later();
    // A session that waits for another node would not end.
    if (from == 0 && calls::find_own_shard(services_)) amqp::abandon_sessions_unless_served(services_.queue_proxy);
    const auto& all = services_.sessions.all();
    std::size_t left = portion(kClosedAtOnce);
    for (auto at = all.lower_bound(from); at != all.end(); ++at) {
      if (left-- == 0) return loop().post(guard([this, next = at->first] { look(next); }));
      if (!(is_cut_off ? !at->second.is_admin : can_use_any_node(at->second))) continue;
      if (is_cut_off && !std::exchange(has_warned_, true))
        BRAID_LOG_LIMITED(
            warning, "cluster", {},
            "closing client connections: no quorum has been reachable for cluster.close_connections_after");
      send(at->second.session, DrainSession{});
    }
    look_later();
  }

  static bool can_use_any_node(const SessionRegistry::Entry& entry) {
    ClientFacts facts;
    return entry.client && entry.client->describe_client(facts, false) && facts.protocol != "kafka";
  }

  Services& services_;
  const std::atomic<bool>& has_stopped_accepting_;
  std::int64_t kept_sessions_at_ms_ = loop().now_ms();  ///< The last round that ended no session.
  bool has_warned_ = false;                             ///< Since the node was cut off.
  Timer timer_;
};

}  // namespace

void spawn_connection_watch(Services& services, const std::atomic<bool>& has_stopped_accepting) {
  spawn_on<ConnectionWatch>(services.loop, services, has_stopped_accepting);
}

}  // namespace braid
