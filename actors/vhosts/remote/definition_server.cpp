// Braid, Apache-2.0.
//
// The service host's end of the proxies' requests for definitions, for one leader epoch.
#include <map>

#include "actors/log/calls/channel.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/vhosts/remote/frames.hpp"
#include "actors/vhosts/remote/spawn.hpp"

namespace braid::amqp {

namespace {

class DefinitionServer final : public Pinned<WakeTarget::base> {
 public:
  DefinitionServer(caf::actor_config& config, Loop& loop, VhostServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "definition-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(*this, services_, kDefinitionRequests, std::bind_front(&DefinitionServer::accepts, this),
                   std::bind_front(&DefinitionServer::take, this));
    const auto forget_fenced = [this] {
      std::erase_if(answers_, [this](const auto& it) { return is_over(it.first); });
    };
    services_.cluster_interest.watch(guard(forget_fenced), services_.shard_life.epoch());
    services_.shard_life.wait_in_drain_for(
        [this] {
          return open_requests_ == 0 &&
                 std::ranges::all_of(answers_, [](const auto& each) { return each.second.await_confirmation(); });
        },
        services_.shard_life.epoch());
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    answers_.clear();
    Pinned::on_exit();
  }

 private:
  using Answer = std::function<void(QueueEvent::Body)>;

  bool is_over(const calls::ChannelEnds& ends) const { return calls::is_peer_over(services_, ends); }
  bool accepts(const calls::ChannelEnds& ends) const {
    return services_.runs_services() && !services_.shard_life.is_draining() && services_.cluster_interest.lives() &&
           ends.own_life == static_cast<std::uint64_t>(services_.service_host.epoch.value) && !is_over(ends);
  }

  bool take(const calls::ChannelEnds& from, QueueRequest& request) {
    ++open_requests_;
    const Answer answer = [this, from, number = request.number](QueueEvent::Body body) {
      --open_requests_;
      const bool is_leaving =
          services_.is_replicated() && (services_.health->is_stopping() || services_.shard_life.is_draining());
      if (is_over(from) || !services_.runs_services() || (is_leaving && reports_failure(body))) return;
      answers_.try_emplace(from, services_, kDefinitionEvents, from).first->second.send({0, number, std::move(body)});
    };
    if (auto* queue = std::get_if<DefineQueue>(&request.body))
      queue->remote = SessionAddress{from.peer, request.session};
    std::visit([&](auto& body) { this->handle(body, answer); }, request.body);
    return true;
  }

  template <class Request>
  void handle(Request& request, const Answer& answer) {
    constexpr auto is_among = []<class... Kinds>(std::type_identity<std::tuple<Kinds...>>) {
      return (std::is_same_v<Request, Kinds> || ...);
    };
    if constexpr (std::is_same_v<Request, DefineQueue>)
      relay<QueueDefined>(request, answer);
    else if constexpr (is_among(std::type_identity<std::tuple<DropQueue, EmptyQueue>>()))
      relay<QueueDropped>(request, answer);
    else if constexpr (is_among(std::type_identity<
                                std::tuple<OpenVhost, DefineExchange, DropExchange, DefineBinding, DropBinding,
                                           DefineVhost, DropVhost, DefinePolicy, DropPolicy>>()))
      relay<Defined>(request, answer);
    else
      answer(RequestFailed{});
  }

  template <class Reply, class Request>
  void relay(Request& request, const Answer& answer) {
    ask(
        this, services_.amqp_definitions, std::move(request), [answer](const Reply& reply) { answer(reply); },
        [answer](const caf::error&) { answer(RequestFailed{}); });
  }

  void handle(QueueGone& told, const Answer& answer) {
    send(services_.amqp_definitions, std::move(told));
    answer(Defined{});
  }

  // NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it does not follow the reference count of Bytes.
  void handle(FindSubscribers& request, const Answer& answer) {
    const FindSubscribers own{Bytes::copy(request.topic.view()), request.publisher};
    services_.shard_life.when_loaded(guard([this, own, answer] {
      const auto all = std::make_shared<std::pair<std::size_t, bool>>(services_.routers.size(), false);
      const auto take_part = [all, answer](const SubscribersFound& found) {
        all->second |= found.any;
        if (--all->first == 0) answer(SubscribersFound{all->second});
      };
      for (const RouterActor& router : services_.routers)
        ask(this, router, own, take_part, [take_part](const caf::error&) { take_part({true}); });
    }));
  }
  // NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

  VhostServices& services_;
  std::map<calls::ChannelEnds, calls::Channel<QueueEvent>> answers_;
  std::size_t open_requests_ = 0;
};

}  // namespace

caf::actor spawn_definition_server(VhostServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<DefinitionServer>(services.loop, services));
}

}  // namespace braid::amqp
