// Braid, Apache-2.0.
//
// A member of a share group says what became of the records that it holds, and takes more (KIP-932). Its session
// remembers the partitions. Version 2 brings an exact number of records (KIP-1206) and locks that are renewed
// (KIP-1222).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct ShareFetchRequest {
  static constexpr MessageInfo info{"ShareFetchRequest", 78, {1, 2}, 0};

  struct AcknowledgementBatch {
    std::int64_t first_offset = 0;
    std::int64_t last_offset = 0;
    std::vector<std::int8_t> acknowledge_types;  ///< one for all, or one for each offset

    template <class V>
    static void describe(V& v) {
      v(&AcknowledgementBatch::first_offset, "first_offset", since(0));
      v(&AcknowledgementBatch::last_offset, "last_offset", since(0));
      v(&AcknowledgementBatch::acknowledge_types, "acknowledge_types", since(0));
    }
    friend bool operator==(const AcknowledgementBatch&, const AcknowledgementBatch&) = default;
  };
  struct Partition {
    std::int32_t partition_index = 0;
    std::vector<AcknowledgementBatch> acknowledgement_batches;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::acknowledgement_batches, "acknowledgement_batches", since(0));
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  struct Topic {
    TopicId topic_id;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_id, "topic_id", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct ForgottenTopic {
    TopicId topic_id;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&ForgottenTopic::topic_id, "topic_id", since(0));
      v(&ForgottenTopic::partitions, "partitions", since(0));
    }
    friend bool operator==(const ForgottenTopic&, const ForgottenTopic&) = default;
  };

  std::optional<Text> group_id;
  std::optional<Text> member_id{std::in_place};
  std::int32_t share_session_epoch = 0;  ///< 0: opens the session; -1: closes it
  std::int32_t max_wait_ms = 0;
  std::int32_t min_bytes = 0;
  std::int32_t max_bytes = INT32_MAX;
  std::int32_t max_records = 0;
  std::int32_t batch_size = 0;
  std::int8_t share_acquire_mode = 0;  ///< 0: whole batches; 1: no more than max_records
  bool is_renew_ack = false;
  std::vector<Topic> topics;
  std::vector<ForgottenTopic> forgotten_topics_data;

  template <class V>
  static void describe(V& v) {
    v(&ShareFetchRequest::group_id, "group_id", since(0).nullable_since(0));
    v(&ShareFetchRequest::member_id, "member_id", since(0).nullable_since(0));
    v(&ShareFetchRequest::share_session_epoch, "share_session_epoch", since(0));
    v(&ShareFetchRequest::max_wait_ms, "max_wait_ms", since(0));
    v(&ShareFetchRequest::min_bytes, "min_bytes", since(0));
    v(&ShareFetchRequest::max_bytes, "max_bytes", since(0));
    v(&ShareFetchRequest::max_records, "max_records", since(1));
    v(&ShareFetchRequest::batch_size, "batch_size", since(1));
    v(&ShareFetchRequest::share_acquire_mode, "share_acquire_mode", since(2).ignorable());
    v(&ShareFetchRequest::is_renew_ack, "is_renew_ack", since(2));
    v(&ShareFetchRequest::topics, "topics", since(0));
    v(&ShareFetchRequest::forgotten_topics_data, "forgotten_topics_data", since(0));
  }
  friend bool operator==(const ShareFetchRequest&, const ShareFetchRequest&) = default;
};

struct ShareFetchResponse {
  static constexpr MessageInfo info{"ShareFetchResponse", 78, {1, 2}, 0};

  struct Leader {
    std::int32_t leader_id = 0;
    std::int32_t leader_epoch = 0;

    template <class V>
    static void describe(V& v) {
      v(&Leader::leader_id, "leader_id", since(0));
      v(&Leader::leader_epoch, "leader_epoch", since(0));
    }
    friend bool operator==(const Leader&, const Leader&) = default;
  };
  struct AcquiredRecords {
    std::int64_t first_offset = 0;
    std::int64_t last_offset = 0;
    std::int16_t delivery_count = 0;

    template <class V>
    static void describe(V& v) {
      v(&AcquiredRecords::first_offset, "first_offset", since(0));
      v(&AcquiredRecords::last_offset, "last_offset", since(0));
      v(&AcquiredRecords::delivery_count, "delivery_count", since(0));
    }
    friend bool operator==(const AcquiredRecords&, const AcquiredRecords&) = default;
  };
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;
    ErrorCode acknowledge_error_code = ErrorCode::none;
    std::optional<Text> acknowledge_error_message;
    Leader current_leader;
    Records records;
    std::vector<AcquiredRecords> acquired_records;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::error_code, "error_code", since(0));
      v(&Partition::error_message, "error_message", since(0).nullable_since(0));
      v(&Partition::acknowledge_error_code, "acknowledge_error_code", since(0));
      v(&Partition::acknowledge_error_message, "acknowledge_error_message", since(0).nullable_since(0));
      v(&Partition::current_leader, "current_leader", since(0));
      v(&Partition::records, "records", since(0));
      v(&Partition::acquired_records, "acquired_records", since(0));
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  struct Topic {
    TopicId topic_id;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_id, "topic_id", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct NodeEndpoint {
    std::int32_t node_id = 0;
    Text host;
    std::int32_t port = 0;
    std::optional<Text> rack;

    template <class V>
    static void describe(V& v) {
      v(&NodeEndpoint::node_id, "node_id", since(0));
      v(&NodeEndpoint::host, "host", since(0));
      v(&NodeEndpoint::port, "port", since(0));
      v(&NodeEndpoint::rack, "rack", since(0).nullable_since(0));
    }
    friend bool operator==(const NodeEndpoint&, const NodeEndpoint&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::int32_t acquisition_lock_timeout_ms = 0;
  std::vector<Topic> responses;
  std::vector<NodeEndpoint> node_endpoints;

  template <class V>
  static void describe(V& v) {
    v(&ShareFetchResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&ShareFetchResponse::error_code, "error_code", since(0));
    v(&ShareFetchResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&ShareFetchResponse::acquisition_lock_timeout_ms, "acquisition_lock_timeout_ms", since(1));
    v(&ShareFetchResponse::responses, "responses", since(0));
    v(&ShareFetchResponse::node_endpoints, "node_endpoints", since(0));
  }
  friend bool operator==(const ShareFetchResponse&, const ShareFetchResponse&) = default;
};

}  // namespace braid::kafka
