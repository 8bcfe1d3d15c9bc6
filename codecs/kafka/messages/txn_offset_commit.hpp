// Braid, Apache-2.0.
//
// Offsets of a group that count when the producer's transaction is committed. From version 3 on it names the member
// that has read them, so that one who was put out of its group is refused (KIP-447).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct TxnOffsetCommitRequest {
  static constexpr MessageInfo info{"TxnOffsetCommitRequest", 28, {0, 5}, 3};

  struct Partition {
    std::int32_t partition_index = 0;
    std::int64_t committed_offset = 0;
    std::int32_t committed_leader_epoch = -1;
    std::optional<Text> committed_metadata{std::in_place};

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::committed_offset, "committed_offset", since(0));
      v(&Partition::committed_leader_epoch, "committed_leader_epoch", since(2).ignorable());
      v(&Partition::committed_metadata, "committed_metadata", since(0).nullable_since(0));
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

  Text transactional_id;
  Text group_id;
  std::int64_t producer_id = 0;
  std::int16_t producer_epoch = 0;
  std::int32_t generation_id = -1;
  Text member_id;
  std::optional<Text> group_instance_id;
  std::vector<Topic> topics;

  template <class V>
  static void describe(V& v) {
    v(&TxnOffsetCommitRequest::transactional_id, "transactional_id", since(0));
    v(&TxnOffsetCommitRequest::group_id, "group_id", since(0));
    v(&TxnOffsetCommitRequest::producer_id, "producer_id", since(0));
    v(&TxnOffsetCommitRequest::producer_epoch, "producer_epoch", since(0));
    v(&TxnOffsetCommitRequest::generation_id, "generation_id", since(3));
    v(&TxnOffsetCommitRequest::member_id, "member_id", since(3));
    v(&TxnOffsetCommitRequest::group_instance_id, "group_instance_id", since(3).nullable_since(3));
    v(&TxnOffsetCommitRequest::topics, "topics", since(0));
  }
  friend bool operator==(const TxnOffsetCommitRequest&, const TxnOffsetCommitRequest&) = default;
};

struct TxnOffsetCommitResponse {
  static constexpr MessageInfo info{"TxnOffsetCommitResponse", 28, {0, 5}, 3};

  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::none;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::error_code, "error_code", since(0));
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
  std::vector<Topic> topics;

  template <class V>
  static void describe(V& v) {
    v(&TxnOffsetCommitResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&TxnOffsetCommitResponse::topics, "topics", since(0));
  }
  friend bool operator==(const TxnOffsetCommitResponse&, const TxnOffsetCommitResponse&) = default;
};

}  // namespace braid::kafka
