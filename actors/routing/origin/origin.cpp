// Braid, Apache-2.0.
//
// A batch passes three stages, and keeps its place among those of its publisher in each:
//
//   storing      it waits until its own retained messages, and those before it, are committed
//   addressing   it has gone to this node's connections, and waits for the lease and the tables of interest
//   sent         its parts wait for their answers
#include "actors/routing/origin/origin.hpp"

#include <deque>
#include <map>
#include <unordered_map>

#include "actors/log/interest/table.hpp"
#include "actors/routing/offer.hpp"
#include "actors/routing/origin/node_routers.hpp"
#include "actors/routing/origin/publish_frames.hpp"

namespace braid::routing {

namespace {

class Origin final : public Pinned<PublishOrigin::extend<Takes<MessagesStored>>::base> {
 public:
  Origin(caf::actor_config& config, Loop& loop, RoutingServices& services, ShardId shard)
      : Pinned(config, loop), services_(services), shard_(shard) {}
  const char* name() const override { return "origin"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive_streams(
        *this, services_, calls::Kind::publish_answers,
        {[this](const calls::StreamEnds& ends) { return calls::is_between_live_incarnations(services_, ends); },
         [this](const calls::StreamEnds&, const cluster::CallBody& frame) {
           const auto answer = calls::decode<calls::PartAnswered>(frame);
           if (answer) finish_part(answer->part, answer->error);
           return answer.has_value();
         }});
    services_.cluster_interest.watch(guard([this] { follow_cluster(); }));
    services_.shard_life.wait_in_drain_for([this] { return open_local_parts_ == 0; }, lifetime_);
    follow_cluster();
    return {[this](const Retain& request) { return publish(request); },
            [this](const MessagesStored& message) { routers_.stored(message); }};
  }
  void on_exit() override {
    forget_all();
    routers_.clear();
    lifetime_.reset();
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kLookAgainMs = 10, kLookForLateMs = 250;
  /// A batch of QoS 0 waits so long for a data node, and so long for any answer.
  static constexpr std::int64_t kAwaitDataNodeMs = 2000, kDropAfterMs = 10'000;
  static constexpr std::size_t kAddressedAtOnce = 500;

  struct Batch {
    PublishBatch published;
    StoreReceipt retained;  ///< Its waiter is reset when it has been told.
    Promise<PublishRouted> promise;
    std::uint64_t flow = 0;
    std::int64_t since_ms = 0;
    bool may_be_dropped = false;
    bool has_reached_sessions = false;
    std::size_t missing = 1;  ///< Its parts, and its addressing.
    PublishRouted outcome = {};
  };
  using BatchRef = std::shared_ptr<Batch>;

  struct Part {
    enum class For : std::uint8_t { connections, sessions, retained_store };
    BatchRef batch;
    For purpose = For::connections;
    NodeId node{-1};                ///< It is -1 until the part is sent for the first time.
    std::uint64_t incarnation = 0;  ///< Of that node, for the connections.
  };

  /// Who serves the shards. The incarnation is 0 if that is this node.
  struct DataNode {
    NodeId node;
    std::uint64_t incarnation = 0;
    LeaderEpoch epoch{0};
    friend bool operator==(const DataNode&, const DataNode&) = default;
  };

  NodeId own_node() const { return NodeId{services_.settings.node_id}; }
  bool is_data_node() const { return data_node_ && data_node_->node == own_node(); }
  /// While the shards drain, only their own services may add to them. What clients publish waits for the next leader.
  bool goes_to_own_shards(const Batch& batch) const {
    const std::uint64_t publisher = batch.published.publisher;
    return is_data_node() && (!services_.shard_life.is_draining() || publisher == 0 || publisher == kBoundQueuesClient);
  }

  caf::result<PublishRouted> publish(const Retain& request) {
    const PublishBatch& published = request.published;
    const auto is_promised = [](std::uint8_t flags) {
      return (flags & (PublishFlags::qos_mask | PublishFlags::retain)) != 0;
    };
    const auto batch = std::make_shared<Batch>(
        Batch{published, request.receipt, Promise<PublishRouted>(this), published.publisher, loop().now_ms(),
              std::ranges::none_of(published.publish_flags.span(), is_promised)});
    auto later = batch->promise.later();
    follow_cluster_if_changed();
    // The clients of a fenced node are being disconnected, and their wills may be out already.
    if (was_fenced_) return fail(*batch), later;
    const bool may_overtake = batch->may_be_dropped && services_.cluster_interest.is_cut_off();
    if (!batch->retained.waiter && (may_overtake || !storing_.contains(batch->flow))) return route(batch), later;
    storing_[batch->flow].push_back(batch);
    if (batch->retained.waiter) send_to_data_node(add_part(batch, Part::For::retained_store));
    return later;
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
    const bool is_next = !addressing_.contains(batch->flow);
    // One pass serves both audiences. The data node's own table needs no lease, because the commit confirms it.
    batch->has_reached_sessions = is_next && goes_to_own_shards(*batch);
    PublishBatch local = batch->published;
    local.audience = batch->has_reached_sessions ? Audience::all : Audience::connections;
    NodeRouters::Done routed = [batch](Errc error) { finish(*batch, error); };
    if (batch->has_reached_sessions && !batch->may_be_dropped)
      routed = await_own_shards(add_part(batch, Part::For::sessions));
    else
      ++batch->missing;
    batch->outcome.is_wanted = routers_.route(std::move(local), routed);
    if (is_next && address(batch)) return;
    addressing_[batch->flow].push_back(batch);
    if (!address_timer_.running()) address_timer_ = after(kLookAgainMs, [this] { address_waiting(); });
  }

  void address_waiting() {
    std::size_t left = portion(kAddressedAtOnce);
    for (auto flow = addressing_.begin(); flow != addressing_.end() && left > 0;) {
      for (; left > 0 && !flow->second.empty() && address(flow->second.front()); --left) flow->second.pop_front();
      flow = flow->second.empty() ? addressing_.erase(flow) : std::next(flow);
    }
    if (!addressing_.empty()) address_timer_ = after(left == 0 ? 0 : kLookAgainMs, [this] { address_waiting(); });
  }

  /// Returns false if the batch has to wait.
  bool address(const BatchRef& batch) {
    const std::shared_ptr<const interest::Snapshot> snapshot = services_.cluster_interest.leased_snapshot();
    std::vector<interest::Owner> owners;
    bool must_wait = !snapshot || own_incarnation_ != services_.cluster_interest.own_incarnation();
    if (!must_wait)
      each_topic_name(batch->published, [&](std::string_view name) {
        const interest::Interested found = snapshot->find(name);
        for (interest::Owner owner : found.owners) {
          if (owner.kind == interest::Owner::Kind::shard) owner.id = 0;  // One node serves all of them.
          if (std::ranges::count(owners, owner) == 0) owners.push_back(owner);
        }
        return !(must_wait = found.must_wait);
      });
    const bool gives_up =
        batch->may_be_dropped && must_wait &&
        (services_.cluster_interest.is_cut_off() || loop().now_ms() - batch->since_ms >= kDropAfterMs);
    if (must_wait && !gives_up) return false;
    send_parts(batch, owners);
    finish(*batch, Errc::none);
    return true;
  }

  void send_parts(const BatchRef& batch, const std::vector<interest::Owner>& owners) {
    const bool skips_sessions = batch->has_reached_sessions || (batch->may_be_dropped && lacks_data_node());
    std::uint64_t for_sessions = 0;
    if (!skips_sessions && std::ranges::count(owners, interest::Owner::of(ShardId{0})) > 0)
      for_sessions = add_part(batch, Part::For::sessions);
    for (const interest::Owner owner : owners) {
      const NodeId node{static_cast<std::int32_t>(owner.id)};
      if (owner.kind != interest::Owner::Kind::node || node == own_node()) continue;
      const leases::Incarnations& all = services_.cluster_interest.membership()->all;
      const leases::Incarnation to = all.current(node);
      if (!all.find_unfenced(to)) continue;
      calls::PublishParts frame = frame_of(*batch);
      frame.for_connections = add_part(batch, Part::For::connections);
      Part& part = parts_.at(frame.for_connections);
      part.node = node;
      part.incarnation = to.number;
      // The batch crosses to the data node once for both audiences.
      if (for_sessions != 0 && data_node_ && data_node_->node == node && data_node_->incarnation == to.number) {
        parts_.at(frame.for_sessions = std::exchange(for_sessions, 0)).node = node;
        frame.epoch = data_node_->epoch;
      }
      stream_to(to).send(calls::encode(frame));
    }
    if (for_sessions != 0) send_to_data_node(for_sessions);
  }

  std::uint64_t add_part(const BatchRef& batch, Part::For purpose) {
    if (purpose != Part::For::retained_store) {
      ++batch->missing;
      batch->outcome.is_wanted = true;
    }
    parts_.emplace_hint(parts_.end(), ++last_part_, Part{batch, purpose});
    if (batch->may_be_dropped && !late_timer_.running()) late_timer_ = after(kLookForLateMs, [this] { drop_late(); });
    return last_part_;
  }

  static calls::PublishParts frame_of(const Batch& batch) {
    const PublishBatch& it = batch.published;
    calls::PublishParts frame{
        .batch = it.batch, .publish_flags = it.publish_flags, .publisher = it.publisher, .once = it.once};
    if (it.topic) std::tie(frame.topic_name, frame.topic) = std::pair(it.topic->name, it.topic->id);
    return frame;
  }

  /// Returns what takes the answer. If the shards move first, the part stays open and goes to their next leader.
  NodeRouters::Done await_own_shards(std::uint64_t number) {
    parts_.at(number).node = own_node();
    ++open_local_parts_;
    return [this, number, epoch = data_node_->epoch](Errc error) {
      --open_local_parts_;
      if (services_.serves_in(epoch)) finish_part(number, error);
    };
  }

  /// Without a data node the part waits for the next one.
  void send_to_data_node(std::uint64_t number) {
    if (!data_node_) return;
    Part& part = parts_.at(number);
    const BatchRef batch = part.batch;
    if (is_data_node() && !goes_to_own_shards(*batch)) return;
    const bool is_for_store = part.purpose == Part::For::retained_store;
    OnceNames once = batch->published.once;
    once.again |= std::exchange(part.node, data_node_->node).value >= 0;
    if (is_data_node()) {
      PublishBatch local = batch->published;
      local.once = std::move(once);
      local.audience = Audience::sessions;
      const auto answered = await_own_shards(number);
      return is_for_store ? routers_.store_retained(std::move(local), batch->retained.owner, answered)
                          : void(routers_.route(std::move(local), answered));
    }
    calls::PublishParts frame = frame_of(*batch);
    (is_for_store ? frame.for_retained_store : frame.for_sessions) = number;
    frame.epoch = data_node_->epoch;
    frame.once = std::move(once);
    if (is_for_store) frame.owner = calls::OwnerNames::of(batch->retained.owner);
    stream_to({data_node_->node, data_node_->incarnation}).send(calls::encode(frame));
  }

  calls::StreamSender& stream_to(leases::Incarnation to) {
    const calls::StreamEnds ends{to.node, shard_, own_incarnation_, to.number};
    return streams_.try_emplace(ends, *this, services_, calls::Kind::publish_parts, ends).first->second;
  }

  void finish_part(std::uint64_t number, Errc error) {
    const auto part = parts_.extract(number);
    if (!part) return;
    Batch& batch = *part.mapped().batch;
    part.mapped().purpose == Part::For::retained_store ? take_commit(batch, error) : finish(batch, error);
  }

  static void finish(Batch& batch, Errc error) {
    if (error != Errc::none) batch.outcome.error = error;
    if (--batch.missing == 0) batch.promise.deliver(batch.outcome);
  }

  void fail(Batch& batch) {
    if (const auto waiter = std::exchange(batch.retained.waiter, nullptr))
      send(waiter, MessagesStored{batch.retained.token, Errc::unknown_outcome});
    batch.promise.deliver({Errc::unknown_outcome});
  }

  bool lacks_data_node() const { return !data_node_ && loop().now_ms() - data_node_changed_ms_ >= kAwaitDataNodeMs; }

  void drop_late() {
    const bool is_cut_off = services_.cluster_interest.is_cut_off();
    bool is_any_left = false;
    for (auto at = parts_.begin(); at != parts_.end();) {
      const auto& [number, part] = *at++;
      if (!part.batch->may_be_dropped) continue;
      const bool is_late = is_cut_off || loop().now_ms() - part.batch->since_ms >= kDropAfterMs ||
                           (part.purpose == Part::For::sessions && lacks_data_node());
      is_any_left |= !is_late;
      if (is_late) finish_part(number, Errc::none);
    }
    if (is_any_left) late_timer_ = after(kLookForLateMs, [this] { drop_late(); });
  }

  // -- changes of the cluster -----------------------------------------------------------------------------------------

  void follow_cluster_if_changed() {
    if (membership_ != services_.cluster_interest.membership()) follow_cluster();
  }

  void follow_cluster() {
    membership_ = services_.cluster_interest.membership();
    const std::uint64_t own = services_.cluster_interest.own_incarnation();
    const bool has_ended = own_incarnation_ != 0 && own != own_incarnation_;
    was_fenced_ = own == 0 && (was_fenced_ || has_ended);
    own_incarnation_ = own;
    if (has_ended) fail_all();
    if (!services_.shard_life.is_here()) routers_.fail_retained_stores();
    forget_fenced_nodes();
    const std::optional<DataNode> serving = find_data_node();
    if (std::exchange(data_node_, serving) == serving) return;
    data_node_changed_ms_ = loop().now_ms();
    std::vector<std::uint64_t> unanswered;
    for (const auto& [number, part] : parts_)
      if (part.purpose != Part::For::connections) unanswered.push_back(number);
    for (const std::uint64_t number : unanswered) send_to_data_node(number);
  }

  std::optional<DataNode> find_data_node() const {
    if (services_.shard_life.is_here())
      return services_.shard_life.has_loaded() ? std::optional(DataNode{own_node(), 0, services_.start_epoch})
                                               : std::nullopt;
    const auto& served = services_.data_elsewhere;
    if (own_incarnation_ == 0 || !served || served->node == own_node()) return std::nullopt;
    const leases::Incarnation current = membership_->all.current(served->node);
    if (!membership_->all.find_unfenced(current)) return std::nullopt;
    return DataNode{current.node, current.number, served->epoch};
  }

  /// The clean sessions of a fenced incarnation are over, so nothing is owed to them.
  void forget_fenced_nodes() {
    for (auto stream = streams_.begin(); stream != streams_.end();) {
      const calls::StreamEnds ends = stream->first;
      if (calls::is_between_live_incarnations(services_, ends)) {
        ++stream;
        continue;
      }
      stream = streams_.erase(stream);
      for (auto at = parts_.begin(); at != parts_.end();) {
        const auto& [number, part] = *at++;
        if (part.purpose == Part::For::connections && part.incarnation == ends.peer_life && part.node == ends.peer)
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
    streams_.clear();
  }

  RoutingServices& services_;
  const ShardId shard_;
  NodeRouters routers_{*this, services_};
  /// By publisher. A publisher without a waiting batch has no entry.
  std::unordered_map<std::uint64_t, std::deque<BatchRef>> storing_, addressing_;
  std::map<std::uint64_t, Part> parts_;  ///< The unanswered ones, in the order in which they have to arrive.
  std::uint64_t last_part_ = 0;
  std::size_t open_local_parts_ = 0;
  std::shared_ptr<const void> lifetime_ = std::make_shared<char>();
  std::map<calls::StreamEnds, calls::StreamSender> streams_;

  std::shared_ptr<const interest::Membership> membership_;
  std::uint64_t own_incarnation_ = 0;
  bool was_fenced_ = false;  ///< The node has had an incarnation, and has none now.
  std::optional<DataNode> data_node_;
  std::int64_t data_node_changed_ms_ = 0;
  Timer address_timer_, late_timer_;
};

}  // namespace

PublishOrigin spawn_origin(RoutingServices& services, ShardId shard) {
  return spawn_on<Origin>(services.loop, services, shard);
}

}  // namespace braid::routing
