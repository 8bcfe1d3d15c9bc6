// Braid, Apache-2.0.
//
// Between a node's loops and its member of the cluster (actors/member/), which has a thread of its own: neither clients
// nor the reading of journals hold up a heartbeat. To the catalog's service this is a backend. Nothing but posted work
// crosses it, and either end may come later, or go sooner, than the other.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <mutex>

#include "cluster/catalog_backend.hpp"
#include "cluster/facts.hpp"
#include "cluster/replica/options.hpp"
#include "cluster/shard_move.hpp"
#include "cluster/shards/order.hpp"
#include "runtime/expiry_clock.hpp"
#include "runtime/loop.hpp"

namespace braid::interest {
class RoutingLink;
}

namespace braid::cluster {

class Lane;

/// How a node has started. For any change it restarts.
enum class Duty : std::uint8_t {
  waiting,  ///< It says on its admin port whom it waits for.
  member,   ///< It has replicas of the shards, and serves every protocol.
  alone,    ///< It leads all shards from its start. It may grow into a cluster while it runs.
};

struct MemberAnswer {
  Errc error = Errc::none;
  std::string text{};  ///< why not; or what was asked for
};

/// An operator's word on where the shards are to be.
struct Direction {
  enum class Kind : std::uint8_t {
    drain,
    undrain,
    place,       ///< on these nodes; on none: where the cluster likes
    lead,        ///< The node is to lead shard 0 now, and may lose it again.
    order,       ///< the replicas of single shards
    lead_shard,  ///< the node is to lead `shard`
  };
  Kind kind;
  std::vector<NodeId> nodes;  ///< one, but to place and to order
  std::map<ShardId, std::vector<NodeId>> orders{};
  ShardId shard{};
};

/// What can be asked of a member, on its loop.
class MemberRequests {
 public:
  using Done = std::function<void(MemberAnswer)>;

  virtual void apply(std::vector<Bytes> commands, CatalogBackend::Answer answer) = 0;
  virtual void await_all_nodes(CatalogBackend::Answer answer) = 0;
  /// Read index: `done` when the node's loops have every change that anybody was told of before, on any node.
  virtual void catch_up(Done done) = 0;
  /// Only by force if the messages would have to begin anew on another node.
  virtual void remove_node(NodeId node, bool by_force, Done done) = 0;
  /// `done` when it is in the catalog; the shards follow.
  virtual void direct(Direction direction, Done done) = 0;
  virtual void make_join_token(std::int64_t lifetime_ms, Done done) = 0;
  /// The node listens.
  virtual void announce(KafkaEndpoints endpoints) = 0;
  virtual void send(NodeId to, Cargo cargo) = 0;
  /// Closes the connections to a node that has sent something malformed.
  virtual void disconnect(NodeId node, const std::string& sentence) = 0;
  /// `MemberLink::lanes` may have changed.
  virtual void look_at_lanes() = 0;
  /// `MemberLink::routing` has something new.
  virtual void look_at_routing() = 0;
  /// The node stops: it gives up its loans, and nothing is to wait for a majority that is not there.
  virtual void hurry() = 0;
  virtual void leave(std::function<void()> left) = 0;

