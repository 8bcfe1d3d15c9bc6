// Braid, Apache-2.0.
//
// Carries all channels of one loop. What they send to one node in one turn travels as one bundle, together with the
// receipts for that node. Each channel has its own sequence numbers and its own window, so a receiver that takes
// nothing holds up no other. Frames for this node stay structs, and are handed over in the turn that sends them.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "actors/log/calls/channel.hpp"

namespace braid::calls {

/// A channel, as one of its ends sees it.
struct ChannelAddress {
  Traffic traffic = Traffic::publish_parts;
  ChannelEnds ends;
  friend auto operator<=>(const ChannelAddress&, const ChannelAddress&) = default;  // NOLINT(modernize-use-nullptr)
};

/// A channel on the wire.
struct ChannelName {
  Traffic traffic = Traffic::publish_parts;
  ShardId shard;
  std::uint64_t sender_life = 0, receiver_life = 0;
};

/// Consecutive frames of one channel.
struct Segment {
  ChannelName channel;
  std::uint64_t first = 0;    ///< So many frames of the channel precede these.
  std::uint64_t attempt = 0;  ///< It grows whenever the sender goes back to its first unconfirmed frame.
  bool is_urgent = false;     ///< The receipt is not to wait for other traffic.
  std::vector<cluster::CallBody> frames = {};
};

struct Receipt {
  enum class Verdict : std::uint8_t {
    go_on,
    wait,    ///< The receiver does not accept frames now, and says `resend` when it does.
    resend,  ///< It has dropped the frames after `received`.
  };
  ChannelName channel;
  std::uint64_t received = 0;
  std::uint64_t attempt = 0;  ///< Of the segment that it answers.
  Verdict verdict = Verdict::go_on;
};

struct Bundle {
  std::vector<Segment> segments = {};
  std::vector<Receipt> receipts = {};
};

/// The sending end of a channel. It has either structs or encoded frames.
struct ChannelState {
  ChannelState(ChannelAddress its_address, MemoryBudget& budget) : address(its_address), memory(budget) {}

  std::uint64_t sent() const { return confirmed + structs.size() + frames.size(); }
  void close();

  const ChannelAddress address;
  std::deque<LocalFrame> structs;
  std::deque<cluster::CallBody> frames;
  BudgetShare memory;
  std::uint64_t confirmed = 0;
  std::uint64_t pushed = 0, pushed_bytes = 0;  ///< The bytes are those of the unconfirmed frames among these.
  std::uint64_t attempt = 0;
  std::uint64_t urgent_until = 0;  ///< Somebody waits for the confirmation of so many frames.
  std::int64_t moved_at_ms = 0, resend_at_ms = 0;
  bool is_closed = false;
  bool is_due = false;  ///< It is in the multiplexer's list of those that have something to send or to hand over.
  bool is_refused = false;
};

class Multiplexer {
 public:
  /// Runs work in the context of a receiver's actor, unless that has ended.
  using Enter = std::function<void(const std::function<void()>&)>;

  explicit Multiplexer(LogServices& services);
  Multiplexer(const Multiplexer&) = delete;
  Multiplexer& operator=(const Multiplexer&) = delete;
  ~Multiplexer();

  void set_receiver(Traffic traffic, UntypedReceiver receiver, Enter enter);
  /// For a channel with encoded frames, before the first.
  void add(const std::shared_ptr<ChannelState>& channel);
  void send(const std::shared_ptr<ChannelState>& channel, LocalFrame frame);
  void send(const std::shared_ptr<ChannelState>& channel, cluster::CallBody frame);
  void hurry(const std::shared_ptr<ChannelState>& channel, std::uint64_t frames);
  /// Takes a bundle that `from` has sent to any shard of this node.
  void hear(NodeId from, Bundle bundle);

  /// Sends a bundle. Unless it `is_urgent`, it may wait briefly for other traffic to that node. Tests replace it.
  std::function<void(NodeId to, const Bundle&, bool is_urgent)> transmit;

 private:
  class HandOver;
  using ChannelRef = std::shared_ptr<ChannelState>;
  struct Receiver {
    UntypedReceiver functions;
    Enter enter;
  };
  /// The receiving end of the newest channel of one kind, peer and shard.
  struct Position {
    ChannelEnds ends;
    std::uint64_t received = 0;
  };
  /// Receipts for one node that have not been sent.
  struct Owed {
    std::map<ChannelAddress, Receipt> receipts;
    bool is_urgent = false;
  };
  struct Refusal {
    Receipt receipt;
    std::int64_t at_ms = 0;
  };

  bool accepts(const ChannelAddress& receiving);

  // Within this node.
  void hand_over_soon(const ChannelRef& channel);
  void hand_over();
  void hand_over(const ChannelRef& channel);

  // As a sender to other nodes.
  void push_soon(const ChannelRef& channel);
  void flush_soon();
  void flush();
  void push(ChannelState& channel, Bundle& bundle);
  void take_receipt(NodeId from, const Receipt& receipt);
  void go_back(ChannelState& channel);
  void resend_late_frames();
  void transmit_by_lane(NodeId to, const Bundle& bundle, bool is_urgent);

  // As a receiver from other nodes.
  void take_segment(NodeId from, const Segment& segment);
  void owe(const ChannelAddress& receiving, const Receipt& receipt, bool is_urgent);
  void send_waiting_receipts();
  void await_acceptance();

  LogServices& services_;
  std::array<Receiver, kKindsOfTraffic> receivers_;

  HandOver* const hand_over_job_;
  bool is_hand_over_due_ = false;
  std::vector<ChannelRef> local_due_;

  std::map<ChannelAddress, ChannelRef> senders_;
  std::vector<ChannelRef> remote_due_;
  bool is_flush_due_ = false, is_resend_due_ = false;

  std::map<std::tuple<Traffic, NodeId, ShardId>, Position> positions_;
  std::map<NodeId, Owed> owed_;
  std::map<ChannelAddress, Refusal> refusals_;
  bool are_receipts_due_ = false, awaits_acceptance_ = false;
};

}  // namespace braid::calls
