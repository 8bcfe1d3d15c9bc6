// Braid, Apache-2.0.
//
// The one request of a group's member under KIP-848: it joins, says what it subscribes to and what it has, learns what
// it is to have, and leaves. What is null is as it was said last.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct ConsumerGroupHeartbeatRequest {
  static constexpr MessageInfo info{"ConsumerGroupHeartbeatRequest", 68, {0, 1}, 0};

  struct Topic {
    TopicId topic_id;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_id, "topic_id", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  Text group_id;
  Text member_id;
  std::int32_t member_epoch = 0;  ///< 0: joins; -1: leaves; -2: a static member leaves for a while
  std::optional<Text> instance_id;
  std::optional<Text> rack_id;
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<std::vector<Text>> subscribed_topic_names;
  std::optional<Text> subscribed_topic_regex;
  std::optional<Text> server_assignor;
  std::optional<std::vector<Topic>> topic_partitions;

  template <class V>
  static void describe(V& v) {
    v(&ConsumerGroupHeartbeatRequest::group_id, "group_id", since(0));
    v(&ConsumerGroupHeartbeatRequest::member_id, "member_id", since(0));
    v(&ConsumerGroupHeartbeatRequest::member_epoch, "member_epoch", since(0));
    v(&ConsumerGroupHeartbeatRequest::instance_id, "instance_id", since(0).nullable_since(0));
    v(&ConsumerGroupHeartbeatRequest::rack_id, "rack_id", since(0).nullable_since(0));
    v(&ConsumerGroupHeartbeatRequest::rebalance_timeout_ms, "rebalance_timeout_ms", since(0));
    v(&ConsumerGroupHeartbeatRequest::subscribed_topic_names, "subscribed_topic_names", since(0).nullable_since(0));
    v(&ConsumerGroupHeartbeatRequest::subscribed_topic_regex, "subscribed_topic_regex", since(1).nullable_since(1));
    v(&ConsumerGroupHeartbeatRequest::server_assignor, "server_assignor", since(0).nullable_since(0));
    v(&ConsumerGroupHeartbeatRequest::topic_partitions, "topic_partitions", since(0).nullable_since(0));
  }
  friend bool operator==(const ConsumerGroupHeartbeatRequest&, const ConsumerGroupHeartbeatRequest&) = default;
};

struct ConsumerGroupHeartbeatResponse {
  static constexpr MessageInfo info{"ConsumerGroupHeartbeatResponse", 68, {0, 1}, 0};

  struct Topic {
    TopicId topic_id;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_id, "topic_id", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Assignment {
    std::vector<Topic> topic_partitions;

    template <class V>
    static void describe(V& v) {
      v(&Assignment::topic_partitions, "topic_partitions", since(0));
    }
    friend bool operator==(const Assignment&, const Assignment&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::optional<Text> member_id;
  std::int32_t member_epoch = 0;
  std::int32_t heartbeat_interval_ms = 0;
  std::optional<Assignment> assignment;

  template <class V>
  static void describe(V& v) {
    v(&ConsumerGroupHeartbeatResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&ConsumerGroupHeartbeatResponse::error_code, "error_code", since(0));
    v(&ConsumerGroupHeartbeatResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&ConsumerGroupHeartbeatResponse::member_id, "member_id", since(0).nullable_since(0));
    v(&ConsumerGroupHeartbeatResponse::member_epoch, "member_epoch", since(0));
    v(&ConsumerGroupHeartbeatResponse::heartbeat_interval_ms, "heartbeat_interval_ms", since(0));
    v(&ConsumerGroupHeartbeatResponse::assignment, "assignment", since(0).nullable_since(0));
  }
  friend bool operator==(const ConsumerGroupHeartbeatResponse&, const ConsumerGroupHeartbeatResponse&) = default;
};

}  // namespace braid::kafka
