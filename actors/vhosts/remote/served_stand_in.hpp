// Braid, Apache-2.0.
//
// A server's end of one stand-in's streams. It carries out the requests, and gives each consuming session an agent.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "actors/log/calls/stream.hpp"
#include "actors/vhosts/remote/frames.hpp"
#include "actors/vhosts/services.hpp"

namespace braid::amqp {

class ServedStandIn : public std::enable_shared_from_this<ServedStandIn> {
 public:
  /// With `is_local` it serves this node's local queues. Otherwise it serves the replicated ones and the definitions.
  ServedStandIn(PinnedBase& server, VhostServices& services, const calls::StreamEnds& ends, bool is_local);

  void take(QueueRequest request);
  /// Until then it only takes over the sessions of a former leader, and other requests wait.
  void begin_serving();
  /// It is called with the number of the node's reports, when all sessions are taken over.
  void when_resumed(std::function<void(std::uint32_t)> resumed) { resumed_ = std::move(resumed); }
  /// Call it now and then.
  void maintain();
  /// The hosts take back what its sessions hold.
  void close();

  /// Whether the stand-in has the answers to all requests that have been begun.
  bool is_idle() const { return open_requests_.use_count() == 1 && (!events_ || events_->is_idle()); }

  void tell(const QueueEvent& event);

 private:
  using Retention = std::shared_ptr<const void>;

  // served_stand_in_resume.cpp
  void resume(std::uint64_t session, ResumeSession& request);
  void restore(PinnedBase& asker, const QueueConsumer& session, const std::vector<Settle::Range>& ranges);
  void find_resent_batches();
  void finish_one();

  // served_stand_in.cpp
  void serve_waiting();
  void serve(QueueRequest& request);
  /// Returns the number of the host that is to be asked about a queue. That host need not know it.
  std::size_t host_number_of(QueueId queue) const;
  QueueHost host(std::size_t number) const { return is_local_ ? services_.local_queues : services_.queues[number]; }
  QueueHost host_of(QueueId queue) const { return host(host_number_of(queue)); }
  std::size_t hosts() const { return is_local_ ? 1 : services_.queues.size(); }
  const QueueConsumer& agent_of(std::uint64_t session);
  /// The session's agent if it has one, so that answers and deliveries stay in order.
  PinnedBase& asker_for(std::uint64_t session) const;
  /// `then` gets null if the receiver has ended.
  template <class Reply, class Handle, class Request>
  void ask_from(PinnedBase& asker, const Handle& receiver, Request request, std::function<void(const Reply*)> then) {
    const auto self = shared_from_this();
    asker.enter([&] {
      ask(
          asker.caf_actor(), receiver, std::move(request),
          [self, then, open = open_requests_](const Reply& reply) { then(&reply); },
          [self, then](const caf::error&) { then(nullptr); });
    });
  }
  template <class Reply, class Handle, class Request>
  void relay(const QueueRequest& of, PinnedBase& asker, const Handle& receiver, Request request);
  void answer_publish(std::uint64_t number, const Published& reply, Retention retention);

  void handle(const QueueRequest& of, PublishToQueues& request);
  void handle(const QueueRequest& of, DelayMessages& request);
  void handle(const QueueRequest& of, StartConsuming& request);
  void handle(const QueueRequest& of, StopConsuming& request);
  void handle(const QueueRequest& of, GetMessage& request);
  void handle(const QueueRequest& of, Settle& told);
  void handle(const QueueRequest& of, SyncSettlements& request);
  void handle(const QueueRequest& of, EndSession& told);
  void handle(const QueueRequest& of, DeclareQueue& request);
  void handle(const QueueRequest& of, PassReplies& request);
  void handle(const QueueRequest& of, FindSubscribers& request);
  void handle(const QueueRequest& of, DefineQueue& request);
  void handle(const QueueRequest& of, QueueGone& told);
  template <class Request>
  void handle(const QueueRequest& of, Request& request);

  PinnedBase& server_;
  VhostServices& services_;
  const bool is_local_;
  const NodeId node_;
  std::optional<calls::StreamSender> events_;
  bool is_silent_ = false;
  const std::shared_ptr<char> open_requests_ = std::make_shared<char>();  ///< Each of them holds a copy.
  ShortageChanged shortage_;
  std::map<std::uint64_t, QueueConsumer> agents_;  ///< By session.

  bool is_serving_ = false, is_going_on_ = false;
  std::deque<QueueRequest> waiting_;
  std::size_t resuming_;  ///< Open requests for that, and one for SessionsResumed.
  std::optional<std::uint32_t> reports_;
  std::function<void(std::uint32_t)> resumed_;

  /// The messages of resent batches that queues have already.
  std::map<BatchMark, std::map<QueueId, std::uint32_t>> stored_;
  Retention resent_retention_;
  /// The logs keep a batch until the stand-in has its answer, which is the frame with this number.
  std::deque<std::pair<std::uint64_t, Retention>> retentions_;
};

}  // namespace braid::amqp
