// Braid, Apache-2.0.
#include "actors/rocketmq/handlers.hpp"

#include <fmt/format.h>

#include "actors/rocketmq/memberships.hpp"
#include "actors/rocketmq/offsets.hpp"
#include "actors/rocketmq/pulls.hpp"
#include "actors/rocketmq/sends.hpp"
#include "codecs/rocketmq/names.hpp"

namespace braid::rocketmq {

void handle(Session& session, const Call& call, const Command& request) {
  using Code = RequestCode;
  switch (static_cast<Code>(request.code)) {
    case Code::send:
    case Code::send_v2:
    case Code::send_batch:
      return session.sends().take(call, request);
    case Code::pull:
    case Code::lite_pull:
      return session.pulls().take(call, request);
    case Code::query_offset:
      return session.offsets().query(call, request);
    case Code::update_offset:
      return session.offsets().update(call, request);
    case Code::heartbeat:
      return session.memberships().take_heartbeat(call, request);
    case Code::unregister:
      return session.memberships().unregister(call, request);
    case Code::route:
      return find_route(session, call, request);
    case Code::cluster_info:
      return describe_cluster(session, call, request);
    case Code::runtime_info:
      return describe_node(session, call, request);
    case Code::search_offset:
      return search_offset(session, call, request);
    case Code::max_offset:
      return find_max_offset(session, call, request);
    case Code::min_offset:
      return find_min_offset(session, call, request);
    case Code::earliest_time:
      return find_earliest_time(session, call, request);
    case Code::send_back:
      return send_back(session, call, request);
    case Code::list_consumers:
      return list_consumers(session, call, request);
    case Code::check_filter:
      return check_filter(session, call, request);
    case Code::end_transaction:
      return end_transaction(session, call, request);
    case Code::put_topic:
      return put_topic(session, call, request);
    case Code::list_topic_configs:
      return list_topic_configs(session, call, request);
    case Code::topic_config:
      return find_topic_config(session, call, request);
    case Code::topic_statistics:
      return describe_topic(session, call, request);
    case Code::put_group:
      return put_group(session, call, request);
    case Code::delete_group:
      return delete_group(session, call, request);
    case Code::list_groups:
      return list_groups(session, call, request);
    case Code::group_config:
      return find_group_config(session, call, request);
    case Code::list_connections:
      return list_connections(session, call, request);
    case Code::list_groups_of_topic:
      return list_groups_of_topic(session, call, request);
    case Code::group_progress:
      return describe_progress(session, call, request);
    case Code::reset_offsets:
      return reset_offsets(session, call, request);
    case Code::view_message:
      return view_message(session, call, request);
    case Code::query_messages:
      return query_messages(session, call, request);
    case Code::lock_queues:
    case Code::unlock_queues:
      return lock_queues(session, call, request);
    case Code::delete_topic:
    case Code::delete_route:
      return delete_topic(session, call, request);
    case Code::list_topics:
    case Code::list_topics_of_cluster:
      return list_topics(session, call, request);
    // The name server's KV store is always empty. mqadmin deletes a topic's entry there with the topic.
    case Code::find_name_server_key:
      return session.refuse(call, {ResponseCode::not_found, "the name server has no such key"});
    case Code::delete_name_server_key:
      return session.respond(call);
    case Code::check_transaction:
    case Code::consumers_changed:
      break;
  }
  ++session.services.metrics.rocketmq_unsupported;
  session.refuse(call, {ResponseCode::not_supported, fmt::format("request type {} not supported", request.code)});
}

std::optional<std::int64_t> require_number(Session& session, const Call& call, const Command& request,
                                           std::string_view name) {
  const auto number = request.number(name);
  if (!number)
    session.refuse(call, {ResponseCode::invalid_parameter, fmt::format("the field {} must be a number", name)});
  return number;
}

Json queue_json(const Queue& queue) {
  return Json::Object{{"brokerName", kBrokerName}, {"queueId", queue.id}, {"topic", queue.topic}};
}

Result<OpenQueue, Refusal> open_named_queue(Session& session, Verb verb, const Command& request) {
  return session.access.open_queue(verb, request.text("topic"), request.number("queueId").value_or(-1));
}

Refusal unavailable(Errc error) {
  return {ResponseCode::system_error, fmt::format("the queue is not available now: {}", to_string(error))};
}

}  // namespace braid::rocketmq
