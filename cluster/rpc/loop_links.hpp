// Braid, Apache-2.0.
//
// One event loop's ends of the data links to other nodes. README.md describes them.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "cluster/wire/parcel.hpp"
#include "runtime/loop.hpp"
#include "runtime/movable_stream.hpp"

namespace braid::cluster {

/// A data link, as the two threads see it. The admitting loop owns it, and the using loop has a weak pointer.
struct DataLinkState {
  std::unique_ptr<DetachedStream> stream;  ///< The using loop takes it.
  /// The using loop sets this when a follower has accepted entries (see cluster/replica/presence.cpp).
  std::shared_ptr<std::atomic<bool>> have_shards_written;
  std::atomic<bool> is_closed = false;
};

class LoopLinks {
 public:
  using TakeParcel = std::function<void(NodeId, Parcel)>;

  /// A parcel waits this long for a link that is being made. A node is fenced at least 500 ms after its lease has
  /// ended, so what it sends under the lease does not leave after the fence.
  static constexpr std::int64_t kLongestWaitMs = 400;
  /// A link is closed if a parcel has brought no sign of life for this many ticks.
  static constexpr std::int64_t kTickMs = 400, kMostSilentTicks = 12;

  /// The loop sends on the links whose number is `index`. Heartbeats and votes go to `send_control` instead. The loop
  /// has stopped when this object is destroyed.
  LoopLinks(Loop& loop, std::size_t index, TakeParcel send_control, TakeParcel receive);
  LoopLinks(const LoopLinks&) = delete;
  LoopLinks& operator=(const LoopLinks&) = delete;
  ~LoopLinks();

  Loop& loop() const { return loop_; }

  /// Parcels may be lost, but they keep their order.
  void send(NodeId to, Parcel parcel);

  /// Takes over a link, in the place of an earlier one of that number.
  void attach(NodeId peer, std::uint16_t number, const std::weak_ptr<DataLinkState>& state);

  /// Closes the links to that node, and drops the parcels that wait for it.
  void forget(NodeId peer);

 private:
  class Connection;
  struct Waiting {
    Parcel parcel;
    std::size_t bytes = 0;
    std::int64_t since_ms = 0;
  };
  struct Peer {
    std::map<std::uint16_t, std::unique_ptr<Connection>> connections;
    std::deque<Waiting> waiting;
    std::size_t waiting_bytes = 0;
  };

  void drop_expired(Peer& peer) const;
  /// The timer runs only while a link or a parcel waits for something, so idle links cost nothing.
  void tick_later();
  void tick();

  Loop& loop_;
  const std::uint16_t index_;
  const TakeParcel send_control_, receive_;
  std::map<NodeId, Peer> peers_;
  bool is_ticking_ = false;
};

}  // namespace braid::cluster
