// Braid, Apache-2.0.
//
// A server's end of one proxy's channels. It carries out the requests for this node's local queues and for the shards
// that the proxy has attached, and consumes for its sessions.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <unordered_map>

#include "actors/log/calls/channel.hpp"
#include "actors/vhosts/remote/frames.hpp"
#include "actors/vhosts/remote/open_shard.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

class ServedProxy;
/// The consuming sessions of one server, by the numbers under which the hosts know them.
using ProxiedSessions = std::unordered_map<std::uint64_t, std::pair<ServedProxy*, std::uint64_t>>;

class ServedProxy : public std::enable_shared_from_this<ServedProxy> {
 public:
  ServedProxy(PinnedBase& server, VhostServices& services, ProxiedSessions& proxied, const calls::ChannelEnds& ends);

  void take(QueueRequest request);
  /// Call it whenever a shard has changed.
  void follow(const std::shared_ptr<OpenShard>& shard);
  /// Call it now and then.
  void maintain(bool leads_queues);
  void fall_silent() { events_.reset(); }
  /// The hosts take back what its sessions hold.
  void close();

  /// Whether the proxy has all events of the shard, and the answers to all its requests that have been begun.
  bool has_told_all(ShardId shard) const;

  void tell_session(std::uint64_t session, QueueId queue, QueueEvent::Body body);

 private:
  using Retention = std::shared_ptr<const void>;
  /// The proxy's use of a shard, in one of its epochs.
  struct Attachment {
    explicit Attachment(std::shared_ptr<OpenShard> its_shard) : shard(std::move(its_shard)) {}
    ShardId id() const { return shard->epoch->shard; }

    const std::shared_ptr<OpenShard> shard;
    enum class Stage : std::uint8_t {
      announced,  ///< What the proxy sends is meant for an earlier epoch.
      resuming,   ///< It takes over the sessions of a former leader, and other requests wait.
      resumed,    ///< They go on waiting, for the other nodes.
      ready,
    } stage = Stage::announced;
    /// After one event is withheld all others are, so that the proxy never has a later one without it.
    bool is_silent = false;
    std::size_t open_requests = 0;
    std::uint64_t last_event = 0;  ///< The number of its frame.

    std::size_t resuming = 1;  ///< The open requests of the resumption, and one for SessionsResumed.
    std::optional<std::uint32_t> proxies = {};
    std::deque<QueueRequest> waiting = {};
    bool is_going_on = false;
    /// The messages of resent batches that queues have already.
    std::map<BatchMark, std::map<QueueId, std::uint32_t>> stored = {};
    Retention resent_retention = {};
    std::vector<Retention> withheld = {};
    std::vector<std::uint64_t> ended_sessions = {};  ///< They end after the waiting requests.
  };
  using AttachmentRef = std::shared_ptr<Attachment>;
  /// A request that is being carried out. It has no attachments if it is for local queues.
  struct Job {
    Job(const QueueRequest& request, std::vector<AttachmentRef> its_attachments);
    ~Job();
    Job(const Job&) = delete;
    Job& operator=(const Job&) = delete;

    const std::uint64_t session, number;
    const std::vector<AttachmentRef> attachments;
  };
  using JobRef = std::shared_ptr<const Job>;
  struct Consumer {
    std::uint64_t number = 0;
    std::vector<QueueHost> hosts = {};
  };

  // served_proxy_resume.cpp
  /// Returns false if the frame is no part of the resumption.
  bool take_resumption(const AttachmentRef& attachment, QueueRequest& request);
  void resume(const AttachmentRef& attachment, std::uint64_t session, ResumeSession& request);
  void restore(const AttachmentRef& attachment, std::uint64_t proxied_as, std::vector<Settle::Range> ranges);
  void find_resent_batches(const AttachmentRef& attachment);
  void finish_one(const AttachmentRef& attachment);
  void serve_waiting(const AttachmentRef& attachment);

  // served_proxy.cpp
  /// Sends the event for those of the shards that are still served.
  void tell(std::span<const AttachmentRef> attachments, QueueEvent event);
  void answer(const Job& job, QueueEvent::Body body) { tell(job.attachments, {0, job.number, std::move(body)}); }
  void serve(QueueRequest& request, std::vector<AttachmentRef> attachments);
  const QueueHost& host_of(ShardId shard) const { return services_.queues[services_.loop_of(shard)]; }
  /// For a request of one shard, or of local queues.
  const QueueHost& host_of(const Job& job) const;
  /// The numbers of the loops that have the job's shards.
  std::vector<std::size_t> loops_of(const Job& job) const;
  /// Returns the session's number at the hosts, and notes that `host` is about to know it.
  std::uint64_t enroll(std::uint64_t session, const QueueHost& host);
  /// Returns 0 if the session has not consumed here.
  std::uint64_t find_number(std::uint64_t session) const;
  QueueConsumer server_handle() const { return caf::actor_cast<QueueConsumer>(server_.caf_actor()->ctrl()); }
  void end_at_hosts(const Consumer& consumer, bool is_lost);
  /// `then` gets null if the receiver has ended.
  template <class Reply, class Handle, class Request>
  void ask_for(const Handle& receiver, Request request, std::function<void(const Reply*)> then) {
    const auto shared =
        std::make_shared<std::pair<std::shared_ptr<ServedProxy>, decltype(then)>>(shared_from_this(), std::move(then));
    ask(
        server_.caf_actor(), receiver, std::move(request), [shared](const Reply& reply) { shared->second(&reply); },
        [shared](const caf::error&) { shared->second(nullptr); });
  }
  template <class Reply, class Request>
  void relay(const JobRef& job, Request request);
  void sync_hosts(const JobRef& job, const std::function<void(const SettlementsSynced&)>& then);
  void end_session(std::uint64_t session);
  void end_waiting_sessions(Attachment& attachment);
  /// The logs keep a batch for as long as this lives.
  static Retention retention_for(const Job& job);
  void answer_publish(const Job& job, const Published& reply, Retention retention);

  void handle(const JobRef& job, PublishToQueues& request);
  void handle(const JobRef& job, DelayMessages& request);
  void handle(const JobRef& job, StartConsuming& request);
  void handle(const JobRef& job, StopConsuming& request);
  void handle(const JobRef& job, GetMessage& request);
  void handle(const JobRef& job, Settle& told);
  void handle(const JobRef& job, SyncSettlements& request);
  void handle(const JobRef& job, EndSession& told);
  void handle(const JobRef& job, DeclareQueue& request);
  void handle(const JobRef& job, DeleteQueuesNamed& request);
  void handle(const JobRef& job, ReservingPeek& request);
  void handle(const JobRef& job, PassReplies& request);
  template <class Request>
  void handle(const JobRef& job, Request& request);

  PinnedBase& server_;
  VhostServices& services_;
  const leases::Incarnation incarnation_;
  std::optional<calls::Channel<QueueEvent>> events_;
  ShortageChanged shortage_;
  ProxiedSessions& proxied_;
  std::unordered_map<std::uint64_t, Consumer> consumers_;  ///< By session.
  std::map<ShardId, AttachmentRef> attachments_;
  /// The logs keep a batch until the proxy has its answer, which is the frame with this number.
  std::deque<std::pair<std::uint64_t, Retention>> retentions_;
  std::map<QueueId, Retention> reservations_;
};

}  // namespace braid::amqp