 protected:
  ~MemberRequests() = default;
};

/// Of the files of `cluster.tls`. All 0 where the cluster makes its own certificates: nobody has to renew those.
struct CertificateFigures {
  std::uint64_t reloads_done = 0, reloads_failed = 0;
  std::uint64_t expiry_s = 0;  ///< when the first runs out, since 1970
};

struct MemberStatus {
  ReplicaStatus replica;
  std::string address;
  std::optional<DefaultSet> default_set;
  std::string awaited;                    ///< why the node does not serve yet; empty when it does
  bool lacks_data = false;                ///< the only replica that had the messages is no more
  std::vector<KafkaEndpoints> brokers{};  ///< of all nodes
  Wishes wishes{};
  std::size_t replicas = 3;     ///< cluster.replicas
  bool lacks_majority = false;  ///< the catalog has had no leader for longer than an election takes
  /// When each other node was in reach last, by the loops' clock; one that never was, when it was first heard of.
  std::map<NodeId, std::int64_t> reached_at_ms{};
  std::shared_ptr<const Loans> loans = std::make_shared<const Loans>();
  std::size_t shards = 0;
  /// The node has to start anew, and its disk hangs or it is no member. What it knows grows old, so it keeps no client.
  bool cannot_start = false;
  std::set<NodeId> with_copies{};  ///< of any shard, as they have said themselves
  CertificateFigures certificates{};
  bool spreads_replicas = false;           ///< the settings say so
  bool lacks_apart = false;                ///< as its lanes say, before the catalog does
  std::set<NodeId> low_on_disk{};          ///< of those in reach
  std::set<NodeId> stalled{};              ///< actors/member/stalls.hpp
  std::vector<std::string> differences{};  ///< actors/member/setup.hpp
  std::set<NodeId> keepers_in_the_end{};   ///< actors/member/default_set.hpp
  std::set<NodeId> unable{};               ///< These have reported that they cannot lead any shard now.
  std::optional<ServiceHost> service_host{};
  bool spreads_leaders = false;                ///< the settings say so
  std::set<std::string> differing_settings{};  ///< The names that `differences` are about, as soon as they are known.
  /// What the balancer has yet to do, and what it would do without the operators' requests.
  MovePlan moves = make_move_plan(), moves_after_rebalance = make_move_plan();

  /// By the catalog. It is kNoLeader while there is none.
  NodeId service_leader() const { return loans->of(kServiceShard).leader; }
  /// Whether that leader is reachable, and has started the cluster's services in its epoch.
  bool has_services() const;
  /// Whether all shards follow the leader of shard 0.
  bool gathers_leaders() const { return !spreads_leaders || !default_set || default_set->copies.size() < 3; }
  bool is_in_reach(NodeId node) const { return replica.is_in_reach(node); }
  /// Whether most of the catalog's voters are in reach now, this node included. Sooner known than `lacks_majority`.
  bool reaches_majority() const;
  /// Whether this node follows a leader of the catalog that has a majority. Otherwise the catalog may be out of date.
  bool follows_majority() const;
  /// So many nodes are to keep the shards.
  std::size_t wanted_copies() const { return std::min(replicas, replica.roster.with_role(&Traits::is_journal).size()); }
  /// A voter of the shards that is in sync; or the second of two keepers, which does not vote, while it has as much.
  bool is_in_sync(NodeId node) const;
  /// Another keeper has that node's ports for Kafka, and more. As a leader it would leave their clients out.
  bool lacks_kafka(NodeId node) const;
  /// Those with the role that are not drained.
  std::vector<NodeId> possible_keepers() const;
  /// Shards may be apart now; else those that are go back to the keepers.
  bool keeps_apart() const;
  /// In how many shards that node votes.
  std::size_t shards_kept_by(NodeId node) const;
  /// Whether it is, or is to be, a member of a shard apart; and whether it votes in one and is not in sync there.
  bool has_any_apart(NodeId node) const;
  bool is_behind_apart(NodeId node) const;
  /// It neither leads nor keeps anything that another node could, and the shards can do without it.
  bool is_drained_empty(NodeId node) const { return wishes.drained.contains(node) && drain_obstacle(node).empty(); }
  /// What the drain of that node waits for. It is empty if nothing.
  std::string_view drain_obstacle(NodeId node) const;
  /// The shards are on their way to the nodes that were wished.
  bool is_reassigning() const;

  /// What needs a person, a sentence each.
  std::vector<std::string> problems() const;
};

class MemberLink final : public CatalogBackend, public std::enable_shared_from_this<MemberLink> {
 public:
  using Done = MemberRequests::Done;
  using Visit = std::function<void(MemberRequests&)>;
  /// Has a visit made on the member's loop; from any thread.
  using Visitor = std::function<void(Visit)>;
  /// Gives a node that is alone a member, which others reach at `host` (empty: as its settings say). From any thread.
  using Grow = std::function<void(std::string host, Done)>;

