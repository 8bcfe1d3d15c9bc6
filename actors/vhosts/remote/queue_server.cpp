// Braid, Apache-2.0.
//
// Accepts the streams of stand-ins, and ends the sessions of those whose node is fenced.
#include "actors/log/partition/interface.hpp"
#include "actors/vhosts/remote/served_stand_in.hpp"
#include "actors/vhosts/remote/spawn.hpp"

namespace braid::amqp {

namespace {

class QueueServer final : public Pinned<WakeTarget::base> {
 public:
  QueueServer(caf::actor_config& config, Loop& loop, VhostServices& services, bool is_local,
              std::shared_ptr<calls::Reattachment> reattachment)
      : Pinned(config, loop),
        services_(services),
        is_local_(is_local),
        is_serving_(is_local),
        reattachment_(std::move(reattachment)) {}
  const char* name() const override { return "queue-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive_streams(*this, services_,
                           is_local_ ? calls::Kind::local_queue_requests : calls::Kind::queue_requests,
                           {std::bind_front(&QueueServer::accepts, this), std::bind_front(&QueueServer::take, this)});
    services_.cluster_interest.watch(guard([this] { end_fenced(); }),
                                     is_local_ ? std::nullopt : std::optional(services_.shard_life.epoch()));
    if (!is_local_)
      services_.shard_life.wait_in_drain_for(
          [this] { return std::ranges::all_of(stand_ins_, [](const auto& each) { return each.second->is_idle(); }); },
          services_.shard_life.epoch());
    // This is answered when all nodes have resumed their sessions, and have the definitions.
    if (!is_local_)
      ask(
          this, services_.amqp_definitions, OpenVhost{std::string(default_vhost)},
          [this](const Defined&) {
            is_serving_ = true;
            for (const auto& [ends, served] : stand_ins_) served->begin_serving();
          },
          [](const caf::error&) {});
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    for (const auto& [ends, served] : std::exchange(stand_ins_, {})) served->close();
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kMaintainEveryMs = 250;

  std::uint64_t own_life() const {
    return is_local_ ? services_.cluster_interest.own_incarnation()
                     : static_cast<std::uint64_t>(services_.start_epoch.value);
  }
  bool is_over(const calls::StreamEnds& ends) const {
    const auto& membership = services_.cluster_interest.membership();
    return (membership && membership->all.is_over({ends.peer, ends.peer_life})) ||
           (is_local_ && ends.own_life != own_life());
  }
  bool accepts(const calls::StreamEnds& ends) const {
    return (is_local_ || (services_.serves_at_home() && !services_.shard_life.is_draining())) &&
           services_.cluster_interest.membership() && ends.own_life == own_life() && !is_over(ends);
  }

  bool take(const calls::StreamEnds& from, const cluster::CallBody& frame) {
    auto request = calls::decode<QueueRequest>(frame);
    if (!request) return false;
    auto& served = stand_ins_[from];
    if (!served) {
      served = std::make_shared<ServedStandIn>(*this, services_, from, is_local_);
      if (reattachment_)
        served->when_resumed([this, from](std::uint32_t reports) {
          reattachment_->note_report({from.peer, from.peer_life}, reports);
        });
      if (is_serving_) served->begin_serving();
      if (!is_local_ && !timer_.running()) maintain();
    }
    served->take(*std::move(request));
    return true;
  }

  void maintain() {
    for (const auto& [ends, served] : stand_ins_) served->maintain();
    timer_ = after(kMaintainEveryMs - loop().now_ms() % kMaintainEveryMs, [this] { maintain(); });
  }

  void end_fenced() {
    std::erase_if(stand_ins_, [this](const auto& each) { return is_over(each.first) && (each.second->close(), true); });
  }

  VhostServices& services_;
  const bool is_local_;
  bool is_serving_;
  const std::shared_ptr<calls::Reattachment> reattachment_;
  std::map<calls::StreamEnds, std::shared_ptr<ServedStandIn>> stand_ins_;
  Timer timer_;
};

}  // namespace

caf::actor spawn_local_queue_server(VhostServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<QueueServer>(services.loop, services, true, nullptr));
}

caf::actor spawn_queue_server(VhostServices& services, std::shared_ptr<calls::Reattachment> reattachment) {
  return caf::actor_cast<caf::actor>(spawn_on<QueueServer>(services.loop, services, false, std::move(reattachment)));
}

}  // namespace braid::amqp
