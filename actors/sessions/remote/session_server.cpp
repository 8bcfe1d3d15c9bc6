// Braid, Apache-2.0.
//
// The leader's end of the proxies' channels. It has a row for each connection, and ends those of a fenced node.
#include <map>

#include "actors/sessions/remote/served_connection.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

namespace {

class Server final : public Pinned<SessionServer::base> {
 public:
  Server(caf::actor_config& config, Loop& loop, SessionServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "session-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(*this, services_, kSessionRequests, std::bind_front(&Server::accepts, this),
                   std::bind_front(&Server::take, this));
    services_.cluster_interest.watch(guard([this, was_replicated = services_.is_replicated()]() mutable {
      end_fenced();
      if (services_.is_replicated() && !std::exchange(was_replicated, true))
        for_each_row([](const ServedConnection&) { return true; }, &ServedConnection::store_for_next_leader);
    }));
    services_.shard_lives.watch(guard([this](ShardId shard) { follow(shard); }));
    return {[this](const TakenOver& by) {
              if (const auto row = table_.by_number.find(by.connection); row != table_.by_number.end())
                row->second->tell(0, by);
            },
            [this](Deliver& message) {
              if (ServedConnection* const row = find_member(message.session)) row->deliver(std::move(message));
            },
            [this](OfferDeliveries& offer) -> caf::result<DeliveriesTaken> {
              ServedConnection* const row = find_member(offer.session);
              if (!row) return DeliveriesTaken{Errc::shutting_down};
              Promise<DeliveriesTaken> promise(this);
              auto later = promise.later();
              row->pass_offer(std::move(offer), std::move(promise));
              return later;
            }};
  }
  void on_exit() override {
    for (const auto& [ends, served] : std::exchange(proxies_, {})) served->close();
    table_.by_number.clear();
    Pinned::on_exit();
  }

 private:
  using ServedRef = std::shared_ptr<ServedProxy>;
  static constexpr std::size_t kRowsAtOnce = 100;

  ServedConnection* find_member(std::uint64_t member) const {
    const auto found = table_.by_member.find(member);
    return found == table_.by_member.end() ? nullptr : found->second;
  }

  bool accepts(const calls::ChannelEnds& ends) const {
    const auto shard = services_.session_shards.find(ends.shard);
    return shard != services_.session_shards.end() && shard->second->life == ends.own_life &&
           !shard->second->epoch->is_over() && services_.shard_lives.of(ends.shard).takes_requests() &&
           !calls::is_peer_over(services_, ends);
  }

  void follow(ShardId shard) {
    ShardLife& life = services_.shard_lives.of(shard);
    if (life.is_draining() && !life.takes_requests())
      life.wait_in_drain_for(
          [this, shard] {
            bool has_told_all = true;
            for (const auto& [ends, served] : proxies_)
              has_told_all &= ends.shard != shard || served->await_confirmation();
            return has_told_all;
          },
          life.epoch());
    if (life.is_here()) return;
    std::erase_if(proxies_, [](const auto& each) {
      if (each.second->epoch().has_ended()) each.second->close();
      return each.second->epoch().has_ended();
    });
    std::erase_if(table_.by_number, [](const auto& each) { return each.second->proxy().epoch().has_ended(); });
  }

  bool take(const calls::ChannelEnds& from, SessionRequest& request) {
    ServedRef& served = proxies_[from];
    if (!served) served = std::make_shared<ServedProxy>(table_, from, services_.session_shards.at(from.shard));
    if (auto* report = std::get_if<ConnectionsResumed>(&request.body)) {
      if (!report->shared_names.empty())
        send(services_.share_link, NoteSharedNames{from.shard, std::move(report->shared_names)});
      return served->finish_resuming(), true;
    }
    if (std::holds_alternative<SettleClient>(request.body)) return settle(served, std::move(request)), true;
    const bool resumes = std::holds_alternative<ResumeConnection>(request.body);
    const bool ends = std::holds_alternative<EndConnection>(request.body);
    auto found = served->connections.find(request.connection);
    if (found == served->connections.end()) {
      // The proxy has withdrawn a claim whose refusal was on its way.
      if (ends && request.number != 0) served->tell({request.connection, request.number, ClientSettled{}});
      if (!resumes && !std::holds_alternative<RemoteClaim>(request.body)) return true;
      if (resumes) served->begin_resuming();
      const std::uint64_t number = system().next_actor_id();
      const auto& row = table_.by_number[number] =
          std::make_shared<ServedConnection>(served, request.connection, number);
      found = served->connections.emplace(request.connection, row.get()).first;
    }
    ServedConnection& row = *found->second;
    if (ends) served->connections.erase(found);
    row.take(std::move(request));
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
    std::set<const ServedProxy*> lost;
    std::erase_if(proxies_, [&](const auto& each) {
      if (!calls::is_peer_over(services_, each.first)) return false;
      each.second->close();
      // A successor reads these connections from the log, and publishes their wills itself.
      if (!each.second->epoch().is_over() && !each.second->connections.empty()) lost.insert(each.second.get());
      return true;
    });
    if (!lost.empty())
      for_each_row([&lost](const ServedConnection& row) { return lost.contains(&row.proxy()); },
                   &ServedConnection::lose);
  }

  /// Chooses the rows now, and works on some of them in each turn.
  void for_each_row(const std::function<bool(const ServedConnection&)>& is_chosen, void (ServedConnection::*work)()) {
    const auto numbers = std::make_shared<std::vector<std::uint64_t>>();
    for (const auto& [number, row] : table_.by_number)
      if (is_chosen(*row)) numbers->push_back(number);
    work_on_rows(numbers, work);
  }

  void work_on_rows(const std::shared_ptr<std::vector<std::uint64_t>>& numbers, void (ServedConnection::*work)()) {
    for (std::size_t left = portion(kRowsAtOnce); left > 0 && !numbers->empty(); --left, numbers->pop_back())
      if (const auto row = table_.by_number.find(numbers->back()); row != table_.by_number.end())
        (*row->second.*work)();
    if (!numbers->empty()) loop().post(guard([=, this] { work_on_rows(numbers, work); }));
  }

  SessionServices& services_;
  ConnectionTable table_{*this, services_};
  std::map<calls::ChannelEnds, ServedRef> proxies_;
};

}  // namespace

caf::actor spawn_session_server(SessionServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<Server>(services.loop, services));
}

}  // namespace braid::mqtt
