// Braid, Apache-2.0.
//
// A proxy's requests to replicated queues, and the leader to which it has attached each shard. A request stays open
// until each of its shards has answered, and is sent again to every new leader of one that has not.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "actors/log/calls/pending_requests.hpp"
#include "actors/log/calls/stalled_publishes.hpp"
#include "actors/vhosts/remote/frames.hpp"

namespace braid::amqp {

class ShardRequests {
 public:
  /// Sends a frame to a node, and returns its number in that channel.
  using Send = std::function<std::uint64_t(NodeId, QueueRequest)>;
  using Pending = calls::PendingRequests<QueueRequest, QueueEvent>;
  struct Leader {
    std::optional<NodeId> node = {};
    LeaderEpoch epoch{0};
    bool is_ready = false;
    std::uint64_t last_frame = 0;  ///< The number of the last one that was sent for the shard.
  };

  ShardRequests(std::size_t shards, Send send) : leaders_(shards), progress_(shards), send_(std::move(send)) {}

  bool has(ShardId shard) const { return shard.value < leaders_.size(); }
  const Leader& leader_of(ShardId shard) const { return leaders_[shard.value]; }
  bool leads_any(NodeId node) const;
  bool empty() const { return pending_.empty(); }
  bool has_open_requests(ShardId shard) const;

  /// `answer` is called for each part of the answer.
  void request(QueueRequest request, Pending::Answer answer);
  /// The frame is dropped while the shard has no leader.
  void tell(ShardId shard, std::uint64_t session, QueueRequest::Body body);
  /// It ignores what a former leader says.
  bool take_answer(NodeId from, QueueEvent& event);

  /// Returns false if a later leader is known. Otherwise the resumption has to follow, and then `resend`.
  bool attach(ShardId shard, NodeId node, const ShardOpened& opened);
  void resend(const std::set<ShardId>& shards);
  void note_ready(ShardId shard) { leaders_[shard.value].is_ready = true; }
  /// The channel to that node has ended.
  void detach_from(NodeId node);

  void fail_if(const std::function<bool(const QueueRequest&)>& fails);
  void forget_requests_of(std::uint64_t session);
  /// Fails the clients' publishes that `stalls` refuses, and returns the bytes of the others by their sessions.
  std::map<std::uint64_t, std::uint64_t> refuse_stalled(calls::StalledPublishes& stalls, std::int64_t now_ms);

 private:
  struct Progress {
    bool has_answered = false;  ///< Since the last call of `refuse_stalled`.
    std::int64_t answered_ms = 0;
  };

  /// All of `shards` have the same leader.
  void send_part(const QueueRequest& whole, const std::vector<ShardId>& shards);

  std::vector<Leader> leaders_;
  std::vector<Progress> progress_;
  const Send send_;
  Pending pending_;  ///< Each request names the shards that have not answered.
};

}  // namespace braid::amqp
