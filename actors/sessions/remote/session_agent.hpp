// Braid, Apache-2.0.
//
// The actor for one connection at the leader of its shard. To the registry, the routers and the queue host it is the
// session, so these need not know where a client is connected.
#pragma once

#include <memory>

#include "actors/sessions/remote/frames.hpp"

namespace braid::mqtt {

/// The connection's node is fenced.
struct NodeLost {};

/// How an agent reaches its stand-in. Both live on the loop of the server that has made this.
class StandInLink {
 public:
  virtual ~StandInLink() = default;
  virtual NodeId node() const = 0;
  virtual const ShardEpoch& epoch() const = 0;
  /// Does nothing when the node is fenced, or when this one has ceased to serve.
  virtual void tell(const SessionEvent& event) = 0;
  /// Whether so much waits for the stand-in that messages of QoS 0 are dropped.
  virtual bool is_congested() const = 0;
  /// Each agent that began with ResumeConnection calls this once.
  virtual void finish_resuming() = 0;
  /// The agent's claim is refused, so no further frame comes for it.
  virtual void forget(std::uint64_t connection) = 0;
};

using SessionAgent = Interface<Takes<SessionRequest>, Takes<NodeLost>>;

/// Its first request is a RemoteClaim or a ResumeConnection.
SessionAgent spawn_session_agent(SessionServices& services, std::shared_ptr<StandInLink> link,
                                 std::uint64_t connection);

}  // namespace braid::mqtt

BRAID_MESSAGE(braid::mqtt::NodeLost)
