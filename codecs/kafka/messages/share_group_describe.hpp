// Braid, Apache-2.0.
//
// State and members of share groups (KIP-932).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct ShareGroupDescribeRequest {
  static constexpr MessageInfo info{"ShareGroupDescribeRequest", 77, {1, 1}, 0};

  std::vector<Text> group_ids;
  bool include_authorized_operations = false;

  template <class V>
  static void describe(V& v) {
    v(&ShareGroupDescribeRequest::group_ids, "group_ids", since(0));
    v(&ShareGroupDescribeRequest::include_authorized_operations, "include_authorized_operations", since(0));
  }
  friend bool operator==(const ShareGroupDescribeRequest&, const ShareGroupDescribeRequest&) = default;
};

struct ShareGroupDescribeResponse {
  static constexpr MessageInfo info{"ShareGroupDescribeResponse", 77, {1, 1}, 0};

  struct Topic {
    TopicId topic_id;
    Text topic_name;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_id, "topic_id", since(0));
      v(&Topic::topic_name, "topic_name", since(0));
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
  struct Member {
    Text member_id;
    std::optional<Text> rack_id;
    std::int32_t member_epoch = 0;
    Text client_id;
    Text client_host;
    std::vector<Text> subscribed_topic_names;
    Assignment assignment;

    template <class V>
    static void describe(V& v) {
      v(&Member::member_id, "member_id", since(0));
      v(&Member::rack_id, "rack_id", since(0).nullable_since(0));
      v(&Member::member_epoch, "member_epoch", since(0));
      v(&Member::client_id, "client_id", since(0));
      v(&Member::client_host, "client_host", since(0));
      v(&Member::subscribed_topic_names, "subscribed_topic_names", since(0));
      v(&Member::assignment, "assignment", since(0));
    }
    friend bool operator==(const Member&, const Member&) = default;
  };
  struct Group {
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;
    Text group_id;
    Text group_state;
    std::int32_t group_epoch = 0;
    std::int32_t assignment_epoch = 0;
    Text assignor_name;
    std::vector<Member> members;
    std::int32_t authorized_operations = INT32_MIN;

    template <class V>
    static void describe(V& v) {
      v(&Group::error_code, "error_code", since(0));
      v(&Group::error_message, "error_message", since(0).nullable_since(0));
      v(&Group::group_id, "group_id", since(0));
      v(&Group::group_state, "group_state", since(0));
      v(&Group::group_epoch, "group_epoch", since(0));
      v(&Group::assignment_epoch, "assignment_epoch", since(0));
      v(&Group::assignor_name, "assignor_name", since(0));
      v(&Group::members, "members", since(0));
      v(&Group::authorized_operations, "authorized_operations", since(0));
    }
    friend bool operator==(const Group&, const Group&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Group> groups;

  template <class V>
  static void describe(V& v) {
    v(&ShareGroupDescribeResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&ShareGroupDescribeResponse::groups, "groups", since(0));
  }
  friend bool operator==(const ShareGroupDescribeResponse&, const ShareGroupDescribeResponse&) = default;
};

}  // namespace braid::kafka