  explicit MemberLink(Grow grow = {}) : grow_(std::move(grow)) {}

  // The node's end.

  /// The loop of the catalog's service. Null before the node's loops end: nothing is posted to any of them afterwards.
  void lead_to(Loop* home);
  void open(Publish publish) override;
  void apply(std::vector<Bytes> commands, Answer answer) override;
  void await_all_nodes(Answer answer) override;
  void close(std::function<void()> closed) override;
  /// Once, before the node's loops turn. They are reached as long as the home is.
  void open_lanes(std::vector<Lane*> lanes, std::vector<LoopLinks*> links);
  /// Sends over the control connection. From any thread.
  void send(NodeId to, Cargo cargo);
  /// From that lane's loop.
  void report(const Lane* lane, LaneStatus status);

  /// For the next node of the process.
  std::shared_ptr<MemberLink> successor() const { return std::make_shared<MemberLink>(grow_); }
  /// It is set while the node runs, and null before and after. These two may be called from any thread.
  void set_routing(std::shared_ptr<interest::RoutingLink> routing);
  std::shared_ptr<interest::RoutingLink> routing() const;
  /// Null while the node is alone. These five from any thread.
  std::shared_ptr<const MemberStatus> status() const;
  const ExpiryClock::Limit& clock_limit() const { return clock_limit_; }
  /// Waits until there is a member.
  void visit(Visit visit);
  void grow(std::string host, Done done) {
    grow_ ? grow_(std::move(host), std::move(done))
          : done({Errc::invalid_setting, "this node cannot be turned into a cluster"});
  }
  /// A callback for the member that has `done` run on that loop of the node.
  Done back_to(Loop& loop, Done done);

  // The member's end.

  void connect(Visitor visitor);
  void show(MemberStatus status);
  /// As `Publish`. What comes before the service is open waits for it.
  void carry(CatalogUpdate update, std::function<void()> seen);
  /// The last one waits for lanes that are not open yet.
  void order_lanes(const LaneOrder& order);
  void deliver(NodeId from, Parcel parcel);
  /// These two implement `DataLoops`.
  std::size_t count_data_loops() const;
  void post_to_data_loop(std::size_t loop, std::function<void(LoopLinks&)> work);
  /// It expires when the loops of all lanes have turned.
  std::weak_ptr<void> ask_loops();
  /// Nothing until each has said something.
  std::optional<LaneStatus> lanes() const;
  /// The node at this link ends, and is not waited for any more. Nor does it wait: what it has asked has an unknown
  /// outcome.
  void release();

 private:
  /// Null: to its home.
  void post_to_node(Loop* loop, std::function<void()> work);
  void publish_carried();
  void note_seen();
  void post_order();
  void answer(std::uint64_t batch, std::vector<ApplyResult> results);

  const Grow grow_;
  ExpiryClock::Limit clock_limit_ = ExpiryClock::kNoLimit;
  Publish publish_;  ///< the home loop's
  // The member's.
  std::deque<std::function<void()>> unseen_;
  std::map<std::uint64_t, std::pair<std::size_t, Answer>> unanswered_;  ///< by batch: how many commands
  std::uint64_t batches_ = 0;
  bool is_released_ = false;

  mutable std::mutex mutex_;  ///< for the rest
  Loop* home_ = nullptr;
  Visitor visitor_;
  std::vector<Visit> early_visits_;
  std::vector<CatalogUpdate> carried_;
  std::shared_ptr<const MemberStatus> status_;
  std::vector<Lane*> lanes_;
  std::vector<LoopLinks*> loop_links_;  ///< One for each lane.
  std::shared_ptr<interest::RoutingLink> routing_;
  std::optional<LaneOrder> order_;
  std::map<const Lane*, LaneStatus> reports_;
};

}  // namespace braid::cluster
