// Braid, Apache-2.0.
//
// A one-way channel of frames between two actors, on one node or on two. While both ends live, each frame arrives once
// and in order. The owners decide when an end is over, and what becomes of the work that its frames have begun. The
// loop's multiplexer carries all channels (multiplexer.hpp).
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "actors/log/calls/call.hpp"

namespace braid::calls {

/// A life is an incarnation's number or a leader epoch. Each kind of channel uses one of these for each end.
struct ChannelEnds {
  NodeId peer;
  ShardId shard;  ///< It chooses the event loop on both nodes.
  std::uint64_t own_life = 0, peer_life = 0;
  friend auto operator<=>(const ChannelEnds&, const ChannelEnds&) = default;  // NOLINT(modernize-use-nullptr)
};

/// The numbers are on the wire.
enum class Traffic : std::uint8_t {
  publish_parts = 0,
  publish_answers = 1,
  session_requests = 2,
  session_events = 3,
  definition_requests = 4,
  definition_events = 5,
  queue_requests = 6,
  queue_events = 7,
  definition_reports = 8,
  definition_updates = 9,
  share_requests = 10,
  share_events = 11,
};
inline constexpr std::size_t kKindsOfTraffic = 12;

/// Ties a kind of traffic to the type of its frames.
template <class Frame>
struct ChannelKind {
  Traffic traffic;
};

/// Returns a shard of this loop, if it has any. An actor that owns channels must live on such a loop.
std::optional<ShardId> find_own_shard(const LogServices& services);
/// The ends of a channel from this node's incarnation to the epoch of the cluster's services, if there are both.
std::optional<ChannelEnds> find_ends_to_services(LogServices& services, ShardId shard);
/// For a channel whose peer is an incarnation: whether this node knows that it has ended.
bool is_peer_over(LogServices& services, const ChannelEnds& ends);
/// For a channel between two incarnations: whether both are alive, as far as this node knows.
bool are_both_alive(LogServices& services, const ChannelEnds& ends);

struct ChannelState;
/// A frame for a receiver on the sender's own loop.
using LocalFrame = std::unique_ptr<void, void (*)(void*)>;

/// The sending end. It keeps each frame until the receiver has taken it. Any actor of its loop may use it.
class UntypedChannel {
 public:
  UntypedChannel(const UntypedChannel&) = delete;
  UntypedChannel& operator=(const UntypedChannel&) = delete;

  const ChannelEnds& ends() const { return ends_; }
  /// Numbers of frames since the channel began.
  std::uint64_t sent() const;
  std::uint64_t confirmed() const;
  std::uint64_t unconfirmed_bytes() const;
  /// Whether the first `frames` are confirmed. If they are not, the receiver is asked to confirm them without delay.
  bool await_confirmation(std::uint64_t frames) const;
  bool await_confirmation() const { return await_confirmation(sent()); }

 protected:
  UntypedChannel(LogServices& services, Traffic traffic, ChannelEnds ends);
  ~UntypedChannel();

  bool passes_structs() const { return passes_structs_; }
  void send_struct(LocalFrame frame);
  void send_encoded(cluster::CallBody frame);

 private:
  Multiplexer& multiplexer_;
  const ChannelEnds ends_;
  const bool passes_structs_;
  const std::shared_ptr<ChannelState> state_;
};

template <class Frame>
class Channel final : public UntypedChannel {
 public:
  Channel(LogServices& services, ChannelKind<Frame> kind, ChannelEnds ends)
      : UntypedChannel(services, kind.traffic, ends) {}

  /// A receiver on this node gets the struct itself, with the fields that have no wire form.
  void send(Frame frame) {
    if (!passes_structs()) return send_encoded(encode(frame));
    send_struct({new Frame(std::move(frame)), [](void* it) { delete static_cast<Frame*>(it); }});
  }
};

/// Returns false if one of the ends is over, or if the owner cannot take frames now. They wait with the sender then.
using Accepts = std::function<bool(const ChannelEnds&)>;

struct UntypedReceiver {
  Accepts accepts;
  std::function<bool(const ChannelEnds&, void*)> take_struct;
  std::function<bool(const ChannelEnds&, const cluster::CallBody&)> take_encoded;
};
void receive_untyped(PinnedBase& owner, LogServices& services, Traffic traffic, UntypedReceiver receiver);

/// Makes `owner` the receiver of all channels of this kind on its loop. `take` returns false for a malformed frame.
template <class Frame>
void receive(PinnedBase& owner, LogServices& services, ChannelKind<Frame> kind, Accepts accepts,
             std::type_identity_t<std::function<bool(const ChannelEnds&, Frame&)>> take) {
  receive_untyped(owner, services, kind.traffic,
                  {std::move(accepts),
                   [take](const ChannelEnds& from, void* frame) { return take(from, *static_cast<Frame*>(frame)); },
                   [take](const ChannelEnds& from, const cluster::CallBody& body) {
                     auto frame = decode<Frame>(body);
                     return frame && take(from, *frame);
                   }});
}

}  // namespace braid::calls
