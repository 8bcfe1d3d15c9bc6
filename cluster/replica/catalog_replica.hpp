// Braid, Apache-2.0.
//
// A node's replica of the catalog, from start to start. There is one way to recover, the one after a crash: when the
// disk fails, when the node finds its cluster, and when it has to become a new replica, it drops its connections and
// all that it knows, and starts again from its files. The node's directories and waiting requests stay.
#pragma once

#include "cluster/replica/presence.hpp"
#include "cluster/replica/upgrade_gate.hpp"

namespace braid::cluster {

class CatalogReplica final : public CatalogBackend, public std::enable_shared_from_this<CatalogReplica> {
 public:
  CatalogReplica(Loop& loop, ReplicaOptions options);

  void open(Publish publish) override;
  void apply(std::vector<Bytes> commands, Answer answer) override;
  void close(std::function<void()> closed) override;

  void propose(Proposal::Action action, Requests::Done done);
  /// Read index: `done` when this node's directories have all that was committed before the call.
  void read(Requests::Done done);
  /// The catalog as of the last update that was published before `done`. If that cannot be had now, `done` is dropped.
  void load_published(std::function<void(CatalogContents)> done);
  /// Over this replica's connections. It is dropped when that node is not reached, or has too much to take.
  void send(NodeId to, Cargo cargo) {
    if (presence_) presence_->send(to, std::move(cargo));
  }
  void disconnect(NodeId node, const std::string& sentence) {
    if (presence_) presence_->disconnect(node, sentence);
  }
  /// Call it when `ReplicaOptions::data_loops` may have started or stopped.
  void follow_data_loops() {
    if (presence_) presence_->follow_data_loops();
  }
  const LastPulses& pulses() const { return context_.pulses; }
  /// They may be switched off at any time, so no vote is moved to them.
  void note_drained(const std::set<NodeId>& nodes) { context_.drained = nodes; }
  /// When it is unfit; and before it is closed, so that nobody has to miss a leader first. True while it is passing
  /// the lead on.
  bool make_way(const std::set<NodeId>& not_for) {
    wake();
    return presence_ && presence_->make_way(not_for);
  }
  /// Lets go of all that belongs to the loop, at once.
  void halt();

 private:
  bool admit_request(const Requests::Done& done);
  void wake();
  void tick();
  void end_turn();
  void job_ended(const IoError* error);
  void start_from_files();
  void close_files();
  void recovered(Recovered found);
  void await_upgrade(Recovered found);
  void tick_upgrade_gate();
  void conclude(Ending ending);
  ReplicaStatus status() const;
  void report();

  Loop& loop_;
  ReplicaContext context_;
  StartOrder order_;
  std::unique_ptr<Presence> presence_;
  std::unique_ptr<UpgradeGate> upgrade_gate_;  ///< in the place of the presence, while the directory must not change
  Spreading spreading_;
  std::string sentence_;  ///< why there is no presence
  std::string loss_;      ///< why it has become a new replica, until it is a member again
  std::pair<std::optional<ReplicaId>, std::size_t> reported_;  ///< the leader, and how many peers were in reach
  std::function<void()> closed_;
  TimerId timer_;
  std::int64_t start_at_ms_ = INT64_MAX;
  bool is_awake_ = false, is_stopped_ = false, is_halted_ = false;
};

}  // namespace braid::cluster
