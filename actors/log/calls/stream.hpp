// Braid, Apache-2.0.
//
// A one-way stream of frames between two nodes, made of calls. While both ends live, each frame arrives once and in
// order. The owners decide when an end is over, and what becomes of the work that its frames have begun.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "actors/log/calls/call.hpp"

namespace braid::calls {

/// A life is an incarnation's number or a leader epoch. Each kind of stream uses one of these for each end.
struct StreamEnds {
  NodeId peer;
  ShardId shard;  ///< It chooses the event loop on both nodes.
  std::uint64_t own_life = 0, peer_life = 0;
  friend auto operator<=>(const StreamEnds&, const StreamEnds&) = default;  // NOLINT(modernize-use-nullptr)
};

struct PushFrames {
  std::uint64_t from_life = 0, to_life = 0;
  std::uint64_t first = 0;  ///< So many frames of the stream precede these.
  std::vector<cluster::CallBody> frames;
};

/// Returns a shard of this loop, if it has any. An actor that owns streams must live on such a loop.
std::optional<ShardId> find_own_shard(const LogServices& services);

/// The ends of a stream from this node's incarnation to the epoch of the cluster's services, if there are both.
std::optional<StreamEnds> find_ends_to_services(LogServices& services, ShardId shard);

/// It keeps each frame until the peer has confirmed it. Any actor of the owner's loop may call it.
class StreamSender {
 public:
  StreamSender(PinnedBase& owner, LogServices& services, Kind kind, StreamEnds ends)
      : owner_(owner), services_(services), kind_(kind), ends_(ends), memory_(services.budget) {}
  StreamSender(const StreamSender&) = delete;
  StreamSender& operator=(const StreamSender&) = delete;

  void send(cluster::CallBody frame);
  const StreamEnds& ends() const { return ends_; }
  bool is_idle() const { return unconfirmed_.empty(); }
  /// Numbers of frames since the stream began.
  std::uint64_t sent() const { return confirmed_ + unconfirmed_.size(); }
  std::uint64_t confirmed() const { return confirmed_; }
  std::uint64_t unconfirmed_bytes() const { return memory_.bytes(); }

 private:
  /// One push is open at a time, so the frames that come meanwhile share the next. But the reply to the first push of
  /// an idle stream may wait for other traffic, so a second push does not wait for that one.
  void push(bool may_have_been_idle);
  void take_answer(std::uint64_t pushed, Errc error);
  /// Returns a callback that pushes, unless the stream or its owner has ended.
  std::function<void()> push_later();

  PinnedBase& owner_;
  LogServices& services_;
  const Kind kind_;
  const StreamEnds ends_;
  std::deque<cluster::CallBody> unconfirmed_;
  std::uint64_t confirmed_ = 0, pushed_ = 0;
  std::uint64_t attempt_ = 0;  ///< It grows with each failure, after which the open pushes no longer count.
  std::uint64_t awaited_ = 0;  ///< No further push is made until so many frames are confirmed.
  bool is_push_due_ = false;
  std::int64_t moved_at_ms_ = 0;
  BudgetShare memory_;
  const std::shared_ptr<StreamSender*> self_ = std::make_shared<StreamSender*>(this);
};

struct StreamReceiver {
  /// Returns false if one of the ends is over, or if the owner cannot take frames now. The sender then tries again.
  std::function<bool(const StreamEnds&)> accepts;
  /// Returns false if the frame is malformed.
  std::function<bool(const StreamEnds&, const cluster::CallBody&)> take;
};

/// Makes `owner` the receiver of all streams of this kind on its loop.
void receive_streams(PinnedBase& owner, LogServices& services, Kind kind, StreamReceiver receiver);

}  // namespace braid::calls
