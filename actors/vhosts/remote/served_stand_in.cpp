// Braid, Apache-2.0.
#include "actors/vhosts/remote/served_stand_in.hpp"

#include "actors/log/health/node_health.hpp"
#include "model/portion.hpp"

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
    return {[this](DeliverMessages& delivery) {
              served_->tell({session_, 0, std::move(delivery)});
            },
            [this](const ConsumerCancelled& cancelled) {
              served_->tell({session_, 0, cancelled});
            }};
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

void end_agent(const QueueConsumer& handle) {
  SessionAgent& agent = agent_behind(handle);
  agent.enter([&agent] { agent.quit(); });
}

/// A data node that stops fails requests that its successor will carry out.
bool reports_failure(const QueueEvent::Body& body) {
  const auto is_failure = [](const auto& it) {
    if constexpr (requires { it.error; })
      return it.error == QueueErrc::storage_failed || it.error == QueueErrc::unknown_outcome ||
             it.error == QueueErrc::shutting_down;
    else if constexpr (requires { it.refusal; })
      return it.refusal && it.refusal->code == ReplyCode::internal_error;
    else
      return false;
  };
  return std::holds_alternative<RequestFailed>(body) || std::visit(is_failure, body);
}

const Published kOutcomeUnknown{QueueErrc::unknown_outcome, {}, {}};

}  // namespace

ServedStandIn::ServedStandIn(PinnedBase& server, VhostServices& services, const calls::StreamEnds& ends, bool is_local)
    : server_(server), services_(services), is_local_(is_local), node_(ends.peer), resuming_(is_local ? 0 : 1) {
  events_.emplace(server, services, is_local ? calls::Kind::local_queue_events : calls::Kind::queue_events, ends);
}

void ServedStandIn::tell(const QueueEvent& event) {
  // After one event is withheld all others are, so that the stand-in never has a later one without it.
  is_silent_ |=
      !is_local_ &&
      (!services_.serves_at_home() ||
       ((services_.health->is_stopping() || services_.shard_life.is_draining()) && reports_failure(event.body)));
  if (events_ && !is_silent_) events_->send(calls::encode(event));
}

void ServedStandIn::maintain() {
  if (!events_ || is_local_) return;
  while (!is_silent_ && !retentions_.empty() && retentions_.front().first <= events_->confirmed())
    retentions_.pop_front();
  const ShortageChanged now{services_.budget.exceeded(), services_.disk_space->low()};
  if (std::exchange(shortage_, now) != now) tell({0, 0, now});
}

void ServedStandIn::close() {
  events_.reset();
  waiting_.clear();
  resumed_ = nullptr;
  for (const auto& [session, agent] : std::exchange(agents_, {})) end_agent(agent);
}

void ServedStandIn::take(QueueRequest request) {
  if (resuming_ > 0 && !reports_) {
    if (auto* session = std::get_if<ResumeSession>(&request.body)) return resume(request.session, *session);
    if (auto* settled = std::get_if<ResumeSettlements>(&request.body)) return restore(server_, {}, settled->ranges);
    if (const auto* report = std::get_if<SessionsResumed>(&request.body)) {
      reports_ = report->reports;
      find_resent_batches();
      return finish_one();
    }
  }
  if (is_serving_ && resuming_ == 0 && waiting_.empty()) return serve(request);
  waiting_.push_back(std::move(request));
}

void ServedStandIn::begin_serving() {
  is_serving_ = true;
  serve_waiting();
}

void ServedStandIn::serve_waiting() {
  constexpr std::size_t kServedAtOnce = 256;
  if (!is_serving_ || resuming_ > 0 || is_going_on_) return;
  for (std::size_t left = portion(kServedAtOnce); left > 0 && !waiting_.empty(); --left, waiting_.pop_front())
    serve(waiting_.front());
  if (waiting_.empty()) {
    stored_.clear();
    return resent_retention_.reset();
  }
  is_going_on_ = true;
  services_.loop.post(server_.guard([self = shared_from_this()] {
    self->is_going_on_ = false;
    self->serve_waiting();
  }));
}

