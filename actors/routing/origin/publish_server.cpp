// Braid, Apache-2.0.
//
// Takes the batches that the origins of other nodes send, and answers each part when it is done.
#include <deque>
#include <map>

#include "actors/log/health/node_health.hpp"
#include "actors/routing/origin/node_routers.hpp"
#include "actors/routing/origin/origin.hpp"
#include "actors/routing/origin/publish_frames.hpp"

namespace braid::routing {

namespace {

class PublishServer final : public Pinned<NodeRouters::Waiter::base> {
 public:
  PublishServer(caf::actor_config& config, Loop& loop, RoutingServices& services)
      : Pinned(config, loop), services_(services), memory_(services.budget) {}
  const char* name() const override { return "publish-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(*this, services_, calls::kPublishParts, std::bind_front(&PublishServer::accepts, this),
                   std::bind_front(&PublishServer::take, this));
    services_.cluster_interest.watch(guard([this] {
      std::erase_if(answers_, [this](const auto& each) { return !is_alive(each.first); });
      routers_.fail_moved_stores();
    }));
    return {[this](const MessagesStored& message) { routers_.stored(message); }};
  }
  void on_exit() override {
    answers_.clear();
    routers_.clear();
    memory_.set(0);
    Pinned::on_exit();
  }

 private:
  static constexpr std::uint64_t kOpenPartBytes = 256;

  struct Held {
    calls::ChannelEnds from;
    calls::PublishParts parts;
  };

  bool is_alive(const calls::ChannelEnds& ends) const { return calls::are_both_alive(services_, ends); }
  bool accepts(const calls::ChannelEnds& ends) const {
    return is_alive(ends) && memory_.bytes() < services_.budget.cache_bytes(services_.loops);
  }
  bool can_store() const { return !services_.disk_space->low(); }
  static std::uint64_t bytes_of(const calls::PublishParts& parts) { return parts.batch.size() + kOpenPartBytes; }

  bool take(const calls::ChannelEnds& from, calls::PublishParts& parts) {
    if ((parts.for_sessions != 0 || parts.for_retained_store != 0) && (!held_.empty() || !can_store())) {
      memory_.set(memory_.bytes() + bytes_of(parts));
      held_.push_back({from, parts});
      held_.back().parts.for_connections = parts.for_sessions = parts.for_retained_store = 0;
      if (!held_timer_.running()) release_later();
    }
    carry_out(from, parts);
    return true;
  }

  void release_held() {
    for (std::size_t left = portion(std::size_t{256}); left > 0 && !held_.empty(); --left, held_.pop_front()) {
      const auto& [from, parts] = held_.front();
      if (!may_release()) break;
      memory_.set(memory_.bytes() - bytes_of(parts));
      if (is_alive(from)) carry_out(from, parts);
    }
    if (!held_.empty()) release_later();
  }

  /// Whether the first part can be stored, or is no longer wanted.
  bool may_release() const {
    const auto& [from, parts] = held_.front();
    return can_store() || !is_alive(from) || services_.subscriber_shards->admit(parts.shards)->empty();
  }

  void release_later() {
    held_timer_ = when([this] { return may_release(); }, [this] { release_held(); });
  }

  void carry_out(const calls::ChannelEnds& from, const calls::PublishParts& parts) {
    const std::uint64_t for_shards = parts.for_retained_store != 0 ? parts.for_retained_store : parts.for_sessions;
    if (for_shards == 0 && parts.for_connections == 0) return;
    PublishBatch published{find_topic(parts), parts.batch, parts.publish_flags, parts.publisher};
    published.once = parts.once;
    published.origin = from.peer;
    const delivery::AdmissionRef admission =
        for_shards != 0 ? services_.subscriber_shards->admit(parts.shards) : nullptr;
    memory_.set(memory_.bytes() + bytes_of(parts));
    const auto answered = [this, from, for_shards, for_connections = parts.for_connections, admission,
                           shards = parts.shards, bytes = bytes_of(parts)](Errc error) {
      memory_.set(memory_.bytes() - bytes);
      answer(from, {for_connections});
      // The origin sends the part to the next leaders of the shards that the answer leaves out.
      if (admission && (error == Errc::none || !services_.health->is_stopping()))
        answer(from, {for_shards, error, admission->served(), shards});
    };
    if (parts.for_retained_store != 0)
      routers_.store_retained(std::move(published), parts.owner.find_in(*services_.usage), admission, answered);
    else
      routers_.route(std::move(published), parts.for_connections != 0, admission, answered);
  }

  /// This node's catalog may be behind or ahead of the origin's. Routers need only the name and the id.
  TopicRef find_topic(const calls::PublishParts& parts) const {
    if (parts.topic_name.empty()) return nullptr;
    if (TopicRef known = services_.directory.find(parts.topic)) return known;
    const auto unknown = std::make_shared<Topic>();
    unknown->name = parts.topic_name;
    unknown->id = parts.topic;
    return unknown;
  }

  void answer(const calls::ChannelEnds& to, const calls::PartAnswered& reply) {
    if (reply.part == 0 || !is_alive(to)) return;
    answers_.try_emplace(to, services_, calls::kPublishAnswers, to).first->second.send(reply);
  }

  RoutingServices& services_;
  NodeRouters routers_{*this, services_};
  std::map<calls::ChannelEnds, calls::Channel<calls::PartAnswered>> answers_;
  /// Parts for the shards, which wait until the disk has space.
  std::deque<Held> held_;
  BudgetShare memory_;
  Timer held_timer_;
};

}  // namespace

caf::actor spawn_publish_server(RoutingServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<PublishServer>(services.loop, services));
}

}  // namespace braid::routing
