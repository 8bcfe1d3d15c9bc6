// Braid, Apache-2.0.
//
// The leader's end of the stand-ins' streams. It gives each connection an agent, and ends those of a fenced node.
#include <cassert>
#include <map>

#include "actors/log/health/node_health.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/sessions/remote/session_agent.hpp"
#include "actors/sessions/services.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

namespace {

/// A leader that stops, or hands its shard over, fails requests that its successor will carry out.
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
  return std::holds_alternative<RequestFailed>(body) || std::holds_alternative<ConsumerCancelled>(body) ||
         std::visit(is_failure, body);
}

class ServedStandIn final : public StandInLink {
 public:
  ServedStandIn(PinnedBase& server, SessionServices& services, const calls::StreamEnds& ends,
                std::shared_ptr<SessionShard> shard)
      : services_(services), shard_(std::move(shard)), incarnation_{ends.peer, ends.peer_life} {
    events_.emplace(server, services, calls::Kind::session_events, ends);
  }

  NodeId node() const override { return incarnation_.node; }
  const ShardEpoch& epoch() const override { return *shard_->epoch; }
  void tell(const SessionEvent& event) override {
    // After one event is withheld all others are, so that the stand-in never has a later one without it.
    const bool is_leaving =
        services_.health->is_stopping() || !services_.shard_lives.of(epoch().shard).takes_requests();
    is_silent_ |= epoch().is_over() || (is_leaving && reports_failure(event.body));
    if (events_ && !is_silent_) events_->send(calls::encode(event));
  }
  bool is_congested() const override {
    return events_ && events_->unconfirmed_bytes() > services_.budget.cache_bytes(services_.loops);
  }
  void finish_resuming() override {
    assert(resuming_ > 0 && "a stand-in reports once, after its connections");
    if (--resuming_ == 0) shard_->reattachment.note_report(incarnation_, 1);
  }
  void forget(std::uint64_t connection) override { agents.erase(connection); }

  void begin_resuming() { ++resuming_; }
  bool has_told_all() const { return !events_ || events_->is_idle(); }
  void close() { events_.reset(); }

  std::map<std::uint64_t, SessionAgent> agents;  ///< By connection.

 private:
  SessionServices& services_;
  const std::shared_ptr<SessionShard> shard_;
  const leases::Incarnation incarnation_;
  std::optional<calls::StreamSender> events_;
  bool is_silent_ = false;
  std::size_t resuming_ = 1;  ///< Connections, and the report.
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
    services_.cluster_interest.watch(guard([this] { end_fenced(); }));
    services_.shard_lives.watch(guard([this](ShardId shard) { follow(shard); }));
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
    const auto shard = services_.session_shards.find(ends.shard);
    return shard != services_.session_shards.end() && shard->second->life == ends.own_life &&
           !shard->second->epoch->is_over() && services_.shard_lives.of(ends.shard).takes_requests() && !is_over(ends);
  }

  void follow(ShardId shard) {
    ShardLife& life = services_.shard_lives.of(shard);
    if (life.is_draining() && !life.takes_requests())
      life.wait_in_drain_for(
          [this, shard] {
            return std::ranges::all_of(stand_ins_, [shard](const auto& each) {
              return each.first.shard != shard || each.second->has_told_all();
            });
          },
          life.epoch());
    if (life.is_here()) return;
    std::erase_if(stand_ins_, [](const auto& each) {
      if (!each.second->epoch().has_ended()) return false;
      each.second->close();
      each.second->agents.clear();
      return true;
    });
  }

  bool take(const calls::StreamEnds& from, const cluster::CallBody& frame) {
    auto request = calls::decode<SessionRequest>(frame);
    if (!request) return false;
    ServedRef& served = stand_ins_[from];
    if (!served)
      served = std::make_shared<ServedStandIn>(*this, services_, from, services_.session_shards.at(from.shard));
    if (auto* report = std::get_if<ConnectionsResumed>(&request->body)) {
      if (!report->shared_names.empty())
        send(services_.share_link, NoteSharedNames{from.shard, std::move(report->shared_names)});
      return served->finish_resuming(), true;
    }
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
    ask(this, services_.clients[loop().index().value], settlement, settled, [](const caf::error&) {});
  }

  void end_fenced() {
    std::erase_if(stand_ins_, [this](const auto& each) {
      if (!is_over(each.first)) return false;
      each.second->close();
      // A successor reads these connections from the log, and publishes their wills itself.
      if (!each.second->epoch().is_over()) lose_agents(each.second);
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
