// Braid, Apache-2.0.
//
// Topology, members and tasks of Streams groups (KIP-1071).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct StreamsGroupDescribeRequest {
  static constexpr MessageInfo info{"StreamsGroupDescribeRequest", 89, {0, 0}, 0};

  std::vector<Text> group_ids;
  bool include_authorized_operations = false;

  template <class V>
  static void describe(V& v) {
    v(&StreamsGroupDescribeRequest::group_ids, "group_ids", since(0));
    v(&StreamsGroupDescribeRequest::include_authorized_operations, "include_authorized_operations", since(0));
  }
  friend bool operator==(const StreamsGroupDescribeRequest&, const StreamsGroupDescribeRequest&) = default;
};

struct StreamsGroupDescribeResponse {
  static constexpr MessageInfo info{"StreamsGroupDescribeResponse", 89, {0, 0}, 0};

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
  struct Subtopology {
    Text subtopology_id;
    std::vector<Text> source_topics;
    std::vector<Text> repartition_sink_topics;
    std::vector<TopicInfo> state_changelog_topics;
    std::vector<TopicInfo> repartition_source_topics;

    template <class V>
    static void describe(V& v) {
      v(&Subtopology::subtopology_id, "subtopology_id", since(0));
      v(&Subtopology::source_topics, "source_topics", since(0));
      v(&Subtopology::repartition_sink_topics, "repartition_sink_topics", since(0));
      v(&Subtopology::state_changelog_topics, "state_changelog_topics", since(0));
      v(&Subtopology::repartition_source_topics, "repartition_source_topics", since(0));
    }
    friend bool operator==(const Subtopology&, const Subtopology&) = default;
  };
  struct Topology {
    std::int32_t epoch = 0;
    std::optional<std::vector<Subtopology>> subtopologies;

    template <class V>
    static void describe(V& v) {
      v(&Topology::epoch, "epoch", since(0));
      v(&Topology::subtopologies, "subtopologies", since(0).nullable_since(0));
    }
    friend bool operator==(const Topology&, const Topology&) = default;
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
  struct Assignment {
    std::vector<TaskIds> active_tasks;
    std::vector<TaskIds> standby_tasks;
    std::vector<TaskIds> warmup_tasks;

    template <class V>
    static void describe(V& v) {
      v(&Assignment::active_tasks, "active_tasks", since(0));
      v(&Assignment::standby_tasks, "standby_tasks", since(0));
      v(&Assignment::warmup_tasks, "warmup_tasks", since(0));
    }
    friend bool operator==(const Assignment&, const Assignment&) = default;
  };
  struct Member {
    Text member_id;
    std::int32_t member_epoch = 0;
    std::optional<Text> instance_id;
    std::optional<Text> rack_id;
    Text client_id;
    Text client_host;
    std::int32_t topology_epoch = 0;
    Text process_id;
    std::optional<Endpoint> user_endpoint;
    std::vector<KeyValue> client_tags;
    std::vector<TaskOffset> task_offsets;
    std::vector<TaskOffset> task_end_offsets;
    Assignment assignment;
    Assignment target_assignment;
    bool is_classic = false;

    template <class V>
    static void describe(V& v) {
      v(&Member::member_id, "member_id", since(0));
      v(&Member::member_epoch, "member_epoch", since(0));
      v(&Member::instance_id, "instance_id", since(0).nullable_since(0));
      v(&Member::rack_id, "rack_id", since(0).nullable_since(0));
      v(&Member::client_id, "client_id", since(0));
      v(&Member::client_host, "client_host", since(0));
      v(&Member::topology_epoch, "topology_epoch", since(0));
      v(&Member::process_id, "process_id", since(0));
      v(&Member::user_endpoint, "user_endpoint", since(0).nullable_since(0));
      v(&Member::client_tags, "client_tags", since(0));
      v(&Member::task_offsets, "task_offsets", since(0));
      v(&Member::task_end_offsets, "task_end_offsets", since(0));
      v(&Member::assignment, "assignment", since(0));
      v(&Member::target_assignment, "target_assignment", since(0));
      v(&Member::is_classic, "is_classic", since(0));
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
    std::optional<Topology> topology;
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
      v(&Group::topology, "topology", since(0).nullable_since(0));
      v(&Group::members, "members", since(0));
      v(&Group::authorized_operations, "authorized_operations", since(0));
    }
    friend bool operator==(const Group&, const Group&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Group> groups;

  template <class V>
  static void describe(V& v) {
    v(&StreamsGroupDescribeResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&StreamsGroupDescribeResponse::groups, "groups", since(0));
  }
  friend bool operator==(const StreamsGroupDescribeResponse&, const StreamsGroupDescribeResponse&) = default;
};

}  // namespace braid::kafka
