// Braid, Apache-2.0.
//
// How the data node reaches shards that are kept apart (cluster/shards/replica_set.hpp), at both ends: it calls the
// borrower, to look (look_at.hpp) and to append (host_forwarding.cpp). A part of the host of the shard's loop.
#pragma once

#include <map>

#include "actors/log/services.hpp"
#include "runtime/pinned.hpp"

namespace braid {

/// With that error for all that the call names.
cluster::RemoteReply failed_call(const cluster::RemoteCall& call, Errc error);

/// From any loop: `done(const cluster::RemoteReply&)` in the context of `self`, within three seconds, with a log for
/// each partition and an outcome for each batch. A call that changes nothing follows the shard's lead for that long,
/// and ends with not_leader; an append is sent once, and ends with unknown_outcome.
template <class Self, class Done>
void call_leader(Self* self, LogServices& services, const CallLeader& request, Done done) {
  ask(self, services.hosts[services.loop_of(request.shard)], request, done,
      [done, failed = failed_call(request.call, Errc::unknown_outcome)](const caf::error&) mutable { done(failed); });
}

class RemoteCalls {
 public:
  RemoteCalls(Pinned<PartitionHost::base>& host, LogServices& services) : host_(host), services_(services) {}

  void call(CallLeader request, Promise<cluster::RemoteReply> promise);
  void hear(NodeId from, const cluster::ShardMessage& message);

 private:
  using Answer = std::function<void(cluster::RemoteReply)>;
  struct Open {
    CallLeader request;
    Promise<cluster::RemoteReply> promise;
    std::int64_t until_ms = 0, again_at_ms = 0;
  };
  void send(NodeId to, cluster::ShardMessage message);
  void send(Open& open);
  void send_again_later();
  void take(const cluster::RemoteReply& reply);
  void look(ShardId shard, const cluster::RemoteCall& call, const Answer& answer);
  void append(const cluster::RemoteCall& call, const Answer& answer);

  Pinned<PartitionHost::base>& host_;
  LogServices& services_;
  std::map<std::uint64_t, Open> open_;  ///< by number
  /// Who looks through many groups or topics would wait for the same shard again and again.
  std::map<ShardId, std::int64_t> given_up_until_ms_;
  Timer timer_;
};

}  // namespace braid
