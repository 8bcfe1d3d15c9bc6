// Braid, Apache-2.0.
#include "actors/routing/retained_front.hpp"

#include "actors/routing/retained.hpp"
#include "model/internal_topics.hpp"

namespace braid {
namespace {

class RetainedFront final : public Pinned<RetainedActor::base> {
 public:
  RetainedFront(caf::actor_config& config, Loop& loop, RoutingServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "retained-front"; }

 protected:
  behavior_type make_behavior() override {
    services_.shard_lives.watch(guard([this](ShardId shard) {
      if (shard == find_retained_shard(services_)) follow(shard);
    }));
    services_.shard_life.watch(guard([this] {
      if (!services_.shard_life.is_here()) stop_reading();
    }));
    if (const auto shard = find_retained_shard(services_); shard && services_.has(*shard)) follow(*shard);
    calls::serve<FindRetained>(this, services_, std::bind_front(&RetainedFront::take_call, this));
    // Without a keeper, all but the look-ups fail. Their senders ask the next leader, or end with the shard.
    return {[this](Retain& request) { return pass_on<Retained>(std::move(request)); },
            [this](const MarkRetained& request) { return pass_on<RetainedMarked>(request); },
            [this](QueueRetained& request) { return pass_on<RetainedQueued>(std::move(request)); },
            [this](FindRetained& request) { return find(std::move(request)); }};
  }
  void on_exit() override {
    keeper_ = nullptr;
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kResendMs = 2000;

  void follow(ShardId shard) {
    ShardLife& life = services_.shard_lives.of(shard);
    if (epoch_ && epoch_->has_ended()) {
      keeper_ = nullptr;
      epoch_ = nullptr;
      stop_reading();
    }
    if (epoch_ || !life.is_here() || life.leadership()->has_ended()) return;
    epoch_ = life.leadership();
    is_reading_ = services_.shard_life.phase() == ShardLife::Phase::loading;
    if (is_reading_) services_.health->reads("retained messages");
    keeper_ = life.add_service(spawn_on<RetainedKeeper>(loop(), services_, epoch_, guard([this] { stop_reading(); })));
  }

  void stop_reading() {
    if (std::exchange(is_reading_, false)) services_.health->has_read("retained messages");
  }

  template <class Reply, class Request>
  caf::result<Reply> pass_on(Request request) {
    if (keeper_) return delegate(keeper_, std::move(request));
    const auto shard = find_retained_shard(services_);
    if (!shard || services_.has(*shard)) return caf::make_error(caf::sec::request_receiver_down);
    return delegate(services_.retained_fronts.at(services_.loop_of(*shard)), std::move(request));
  }

  caf::result<RetainedFound> find(FindRetained request) {
    const auto shard = find_retained_shard(services_);
    if (!shard || !services_.is_replicated()) return pass_on<RetainedFound>(std::move(request));
    const auto promise = std::make_shared<Promise<RetainedFound>>(this);
    auto later = promise->later();
    calls::call(this, services_, {*shard}, request, {.resend_ms = kResendMs}, [promise](auto found) {
      if (found) promise->deliver(*std::move(found));
    });
    return later;
  }

  void take_call(const calls::Caller&, const FindRetained& request, const calls::Responder<FindRetained>& responder) {
    // A node without a lease may not have heard that another one has newer messages.
    if (!keeper_ || !services_.cluster_interest.leased_snapshot()) return responder.refuse(Errc::not_leader);
    ask(
        this, keeper_, request, [responder](const RetainedFound& found) { responder.reply(found); },
        [responder](const caf::error&) { responder.refuse(Errc::not_leader); });
  }

  RoutingServices& services_;
  ShardEpochRef epoch_;
  RetainedActor keeper_;
  bool is_reading_ = false;  ///< The node is not ready until the keeper has read its log.
};

}  // namespace

std::optional<ShardId> find_retained_shard(const LogServices& services) {
  const TopicRef topic = services.directory.find(kRetainedTopic);
  return topic ? std::optional(topic->partitions.at(0).shard) : std::nullopt;
}

RetainedActor spawn_retained_front(RoutingServices& services) {
  return spawn_on<RetainedFront>(services.loop, services);
}

}  // namespace braid