std::size_t ServedStandIn::host_number_of(QueueId queue) const {
  return is_local_ || shard_of(queue).value >= services_.shard_homes.size() ? 0 : services_.loop_of(shard_of(queue));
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

template <class Reply, class Handle, class Request>
void ServedStandIn::relay(const QueueRequest& of, PinnedBase& asker, const Handle& receiver, Request request) {
  ask_from<Reply>(asker, receiver, std::move(request), [this, number = of.number](const Reply* reply) {
    reply ? tell({0, number, *reply}) : tell({0, number, RequestFailed{}});
  });
}

// -- publishing -------------------------------------------------------------------------------------------------------

void ServedStandIn::answer_publish(std::uint64_t number, const Published& reply, Retention retention) {
  tell({0, number, reply});
  if (!events_ || !retention) return;
  retentions_.emplace_back(events_->sent(), std::move(retention));
  maintain();
}

void ServedStandIn::handle(const QueueRequest& of, PublishToQueues& request) {
  struct Job {
    Retention retention;
    Published whole = {};
    std::size_t missing = 1;
  };
  const auto job = std::make_shared<Job>();
  if (!is_local_) job->retention = resent_retention_ ? resent_retention_ : std::make_shared<char>();
  const auto take_part = [this, job, number = of.number](const Published* part) {
    merge(job->whole, part ? *part : kOutcomeUnknown);
    if (--job->missing == 0) answer_publish(number, job->whole, std::move(job->retention));
  };
  const auto copies = stored_.empty() ? stored_.end() : stored_.find(mark_of(request.batch).value_or(kBatchMarks));
  Published found;
  std::vector<std::vector<QueueId>> by_host(hosts());
  for (const QueueId queue : std::exchange(request.queues, {})) {
    if (copies == stored_.end() || !copies->second.contains(queue))
      by_host[host_number_of(queue)].push_back(queue);
    else if (const std::uint32_t taken = copies->second.at(queue);
             std::cmp_less(taken, read_batch_header(request.batch)->record_count))
      found.refused.push_back({queue, taken});
  }
  request.retention = job->retention;
  for (std::size_t number = 0; number < by_host.size(); ++number) {
    request.queues = std::move(by_host[number]);
    if (request.queues.empty()) continue;
    ++job->missing;
    ask_from<Published>(server_, host(number), request, take_part);
  }
  take_part(&found);
}

void ServedStandIn::handle(const QueueRequest& of, DelayMessages& request) {
  if (is_local_) return tell({0, of.number, RequestFailed{}});
  const Retention retention = resent_retention_ ? resent_retention_ : std::make_shared<char>();
  if (stored_.contains(mark_of(request.batch).value_or(kBatchMarks))) return answer_publish(of.number, {}, retention);
  request.retention = retention;
  ask_from<Published>(server_, services_.delays, std::move(request),
                      [this, number = of.number, retention](const Published* reply) {
                        answer_publish(number, reply ? *reply : kOutcomeUnknown, retention);
                      });
}

void ServedStandIn::handle(const QueueRequest& of, PassReplies& request) {
  ReplyTaker asker = find_asker(services_.loop.system(), request.vhost, request.to);
  const RepliesPassed passed{asker != nullptr};
  // They may be for several channels of that session, of which some have closed.
  for (auto reply = request.replies.begin(); !asker && reply != request.replies.end(); ++reply)
    asker = find_asker(services_.loop.system(), request.vhost, reply->to);
  if (asker && !request.replies.empty()) tell_from_outside(asker, DirectReplies{std::move(request.replies)});
  tell({0, of.number, passed});
}

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it does not follow the reference count of Bytes.
void ServedStandIn::handle(const QueueRequest& of, FindSubscribers& request) {
  const auto all =
      std::make_shared<std::pair<std::size_t, SubscribersFound>>(services_.routers.size(), SubscribersFound{});
  for (const RouterActor& router : services_.routers)
    ask_from<SubscribersFound>(server_, router, FindSubscribers{Bytes::copy(request.topic.view()), request.publisher},
                               [this, all, asked = of.number](const SubscribersFound* found) {
                                 all->second.any |= !found || found->any;
                                 if (--all->first == 0) tell({0, asked, all->second});
                               });
}

// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

// -- consuming --------------------------------------------------------------------------------------------------------

void ServedStandIn::handle(const QueueRequest& of, StartConsuming& request) {
  request.session = agent_of(of.session);
  relay<ConsumeStarted>(of, asker_for(of.session), host_of(request.queue), request);
}

void ServedStandIn::handle(const QueueRequest& of, StopConsuming& request) {
  if (!agents_.contains(of.session)) return tell({0, of.number, ConsumeStopped{}});
  request.session = agents_.at(of.session).id();
  relay<ConsumeStopped>(of, asker_for(of.session), host_of(request.queue), request);
}

void ServedStandIn::handle(const QueueRequest& of, GetMessage& request) {
  request.session = agent_of(of.session);
  relay<MessageGot>(of, asker_for(of.session), host_of(request.queue), request);
}

void ServedStandIn::handle(const QueueRequest& of, Settle& told) {
  if (!agents_.contains(of.session)) return;
  std::vector<std::vector<Settle::Range>> by_host(hosts());
  for (const Settle::Range& range : told.ranges) by_host[host_number_of(range.queue)].push_back(range);
  for (std::size_t number = 0; number < by_host.size(); ++number)
    if (!by_host[number].empty())
      tell_from_outside(host(number),
                        Settle{agents_.at(of.session).id(), std::move(by_host[number]), told.amendment.compact()});
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): it does not follow the reference count of Bytes.

void ServedStandIn::handle(const QueueRequest& of, SyncSettlements& request) {
  const auto all = std::make_shared<std::pair<std::size_t, SettlementsSynced>>(hosts(), SettlementsSynced{});
  for (std::size_t number = 0; number < hosts(); ++number)
    ask_from<SettlementsSynced>(asker_for(of.session), host(number), request,
                                [this, all, asked = of.number](const SettlementsSynced* synced) {
                                  if (!synced || synced->error != QueueErrc::none)
                                    all->second.error = QueueErrc::unknown_outcome;
                                  if (--all->first == 0) tell({0, asked, all->second});
                                });
}

void ServedStandIn::handle(const QueueRequest& of, EndSession&) {
  if (const auto agent = agents_.extract(of.session)) end_agent(agent.mapped());
}

// -- definitions ------------------------------------------------------------------------------------------------------

void ServedStandIn::handle(const QueueRequest& of, DeclareQueue& request) {
  if (!is_local_ || !request.home) return tell({0, of.number, RequestFailed{}});
  request.exclusive_to = caf::actor_cast<QueueConsumer>(services_.loop.system().registry().get(request.home->actor));
  relay<QueueDeclared>(of, server_, services_.local_queues, std::move(request));
}

void ServedStandIn::handle(const QueueRequest& of, DefineQueue& request) {
  if (is_local_) return tell({0, of.number, RequestFailed{}});
  request.remote = SessionAddress{node_, of.session};
  relay<QueueDefined>(of, server_, services_.amqp_definitions, std::move(request));
}

void ServedStandIn::handle(const QueueRequest& of, QueueGone& told) {
  if (!is_local_) tell_from_outside(services_.amqp_definitions, std::move(told));
  tell({0, of.number, Defined{}});
}

/// The requests that need nothing but a receiver.
template <class Request>
void ServedStandIn::handle(const QueueRequest& of, Request& request) {
  constexpr auto is_among = []<class... Kinds>(std::type_identity<Kinds>...) {
    return (std::is_same_v<Request, Kinds> || ...);
  };
  using std::type_identity;
  if constexpr (is_among(type_identity<GrantCredit>(), type_identity<ClaimMessages>())) {
    if (!agents_.contains(of.session)) return;
    request.session = agents_.at(of.session).id();
    tell_from_outside(host_of(request.queue), request);
  } else if constexpr (std::is_same_v<Request, PeekQueue>) {
    relay<QueuePeeked>(of, server_, host_of(request.queue), request);
  } else if constexpr (std::is_same_v<Request, ChangeQueue>) {
    relay<QueueChanged>(of, server_, host_of(request.queue), request);
  } else if constexpr (is_among(type_identity<DeleteQueue>(), type_identity<PurgeQueue>(),
                                type_identity<RemoveMessages>())) {
    relay<QueueEmptied>(of, server_, host_of(request.queue), request);
  } else if constexpr (is_among(type_identity<ResumeSession>(), type_identity<ResumeSettlements>(),
                                type_identity<SessionsResumed>())) {
    return;  // They come only at the beginning of a stream.
  } else if constexpr (std::is_same_v<Request, DescribeQueues>) {
    is_local_ ? relay<QueuesDescribed>(of, server_, services_.local_queues, request)
              : tell({0, of.number, RequestFailed{}});
  } else if (is_local_) {
    tell({0, of.number, RequestFailed{}});
  } else if constexpr (is_among(type_identity<DropQueue>(), type_identity<EmptyQueue>())) {
    relay<QueueDropped>(of, server_, services_.amqp_definitions, std::move(request));
  } else {
    relay<Defined>(of, server_, services_.amqp_definitions, std::move(request));
  }
}

void ServedStandIn::serve(QueueRequest& request) {
  std::visit([&](auto& body) { handle(request, body); }, request.body);
}

}  // namespace braid::amqp
