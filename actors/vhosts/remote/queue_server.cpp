// Braid, Apache-2.0.
//
// Accepts the streams of stand-ins, tells them which shards this node serves, and ends the sessions of a fenced node.
#include <set>

#include "actors/vhosts/remote/served_stand_in.hpp"
#include "actors/vhosts/remote/spawn.hpp"
#include "runtime/rounds.hpp"

namespace braid::amqp {

namespace {

class Server final : public Pinned<QueueServer::base> {
 public:
  Server(caf::actor_config& config, Loop& loop, VhostServices& services) : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "queue-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive_streams(*this, services_, calls::Kind::queue_requests,
                           {std::bind_front(&Server::accepts, this), std::bind_front(&Server::take, this)});
    services_.cluster_interest.watch(guard([this] { end_fenced(); }));
    return {[this](const ShardChanged& changed) { follow(changed.shard); }};
  }
  void on_exit() override {
    for (const auto& [ends, served] : std::exchange(stand_ins_, {})) served->close();
    for (const auto& served : std::exchange(closing_, {})) served->close();
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kMaintainEveryMs = 250, kLookAtAnswersMs = 1, kCloseAfterMs = 1000;

  bool is_own_life(const calls::StreamEnds& ends) const {
    return ends.own_life == services_.cluster_interest.own_incarnation();
  }
  bool accepts(const calls::StreamEnds& ends) const {
    const auto& membership = services_.cluster_interest.membership();
    return membership && is_own_life(ends) && !membership->all.is_over({ends.peer, ends.peer_life});
  }

  bool take(const calls::StreamEnds& from, const cluster::CallBody& frame) {
    auto request = calls::decode<QueueRequest>(frame);
    if (!request) return false;
    auto& served = stand_ins_[from];
    if (!served) {
      served = std::make_shared<ServedStandIn>(*this, services_, from);
      for (const auto& [id, shard] : shards_) served->follow(shard);
      if (!timer_.running()) maintain();
    }
    served->take(*std::move(request));
    return true;
  }

  void follow(const std::shared_ptr<OpenShard>& shard) {
    const ShardId id = shard->epoch->shard;
    if (!shard->epoch->has_ended())
      shards_[id] = shard;
    else if (const auto known = shards_.find(id); known != shards_.end() && known->second == shard)
      shards_.erase(known);
    for (const auto& [ends, served] : stand_ins_) served->follow(shard);
    if (!timer_.running()) maintain();
    if (shard->takes_requests || shard->epoch->has_ended()) return;
    // Several messages may find it so, and only the first counts.
    std::erase_if(finishing_, [](const auto& each) { return each->epoch->has_ended(); });
    if (finishing_.insert(shard).second) await_answers(shard);
  }

  /// It looks later, when the agents have passed on the deliveries that the host has sent before.
  void await_answers(const std::shared_ptr<OpenShard>& shard) {
    loop().after(kLookAtAnswersMs, guard([this, shard] {
                   if (shard->epoch->has_ended()) return;
                   const auto is_done = [&](const auto& each) {
                     return each.second->has_told_all(shard->epoch->shard);
                   };
                   std::ranges::all_of(stand_ins_, is_done) ? void(--shard->busy_servers) : await_answers(shard);
                 }));
  }

  void maintain() {
    for (const auto& [ends, served] : stand_ins_) served->maintain(!shards_.empty());
    if (!shards_.empty() && !stand_ins_.empty())
      timer_ = after(until_next_round(loop(), kMaintainEveryMs), [this] { maintain(); });
  }

  void end_fenced() {
    for (auto at = stand_ins_.begin(); at != stand_ins_.end();) {
      const auto& [ends, served] = *at;
      if (accepts(ends)) {
        ++at;
        continue;
      }
      is_own_life(ends) ? served->close() : close_later(served);
      at = stand_ins_.erase(at);
    }
  }

  /// This node was fenced, and gives up its shards. Before that their queues must not find their consumers gone.
  void close_later(const std::shared_ptr<ServedStandIn>& served) {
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
  std::map<calls::StreamEnds, std::shared_ptr<ServedStandIn>> stand_ins_;
  std::deque<std::shared_ptr<ServedStandIn>> closing_;
  Timer timer_;
};

}  // namespace

QueueServer spawn_queue_server(VhostServices& services) {
  return spawn_on<Server>(services.loop, services);
}

}  // namespace braid::amqp
