// Braid, Apache-2.0.
//
// Gives partitions other brokers for their replicas, or takes that back while it is under way.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct AlterPartitionReassignmentsRequest {
  static constexpr MessageInfo info{"AlterPartitionReassignmentsRequest", 45, {0, 1}, 0};

  struct Partition {
    std::int32_t partition_index = 0;
    std::optional<std::vector<std::int32_t>> replicas;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::replicas, "replicas", since(0).nullable_since(0));
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  struct Topic {
    Text name;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::name, "name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  std::int32_t timeout_ms = 60000;
  bool allow_replication_factor_change = true;
  std::vector<Topic> topics;

  template <class V>
  static void describe(V& v) {
    v(&AlterPartitionReassignmentsRequest::timeout_ms, "timeout_ms", since(0));
    v(&AlterPartitionReassignmentsRequest::allow_replication_factor_change, "allow_replication_factor_change",
      since(1));
    v(&AlterPartitionReassignmentsRequest::topics, "topics", since(0));
  }
  friend bool operator==(const AlterPartitionReassignmentsRequest&,
                         const AlterPartitionReassignmentsRequest&) = default;
};

struct AlterPartitionReassignmentsResponse {
  static constexpr MessageInfo info{"AlterPartitionReassignmentsResponse", 45, {0, 1}, 0};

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
    Text name;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::name, "name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  bool allow_replication_factor_change = true;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::vector<Topic> responses;

  template <class V>
  static void describe(V& v) {
    v(&AlterPartitionReassignmentsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&AlterPartitionReassignmentsResponse::allow_replication_factor_change, "allow_replication_factor_change",
      since(1).ignorable());
    v(&AlterPartitionReassignmentsResponse::error_code, "error_code", since(0));
    v(&AlterPartitionReassignmentsResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&AlterPartitionReassignmentsResponse::responses, "responses", since(0));
  }
  friend bool operator==(const AlterPartitionReassignmentsResponse&,
                         const AlterPartitionReassignmentsResponse&) = default;
};

}  // namespace braid::kafka
