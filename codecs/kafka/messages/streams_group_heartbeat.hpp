// Braid, Apache-2.0.
//
// The one request of a thread of Kafka Streams under KIP-1071: it joins with its application's topology, says which
// tasks it has, learns which it is to have, and leaves. What is null is as it was said last.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct StreamsGroupHeartbeatRequest {
  static constexpr MessageInfo info{"StreamsGroupHeartbeatRequest", 88, {0, 0}, 0};

  struct KeyValue {
    Text key;
    Text value;

    template <class V>
    static void describe(V& v) {
      v(&KeyValue::key, "key", since(0));
      v(&KeyValue::value, "value", since(0));
    }
    friend bool operator==(const KeyValue&, const KeyValue&) = default;
  };
  struct TopicInfo {
    Text name;
    std::int32_t partitions = 0;
    std::int16_t replication_factor = 0;
    std::vector<KeyValue> topic_configs;

    template <class V>
    static void describe(V& v) {
      v(&TopicInfo::name, "name", since(0));
      v(&TopicInfo::partitions, "partitions", since(0));
      v(&TopicInfo::replication_factor, "replication_factor", since(0));
      v(&TopicInfo::topic_configs, "topic_configs", since(0));
    }
    friend bool operator==(const TopicInfo&, const TopicInfo&) = default;
  };
  struct CopartitionGroup {
    std::vector<std::int16_t> source_topics;
    std::vector<std::int16_t> source_topic_regex;
    std::vector<std::int16_t> repartition_source_topics;

    template <class V>
    static void describe(V& v) {
      v(&CopartitionGroup::source_topics, "source_topics", since(0));
      v(&CopartitionGroup::source_topic_regex, "source_topic_regex", since(0));
      v(&CopartitionGroup::repartition_source_topics, "repartition_source_topics", since(0));
    }
    friend bool operator==(const CopartitionGroup&, const CopartitionGroup&) = default;
  };
  struct Subtopology {
    Text subtopology_id;
    std::vector<Text> source_topics;
    std::vector<Text> source_topic_regex;
    std::vector<TopicInfo> state_changelog_topics;
    std::vector<Text> repartition_sink_topics;
    std::vector<TopicInfo> repartition_source_topics;
    std::vector<CopartitionGroup> copartition_groups;

    template <class V>
    static void describe(V& v) {
      v(&Subtopology::subtopology_id, "subtopology_id", since(0));
      v(&Subtopology::source_topics, "source_topics", since(0));
      v(&Subtopology::source_topic_regex, "source_topic_regex", since(0));
      v(&Subtopology::state_changelog_topics, "state_changelog_topics", since(0));
      v(&Subtopology::repartition_sink_topics, "repartition_sink_topics", since(0));
      v(&Subtopology::repartition_source_topics, "repartition_source_topics", since(0));
      v(&Subtopology::copartition_groups, "copartition_groups", since(0));
    }
    friend bool operator==(const Subtopology&, const Subtopology&) = default;
  };
  struct Topology {
    std::int32_t epoch = 0;
    std::vector<Subtopology> subtopologies;

    template <class V>
    static void describe(V& v) {
      v(&Topology::epoch, "epoch", since(0));
      v(&Topology::subtopologies, "subtopologies", since(0));
    }
    friend bool operator==(const Topology&, const Topology&) = default;
  };
  struct TaskIds {
    Text subtopology_id;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&TaskIds::subtopology_id, "subtopology_id", since(0));
      v(&TaskIds::partitions, "partitions", since(0));
    }
    friend bool operator==(const TaskIds&, const TaskIds&) = default;
  };
  struct Endpoint {
    Text host;
    std::uint16_t port = 0;

    template <class V>
    static void describe(V& v) {
      v(&Endpoint::host, "host", since(0));
      v(&Endpoint::port, "port", since(0));
    }
    friend bool operator==(const Endpoint&, const Endpoint&) = default;
  };
  struct TaskOffset {
    Text subtopology_id;
    std::int32_t partition = 0;
    std::int64_t offset = 0;

    template <class V>
    static void describe(V& v) {
      v(&TaskOffset::subtopology_id, "subtopology_id", since(0));
      v(&TaskOffset::partition, "partition", since(0));
      v(&TaskOffset::offset, "offset", since(0));
    }
    friend bool operator==(const TaskOffset&, const TaskOffset&) = default;
  };

  Text group_id;
  Text member_id;
  std::int32_t member_epoch = 0;  ///< 0: joins; -1: leaves
  std::int32_t endpoint_information_epoch = 0;
  std::optional<Text> instance_id;
  std::optional<Text> rack_id;
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<Topology> topology;
  std::optional<std::vector<TaskIds>> active_tasks;
  std::optional<std::vector<TaskIds>> standby_tasks;
  std::optional<std::vector<TaskIds>> warmup_tasks;
  std::optional<Text> process_id;
  std::optional<Endpoint> user_endpoint;
  std::optional<std::vector<KeyValue>> client_tags;
  std::optional<std::vector<TaskOffset>> task_offsets;
  std::optional<std::vector<TaskOffset>> task_end_offsets;
  bool shutdown_application = false;

  template <class V>
  static void describe(V& v) {
    v(&StreamsGroupHeartbeatRequest::group_id, "group_id", since(0));
    v(&StreamsGroupHeartbeatRequest::member_id, "member_id", since(0));
    v(&StreamsGroupHeartbeatRequest::member_epoch, "member_epoch", since(0));
    v(&StreamsGroupHeartbeatRequest::endpoint_information_epoch, "endpoint_information_epoch", since(0));
    v(&StreamsGroupHeartbeatRequest::instance_id, "instance_id", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::rack_id, "rack_id", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::rebalance_timeout_ms, "rebalance_timeout_ms", since(0));
    v(&StreamsGroupHeartbeatRequest::topology, "topology", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::active_tasks, "active_tasks", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::standby_tasks, "standby_tasks", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::warmup_tasks, "warmup_tasks", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::process_id, "process_id", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::user_endpoint, "user_endpoint", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::client_tags, "client_tags", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::task_offsets, "task_offsets", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::task_end_offsets, "task_end_offsets", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatRequest::shutdown_application, "shutdown_application", since(0));
  }
  friend bool operator==(const StreamsGroupHeartbeatRequest&, const StreamsGroupHeartbeatRequest&) = default;
};

