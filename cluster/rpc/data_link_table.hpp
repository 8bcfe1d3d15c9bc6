// Braid, Apache-2.0.
//
// Which data links this node has with each peer, and which it lacks. It lives on the loop that admits connections, and
// hands them to the loops that use them.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "cluster/rpc/data_loops.hpp"
#include "cluster/rpc/loop_links.hpp"
#include "cluster/wire/frames.hpp"

namespace braid::cluster {

class DataLinkTable {
 public:
  /// A peer counts as unreachable when links to it have been missing for this many ticks, and none was made.
  static constexpr std::uint64_t kStuckAfterTicks = 50;

  explicit DataLinkTable(DataLoops loops) : loops_(std::move(loops)) {}
  DataLinkTable(const DataLinkTable&) = delete;
  DataLinkTable& operator=(const DataLinkTable&) = delete;
  ~DataLinkTable() { stop(); }

  /// Returns whether the number of this node's loops has changed. All links are closed then.
  bool follow_own_loops();
  std::uint16_t own_loops() const { return own_loops_; }

  /// Takes a pulse from a peer's control connection.
  void hear_pulse(const NodeCard& peer, const Pulse& pulse);

  /// Counts a tick, and closes the links to the peers that are not `connected`.
  void tick(const std::vector<NodeId>& connected);

  /// Returns the numbers of the links to that peer that should exist and do not.
  std::vector<std::uint16_t> missing(NodeId peer) const;
  bool is_stuck(NodeId peer) const;

  /// Whether that start of the peer may have a link.
  bool admits(const NodeCard& peer) const;
  void hand_over(const NodeCard& peer, std::uint16_t number, std::unique_ptr<DetachedStream> stream);

  void forget(NodeId peer);
  /// Closes all links, and admits no more.
  void stop();

  /// Returns whether a follower has accepted entries since the last call, at either end of a link.
  bool take_shards_written() { return have_shards_written_->exchange(false); }

 private:
  struct HandedOver {
    std::shared_ptr<DataLinkState> state;
    std::uint64_t at_tick = 0;
  };
  struct Peer {
    std::uint64_t start_nonce = 0;
    std::uint16_t loops = 0;
    std::map<std::uint16_t, HandedOver> links{};
    std::uint64_t ticks_without_progress = 0;
  };

  void close_links(NodeId node, Peer& peer);

  const DataLoops loops_;
  const std::shared_ptr<std::atomic<bool>> have_shards_written_ = std::make_shared<std::atomic<bool>>(false);
  std::map<NodeId, Peer> peers_;
  std::uint64_t ticks_ = 0;
  std::uint16_t own_loops_ = 0;
  bool is_stopped_ = false;
};

}  // namespace braid::cluster
