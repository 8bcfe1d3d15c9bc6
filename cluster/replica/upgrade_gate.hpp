// Braid, Apache-2.0.
//
// Holds back a node whose data directory was last used by a version that it does not speak, until the cluster is being
// upgraded as a whole. Meanwhile the node writes nothing and only exchanges greetings, so an operator can still go back
// to the old binary.
//
// The gate asks all known nodes in rounds. It opens when, in two rounds in a row, no older node has answered and a
// majority of the catalog's voters runs this build. It also opens when a node of the upgraded cluster connects.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "cluster/replica/options.hpp"
#include "cluster/rpc/link.hpp"
#include "cluster/storage/replica_files.hpp"

namespace braid::cluster {

class UpgradeGate final : Link::Owner {
 public:
  /// `found` is what the data directory holds. `network` outlives the gate.
  UpgradeGate(Network& network, const ReplicaOptions& options, const Recovered& found);
  UpgradeGate(const UpgradeGate&) = delete;
  UpgradeGate& operator=(const UpgradeGate&) = delete;

  Outcome<std::string> listen(const std::string& bind, std::uint16_t port);
  /// Must be called every 100 ms.
  void tick();

  bool is_open() const { return is_open_; }
  /// Says what the node is waiting for, and what the operator can do.
  const std::string& reason() const { return reason_; }

 private:
  /// What one round has found out.
  struct Round {
    /// The addresses to which a connection is still being made.
    std::set<std::string> connecting;
    /// The addresses at which this build has answered.
    std::set<std::string> upgraded;
    /// The older nodes, by address, each with its protocol version.
    std::map<std::string, std::uint16_t> older;
    /// Why the other addresses gave no usable answer.
    std::map<std::string, std::string> problems;
  };

  void on_frame(Link& link, Frame frame) override;
  void on_violation(Link& link, const std::string& sentence) override;
  void on_room() override {}

  void begin_round();
  void end_round();
  bool is_round_over() const;
  bool has_majority() const;
  std::string describe_round() const;

  Network& network_;
  const std::string own_address_;
  const std::uint64_t cluster_nonce_;
  std::set<std::string> peers_;   ///< The addresses of all other nodes.
  std::set<std::string> voters_;  ///< The addresses of the catalog's voters. Empty if this node has lost its log.
  std::unique_ptr<Listener> listener_;
  std::vector<std::unique_ptr<Link>> links_;
  /// Shared, so that a connection that completes after the gate has ended finds it gone.
  std::shared_ptr<Round> round_;
  int ticks_in_round_ = 0;
  int good_rounds_ = 0;
  bool is_open_ = false;
  std::string reason_ = "waiting to upgrade the data directory: checking the versions of the other nodes";
};

}  // namespace braid::cluster