struct StreamsGroupHeartbeatResponse {
  static constexpr MessageInfo info{"StreamsGroupHeartbeatResponse", 88, {0, 0}, 0};

  struct Status {
    std::int8_t status_code = 0;
    Text status_detail;

    template <class V>
    static void describe(V& v) {
      v(&Status::status_code, "status_code", since(0));
      v(&Status::status_detail, "status_detail", since(0));
    }
    friend bool operator==(const Status&, const Status&) = default;
  };
  struct TaskIds {
    Text subtopology_id;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&TaskIds::subtopology_id, "subtopology_id", since(0));
      v(&TaskIds::partitions, "partitions", since(0));
    }
    friend bool operator==(const TaskIds&, const TaskIds&) = default;
  };
  struct Endpoint {
    Text host;
    std::uint16_t port = 0;

    template <class V>
    static void describe(V& v) {
      v(&Endpoint::host, "host", since(0));
      v(&Endpoint::port, "port", since(0));
    }
    friend bool operator==(const Endpoint&, const Endpoint&) = default;
  };
  struct TopicPartition {
    Text topic;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&TopicPartition::topic, "topic", since(0));
      v(&TopicPartition::partitions, "partitions", since(0));
    }
    friend bool operator==(const TopicPartition&, const TopicPartition&) = default;
  };
  struct EndpointToPartitions {
    Endpoint user_endpoint;
    std::vector<TopicPartition> active_partitions;
    std::vector<TopicPartition> standby_partitions;

    template <class V>
    static void describe(V& v) {
      v(&EndpointToPartitions::user_endpoint, "user_endpoint", since(0));
      v(&EndpointToPartitions::active_partitions, "active_partitions", since(0));
      v(&EndpointToPartitions::standby_partitions, "standby_partitions", since(0));
    }
    friend bool operator==(const EndpointToPartitions&, const EndpointToPartitions&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  Text member_id;
  std::int32_t member_epoch = 0;  ///< 0: joins; -1: leaves
  std::int32_t heartbeat_interval_ms = 0;
  std::int32_t acceptable_recovery_lag = 0;
  std::int32_t task_offset_interval_ms = 0;
  std::optional<std::vector<Status>> status{std::in_place};
  std::optional<std::vector<TaskIds>> active_tasks;
  std::optional<std::vector<TaskIds>> standby_tasks;
  std::optional<std::vector<TaskIds>> warmup_tasks;
  std::int32_t endpoint_information_epoch = 0;
  std::optional<std::vector<EndpointToPartitions>> partitions_by_user_endpoint;

  template <class V>
  static void describe(V& v) {
    v(&StreamsGroupHeartbeatResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&StreamsGroupHeartbeatResponse::error_code, "error_code", since(0));
    v(&StreamsGroupHeartbeatResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatResponse::member_id, "member_id", since(0));
    v(&StreamsGroupHeartbeatResponse::member_epoch, "member_epoch", since(0));
    v(&StreamsGroupHeartbeatResponse::heartbeat_interval_ms, "heartbeat_interval_ms", since(0));
    v(&StreamsGroupHeartbeatResponse::acceptable_recovery_lag, "acceptable_recovery_lag", since(0));
    v(&StreamsGroupHeartbeatResponse::task_offset_interval_ms, "task_offset_interval_ms", since(0));
    v(&StreamsGroupHeartbeatResponse::status, "status", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatResponse::active_tasks, "active_tasks", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatResponse::standby_tasks, "standby_tasks", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatResponse::warmup_tasks, "warmup_tasks", since(0).nullable_since(0));
    v(&StreamsGroupHeartbeatResponse::endpoint_information_epoch, "endpoint_information_epoch", since(0));
    v(&StreamsGroupHeartbeatResponse::partitions_by_user_endpoint, "partitions_by_user_endpoint",
      since(0).nullable_since(0));
  }
  friend bool operator==(const StreamsGroupHeartbeatResponse&, const StreamsGroupHeartbeatResponse&) = default;
};

}  // namespace braid::kafka
