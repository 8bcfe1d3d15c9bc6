// Braid, Apache-2.0.
//
// What mqadmin asks about consumer groups, except for their offsets.
#include <fmt/format.h>

#include "actors/rocketmq/admin/each_queue.hpp"
#include "actors/rocketmq/memberships.hpp"
#include "codecs/rocketmq/names.hpp"

namespace braid::rocketmq {
namespace {

Json config_json(const std::string& name, const GroupConfig& config) {
  return Json::Object{{"groupName", name},
                      {"consumeEnable", config.may_consume},
                      {"consumeBroadcastEnable", config.may_broadcast},
                      {"retryMaxTimes", config.max_retries},
                      {"retryQueueNums", 1}};
}

template <class Value>
Value value_in(const Json& object, std::string_view name, Value usual) {
  const Json* const found = object.find(name);
  return found && found->get<Value>() ? *found->get<Value>() : usual;
}

void delete_offsets(Session& session, const Call& call, const OpenGroup& group) {
  const auto deleted = [&session, call](const GroupError& reply) {
    if (reply.error == kafka::ErrorCode::none || reply.error == kafka::ErrorCode::group_id_not_found)
      return session.respond(call);
    session.refuse(
        call, {ResponseCode::system_error, fmt::format("the offsets cannot be deleted: {}", to_string(reply.error))});
  };
  if (!group.coordinator) return deleted({kafka::ErrorCode::coordinator_not_available});
  ask(&session, *group.coordinator, DeleteGroup{group.whole_name}, deleted,
      [deleted](const caf::error&) { deleted({kafka::ErrorCode::coordinator_not_available}); });
}

}  // namespace

void put_group(Session& session, const Call& call, const Command& request) {
  const auto body = session.read_json(call, request);
  if (!body) return;
  const auto group = session.access.open_group(Verb::alter_configs, body->text("groupName"));
  if (is_refused(session, call, group)) return;
  if (value_in<std::int64_t>(*body, "retryQueueNums", 1) != 1 ||
      !value_in(*body, "notifyConsumerIdsChangedEnable", true) ||
      !value_in(*body, "attributes", Json::Object()).empty())
    return session.refuse(call, {ResponseCode::invalid_parameter,
                                 "retryQueueNums, notifyConsumerIdsChangedEnable and attributes cannot be changed"});
  const GroupConfig config{value_in(*body, "consumeEnable", true), value_in(*body, "consumeBroadcastEnable", true),
                           static_cast<std::int32_t>(std::clamp<std::int64_t>(
                               value_in<std::int64_t>(*body, "retryMaxTimes", 16), 0, INT32_MAX))};
  session.access.ask_state<Configure>(session, *group, {false, config}, [&session, call](const auto& done) {
    if (!is_refused(session, call, done)) session.respond(call);
  });
}

void delete_group(Session& session, const Call& call, const Command& request) {
  const auto group = session.access.open_group(Verb::remove, request.text("groupName"));
  if (is_refused(session, call, group)) return;
  const bool with_offsets = request.text("cleanOffset") == "true" || request.text("removeOffset") == "true";
  session.access.ask_state<Configure>(session, *group, {true}, [=, &session](const auto& done) {
    if (!is_refused(session, call, done)) with_offsets ? delete_offsets(session, call, *group) : session.respond(call);
  });
}

void list_groups(Session& session, const Call& call, const Command&) {
  session.hold();
  session.access.list_groups(session, [&session, call](const auto& groups) {
    session.release();
    if (is_refused(session, call, groups)) return;
    Json::Object table;
    for (const GroupView& each : *groups) table.emplace_back(each.name, config_json(each.name, each.config));
    session.respond_with_json(call, Json::Object{{"subscriptionGroupTable", std::move(table)},
                                                 {"dataVersion", Json::Object{{"counter", 0}, {"timestamp", 0}}}});
  });
}

/// A group needs no creating, so each has a configuration.
void find_group_config(Session& session, const Call& call, const Command& request) {
  const auto group = session.access.open_group(Verb::describe, request.text("group"));
  if (is_refused(session, call, group)) return;
  session.access.ask_state<Describe>(session, *group, {}, [&session, call, name = group->name](const auto& view) {
    if (!is_refused(session, call, view)) session.respond_with_json(call, config_json(name, view->config));
  });
}

void list_connections(Session& session, const Call& call, const Command& request) {
  const auto group = session.access.open_group(Verb::describe, request.text("consumerGroup"));
  if (is_refused(session, call, group)) return;
  session.access.ask_state<Describe>(session, *group, {}, [&session, call](const auto& view) {
    if (is_refused(session, call, view)) return;
    if (view->members.empty())
      return session.refuse(call, {ResponseCode::consumer_offline, "the group has no consumers"});
    Json::Array connections;
    for (const Member& each : view->members)
      connections.emplace_back(Json::Object{{"clientId", each.client_id},
                                            {"clientAddr", each.address},
                                            {"language", each.language},
                                            {"version", each.version}});
    Json::Object subscriptions;
    for (const Subscription& each : view->subscriptions)
      subscriptions.emplace_back(each.topic, subscription_json(each));
    const Member& first = view->members.front();
    session.respond_with_json(call,
                              Json::Object{{"connectionSet", std::move(connections)},
                                           {"subscriptionTable", std::move(subscriptions)},
                                           {"consumeType", first.is_pushed ? "CONSUME_PASSIVELY" : "CONSUME_ACTIVELY"},
                                           {"messageModel", first.is_broadcasting ? "BROADCASTING" : "CLUSTERING"},
                                           {"consumeFromWhere", first.starts_from}});
  });
}

/// It finds the groups whose members subscribe to the topic now.
void list_groups_of_topic(Session& session, const Call& call, const Command& request) {
  const std::string topic(request.text("topic"));
  if (is_refused(session, call, session.access.open_topic(Verb::describe, topic))) return;
  session.hold();
  session.access.list_groups(session, [&session, call, topic](const auto& groups) {
    session.release();
    if (is_refused(session, call, groups)) return;
    const auto names = std::make_shared<Json::Array>();
    const auto look = [&session, topic, names, all = *groups](std::size_t i, const QueueDone& done) {
      const auto group = session.access.open_group(Verb::describe, all[i].name);
      if (!group) return done(std::nullopt);
      session.access.ask_state<Describe>(session, *group, {}, [=](const auto& view) {
        if (view && std::ranges::count(view->subscriptions, topic, &Subscription::topic) != 0)
          names->emplace_back(group->name);
        done(view ? std::nullopt : std::optional(Refusal{ResponseCode::system_error, view.error()}));
      });
    };
    for_each_queue(session, call, groups->size(), look, [&session, call, names] {
      session.respond_with_json(call, Json::Object{{"groupList", *names}});
    });
  });
}

}  // namespace braid::rocketmq
