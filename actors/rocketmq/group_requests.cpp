// Braid, Apache-2.0.
//
// Requests that a group's shard answers: its members, its queue locks, and the outcome of a transactional message.
#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/memberships.hpp"
#include "codecs/rocketmq/names.hpp"

namespace braid::rocketmq {

void list_consumers(Session& session, const Call& call, const Command& request) {
  const auto group = session.access.open_group(Verb::describe, request.text("consumerGroup"));
  if (is_refused(session, call, group)) return;
  session.access.ask_state<Describe>(session, *group, {}, [&session, call](const auto& view) {
    if (is_refused(session, call, view)) return;
    if (view->members.empty()) return session.refuse(call, {ResponseCode::system_error, "the group has no consumers"});
    Json::Array ids;
    for (const Member& each : view->members) ids.emplace_back(each.client_id);
    session.respond_with_json(call, Json::Object{{"consumerIdList", std::move(ids)}});
  });
}

void check_filter(Session& session, const Call& call, const Command& request) {
  const auto body = session.read_json(call, request);
  if (!body) return;
  const Subscription subscription =
      body->find("subscriptionData") ? read_subscription(*body->find("subscriptionData")) : Subscription();
  const auto filter = Filter::parse(subscription.type, subscription.expression);
  filter ? session.respond(call) : session.refuse(call, {ResponseCode::invalid_filter, filter.error()});
}

void lock_queues(Session& session, const Call& call, const Command& request) {
  const auto body = session.read_json(call, request);
  if (!body) return;
  const auto group = session.access.open_group(Verb::read, body->text("consumerGroup"));
  if (is_refused(session, call, group)) return;
  Lock lock{request.code == static_cast<std::int32_t>(RequestCode::unlock_queues), body->text("clientId"), {}};
  if (lock.client_id.empty() || lock.client_id.size() > kMaxNameBytes)
    return session.refuse(call, {ResponseCode::invalid_parameter, "the clientId must have 1 to 255 bytes"});
  // Only queues that exist can be locked, which bounds what a group stores.
  for (const Json& each : body->items("mqSet"))
    if (const Json* const id = each.find("queueId"); id && id->get<std::int64_t>())
      if (const auto queue = session.access.open_queue(Verb::read, each.text("topic"), *id->get<std::int64_t>()))
        lock.queues.push_back(queue->name);
  session.memberships().note_orderly(*group);
  session.access.ask_state<Lock>(session, *group, std::move(lock), [&session, call](const auto& held) {
    if (is_refused(session, call, held)) return;
    Json::Array queues;
    for (const Queue& each : *held) queues.push_back(queue_json(each));
    session.respond_with_json(call, Json::Object{{"lockOKMQSet", std::move(queues)}});
  });
}

void end_transaction(Session& session, const Call& call, const Command& request) {
  constexpr std::int64_t kCommit = 8, kRollBack = 12;
  const auto group = session.access.open_producer_group(request.text("producerGroup"));
  if (is_refused(session, call, group)) return;
  const auto physical = require_number(session, call, request, "commitLogOffset");
  if (!physical) return;
  const std::int64_t outcome = request.number("commitOrRollback").value_or(0);
  if (outcome != kCommit && outcome != kRollBack) return session.respond(call);
  session.access.ask_state<EndTransaction>(session, *group, {Location::of(*physical).offset, outcome == kCommit},
                                           [&session, call](const auto& done) {
                                             if (!is_refused(session, call, done)) session.respond(call);
                                           });
}

}  // namespace braid::rocketmq
