// Braid, Apache-2.0.
//
// A member of a share group (KIP-932) joins, says what it subscribes to, learns where to fetch, and leaves. What is
// null is as it was said last.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct ShareGroupHeartbeatRequest {
  static constexpr MessageInfo info{"ShareGroupHeartbeatRequest", 76, {1, 1}, 0};

  Text group_id;
  Text member_id;
  std::int32_t member_epoch = 0;
  std::optional<Text> rack_id;
  std::optional<std::vector<Text>> subscribed_topic_names;

  template <class V>
  static void describe(V& v) {
    v(&ShareGroupHeartbeatRequest::group_id, "group_id", since(0));
    v(&ShareGroupHeartbeatRequest::member_id, "member_id", since(0));
    v(&ShareGroupHeartbeatRequest::member_epoch, "member_epoch", since(0));
    v(&ShareGroupHeartbeatRequest::rack_id, "rack_id", since(0).nullable_since(0));
    v(&ShareGroupHeartbeatRequest::subscribed_topic_names, "subscribed_topic_names", since(0).nullable_since(0));
  }
  friend bool operator==(const ShareGroupHeartbeatRequest&, const ShareGroupHeartbeatRequest&) = default;
};

struct ShareGroupHeartbeatResponse {
  static constexpr MessageInfo info{"ShareGroupHeartbeatResponse", 76, {1, 1}, 0};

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
    v(&ShareGroupHeartbeatResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&ShareGroupHeartbeatResponse::error_code, "error_code", since(0));
    v(&ShareGroupHeartbeatResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&ShareGroupHeartbeatResponse::member_id, "member_id", since(0).nullable_since(0));
    v(&ShareGroupHeartbeatResponse::member_epoch, "member_epoch", since(0));
    v(&ShareGroupHeartbeatResponse::heartbeat_interval_ms, "heartbeat_interval_ms", since(0));
    v(&ShareGroupHeartbeatResponse::assignment, "assignment", since(0).nullable_since(0));
  }
  friend bool operator==(const ShareGroupHeartbeatResponse&, const ShareGroupHeartbeatResponse&) = default;
};

}  // namespace braid::kafka
