// Braid, Apache-2.0.
//
// Accepts the channels of proxies, tells them which shards this node serves, and ends the sessions of a fenced node.
#include <set>

#include "actors/vhosts/remote/served_proxy.hpp"
#include "actors/vhosts/remote/spawn.hpp"
#include "runtime/rounds.hpp"

namespace braid::amqp {

namespace {

class Server final : public Pinned<QueueServer::extend_with<QueueConsumer>::base> {
 public:
  Server(caf::actor_config& config, Loop& loop, VhostServices& services) : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "queue-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(*this, services_, kQueueRequests, std::bind_front(&Server::accepts, this),
                   std::bind_front(&Server::take, this));
    services_.cluster_interest.watch(guard([this] { end_fenced(); }));
    return {[this](const ShardChanged& changed) { follow(changed.shard); },
            [this](DeliverMessages& delivery) { pass_on(std::move(delivery)); },
            [this](const ConsumerCancelled& cancelled) { pass_on(cancelled); }};
  }
  void on_exit() override {
    for (const auto& [ends, served] : std::exchange(proxies_, {})) served->close();
    for (const auto& served : std::exchange(closing_, {})) served->close();
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kMaintainEveryMs = 250, kCloseAfterMs = 1000;

  bool is_own_life(const calls::ChannelEnds& ends) const {
    return ends.own_life == services_.cluster_interest.own_life();
  }
  bool accepts(const calls::ChannelEnds& ends) const { return calls::are_both_alive(services_, ends); }

  template <class Event>
  void pass_on(Event event) {
    const auto found = proxied_.find(event.session);
    if (found == proxied_.end()) return;
    const QueueId queue = event.queue;
    found->second.first->tell_session(found->second.second, queue, std::move(event));
  }

  bool take(const calls::ChannelEnds& from, QueueRequest& request) {
    auto& served = proxies_[from];
    if (!served) {
      served = std::make_shared<ServedProxy>(*this, services_, proxied_, from);
      for (const auto& [id, shard] : shards_) served->follow(shard);
      if (!timer_.running()) maintain();
    }
    served->take(std::move(request));
    return true;
  }

  void follow(const std::shared_ptr<OpenShard>& shard) {
    const ShardId id = shard->epoch->shard;
    if (!shard->epoch->has_ended())
      shards_[id] = shard;
    else if (const auto known = shards_.find(id); known != shards_.end() && known->second == shard)
      shards_.erase(known);
    for (const auto& [ends, served] : proxies_) served->follow(shard);
    if (!timer_.running()) maintain();
    if (shard->takes_requests || shard->epoch->has_ended()) return;
    // Several messages may find it so, and only the first counts.
    std::erase_if(finishing_, [](const auto& each) { return each->epoch->has_ended(); });
    if (finishing_.insert(shard).second) await_answers(shard);
  }

  void await_answers(const std::shared_ptr<OpenShard>& shard) {
    const auto has_told_all = [this, shard] {
      bool is_done = true;
      for (const auto& [ends, served] : proxies_) is_done &= served->has_told_all(shard->epoch->shard);
      return is_done || shard->epoch->has_ended();
    };
    wait_until(has_told_all, [shard] { --shard->busy_servers; });
  }

  void maintain() {
    for (const auto& [ends, served] : proxies_) served->maintain(!shards_.empty());
    // Only other nodes wait for news of a shortage, so a single node need not wake between its rounds.
    const std::int64_t period_ms = services_.is_in_cluster ? kMaintainEveryMs : kRoundEveryMs;
    if (!shards_.empty() && !proxies_.empty())
      timer_ = after(until_next_round(loop(), period_ms), [this] { maintain(); });
  }

  void end_fenced() {
    for (auto at = proxies_.begin(); at != proxies_.end();) {
      const auto& [ends, served] = *at;
      if (accepts(ends)) {
        ++at;
        continue;
      }
      is_own_life(ends) ? served->close() : close_later(served);
      at = proxies_.erase(at);
    }
  }

  /// This node was fenced, and gives up its shards. Before that their queues must not find their consumers gone.
  void close_later(const std::shared_ptr<ServedProxy>& served) {
    served->fall_silent();
    closing_.push_back(served);
    loop().after(kCloseAfterMs, guard([this] {
                   closing_.front()->close();
                   closing_.pop_front();
                 }));
  }

  VhostServices& services_;
  std::map<ShardId, std::shared_ptr<OpenShard>> shards_;
  std::set<std::shared_ptr<OpenShard>> finishing_;
  std::map<calls::ChannelEnds, std::shared_ptr<ServedProxy>> proxies_;
  ProxiedSessions proxied_;
  std::deque<std::shared_ptr<ServedProxy>> closing_;
  Timer timer_;
};

}  // namespace

QueueServer spawn_queue_server(VhostServices& services) {
  return spawn_on<Server>(services.loop, services);
}

}  // namespace braid::amqp
