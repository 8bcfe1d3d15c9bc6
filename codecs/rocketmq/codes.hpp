// Braid, Apache-2.0.
//
// The request and response codes of RocketMQ's remoting protocol that Braid uses.
#pragma once

#include <cstdint>

namespace braid::rocketmq {

enum class RequestCode : std::int32_t {
  send = 10,
  pull = 11,
  query_messages = 12,
  query_offset = 14,
  update_offset = 15,
  put_topic = 17,
  list_topic_configs = 21,
  runtime_info = 28,
  search_offset = 29,
  max_offset = 30,
  min_offset = 31,
  earliest_time = 32,
  view_message = 33,
  heartbeat = 34,
  unregister = 35,
  send_back = 36,
  end_transaction = 37,
  list_consumers = 38,
  check_transaction = 39,
  consumers_changed = 40,
  lock_queues = 41,
  unlock_queues = 42,
  check_filter = 46,
  find_name_server_key = 101,
  delete_name_server_key = 102,
  route = 105,
  cluster_info = 106,
  put_group = 200,
  list_groups = 201,
  topic_statistics = 202,
  list_connections = 203,
  list_topics = 206,
  delete_group = 207,
  group_progress = 208,
  delete_topic = 215,
  delete_route = 216,
  reset_offsets = 222,
  list_topics_of_cluster = 224,
  list_groups_of_topic = 300,
  send_v2 = 310,
  send_batch = 320,
  topic_config = 351,
  group_config = 352,
  lite_pull = 361,
};

enum class ResponseCode : std::int32_t {
  success = 0,
  system_error = 1,
  system_busy = 2,
  not_supported = 3,
  message_illegal = 13,
  not_available = 14,
  no_permission = 16,
  no_topic = 17,
  nothing_new = 19,
  pull_again = 20,
  offset_moved = 21,
  not_found = 22,
  invalid_filter = 23,
  no_subscription = 24,
  old_subscription = 25,
  no_group = 26,
  invalid_parameter = 29,
  consumer_offline = 206,
};

}  // namespace braid::rocketmq
