// Braid, Apache-2.0.
//
// Moves partitions from one directory of a broker to another.
#pragma once

#include <cstdint>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct AlterReplicaLogDirsRequest {
  static constexpr MessageInfo info{"AlterReplicaLogDirsRequest", 34, {1, 2}, 2};

  struct Topic {
    Text name;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::name, "name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Directory {
    Text path;
    std::vector<Topic> topics;

    template <class V>
    static void describe(V& v) {
      v(&Directory::path, "path", since(0));
      v(&Directory::topics, "topics", since(0));
    }
    friend bool operator==(const Directory&, const Directory&) = default;
  };

  std::vector<Directory> dirs;

  template <class V>
  static void describe(V& v) {
    v(&AlterReplicaLogDirsRequest::dirs, "dirs", since(0));
  }
  friend bool operator==(const AlterReplicaLogDirsRequest&, const AlterReplicaLogDirsRequest&) = default;
};

struct AlterReplicaLogDirsResponse {
  static constexpr MessageInfo info{"AlterReplicaLogDirsResponse", 34, {1, 2}, 2};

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
    Text topic_name;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_name, "topic_name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Topic> results;

  template <class V>
  static void describe(V& v) {
    v(&AlterReplicaLogDirsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&AlterReplicaLogDirsResponse::results, "results", since(0));
  }
  friend bool operator==(const AlterReplicaLogDirsResponse&, const AlterReplicaLogDirsResponse&) = default;
};

}  // namespace braid::kafka
