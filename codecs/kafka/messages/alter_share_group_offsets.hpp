// Braid, Apache-2.0.
//
// Says where a share group without members goes on (KIP-932).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct AlterShareGroupOffsetsRequest {
  static constexpr MessageInfo info{"AlterShareGroupOffsetsRequest", 91, {0, 0}, 0};

  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t start_offset = 0;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::start_offset, "start_offset", since(0));
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  struct Topic {
    Text topic_name;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_name, "topic_name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  Text group_id;
  std::vector<Topic> topics;

  template <class V>
  static void describe(V& v) {
    v(&AlterShareGroupOffsetsRequest::group_id, "group_id", since(0));
    v(&AlterShareGroupOffsetsRequest::topics, "topics", since(0));
  }
  friend bool operator==(const AlterShareGroupOffsetsRequest&, const AlterShareGroupOffsetsRequest&) = default;
};

struct AlterShareGroupOffsetsResponse {
  static constexpr MessageInfo info{"AlterShareGroupOffsetsResponse", 91, {0, 0}, 0};

  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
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

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::vector<Topic> responses;

  template <class V>
  static void describe(V& v) {
    v(&AlterShareGroupOffsetsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&AlterShareGroupOffsetsResponse::error_code, "error_code", since(0));
    v(&AlterShareGroupOffsetsResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&AlterShareGroupOffsetsResponse::responses, "responses", since(0));
  }
  friend bool operator==(const AlterShareGroupOffsetsResponse&, const AlterShareGroupOffsetsResponse&) = default;
};

}  // namespace braid::kafka
