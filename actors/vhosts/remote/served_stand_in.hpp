// Braid, Apache-2.0.
//
// A server's end of one stand-in's streams. It carries out the requests for this node's local queues and for the shards
// that the stand-in has attached, and gives each consuming session an agent.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "actors/log/calls/stream.hpp"
#include "actors/vhosts/remote/frames.hpp"
#include "actors/vhosts/remote/open_shard.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

class ServedStandIn : public std::enable_shared_from_this<ServedStandIn> {
 public:
  ServedStandIn(PinnedBase& server, VhostServices& services, const calls::StreamEnds& ends);

  void take(QueueRequest request);
  /// Call it whenever a shard has changed.
  void follow(const std::shared_ptr<OpenShard>& shard);
  /// Call it now and then.
  void maintain(bool leads_queues);
  void fall_silent() { events_.reset(); }
  /// The hosts take back what its sessions hold.
  void close();

  /// Whether the stand-in has all events of the shard, and the answers to all its requests that have been begun.
  bool has_told_all(ShardId shard) const;

  /// For a session's agent.
  void tell_session(std::uint64_t session, QueueId queue, QueueEvent::Body body);

 private:
  using Retention = std::shared_ptr<const void>;
  /// The stand-in's use of a shard, in one of its epochs.
  struct Attachment {
    explicit Attachment(std::shared_ptr<OpenShard> its_shard) : shard(std::move(its_shard)) {}
    ShardId id() const { return shard->epoch->shard; }

    const std::shared_ptr<OpenShard> shard;
    enum class Stage : std::uint8_t {
      announced,  ///< What the stand-in sends is meant for an earlier epoch.
      resuming,   ///< It takes over the sessions of a former leader, and other requests wait.
      resumed,    ///< They go on waiting, for the other nodes.
      ready,
    } stage = Stage::announced;
    /// After one event is withheld all others are, so that the stand-in never has a later one without it.
    bool is_silent = false;
    std::size_t open_requests = 0;
    std::uint64_t last_event = 0;  ///< The number of its frame.

    std::size_t resuming = 1;  ///< The open requests of the resumption, and one for SessionsResumed.
    std::optional<std::uint32_t> stand_ins = {};
    std::deque<QueueRequest> waiting = {};
    bool is_going_on = false;
    /// The messages of resent batches that queues have already.
    std::map<BatchMark, std::map<QueueId, std::uint32_t>> stored = {};
    Retention resent_retention = {};
    std::vector<Retention> withheld = {};
    std::vector<std::uint64_t> ended_sessions = {};  ///< Their agents end after the waiting requests.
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

  // served_stand_in_resume.cpp
  /// Returns false if the frame is no part of the resumption.
  bool take_resumption(const AttachmentRef& attachment, QueueRequest& request);
  void resume(const AttachmentRef& attachment, std::uint64_t session, ResumeSession& request);
  void restore(const AttachmentRef& attachment, PinnedBase& asker, const QueueConsumer& session,
               std::vector<Settle::Range> ranges);
  void find_resent_batches(const AttachmentRef& attachment);
  void finish_one(const AttachmentRef& attachment);
  void serve_waiting(const AttachmentRef& attachment);

  // served_stand_in.cpp
  /// Sends the event for those of the shards that are still served.
  void tell(std::span<const AttachmentRef> attachments, QueueEvent event);
  void answer(const Job& job, QueueEvent::Body body) { tell(job.attachments, {0, job.number, std::move(body)}); }
  void serve(QueueRequest& request, std::vector<AttachmentRef> attachments);
  const QueueHost& host_of(ShardId shard) const { return services_.queues[services_.loop_of(shard)]; }
  /// For a request of one shard, or of local queues.
  const QueueHost& host_of(const Job& job) const;
  /// The numbers of the loops that have the job's shards.
  std::vector<std::size_t> loops_of(const Job& job) const;
  const QueueConsumer& agent_of(std::uint64_t session);
  /// The session's agent if it has one, so that answers and deliveries stay in order.
  PinnedBase& asker_for(std::uint64_t session) const;
  /// `then` gets null if the receiver has ended.
  template <class Reply, class Handle, class Request>
  void ask_from(PinnedBase& asker, const Handle& receiver, Request request, std::function<void(const Reply*)> then) {
    const auto self = shared_from_this();
    asker.enter([&] {
      ask(
          asker.caf_actor(), receiver, std::move(request), [self, then](const Reply& reply) { then(&reply); },
          [self, then](const caf::error&) { then(nullptr); });
    });
  }
  template <class Reply, class Request>
  void relay(const JobRef& job, PinnedBase& asker, Request request);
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
  std::optional<calls::StreamSender> events_;
  ShortageChanged shortage_;
  std::map<std::uint64_t, QueueConsumer> agents_;  ///< By session.
  std::map<ShardId, AttachmentRef> attachments_;
  /// The logs keep a batch until the stand-in has its answer, which is the frame with this number.
  std::deque<std::pair<std::uint64_t, Retention>> retentions_;
  std::map<QueueId, Retention> reservations_;
};

}  // namespace braid::amqp
