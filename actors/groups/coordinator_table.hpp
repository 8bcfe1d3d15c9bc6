// Braid, Apache-2.0.
//
// The coordinators of one kind on one loop. Each shard that has a partition of their topic gets an actor for each of
// its leader epochs on this node.
#pragma once

#include <functional>
#include <map>
#include <string_view>

#include "actors/groups/coordinator_of.hpp"
#include "actors/log/services.hpp"
#include "runtime/pinned.hpp"

namespace braid {

template <class Handle>
class CoordinatorTable {
 public:
  using Spawn = std::function<Handle(LogServices&, ShardId)>;

  /// `owner` fails when a coordinator does.
  CoordinatorTable(PinnedBase& owner, LogServices& services, std::string_view topic, Spawn spawn)
      : owner_(owner), services_(services), topic_(topic), spawn_(std::move(spawn)) {}

  void open() {
    owner_.caf_actor()->set_down_handler([this](const caf::down_msg& down) {
      const bool is_current = std::ranges::any_of(by_shard_, [&](const auto& each) {
        return each.second.actor.id() == down.source.id() && !each.second.epoch->is_over();
      });
      if (is_current) owner_.caf_actor()->quit(down.reason);
    });
    services_.shard_lives.watch(owner_.guard([this](ShardId shard) { follow(shard); }));
    services_.directory.on_change(owner_.guard([this](const DirectoryChange&) { find_topic(); }));
    find_topic();
  }
  void close() { by_shard_.clear(); }

  /// Returns a null handle, and sets `error`, if this node does not coordinate the shard now.
  Handle find(ShardId shard, kafka::ErrorCode& error) {
    error = services_.is_leader_of(shard) ? kafka::ErrorCode::coordinator_load_in_progress
                                          : kafka::ErrorCode::not_coordinator;
    const auto found = by_shard_.find(shard);
    if (found == by_shard_.end() || found->second.epoch->is_over()) return {};
    const ShardLife& life = services_.shard_lives.of(shard);
    // The node may have been replaced while it was cut off.
    if ((life.is_draining() && !life.takes_requests()) || services_.lacks_lease()) return {};
    error = kafka::ErrorCode::none;
    return found->second.actor;
  }
  /// Asks one coordinator after the other, and joins the `items` of their replies. It is a handler's result.
  template <class Owner, class Request, class Reply, class Items>
  caf::result<Reply> list(Owner* owner, const Request& request, Items Reply::*items) {
    const auto listing = std::make_shared<Listing<Reply>>(Listing<Reply>{Promise<Reply>(owner)});
    auto later = listing->promise.later();
    list_next(request, items, listing);
    return later;
  }
  template <class Visit>
  void each(Visit visit) const {
    for (const auto& [shard, its] : by_shard_) visit(its.actor);
  }

 private:
  struct Coordinator {
    Handle actor;
    ShardEpochRef epoch;
  };

  template <class Reply>
  struct Listing {
    Promise<Reply> promise;
    Reply all = {};
    std::size_t next = 0;  ///< In `shards_`.

    void fail(kafka::ErrorCode error) {
      Reply failed;
      failed.error = error;
      promise.deliver(std::move(failed));
    }
  };

  template <class Request, class Reply, class Items>
  void list_next(const Request& request, Items Reply::*items, const std::shared_ptr<Listing<Reply>>& listing) {
    while (listing->next < shards_.size()) {
      kafka::ErrorCode error = kafka::ErrorCode::none;
      const Handle here = find(shards_[listing->next++], error);
      if (error == kafka::ErrorCode::not_coordinator) continue;
      if (!here) return listing->fail(error);
      return ask(
          owner_.caf_actor(), here, request,
          [this, request, items, listing](Reply& listed) {
            if (listed.error != kafka::ErrorCode::none) return listing->fail(listed.error);
            std::ranges::move(listed.*items, std::back_inserter(listing->all.*items));
            list_next(request, items, listing);
          },
          [listing](const caf::error&) { listing->fail(kafka::ErrorCode::coordinator_not_available); });
    }
    listing->promise.deliver(std::move(listing->all));
  }

  void find_topic() {
    const TopicRef topic = has_topic_ ? nullptr : services_.directory.find(topic_);
    if (!topic || !topic->internal) return;
    has_topic_ = true;
    for (const PartitionPlacement& partition : topic->partitions)
      if (services_.has(partition.shard) && std::ranges::count(shards_, partition.shard) == 0)
        shards_.push_back(partition.shard);
    for (const ShardId shard : shards_) follow(shard);
  }

  void follow(ShardId shard) {
    if (std::ranges::count(shards_, shard) == 0) return;
    ShardLife& life = services_.shard_lives.of(shard);
    if (!life.is_here()) return void(by_shard_.erase(shard));
    Coordinator& its = by_shard_[shard];
    if (std::exchange(its.epoch, life.leadership()) == life.leadership()) return;
    its.actor = life.add_service(spawn_(services_, shard));
    owner_.caf_actor()->monitor(its.actor);
  }

  PinnedBase& owner_;
  LogServices& services_;
  const std::string_view topic_;
  const Spawn spawn_;
  bool has_topic_ = false;
  std::vector<ShardId> shards_;  ///< Those of this loop with partitions of the topic, wherever they are led.
  std::map<ShardId, Coordinator> by_shard_;
};

}  // namespace braid
