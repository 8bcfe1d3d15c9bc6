// Braid, Apache-2.0.
//
// Who keeps the cluster's metadata: leader, voters and observers, and how far each has come.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct DescribeQuorumRequest {
  static constexpr MessageInfo info{"DescribeQuorumRequest", 55, {0, 2}, 0};

  struct Partition {
    std::int32_t partition_index = 0;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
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

  std::vector<Topic> topics;

  template <class V>
  static void describe(V& v) {
    v(&DescribeQuorumRequest::topics, "topics", since(0));
  }
  friend bool operator==(const DescribeQuorumRequest&, const DescribeQuorumRequest&) = default;
};

struct DescribeQuorumResponse {
  static constexpr MessageInfo info{"DescribeQuorumResponse", 55, {0, 2}, 0};

  struct Replica {
    std::int32_t replica_id = 0;
    Uuid replica_directory_id{};
    std::int64_t log_end_offset = 0;
    std::int64_t last_fetch_timestamp = -1;
    std::int64_t last_caught_up_timestamp = -1;

    template <class V>
    static void describe(V& v) {
      v(&Replica::replica_id, "replica_id", since(0));
      v(&Replica::replica_directory_id, "replica_directory_id", since(2));
      v(&Replica::log_end_offset, "log_end_offset", since(0));
      v(&Replica::last_fetch_timestamp, "last_fetch_timestamp", since(1).ignorable());
      v(&Replica::last_caught_up_timestamp, "last_caught_up_timestamp", since(1).ignorable());
    }
    friend bool operator==(const Replica&, const Replica&) = default;
  };
  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;
    std::int32_t leader_id = 0;
    std::int32_t leader_epoch = 0;
    std::int64_t high_watermark = 0;
    std::vector<Replica> current_voters;
    std::vector<Replica> observers;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::error_code, "error_code", since(0));
      v(&Partition::error_message, "error_message", since(2).nullable_since(2).ignorable());
      v(&Partition::leader_id, "leader_id", since(0));
      v(&Partition::leader_epoch, "leader_epoch", since(0));
      v(&Partition::high_watermark, "high_watermark", since(0));
      v(&Partition::current_voters, "current_voters", since(0));
      v(&Partition::observers, "observers", since(0));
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
  struct Listener {
    Text name;
    Text host;
    std::uint16_t port = 0;

    template <class V>
    static void describe(V& v) {
      v(&Listener::name, "name", since(2));
      v(&Listener::host, "host", since(2));
      v(&Listener::port, "port", since(2));
    }
    friend bool operator==(const Listener&, const Listener&) = default;
  };
  struct Node {
    std::int32_t node_id = 0;
    std::vector<Listener> listeners;

    template <class V>
    static void describe(V& v) {
      v(&Node::node_id, "node_id", since(2));
      v(&Node::listeners, "listeners", since(2));
    }
    friend bool operator==(const Node&, const Node&) = default;
  };

  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::vector<Topic> topics;
  std::vector<Node> nodes;

  template <class V>
  static void describe(V& v) {
    v(&DescribeQuorumResponse::error_code, "error_code", since(0));
    v(&DescribeQuorumResponse::error_message, "error_message", since(2).nullable_since(2).ignorable());
    v(&DescribeQuorumResponse::topics, "topics", since(0));
    v(&DescribeQuorumResponse::nodes, "nodes", since(2));
  }
  friend bool operator==(const DescribeQuorumResponse&, const DescribeQuorumResponse&) = default;
};

}  // namespace braid::kafka
