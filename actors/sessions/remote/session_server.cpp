// Braid, Apache-2.0.
//
// The data node's end of the stand-ins' streams. It gives each connection an agent, and ends those of a fenced node.
#include <map>

#include "actors/log/calls/reattachment.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/sessions/remote/session_agent.hpp"
#include "actors/sessions/services.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

namespace {

/// A data node that stops, or has lost its term, fails requests that its successor will carry out.
bool reports_failure(const SessionEvent::Body& body) {
  const auto is_failure = [](const auto& it) {
    if constexpr (requires { it.error; })
      return it.error != QueueErrc::none;
    else if constexpr (requires { it.stored.error; })
      return it.stored.error != QueueErrc::none;
    else if constexpr (requires { it.stored; })
      return !it.stored;
    else if constexpr (requires { it.failed; })
      return it.failed;
    else
      return false;
  };
  return std::holds_alternative<RequestFailed>(body) || std::holds_alternative<ClientSettled>(body) ||
         std::holds_alternative<ConsumerCancelled>(body) || std::visit(is_failure, body);
}

class ServedStandIn final : public StandInLink {
 public:
  ServedStandIn(PinnedBase& server, SessionServices& services, const calls::StreamEnds& ends)
      : services_(services), incarnation_{ends.peer, ends.peer_life} {
    events_.emplace(server, services, calls::Kind::session_events, ends);
  }

  NodeId node() const override { return incarnation_.node; }
  void tell(const SessionEvent& event) override {
    // After one event is withheld all others are, so that the stand-in never has a later one without it.
    is_silent_ |=
        !services_.serves_at_home() ||
        ((services_.health->is_stopping() || services_.shard_life.is_draining()) && reports_failure(event.body));
    if (events_ && !is_silent_) events_->send(calls::encode(event));
  }
  bool is_congested() const override {
    return events_ && events_->unconfirmed_bytes() > services_.budget.cache_bytes(services_.loops);
  }
  void finish_resuming() override {
    if (--resuming_ == 0 && services_.reattachment) services_.reattachment->note_report(incarnation_, stand_ins_);
  }
  void forget(std::uint64_t connection) override { agents.erase(connection); }

  void begin_resuming() { ++resuming_; }
  void take_report(std::uint32_t stand_ins) {
    stand_ins_ = stand_ins;
    finish_resuming();
  }
  bool has_told_all() const { return !events_ || events_->is_idle(); }
  void close() { events_.reset(); }

  std::map<std::uint64_t, SessionAgent> agents;  ///< By connection.

 private:
  SessionServices& services_;
  const leases::Incarnation incarnation_;
  std::optional<calls::StreamSender> events_;
  bool is_silent_ = false;
  std::size_t resuming_ = 1;  ///< Connections, and the report.
  std::uint32_t stand_ins_ = 1;
};

class SessionServer final : public Pinned<WakeTarget::base> {
 public:
  SessionServer(caf::actor_config& config, Loop& loop, SessionServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "session-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive_streams(
        *this, services_, calls::Kind::session_requests,
        {std::bind_front(&SessionServer::accepts, this), std::bind_front(&SessionServer::take, this)});
    services_.cluster_interest.watch(guard([this] { end_fenced(); }), services_.shard_life.epoch());
    services_.shard_life.wait_in_drain_for(
        [this] {
          return std::ranges::all_of(stand_ins_, [](const auto& each) { return each.second->has_told_all(); });
        },
        services_.shard_life.epoch());
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    for (const auto& [ends, served] : std::exchange(stand_ins_, {})) {
      served->close();
      served->agents.clear();
    }
    Pinned::on_exit();
  }

 private:
  using ServedRef = std::shared_ptr<ServedStandIn>;
  static constexpr std::size_t kLostAtOnce = 100;

  bool is_over(const calls::StreamEnds& ends) const {
    const auto& membership = services_.cluster_interest.membership();
    return membership && membership->all.is_over({ends.peer, ends.peer_life});
  }
  bool accepts(const calls::StreamEnds& ends) const {
    return services_.are_sessions_restored && services_.serves_at_home() && !services_.shard_life.is_draining() &&
           services_.cluster_interest.membership() &&
           ends.own_life == static_cast<std::uint64_t>(services_.start_epoch.value) && !is_over(ends);
  }

  bool take(const calls::StreamEnds& from, const cluster::CallBody& frame) {
    auto request = calls::decode<SessionRequest>(frame);
    if (!request) return false;
    ServedRef& served = stand_ins_[from];
    if (!served) served = std::make_shared<ServedStandIn>(*this, services_, from);
    if (const auto* report = std::get_if<ConnectionsResumed>(&request->body)) return take_report(served, *report), true;
    if (std::holds_alternative<SettleClient>(request->body)) return settle(served, std::move(*request)), true;
    const bool resumes = std::holds_alternative<ResumeConnection>(request->body);
    const bool ends = std::holds_alternative<EndConnection>(request->body);
    auto agent = served->agents.find(request->connection);
    if (agent == served->agents.end()) {
      // The stand-in has withdrawn a claim whose refusal was on its way.
      if (ends && request->number != 0) served->tell({request->connection, request->number, ClientSettled{}});
      if (!resumes && !std::holds_alternative<RemoteClaim>(request->body)) return true;
      if (resumes) served->begin_resuming();
      agent = served->agents.emplace(request->connection, spawn_session_agent(services_, served, request->connection))
                  .first;
    }
    send(agent->second, std::move(*request));
    if (ends) served->agents.erase(agent);
    return true;
  }

  void settle(const ServedRef& served, SessionRequest request) {
    served->begin_resuming();
    const SettleClient& settlement = std::get<SettleClient>(request.body);
    const auto settled = [served, connection = request.connection, number = request.number](const ClientSettled& it) {
      if (number != 0) served->tell({connection, number, it});
      served->finish_resuming();
    };
    ask(this, services_.clients[services_.loop_of(client_shard(services_, settlement.client_id))], settlement, settled,
        [](const caf::error&) {});
  }

  void take_report(const ServedRef& served, const ConnectionsResumed& report) {
    if (report.shared_names.empty()) return served->take_report(report.stand_ins);
    const auto missing = std::make_shared<std::size_t>(services_.routers.size());
    for (const RouterActor& router : services_.routers)
      ask(
          this, router, NoteDelivered{report.shared_names},
          [served, missing, stand_ins = report.stand_ins](const DeliveredNoted&) {
            if (--*missing == 0) served->take_report(stand_ins);
          },
          [](const caf::error&) {});
  }

  void end_fenced() {
    std::erase_if(stand_ins_, [this](const auto& each) {
      if (!is_over(each.first)) return false;
      each.second->close();
      // A successor reads these connections from the log, and publishes their wills itself.
      if (services_.serves_at_home()) lose_agents(each.second);
      return true;
    });
  }

  void lose_agents(const ServedRef& served) {
    for (std::size_t left = portion(kLostAtOnce); left > 0 && !served->agents.empty(); --left)
      send(served->agents.extract(served->agents.begin()).mapped(), NodeLost{});
    if (!served->agents.empty()) loop().post(guard([this, served] { lose_agents(served); }));
  }

  SessionServices& services_;
  std::map<calls::StreamEnds, ServedRef> stand_ins_;
};

}  // namespace

caf::actor spawn_session_server(SessionServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<SessionServer>(services.loop, services));
}

}  // namespace braid::mqtt
