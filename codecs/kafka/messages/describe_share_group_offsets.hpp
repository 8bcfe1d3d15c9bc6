// Braid, Apache-2.0.
//
// Where share groups stand: the first record of each partition that is not finished, and from version 1 on how many are
// not (KIP-1226).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct DescribeShareGroupOffsetsRequest {
  static constexpr MessageInfo info{"DescribeShareGroupOffsetsRequest", 90, {0, 1}, 0};

  struct Topic {
    Text topic_name;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_name, "topic_name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Group {
    Text group_id;
    std::optional<std::vector<Topic>> topics{std::in_place};

    template <class V>
    static void describe(V& v) {
      v(&Group::group_id, "group_id", since(0));
      v(&Group::topics, "topics", since(0).nullable_since(0));
    }
    friend bool operator==(const Group&, const Group&) = default;
  };

  std::vector<Group> groups;

  template <class V>
  static void describe(V& v) {
    v(&DescribeShareGroupOffsetsRequest::groups, "groups", since(0));
  }
  friend bool operator==(const DescribeShareGroupOffsetsRequest&, const DescribeShareGroupOffsetsRequest&) = default;
};

struct DescribeShareGroupOffsetsResponse {
  static constexpr MessageInfo info{"DescribeShareGroupOffsetsResponse", 90, {0, 1}, 0};

  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t start_offset = 0;
    std::int32_t leader_epoch = 0;
    std::int64_t lag = -1;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::start_offset, "start_offset", since(0));
      v(&Partition::leader_epoch, "leader_epoch", since(0));
      v(&Partition::lag, "lag", since(1).ignorable());
      v(&Partition::error_code, "error_code", since(0));
      v(&Partition::error_message, "error_message", since(0).nullable_since(0));
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  struct Topic {
    Text topic_name;
    TopicId topic_id;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_name, "topic_name", since(0));
      v(&Topic::topic_id, "topic_id", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Group {
    Text group_id;
    std::vector<Topic> topics;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;

    template <class V>
    static void describe(V& v) {
      v(&Group::group_id, "group_id", since(0));
      v(&Group::topics, "topics", since(0));
      v(&Group::error_code, "error_code", since(0));
      v(&Group::error_message, "error_message", since(0).nullable_since(0));
    }
    friend bool operator==(const Group&, const Group&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Group> groups;

  template <class V>
  static void describe(V& v) {
    v(&DescribeShareGroupOffsetsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&DescribeShareGroupOffsetsResponse::groups, "groups", since(0));
  }
  friend bool operator==(const DescribeShareGroupOffsetsResponse&, const DescribeShareGroupOffsetsResponse&) = default;
};

}  // namespace braid::kafka
