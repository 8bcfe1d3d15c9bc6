// Braid, Apache-2.0.
//
// What decides who leads a shard must not wait behind entries and copies: on a narrow link one large message would cost
// a leader its term. Of all else that shards say they count on the order. Pure.
#pragma once

#include <vector>

#include "cluster/wire/frames.hpp"

namespace braid::cluster {

inline bool may_overtake(const ShardMessage& message) {
  const auto* frame = std::get_if<RaftFrame>(&message.body);
  return frame && (std::holds_alternative<raft::Heartbeat>(frame->payload) ||
                   std::holds_alternative<raft::HeartbeatReply>(frame->payload) ||
                   std::holds_alternative<raft::VoteRequest>(frame->payload) ||
                   std::holds_alternative<raft::VoteGranted>(frame->payload));
}

/// Takes them out of `parcel`, into parcels that each fit a frame of the control channel.
inline std::vector<Parcel> take_overtaking(Parcel& parcel) {
  constexpr std::size_t most_messages = max_control_frame_bytes / 256;
  std::vector<Parcel> taken;
  for (const ShardMessage& message : parcel.messages) {
    if (!may_overtake(message)) continue;
    if (taken.empty() || taken.back().messages.size() == most_messages) taken.push_back({parcel.generation, {}});
    taken.back().messages.push_back(message);
  }
  std::erase_if(parcel.messages, may_overtake);
  return taken;
}

}  // namespace braid::cluster
