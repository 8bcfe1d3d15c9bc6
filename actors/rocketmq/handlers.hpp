// Braid, Apache-2.0.
//
// Leads each request to what answers it.
#pragma once

#include "actors/rocketmq/session.hpp"

namespace braid::rocketmq {

/// The client has logged in, and the request's signature is checked.
void handle(Session& session, const Call& call, const Command& request);

using Handler = void(Session& session, const Call& call, const Command& request);

// routes.cpp
Handler find_route, describe_cluster, describe_node;
// queue_positions.cpp
Handler search_offset, find_max_offset, find_min_offset, find_earliest_time;
// send_back.cpp
Handler send_back;
// group_requests.cpp
Handler list_consumers, check_filter, lock_queues, end_transaction;
// admin/topics.cpp
Handler put_topic, delete_topic, list_topics, list_topic_configs, find_topic_config, describe_topic;
// admin/groups.cpp
Handler put_group, delete_group, list_groups, find_group_config, list_connections, list_groups_of_topic;
// admin/progress.cpp
Handler describe_progress, reset_offsets;
// admin/messages.cpp
Handler view_message, query_messages;

/// Refuses the request if it has no such number.
std::optional<std::int64_t> require_number(Session& session, const Call& call, const Command& request,
                                           std::string_view name);

/// Refuses the request if `result` is a refusal.
template <class Value>
bool is_refused(Session& session, const Call& call, const Result<Value, Refusal>& result) {
  if (!result) session.refuse(call, result.error());
  return !result;
}

/// The same for an answer of the groups' state.
template <class Value>
bool is_refused(Session& session, const Call& call, const Result<Value, std::string>& result) {
  if (!result) session.refuse(call, {ResponseCode::system_error, result.error()});
  return !result;
}

Json queue_json(const Queue& queue);
/// Opens the queue that the fields `topic` and `queueId` name.
Result<OpenQueue, Refusal> open_named_queue(Session& session, Verb verb, const Command& request);
Refusal unavailable(Errc error);

}  // namespace braid::rocketmq
