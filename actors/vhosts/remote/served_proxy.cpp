// Braid, Apache-2.0.
#include "actors/vhosts/remote/served_proxy.hpp"

#include <cassert>

#include "actors/log/health/node_health.hpp"

namespace braid::amqp {

namespace {

const Published kOutcomeUnknown{QueueErrc::unknown_outcome, {}, {}};

}  // namespace

ServedProxy::Job::Job(const QueueRequest& request, std::vector<AttachmentRef> its_attachments)
    : session(request.session), number(request.number), attachments(std::move(its_attachments)) {
  for (const AttachmentRef& each : attachments) ++each->open_requests;
}

ServedProxy::Job::~Job() {
  for (const AttachmentRef& each : attachments) --each->open_requests;
}

ServedProxy::ServedProxy(PinnedBase& server, VhostServices& services, ProxiedSessions& proxied,
                         const calls::ChannelEnds& ends)
    : server_(server), services_(services), incarnation_{ends.peer, ends.peer_life}, proxied_(proxied) {
  events_.emplace(services, kQueueEvents, ends);
}

void ServedProxy::follow(const std::shared_ptr<OpenShard>& shard) {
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

void ServedProxy::tell(std::span<const AttachmentRef> attachments, QueueEvent event) {
  if (!events_) return;
  for (const AttachmentRef& each : attachments) {
    const bool is_leaving =
        services_.is_replicated() && (services_.health->is_stopping() || !each->shard->takes_requests);
    each->is_silent |= each->shard->epoch->is_over() || (is_leaving && reports_failure(event.body));
    if (each->is_silent) continue;
    event.shards.push_back(each->id());
    each->last_event = events_->sent() + 1;
  }
  if (attachments.empty() || !event.shards.empty()) events_->send(std::move(event));
}

void ServedProxy::tell_session(std::uint64_t session, QueueId queue, QueueEvent::Body body) {
  if (is_local_queue(queue)) return tell({}, {session, 0, std::move(body)});
  const auto found = attachments_.find(shard_of(queue));
  if (found != attachments_.end() && found->second->stage != Attachment::Stage::announced)
    tell({&found->second, 1}, {session, 0, std::move(body)});
}

bool ServedProxy::has_told_all(ShardId shard) const {
  const auto found = attachments_.find(shard);
  return found == attachments_.end() || !events_ ||
         (found->second->open_requests == 0 && events_->await_confirmation(found->second->last_event));
}

void ServedProxy::maintain(bool leads_queues) {
  if (!events_) return;
  while (!retentions_.empty() && retentions_.front().first <= events_->confirmed()) retentions_.pop_front();
  const ShortageChanged now{leads_queues && services_.budget.exceeded(), leads_queues && services_.disk_space->low()};
  if (std::exchange(shortage_, now) != now) tell({}, {0, 0, now});
}

void ServedProxy::close() {
  events_.reset();
  for (const auto& [id, attachment] : std::exchange(attachments_, {})) attachment->waiting.clear();
  reservations_.clear();
  for (const auto& [session, consumer] : std::exchange(consumers_, {})) end_at_hosts(consumer, true);
}

/// A frame is dropped for a shard that is not served here, because the proxy sends it again to the next leader.
void ServedProxy::take(QueueRequest request) {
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

void ServedProxy::serve(QueueRequest& request, std::vector<AttachmentRef> attachments) {
  assert(std::ranges::all_of(attachments, [](const AttachmentRef& each) { return each->shard->is_ready.load(); }) &&
         "a shard serves only when every node has resumed");
  const auto job = std::make_shared<const Job>(request, std::move(attachments));
  // A service host that has been replaced might delete the queues of a virtual host that it does not know.
  if (request.decided_in.value != 0 && request.decided_in < services_.service_host.epoch)
    return answer(*job, RequestFailed{});
  std::visit([&](auto& body) { this->handle(job, body); }, request.body);
}

const QueueHost& ServedProxy::host_of(const Job& job) const {
  return job.attachments.empty() ? services_.local_queues : host_of(job.attachments.front()->id());
}

std::vector<std::size_t> ServedProxy::loops_of(const Job& job) const {
  std::vector<std::size_t> loops;
  for (const AttachmentRef& each : job.attachments)
    if (const std::size_t loop = services_.loop_of(each->id()); std::ranges::count(loops, loop) == 0)
      loops.push_back(loop);
  return loops;
}

std::uint64_t ServedProxy::enroll(std::uint64_t session, const QueueHost& host) {
  Consumer& consumer = consumers_[session];
  if (consumer.number == 0) proxied_[consumer.number = services_.loop.system().next_actor_id()] = {this, session};
  if (std::ranges::find(consumer.hosts, host) == consumer.hosts.end()) consumer.hosts.push_back(host);
  return consumer.number;
}

std::uint64_t ServedProxy::find_number(std::uint64_t session) const {
  const auto found = consumers_.find(session);
  return found == consumers_.end() ? 0 : found->second.number;
}

void ServedProxy::end_at_hosts(const Consumer& consumer, bool is_lost) {
  proxied_.erase(consumer.number);
  for (const QueueHost& host : consumer.hosts) tell_from_outside(host, EndProxiedSession{consumer.number, is_lost});
}

template <class Reply, class Request>
void ServedProxy::relay(const JobRef& job, Request request) {
  ask_for<Reply>(host_of(*job), std::move(request),
                 [this, job](const Reply* reply) { reply ? answer(*job, *reply) : answer(*job, RequestFailed{}); });
}

// -- publishing -------------------------------------------------------------------------------------------------------

ServedProxy::Retention ServedProxy::retention_for(const Job& job) {
  if (job.attachments.empty()) return nullptr;
  const Retention& of_resent = job.attachments.front()->resent_retention;
  return of_resent ? of_resent : std::make_shared<char>();
}

void ServedProxy::answer_publish(const Job& job, const Published& reply, Retention retention) {
  answer(job, reply);
  if (!events_ || !retention) return;
  // An answer that is withheld leaves the batch for the shard's next leader to find.
  for (const AttachmentRef& each : job.attachments)
    if (each->is_silent) each->withheld.push_back(retention);
  retentions_.emplace_back(events_->sent(), std::move(retention));
  while (!retentions_.empty() && retentions_.front().first <= events_->confirmed()) retentions_.pop_front();
}

void ServedProxy::handle(const JobRef& job, PublishToQueues& request) {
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
  if (job->attachments.empty()) return ask_for<Published>(services_.local_queues, request, take_part);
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
    ask_for<Published>(services_.queues[loop], request, take_part);
  }
  take_part(&found);
}

void ServedProxy::handle(const JobRef& job, DelayMessages& request) {
  if (job->attachments.empty()) return answer(*job, RequestFailed{});
  const Retention retention = retention_for(*job);
  if (job->attachments.front()->stored.contains(mark_of(request.batch).value_or(kBatchMarks)))
    return answer_publish(*job, {}, retention);
  request.retention = retention;
  ask_for<Published>(services_.delays, std::move(request), [this, job, retention](const Published* reply) {
    answer_publish(*job, reply ? *reply : kOutcomeUnknown, retention);
  });
}

void ServedProxy::handle(const JobRef& job, PassReplies& request) {
  ReplyTaker asker = find_asker(services_.loop.system(), request.vhost, request.to);
  const RepliesPassed passed{asker != nullptr};
  // They may be for several channels of that session, of which some have closed.
  for (auto reply = request.replies.begin(); !asker && reply != request.replies.end(); ++reply)
    asker = find_asker(services_.loop.system(), request.vhost, reply->to);
  if (asker && !request.replies.empty()) tell_from_outside(asker, DirectReplies{std::move(request.replies)});
  answer(*job, passed);
}

// -- consuming --------------------------------------------------------------------------------------------------------

void ServedProxy::handle(const JobRef& job, StartConsuming& request) {
  assert((job->attachments.empty() || !request.no_ack) &&
         "a replicated queue has no consumer without acknowledgements");
  request.session = server_handle();
  request.proxied_as = enroll(job->session, host_of(*job));
  relay<ConsumeStarted>(job, request);
}

void ServedProxy::handle(const JobRef& job, StopConsuming& request) {
  request.session = find_number(job->session);
  if (request.session == 0) return answer(*job, ConsumeStopped{});
  relay<ConsumeStopped>(job, request);
}

void ServedProxy::handle(const JobRef& job, GetMessage& request) {
  request.session = server_handle();
  request.proxied_as = enroll(job->session, host_of(*job));
  relay<MessageGot>(job, request);
}

void ServedProxy::handle(const JobRef& job, Settle& told) {
  if (const std::uint64_t number = find_number(job->session); number != 0)
    tell_from_outside(host_of(*job), Settle{number, std::move(told.ranges), told.amendment.compact()});
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): it does not follow the reference count of Bytes.

void ServedProxy::sync_hosts(const JobRef& job, const std::function<void(const SettlementsSynced&)>& then) {
  const std::vector<std::size_t> loops = loops_of(*job);
  if (loops.empty()) return then({});
  const auto all = std::make_shared<std::pair<std::size_t, SettlementsSynced>>(loops.size(), SettlementsSynced{});
  for (const std::size_t loop : loops)
    ask_for<SettlementsSynced>(services_.queues[loop], SyncSettlements{}, [all, then](const SettlementsSynced* synced) {
      if (!synced || synced->error != QueueErrc::none) all->second.error = QueueErrc::unknown_outcome;
      if (--all->first == 0) then(all->second);
    });
}

void ServedProxy::handle(const JobRef& job, SyncSettlements&) {
  sync_hosts(job, [this, job](const SettlementsSynced& synced) { answer(*job, synced); });
}

void ServedProxy::handle(const JobRef& job, EndSession&) {
  end_session(job->session);
}

/// What the session has sent to a shard that is not ready comes first.
void ServedProxy::end_session(std::uint64_t session) {
  const auto is_its = [session](const QueueRequest& each) { return each.session == session; };
  for (const auto& [id, attachment] : attachments_)
    if (attachment->stage == Attachment::Stage::resuming || std::ranges::any_of(attachment->waiting, is_its))
      return attachment->ended_sessions.push_back(session);
  if (const auto consumer = consumers_.extract(session)) end_at_hosts(consumer.mapped(), false);
}

void ServedProxy::end_waiting_sessions(Attachment& attachment) {
  for (const std::uint64_t session : std::exchange(attachment.ended_sessions, {})) end_session(session);
}

// -- the queues themselves --------------------------------------------------------------------------------------------

void ServedProxy::handle(const JobRef& job, DeclareQueue& request) {
  if (job->attachments.empty() != request.home.has_value()) return answer(*job, RequestFailed{});
  if (request.home)
    request.exclusive_to = caf::actor_cast<QueueConsumer>(services_.loop.system().registry().get(request.home->actor));
  relay<QueueDeclared>(job, std::move(request));
}

void ServedProxy::handle(const JobRef& job, DeleteQueuesNamed& request) {
  for (const std::size_t loop : loops_of(*job)) tell_from_outside(services_.queues[loop], request);
  sync_hosts(job, [this, job](const SettlementsSynced&) { answer(*job, Defined{}); });
}

void ServedProxy::handle(const JobRef& job, ReservingPeek& request) {
  request.peek.reservation = reservations_[request.peek.queue] = std::make_shared<char>();
  relay<QueuePeeked>(job, request.peek);
}

/// The requests that need nothing but a receiver.
template <class Request>
void ServedProxy::handle(const JobRef& job, Request& request) {
  constexpr auto is_among = []<class... Kinds>(std::type_identity<Kinds>...) {
    return (std::is_same_v<Request, Kinds> || ...);
  };
  using std::type_identity;
  if constexpr (is_among(type_identity<GrantCredit>(), type_identity<ClaimMessages>())) {
    request.session = find_number(job->session);
    if (request.session != 0) tell_from_outside(host_of(*job), request);
  } else if constexpr (std::is_same_v<Request, PeekQueue>) {
    relay<QueuePeeked>(job, request);
  } else if constexpr (std::is_same_v<Request, ChangeQueue>) {
    relay<QueueChanged>(job, request);
  } else if constexpr (is_among(type_identity<DeleteQueue>(), type_identity<PurgeQueue>(),
                                type_identity<RemoveMessages>())) {
    relay<QueueEmptied>(job, request);
  } else if constexpr (std::is_same_v<Request, DescribeQueues>) {
    relay<QueuesDescribed>(job, request);
  } else if constexpr (std::is_same_v<Request, EndReservation>) {
    reservations_.erase(request.queue);
  } else if constexpr (std::is_same_v<Request, ReachShard>) {
    answer(*job, Defined{});
  } else if (job->number != 0) {
    answer(*job, RequestFailed{});
  }
}

}  // namespace braid::amqp
