// Braid, Apache-2.0.
//
// A batch passes three stages, and keeps its place among those of its publisher in each:
//
//   storing      it waits until its own retained messages, and those before it, are committed
//   addressing   it has gone to this node's connections, and waits for the lease and the tables of interest
//   sent         its parts wait for their answers
#include "actors/routing/origin/origin.hpp"

#include <cassert>
#include <deque>
#include <map>
#include <set>
#include <unordered_map>

#include "actors/log/calls/stalled_publishes.hpp"
#include "actors/log/delivery/may_answer.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/log/interest/table.hpp"
#include "actors/routing/offer.hpp"
#include "actors/routing/origin/node_routers.hpp"
#include "actors/routing/origin/publish_frames.hpp"
#include "actors/routing/origin/shard_targets.hpp"
#include "actors/routing/retained_front.hpp"

namespace braid::routing {

namespace {

class Origin final : public Pinned<PublishOrigin::extend<Takes<MessagesStored>>::base> {
 public:
  Origin(caf::actor_config& config, Loop& loop, RoutingServices& services, ShardId shard)
      : Pinned(config, loop), services_(services), shard_(shard) {}
  const char* name() const override { return "origin"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(
        *this, services_, calls::kPublishAnswers,
        [this](const calls::ChannelEnds& ends) { return calls::are_both_alive(services_, ends); },
        [this](const calls::ChannelEnds& from, const calls::PartAnswered& answer) {
          return take_answer(from.peer, answer), true;
        });
    services_.cluster_interest.watch(guard([this] { follow_cluster(); }));
    follow_cluster();
    return {[this](const Retain& request) { return publish(request); },
            [this](const MessagesStored& message) { routers_.stored(message); }};
  }
  void on_exit() override {
    forget_all();
    routers_.clear();
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kLookForLateMs = 250;
  /// A batch of QoS 0 waits so long for a shard's leader, and so long for any answer.
  static constexpr std::int64_t kAwaitLeaderMs = 2000, kDropAfterMs = 10'000;
  static constexpr std::size_t kAddressedAtOnce = 500;

  struct Batch {
    PublishBatch published;
    StoreReceipt retained;  ///< Its waiter is reset when it has been told.
    Promise<PublishRouted> promise;
    std::uint64_t flow = 0;
    std::int64_t since_ms = 0;
    bool may_be_dropped = false;
    bool only_stores = false;  ///< Its retained messages are kept, and nobody gets them now.
    bool has_reached_own_connections = false, is_addressed = false;
    std::size_t missing = 1;  ///< Its parts, and its addressing.
    PublishRouted outcome = {};
  };
  using BatchRef = std::shared_ptr<Batch>;

  /// A shard that does not have a part yet.
  struct Owed {
    ShardId shard;
    std::optional<ShardTargets::Target> sent_to = {};
    bool is_refused = false;  ///< That target has answered, and does not have it.
  };

  struct Part {
    enum class For : std::uint8_t { connections, sessions, retained_store };
    BatchRef batch;
    For purpose = For::connections;
    leases::Incarnation node = {};  ///< For the connections.
    std::vector<Owed> shards = {};  ///< For the other two. They ascend.
  };
  /// What one step sends to each node, which may be this one.
  using Frames = std::map<leases::Incarnation, calls::PublishParts>;

  NodeId own_node() const { return NodeId{services_.settings.node_id}; }

  static bool is_of_own_service(const PublishBatch& batch) {
    return batch.publisher == 0 || batch.publisher == kBoundQueuesClient;
  }

  caf::result<PublishRouted> publish(const Retain& request) {
    const PublishBatch& published = request.published;
    const auto is_promised = [](std::uint8_t flags) {
      return (flags & (PublishFlags::qos_mask | PublishFlags::retain)) != 0;
    };
    const auto batch = std::make_shared<Batch>(
        Batch{published, request.receipt, Promise<PublishRouted>(this), published.publisher, loop().now_ms(),
              std::ranges::none_of(published.publish_flags.span(), is_promised), request.only_stores});
    auto later = batch->promise.later();
    follow_cluster_if_changed();
    // The clients of a fenced node are being disconnected, and their wills may be out already.
    if (was_fenced_) return fail(*batch), later;
    if (!stalls_timer_.running()) look_at_stalls_later();
    const bool may_overtake = batch->may_be_dropped && services_.cluster_interest.is_cut_off();
    if (!batch->retained.waiter && (may_overtake || !storing_.contains(batch->flow))) return route(batch), later;
    storing_[batch->flow].push_back(batch);
    if (batch->retained.waiter) store_retained(batch);
    return later;
  }

  void store_retained(const BatchRef& batch) {
    const auto shard = find_retained_shard(services_);
    if (!shard) return take_commit(*batch, Errc::unknown_outcome);
    Frames frames;
    add_to(frames, add_part(batch, Part::For::retained_store, {{*shard}}));
    send_frames(batch, frames);
  }

  void take_commit(Batch& batch, Errc error) {
    if (const auto waiter = std::exchange(batch.retained.waiter, nullptr))
      send(waiter, MessagesStored{batch.retained.token, error});
    const auto flow = storing_.find(batch.flow);
    if (flow == storing_.end()) return;
    for (; !flow->second.empty() && !flow->second.front()->retained.waiter; flow->second.pop_front())
      route(flow->second.front());
    if (flow->second.empty()) storing_.erase(flow);
  }

  void route(const BatchRef& batch) {
    assert(!batch->retained.waiter && "a batch is routed after the retained store has committed it");
    if (batch->only_stores) return finish(*batch, Errc::none);
    if (!addressing_.contains(batch->flow) && address(batch)) return;
    Frames none;
    send_to_own_connections(batch, none);
    addressing_[batch->flow].push_back(batch);
    if (!address_timer_.running()) address_timer_ = after(0, [this] { address_waiting(); });
  }

  /// What a batch waits for comes with a new snapshot, or with the lease. One of QoS 0 may be given up before.
  void await_addresses() {
    const auto has_changed = [this, before = services_.cluster_interest.leased_snapshot(), own = own_incarnation_] {
      return services_.cluster_interest.leased_snapshot() != before || own_incarnation_ != own;
    };
    address_timer_ = when(
        has_changed, [this] { address_waiting(); }, kLookForLateMs);
  }

  void address_waiting() {
    const auto snapshot = services_.cluster_interest.leased_snapshot();
    std::size_t left = portion(kAddressedAtOnce);
    for (auto flow = addressing_.begin(); flow != addressing_.end() && left > 0;) {
      for (; left > 0 && !flow->second.empty() && address(flow->second.front()); --left) flow->second.pop_front();
      flow = flow->second.empty() ? addressing_.erase(flow) : std::next(flow);
    }
    if (addressing_.empty()) return;
    // The snapshot may have changed since the first of them was tried.
    const bool is_stale = snapshot != services_.cluster_interest.leased_snapshot();
    left == 0 || is_stale ? void(address_timer_ = after(0, [this] { address_waiting(); })) : await_addresses();
  }

  /// Returns false if the batch has to wait.
  bool address(const BatchRef& batch) {
    const std::shared_ptr<const interest::Snapshot> snapshot = services_.cluster_interest.leased_snapshot();
    std::vector<interest::Owner> owners;
    bool must_wait = !snapshot || own_incarnation_ != services_.cluster_interest.own_incarnation();
    if (!must_wait)
      each_topic_name(batch->published, [&](std::string_view name) {
        const interest::Interested found = snapshot->find(name);
        for (const interest::Owner owner : found.owners)
          if (const auto at = std::ranges::lower_bound(owners, owner); at == owners.end() || *at != owner)
            owners.insert(at, owner);
        return !(must_wait = found.must_wait);
      });
    const bool gives_up =
        batch->may_be_dropped && must_wait &&
        (services_.cluster_interest.is_cut_off() || loop().now_ms() - batch->since_ms >= kDropAfterMs);
    if (must_wait && !gives_up) return false;
    assert((!must_wait || batch->may_be_dropped) && "only a batch of QoS 0 is given up");
    send_parts(batch, owners);
    finish(*batch, Errc::none);
    return true;
  }

  void send_parts(const BatchRef& batch, const std::vector<interest::Owner>& owners) {
    assert(!batch->is_addressed && "the part for connections is sent once");
    batch->is_addressed = true;
    Frames frames;
    std::vector<Owed> shards;
    for (const interest::Owner owner : owners) {
      if (owner.kind == interest::Owner::Kind::shard) {
        if (!batch->may_be_dropped || !lacks_leader(ShardId{owner.id})) shards.push_back({ShardId{owner.id}});
        continue;
      }
      const leases::Incarnations& all = services_.cluster_interest.membership()->all;
      const leases::Incarnation to = all.current(NodeId{static_cast<std::int32_t>(owner.id)});
      if (to.node == own_node() || !all.find_unfenced(to)) continue;
      parts_.at(frames[to].for_connections = add_part(batch, Part::For::connections, {})).node = to;
    }
    if (!shards.empty()) add_to(frames, add_part(batch, Part::For::sessions, std::move(shards)));
    send_to_own_connections(batch, frames);
    send_frames(batch, frames);
  }

  std::uint64_t add_part(const BatchRef& batch, Part::For purpose, std::vector<Owed> shards) {
    if (purpose != Part::For::retained_store) {
      ++batch->missing;
      batch->outcome.is_wanted = true;
    }
    parts_.emplace_hint(parts_.end(), ++last_part_, Part{batch, purpose, {}, std::move(shards)});
    if (batch->may_be_dropped && !late_timer_.running()) late_timer_ = after(kLookForLateMs, [this] { drop_late(); });
    return last_part_;
  }

  /// For a new part. A shard without a leader waits for the next.
  void add_to(Frames& frames, std::uint64_t number) {
    for (Owed& owed : parts_.at(number).shards)
      moving_.contains(owed.shard) ? follow_moves_soon() : add_to(frames, number, owed);
  }

  void add_to(Frames& frames, std::uint64_t number, Owed& owed) {
    const auto target = targets_.of(owed.shard);
    if (!target) return;
    assert(owed.sent_to != target && "a part goes to each of a shard's leaders once");
    calls::PublishParts& frame = frames[target->node];
    (parts_.at(number).purpose == Part::For::sessions ? frame.for_sessions : frame.for_retained_store) = number;
    frame.shards.push_back({owed.shard, target->life});
    frame.once.again |= owed.sent_to.has_value();
    owed = {owed.shard, target};
  }

  /// One pass serves them and this node's shards, so it takes the frame for those out.
  void send_to_own_connections(const BatchRef& batch, Frames& frames) {
    if (std::exchange(batch->has_reached_own_connections, true)) return;
    const auto own = frames.extract({own_node(), own_incarnation_});
    carry_out(batch, true, own ? own.mapped() : calls::PublishParts());
  }

  void send_frames(const BatchRef& batch, Frames& frames) {
    const PublishBatch& it = batch->published;
    for (auto& [to, frame] : frames) {
      if (to.node == own_node()) {
        carry_out(batch, false, frame);
        continue;
      }
      frame.batch = it.batch;
      frame.publish_flags = it.publish_flags;
      frame.publisher = it.publisher;
      frame.once = {it.once.names, it.once.again || frame.once.again};
      if (it.topic) std::tie(frame.topic_name, frame.topic) = std::pair(it.topic->name, it.topic->id);
      if (frame.for_retained_store != 0) frame.owner = calls::OwnerNames::of(batch->retained.owner);
      channel_to(to).send(std::move(frame));
    }
  }

  void carry_out(const BatchRef& batch, bool is_for_connections, const calls::PublishParts& frame) {
    PublishBatch local = batch->published;
    local.once.again |= frame.once.again;
    // While a shard drains, only its own services may add to it. What clients publish waits for the next one.
    const std::uint64_t part = frame.for_retained_store != 0 ? frame.for_retained_store : frame.for_sessions;
    const auto admission =
        part != 0 ? services_.subscriber_shards->admit(frame.shards, is_of_own_service(local)) : nullptr;
    batch->missing += is_for_connections;
    const auto answered = [this, batch, is_for_connections, part, admission, shards = frame.shards](Errc error) {
      if (admission && (error == Errc::none || !services_.health->is_stopping()))
        take_answer(own_node(), {part, error, admission->served(), shards});
      if (is_for_connections) finish(*batch, admission ? Errc::none : error);
    };
    if (frame.for_retained_store != 0)
      routers_.store_retained(std::move(local), batch->retained.owner, admission, answered);
    else
      batch->outcome.is_wanted |= routers_.route(std::move(local), is_for_connections, admission, answered);
  }

  calls::Channel<calls::PublishParts>& channel_to(leases::Incarnation to) {
    assert(!was_fenced_ && "a fenced incarnation sends nothing");
    const calls::ChannelEnds ends{to.node, shard_, own_incarnation_, to.number};
    return channels_.try_emplace(ends, services_, calls::kPublishParts, ends).first->second;
  }

  void take_answer(NodeId from, const calls::PartAnswered& answer) {
    const auto found = parts_.find(answer.part);
    if (found == parts_.end()) return;
    Part& part = found->second;
    if (!moving_.empty()) follow_moves_soon();
    const auto is_served = [&](const Owed& each) { return std::ranges::binary_search(answer.served, each.shard); };
    const bool has_served = std::erase_if(part.shards, is_served) != 0;
    if (answer.served.size() != answer.shards.size())
      for (Owed& each : part.shards)
        each.is_refused |=
            each.sent_to && each.sent_to->node.node == from &&
            std::ranges::count(answer.shards, delivery::AddressedShard{each.shard, each.sent_to->life}) != 0;
    if (part.shards.empty()) return finish_part(answer.part, answer.error);
    if (has_served && answer.error != Errc::none) part.batch->outcome.error = answer.error;
  }

  void finish_part(std::uint64_t number, Errc error) {
    const auto part = parts_.extract(number);
    if (!part) return;
    Batch& batch = *part.mapped().batch;
    part.mapped().purpose == Part::For::retained_store ? take_commit(batch, error) : finish(batch, error);
  }

  static void finish(Batch& batch, Errc error) {
    if (error != Errc::none) batch.outcome.error = error;
    assert(batch.missing > 0 && "the publisher is answered once, after all parts");
    if (--batch.missing == 0) batch.promise.deliver(batch.outcome);
  }

  void fail(Batch& batch) {
    if (const auto waiter = std::exchange(batch.retained.waiter, nullptr))
      send(waiter, MessagesStored{batch.retained.token, Errc::unknown_outcome});
    batch.promise.deliver({Errc::unknown_outcome});
  }

  bool lacks_leader(ShardId shard) const {
    return targets_.has_had_none_since(shard, loop().now_ms() - kAwaitLeaderMs);
  }

  void drop_late() {
    const bool is_cut_off = services_.cluster_interest.is_cut_off();
    bool is_any_left = false;
    for (auto at = parts_.begin(); at != parts_.end();) {
      const auto& [number, part] = *at++;
      if (!part.batch->may_be_dropped) continue;
      const bool is_late =
          is_cut_off || loop().now_ms() - part.batch->since_ms >= kDropAfterMs ||
          (part.purpose == Part::For::sessions &&
           std::ranges::all_of(part.shards, [this](const Owed& each) { return lacks_leader(each.shard); }));
      is_any_left |= !is_late;
      if (is_late) finish_part(number, Errc::none);
    }
    if (is_any_left) late_timer_ = after(kLookForLateMs, [this] { drop_late(); });
  }

  // -- shards that take nothing --------------------------------------------------------------------------------------

  void look_at_stalls_later() {
    stalls_timer_ = after(stalls_.look_again_ms(), [this] {
      if (stalls_.is_memory_short()) refuse_stalled();
      if (!parts_.empty() || !storing_.empty() || !addressing_.empty()) look_at_stalls_later();
    });
  }

  /// It refuses only what no leader can still store, or a message could arrive after its publisher's will.
  void refuse_stalled() {
    stalls_.begin_pass();
    std::vector<std::pair<std::uint64_t, Errc>> refused_parts;
    for (const auto& [number, part] : parts_) {
      const Batch& batch = *part.batch;
      const auto is_stalled = [&](const Owed& owed) {
        return (!owed.sent_to || owed.is_refused || membership_->all.is_over(owed.sent_to->node)) &&
               stalls_.is_stalled(owed.shard, batch.since_ms);
      };
      if (!part.shards.empty() && std::ranges::all_of(part.shards, is_stalled) && must_refuse(batch))
        refused_parts.emplace_back(number, batch.may_be_dropped ? Errc::none : Errc::unknown_outcome);
    }
    for (auto* stage : {&addressing_, &storing_})
      for (auto& [flow, batches] : *stage) refuse_unsent(batches);
    for (const auto& [number, error] : refused_parts) finish_part(number, error);
  }

  /// The first batch stays, and a retained message is refused as a part.
  void refuse_unsent(std::deque<BatchRef>& batches) {
    const BatchRef first = batches.front();
    if (!stalls_.is_overdue(first->since_ms)) return;
    std::erase_if(batches, [&](const BatchRef& batch) {
      if (batch == first || batch->retained.waiter || !must_refuse(*batch)) return false;
      finish(*batch, batch->may_be_dropped ? Errc::none : Errc::unknown_outcome);
      return true;
    });
  }

  bool must_refuse(const Batch& batch) {
    return !is_of_own_service(batch.published) && stalls_.must_refuse(batch.flow, batch.published.batch.size());
  }

  // -- changes of the cluster -----------------------------------------------------------------------------------------

  void follow_cluster_if_changed() {
    interest::ClusterInterest& cluster = services_.cluster_interest;
    if (membership_ != cluster.membership() || leaders_ != cluster.leaders()) follow_cluster();
  }

  void follow_cluster() {
    membership_ = services_.cluster_interest.membership();
    const std::uint64_t own = services_.cluster_interest.own_incarnation();
    const bool has_ended = own_incarnation_ != 0 && own != own_incarnation_;
    was_fenced_ = own == 0 && (was_fenced_ || has_ended);
    own_incarnation_ = own;
    if (has_ended) fail_all();
    forget_fenced_nodes();
    leaders_ = services_.cluster_interest.leaders();
    const ShardSet changed = targets_.follow(leaders_.get(), membership_.get(), loop().now_ms());
    moving_.insert(changed);
    if (!moving_.empty()) follow_moves_soon();
    routers_.fail_moved_stores();
  }

  void follow_moves_soon() {
    if (!std::exchange(follows_moves_soon_, true)) loop().post(guard([this] { follow_moves(); }));
  }

  /// Sends the shards that have moved what they lack. While the former leader lives, it says first whether it has
  /// stored a part, and the later parts of that publisher wait for this.
  void follow_moves() {
    follows_moves_soon_ = false;
    const ShardSet moved = std::exchange(moving_, {});
    std::set<std::pair<std::uint64_t, ShardId>> held;  // By publisher.
    std::set<NodeId> awaited;
    std::vector<std::pair<BatchRef, Frames>> due;
    for (auto& [number, part] : parts_) {
      Frames frames;
      for (Owed& owed : part.shards) {
        if (!moved.contains(owed.shard) || owed.sent_to == targets_.of(owed.shard)) continue;
        if (!held.contains({part.batch->flow, owed.shard}) && !is_awaited(owed)) {
          add_to(frames, number, owed);
          continue;
        }
        if (is_awaited(owed)) awaited.insert(owed.sent_to->node.node);
        held.emplace(part.batch->flow, owed.shard);
        moving_.insert(owed.shard);
      }
      if (!frames.empty()) due.emplace_back(part.batch, std::move(frames));
    }
    // An answer may come at once, and let a new batch follow. That must not overtake these.
    const ShardSet still_moving = std::exchange(moving_, moved);
    for (auto& [batch, frames] : due) send_frames(batch, frames);
    if (!follows_moves_soon_) moving_ = still_moving;
    // Otherwise an answer brings the next pass.
    const auto is_any_silent = [this, awaited] {
      return std::ranges::any_of(awaited, [this](NodeId node) { return !delivery::may_answer(services_, node); });
    };
    moves_timer_ = moving_.empty() ? Timer()
                                   : when(
                                         is_any_silent, [this] { follow_moves_soon(); }, kLookForLateMs);
  }

  bool is_awaited(const Owed& owed) {
    return owed.sent_to && !owed.is_refused && !membership_->all.is_over(owed.sent_to->node) &&
           delivery::may_answer(services_, owed.sent_to->node.node);
  }

  /// The clean sessions of a fenced incarnation are over, so nothing is owed to them.
  void forget_fenced_nodes() {
    for (auto channel = channels_.begin(); channel != channels_.end();) {
      const calls::ChannelEnds ends = channel->first;
      if (calls::are_both_alive(services_, ends)) {
        ++channel;
        continue;
      }
      channel = channels_.erase(channel);
      for (auto at = parts_.begin(); at != parts_.end();) {
        const auto& [number, part] = *at++;
        if (part.purpose == Part::For::connections && part.node == leases::Incarnation{ends.peer, ends.peer_life})
          finish_part(number, Errc::none);
      }
    }
  }

  void fail_all() {
    for (const auto& [number, part] : parts_) fail(*part.batch);
    for (const auto* stage : {&storing_, &addressing_})
      for (const auto& [flow, batches] : *stage)
        for (const BatchRef& batch : batches) fail(*batch);
    forget_all();
  }

  void forget_all() {
    parts_.clear();
    storing_.clear();
    addressing_.clear();
    channels_.clear();
  }

  RoutingServices& services_;
  const ShardId shard_;
  NodeRouters routers_{*this, services_};
  /// By publisher. A publisher without a waiting batch has no entry.
  std::unordered_map<std::uint64_t, std::deque<BatchRef>> storing_, addressing_;
  std::map<std::uint64_t, Part> parts_;  ///< The unanswered ones, in the order in which they have to arrive.
  std::uint64_t last_part_ = 0;
  std::map<calls::ChannelEnds, calls::Channel<calls::PublishParts>> channels_;

  std::shared_ptr<const interest::Membership> membership_;
  std::uint64_t own_incarnation_ = 0;
  bool was_fenced_ = false;  ///< The node has had an incarnation, and has none now.
  std::shared_ptr<const interest::ShardLeaders> leaders_;
  ShardTargets targets_;
  ShardSet moving_;  ///< Their new leaders lack earlier parts, so `follow_moves` sends the new ones too.
  bool follows_moves_soon_ = false;
  calls::StalledPublishes stalls_{loop(), services_.budget, services_.loops};
  Timer address_timer_, late_timer_, moves_timer_, stalls_timer_;
};

}  // namespace

PublishOrigin spawn_origin(RoutingServices& services, ShardId shard) {
  return spawn_on<Origin>(services.loop, services, shard);
}

}  // namespace braid::routing
