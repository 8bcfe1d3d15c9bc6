// Braid, Apache-2.0.
//
// Both ends of the calls to the shards of one loop. As the caller it finds the leader, resends, and keeps each shard's
// credit. As the callee it applies the fences, and passes each call to its handler. It is part of the partition host.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "actors/log/calls/messages.hpp"
#include "actors/log/services.hpp"
#include "runtime/pinned.hpp"

namespace braid::calls {

void disconnect_for_malformed_call(LogServices& services, NodeId from);

class ShardCalls {
 public:
  ShardCalls(PinnedBase& host, LogServices& services) : host_(host), services_(services) {}

  void call(CallShard request, Promise<ShardAnswered> promise);
  /// Call it when the loop has new assignments.
  void follow_leaders();
  /// Takes a call or a reply.
  void hear(NodeId from, const cluster::ShardMessage& message);

 private:
  struct Address {
    NodeId node{-1};
    LeaderEpoch epoch{0};
    friend bool operator==(const Address&, const Address&) = default;
  };
  struct Open {
    CallShard request;
    Promise<ShardAnswered> promise;
    std::int64_t until_ms = 0, due_ms = 0;
    std::optional<Address> sent_to = {};  ///< It is unset while the call waits for credit.
    unsigned refusals = 0;
  };
  struct Credit {
    std::uint64_t used_bytes = 0;
    std::set<std::uint64_t> waiting;  ///< The ids of calls, which ascend in the order of their arrival.
  };
  /// The newest append from one node to one shard.
  struct Seen {
    std::uint64_t sender = 0, attempt = 0;
  };

  Address address_of(ShardId shard) const;
  void send(NodeId to, cluster::ShardMessage message);
  void send_attempt(std::uint64_t id, Open& open);
  void spend_credit(ShardId shard);
  void set_due(std::uint64_t id, Open& open, std::int64_t at_ms);
  void start_timer();
  void await_lease(std::uint64_t id, Open& open);
  void retry_or_end(std::uint64_t id, Errc last_error);
  void finish(std::uint64_t id, ShardAnswered answer);
  void take_reply(NodeId from, const cluster::CallReply& reply);

  void take_call(NodeId from, ShardId shard, const cluster::Call& call);
  bool is_fenced(ShardId shard, const cluster::Call& call);

  PinnedBase& host_;
  LogServices& services_;
  const std::uint64_t sender_ = host_.loop().random();
  std::uint64_t last_number_ = 0;  ///< Ids and attempts both come from it.
  std::map<std::uint64_t, Open> open_;
  std::set<std::pair<std::int64_t, std::uint64_t>> due_;
  std::map<ShardId, Credit> credits_;
  std::map<ShardId, std::int64_t> fails_until_ms_;
  std::set<std::uint64_t> without_lease_;  ///< These calls were not sent for lack of it.
  std::int64_t timer_due_ms_ = 0;
  Timer timer_, lease_timer_;

  std::map<std::pair<NodeId, ShardId>, Seen> seen_;
  std::map<ShardId, LeaderEpoch> highest_sender_epochs_;
  /// By target shard: the assignments at the first fenced call of its present tenure.
  std::map<ShardId, std::pair<std::uint32_t, std::shared_ptr<const cluster::Loans>>> known_in_tenure_;
};

}  // namespace braid::calls
