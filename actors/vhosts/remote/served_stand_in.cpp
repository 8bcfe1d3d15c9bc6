// Braid, Apache-2.0.
#include "actors/vhosts/remote/served_stand_in.hpp"

#include <cassert>

#include "actors/log/health/node_health.hpp"

namespace braid::amqp {

namespace {

/// Hosts know a session by an actor that they can watch, and deliver to.
class SessionAgent final : public Pinned<QueueConsumer::base> {
 public:
  SessionAgent(caf::actor_config& config, Loop& loop, std::shared_ptr<ServedStandIn> served, std::uint64_t session)
      : Pinned(config, loop), served_(std::move(served)), session_(session) {}
  const char* name() const override { return "amqp-session-agent"; }

 protected:
  behavior_type make_behavior() override {
    return {
        [this](DeliverMessages& delivery) {
          const QueueId queue = delivery.queue;
          served_->tell_session(session_, queue, std::move(delivery));
        },
        [this](const ConsumerCancelled& cancelled) { served_->tell_session(session_, cancelled.queue, cancelled); }};
  }
  void on_exit() override {
    served_.reset();
    Pinned::on_exit();
  }

 private:
  std::shared_ptr<ServedStandIn> served_;
  const std::uint64_t session_;
};

SessionAgent& agent_behind(const QueueConsumer& handle) {
  return *static_cast<SessionAgent*>(caf::actor_cast<caf::abstract_actor*>(handle));
}

void end_agent(const QueueConsumer& handle, const caf::error& reason = {}) {
  SessionAgent& agent = agent_behind(handle);
  agent.enter([&] { agent.quit(reason); });
}

const Published kOutcomeUnknown{QueueErrc::unknown_outcome, {}, {}};

}  // namespace

ServedStandIn::Job::Job(const QueueRequest& request, std::vector<AttachmentRef> its_attachments)
    : session(request.session), number(request.number), attachments(std::move(its_attachments)) {
  for (const AttachmentRef& each : attachments) ++each->open_requests;
}

ServedStandIn::Job::~Job() {
  for (const AttachmentRef& each : attachments) --each->open_requests;
}

ServedStandIn::ServedStandIn(PinnedBase& server, VhostServices& services, const calls::StreamEnds& ends)
    : server_(server), services_(services), incarnation_{ends.peer, ends.peer_life} {
  events_.emplace(server, services, calls::Kind::queue_events, ends);
}

void ServedStandIn::follow(const std::shared_ptr<OpenShard>& shard) {
  const auto known = attachments_.find(shard->epoch->shard);
  const bool is_known = known != attachments_.end() && known->second->shard == shard;
  if (is_known && !shard->epoch->has_ended()) return serve_waiting(AttachmentRef(known->second));
  if (known != attachments_.end() && known->second->shard->epoch->has_ended())
    end_waiting_sessions(*attachments_.extract(known).mapped());
  if (!shard->epoch->has_ended()) {
    const AttachmentRef& attachment = attachments_[shard->epoch->shard] = std::make_shared<Attachment>(shard);
    tell({&attachment, 1}, {0, 0, ShardOpened{shard->epoch->epoch, shard->opening}});
  }
}

void ServedStandIn::tell(std::span<const AttachmentRef> attachments, QueueEvent event) {
  if (!events_) return;
  for (const AttachmentRef& each : attachments) {
    const bool is_leaving = services_.health->is_stopping() || !each->shard->takes_requests;
    each->is_silent |= each->shard->epoch->is_over() || (is_leaving && reports_failure(event.body));
    if (each->is_silent) continue;
    event.shards.push_back(each->id());
    each->last_event = events_->sent() + 1;
  }
  if (attachments.empty() || !event.shards.empty()) events_->send(calls::encode(event));
}

void ServedStandIn::tell_session(std::uint64_t session, QueueId queue, QueueEvent::Body body) {
  if (is_local_queue(queue)) return tell({}, {session, 0, std::move(body)});
  const auto found = attachments_.find(shard_of(queue));
  if (found != attachments_.end() && found->second->stage != Attachment::Stage::announced)
    tell({&found->second, 1}, {session, 0, std::move(body)});
}

bool ServedStandIn::has_told_all(ShardId shard) const {
  const auto found = attachments_.find(shard);
  return found == attachments_.end() || !events_ ||
         (found->second->open_requests == 0 && found->second->last_event <= events_->confirmed());
}

void ServedStandIn::maintain(bool leads_queues) {
  if (!events_) return;
  while (!retentions_.empty() && retentions_.front().first <= events_->confirmed()) retentions_.pop_front();
  const ShortageChanged now{leads_queues && services_.budget.exceeded(), leads_queues && services_.disk_space->low()};
  if (std::exchange(shortage_, now) != now) tell({}, {0, 0, now});
}

void ServedStandIn::close() {
  events_.reset();
  for (const auto& [id, attachment] : std::exchange(attachments_, {})) attachment->waiting.clear();
  reservations_.clear();
  for (const auto& [session, agent] : std::exchange(agents_, {})) end_agent(agent, caf::exit_reason::unreachable);
}

/// A frame is dropped for a shard that is not served here, because the stand-in sends it again to the next leader.
void ServedStandIn::take(QueueRequest request) {
  if (request.shards.empty()) return serve(request, {});
  std::vector<AttachmentRef> ready;
  for (const ShardId shard : request.shards) {
    const auto found = attachments_.find(shard);
    if (found == attachments_.end()) continue;
    const AttachmentRef& attachment = found->second;
    if (attachment->is_silent || !attachment->shard->takes_requests || attachment->shard->epoch->is_over()) continue;
    if (attachment->stage == Attachment::Stage::ready)
      ready.push_back(attachment);
    else if (request.shards.size() == 1 && !take_resumption(attachment, request))
      return attachment->waiting.push_back(std::move(request));
  }
  if (!ready.empty()) serve(request, std::move(ready));
}

void ServedStandIn::serve(QueueRequest& request, std::vector<AttachmentRef> attachments) {
  assert(std::ranges::all_of(attachments, [](const AttachmentRef& each) { return each->shard->is_ready.load(); }) &&
         "a shard serves only when every node has resumed");
  const auto job = std::make_shared<const Job>(request, std::move(attachments));
  // A service host that has been replaced might delete the queues of a virtual host that it does not know.
  if (request.decided_in.value != 0 && request.decided_in < services_.service_host.epoch)
    return answer(*job, RequestFailed{});
  std::visit([&](auto& body) { this->handle(job, body); }, request.body);
}

const QueueHost& ServedStandIn::host_of(const Job& job) const {
  return job.attachments.empty() ? services_.local_queues : host_of(job.attachments.front()->id());
}

std::vector<std::size_t> ServedStandIn::loops_of(const Job& job) const {
  std::vector<std::size_t> loops;
  for (const AttachmentRef& each : job.attachments)
    if (const std::size_t loop = services_.loop_of(each->id()); std::ranges::count(loops, loop) == 0)
      loops.push_back(loop);
  return loops;
}

const QueueConsumer& ServedStandIn::agent_of(std::uint64_t session) {
  QueueConsumer& agent = agents_[session];
  if (!agent) agent = spawn_on<SessionAgent>(services_.loop, shared_from_this(), session);
  return agent;
}

PinnedBase& ServedStandIn::asker_for(std::uint64_t session) const {
  const auto agent = agents_.find(session);
  return agent == agents_.end() ? server_ : agent_behind(agent->second);
}

template <class Reply, class Request>
void ServedStandIn::relay(const JobRef& job, PinnedBase& asker, Request request) {
  ask_from<Reply>(asker, host_of(*job), std::move(request),
                  [this, job](const Reply* reply) { reply ? answer(*job, *reply) : answer(*job, RequestFailed{}); });
}

// -- publishing -------------------------------------------------------------------------------------------------------

ServedStandIn::Retention ServedStandIn::retention_for(const Job& job) {
  if (job.attachments.empty()) return nullptr;
  const Retention& of_resent = job.attachments.front()->resent_retention;
  return of_resent ? of_resent : std::make_shared<char>();
}

void ServedStandIn::answer_publish(const Job& job, const Published& reply, Retention retention) {
  answer(job, reply);
  if (!events_ || !retention) return;
  // An answer that is withheld leaves the batch for the shard's next leader to find.
  for (const AttachmentRef& each : job.attachments)
    if (each->is_silent) each->withheld.push_back(retention);
  retentions_.emplace_back(events_->sent(), std::move(retention));
  while (!retentions_.empty() && retentions_.front().first <= events_->confirmed()) retentions_.pop_front();
}

void ServedStandIn::handle(const JobRef& job, PublishToQueues& request) {
  struct Parts {
    Retention retention;
    Published whole = {};
    std::size_t missing = 1;
  };
  const auto parts = std::make_shared<Parts>(Parts{retention_for(*job)});
  const auto take_part = [this, job, parts](const Published* part) {
    merge(parts->whole, part ? *part : kOutcomeUnknown);
    if (--parts->missing == 0) answer_publish(*job, parts->whole, std::move(parts->retention));
  };
  if (job->attachments.empty()) return ask_from<Published>(server_, services_.local_queues, request, take_part);
  // Only a request for one shard can have been resent.
  const auto& stored = job->attachments.front()->stored;
  const auto copies = stored.empty() ? stored.end() : stored.find(mark_of(request.batch).value_or(kBatchMarks));
  Published found;
  std::vector<std::vector<QueueId>> by_loop(services_.queues.size());
  for (const QueueId queue : std::exchange(request.queues, {})) {
    if (!std::ranges::binary_search(job->attachments, shard_of(queue), {}, &Attachment::id)) continue;
    if (copies == stored.end() || !copies->second.contains(queue))
      by_loop[services_.loop_of(shard_of(queue))].push_back(queue);
    else if (const std::uint32_t taken = copies->second.at(queue);
             std::cmp_less(taken, read_batch_header(request.batch)->record_count))
      found.refused.push_back({queue, taken});
  }
  request.retention = parts->retention;
  request.skips_lost_shards = true;
  for (std::size_t loop = 0; loop < by_loop.size(); ++loop) {
    request.queues = std::move(by_loop[loop]);
    if (request.queues.empty()) continue;
    ++parts->missing;
    ask_from<Published>(server_, services_.queues[loop], request, take_part);
  }
  take_part(&found);
}

void ServedStandIn::handle(const JobRef& job, DelayMessages& request) {
  if (job->attachments.empty()) return answer(*job, RequestFailed{});
  const Retention retention = retention_for(*job);
  if (job->attachments.front()->stored.contains(mark_of(request.batch).value_or(kBatchMarks)))
    return answer_publish(*job, {}, retention);
  request.retention = retention;
  ask_from<Published>(server_, services_.delays, std::move(request), [this, job, retention](const Published* reply) {
    answer_publish(*job, reply ? *reply : kOutcomeUnknown, retention);
  });
}

void ServedStandIn::handle(const JobRef& job, PassReplies& request) {
  ReplyTaker asker = find_asker(services_.loop.system(), request.vhost, request.to);
  const RepliesPassed passed{asker != nullptr};
  // They may be for several channels of that session, of which some have closed.
  for (auto reply = request.replies.begin(); !asker && reply != request.replies.end(); ++reply)
    asker = find_asker(services_.loop.system(), request.vhost, reply->to);
  if (asker && !request.replies.empty()) tell_from_outside(asker, DirectReplies{std::move(request.replies)});
  answer(*job, passed);
}

// -- consuming --------------------------------------------------------------------------------------------------------

void ServedStandIn::handle(const JobRef& job, StartConsuming& request) {
  assert((job->attachments.empty() || !request.no_ack) &&
         "a replicated queue has no consumer without acknowledgements");
  request.session = agent_of(job->session);
  relay<ConsumeStarted>(job, asker_for(job->session), request);
}

void ServedStandIn::handle(const JobRef& job, StopConsuming& request) {
  if (!agents_.contains(job->session)) return answer(*job, ConsumeStopped{});
  request.session = agents_.at(job->session).id();
  relay<ConsumeStopped>(job, asker_for(job->session), request);
}

void ServedStandIn::handle(const JobRef& job, GetMessage& request) {
  request.session = agent_of(job->session);
  relay<MessageGot>(job, asker_for(job->session), request);
}

void ServedStandIn::handle(const JobRef& job, Settle& told) {
  if (!agents_.contains(job->session)) return;
  tell_from_outside(host_of(*job),
                    Settle{agents_.at(job->session).id(), std::move(told.ranges), told.amendment.compact()});
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): it does not follow the reference count of Bytes.

void ServedStandIn::sync_hosts(const JobRef& job, const std::function<void(const SettlementsSynced&)>& then) {
  const std::vector<std::size_t> loops = loops_of(*job);
  if (loops.empty()) return then({});
  const auto all = std::make_shared<std::pair<std::size_t, SettlementsSynced>>(loops.size(), SettlementsSynced{});
  for (const std::size_t loop : loops)
    ask_from<SettlementsSynced>(asker_for(job->session), services_.queues[loop], SyncSettlements{},
                                [all, then](const SettlementsSynced* synced) {
                                  if (!synced || synced->error != QueueErrc::none)
                                    all->second.error = QueueErrc::unknown_outcome;
                                  if (--all->first == 0) then(all->second);
                                });
}

void ServedStandIn::handle(const JobRef& job, SyncSettlements&) {
  sync_hosts(job, [this, job](const SettlementsSynced& synced) { answer(*job, synced); });
}

void ServedStandIn::handle(const JobRef& job, EndSession&) {
  end_session(job->session);
}

/// What the session has sent to a shard that is not ready comes first.
void ServedStandIn::end_session(std::uint64_t session) {
  const auto is_its = [session](const QueueRequest& each) { return each.session == session; };
  for (const auto& [id, attachment] : attachments_)
    if (attachment->stage == Attachment::Stage::resuming || std::ranges::any_of(attachment->waiting, is_its))
      return attachment->ended_sessions.push_back(session);
  if (const auto agent = agents_.extract(session)) end_agent(agent.mapped());
}

void ServedStandIn::end_waiting_sessions(Attachment& attachment) {
  for (const std::uint64_t session : std::exchange(attachment.ended_sessions, {})) end_session(session);
}

// -- the queues themselves --------------------------------------------------------------------------------------------

void ServedStandIn::handle(const JobRef& job, DeclareQueue& request) {
  if (job->attachments.empty() != request.home.has_value()) return answer(*job, RequestFailed{});
  if (request.home)
    request.exclusive_to = caf::actor_cast<QueueConsumer>(services_.loop.system().registry().get(request.home->actor));
  relay<QueueDeclared>(job, server_, std::move(request));
}

void ServedStandIn::handle(const JobRef& job, DeleteQueuesNamed& request) {
  for (const std::size_t loop : loops_of(*job)) tell_from_outside(services_.queues[loop], request);
  sync_hosts(job, [this, job](const SettlementsSynced&) { answer(*job, Defined{}); });
}

void ServedStandIn::handle(const JobRef& job, ReservingPeek& request) {
  request.peek.reservation = reservations_[request.peek.queue] = std::make_shared<char>();
  relay<QueuePeeked>(job, server_, request.peek);
}

/// The requests that need nothing but a receiver.
template <class Request>
void ServedStandIn::handle(const JobRef& job, Request& request) {
  constexpr auto is_among = []<class... Kinds>(std::type_identity<Kinds>...) {
    return (std::is_same_v<Request, Kinds> || ...);
  };
  using std::type_identity;
  if constexpr (is_among(type_identity<GrantCredit>(), type_identity<ClaimMessages>())) {
    if (!agents_.contains(job->session)) return;
    request.session = agents_.at(job->session).id();
    tell_from_outside(host_of(*job), request);
  } else if constexpr (std::is_same_v<Request, PeekQueue>) {
    relay<QueuePeeked>(job, server_, request);
  } else if constexpr (std::is_same_v<Request, ChangeQueue>) {
    relay<QueueChanged>(job, server_, request);
  } else if constexpr (is_among(type_identity<DeleteQueue>(), type_identity<PurgeQueue>(),
                                type_identity<RemoveMessages>())) {
    relay<QueueEmptied>(job, server_, request);
  } else if constexpr (std::is_same_v<Request, DescribeQueues>) {
    relay<QueuesDescribed>(job, server_, request);
  } else if constexpr (std::is_same_v<Request, EndReservation>) {
    reservations_.erase(request.queue);
  } else if constexpr (std::is_same_v<Request, ReachShard>) {
    answer(*job, Defined{});
  } else if (job->number != 0) {
    answer(*job, RequestFailed{});
  }
}

}  // namespace braid::amqp
