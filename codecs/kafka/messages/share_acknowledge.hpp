// Braid, Apache-2.0.
//
// A member of a share group says what became of the records that it holds (KIP-932).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct ShareAcknowledgeRequest {
  static constexpr MessageInfo info{"ShareAcknowledgeRequest", 79, {1, 2}, 0};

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

  std::optional<Text> group_id;
  std::optional<Text> member_id{std::in_place};
  std::int32_t share_session_epoch = 0;  ///< -1: closes the session
  bool is_renew_ack = false;
  std::vector<Topic> topics;

  template <class V>
  static void describe(V& v) {
    v(&ShareAcknowledgeRequest::group_id, "group_id", since(0).nullable_since(0));
    v(&ShareAcknowledgeRequest::member_id, "member_id", since(0).nullable_since(0));
    v(&ShareAcknowledgeRequest::share_session_epoch, "share_session_epoch", since(0));
    v(&ShareAcknowledgeRequest::is_renew_ack, "is_renew_ack", since(2));
    v(&ShareAcknowledgeRequest::topics, "topics", since(0));
  }
  friend bool operator==(const ShareAcknowledgeRequest&, const ShareAcknowledgeRequest&) = default;
};

struct ShareAcknowledgeResponse {
  static constexpr MessageInfo info{"ShareAcknowledgeResponse", 79, {1, 2}, 0};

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
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;
    Leader current_leader;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::error_code, "error_code", since(0));
      v(&Partition::error_message, "error_message", since(0).nullable_since(0));
      v(&Partition::current_leader, "current_leader", since(0));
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
    v(&ShareAcknowledgeResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&ShareAcknowledgeResponse::error_code, "error_code", since(0));
    v(&ShareAcknowledgeResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&ShareAcknowledgeResponse::acquisition_lock_timeout_ms, "acquisition_lock_timeout_ms", since(2).ignorable());
    v(&ShareAcknowledgeResponse::responses, "responses", since(0));
    v(&ShareAcknowledgeResponse::node_endpoints, "node_endpoints", since(0));
  }
  friend bool operator==(const ShareAcknowledgeResponse&, const ShareAcknowledgeResponse&) = default;
};

}  // namespace braid::kafka
