// Braid, Apache-2.0.
//
// The requests that the broker's own actors answer: partitions, queues, consumer groups and MQTT sessions. An actor or
// a host sends them with `ask` (<braid/actor.hpp>), on any node. They need the same permissions as the admin API, and
// fail with Status::Code::not_found if the receiver does not exist.
//
// These structs only gain fields at their end.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "extension.hpp"

namespace braid::ext {

/// The reply to a request that only succeeds or fails.
struct NoReply {};

struct DescribePartition {
  using Receiver = Broker;
  std::string topic;
  std::int32_t partition = 0;

  struct Reply {
    std::int64_t first = 0, end = 0;  ///< The oldest offset, and the one that the next record gets.
    std::int64_t bytes = 0;
    std::int32_t shard = 0, leader = 0;
  };
};

/// Deletes the records before an offset.
struct TrimPartition {
  using Receiver = Broker;
  std::string topic;
  std::int32_t partition = 0;
  std::int64_t before = 0;

  using Reply = NoReply;
};

struct DescribeQueue {
  using Receiver = Broker;
  std::string name;
  std::string vhost = "/";

  struct Reply {
    std::int64_t ready = 0, unacknowledged = 0, ready_bytes = 0, consumers = 0;
  };
};

/// Deletes the messages that are ready.
struct PurgeQueue {
  using Receiver = Broker;
  std::string name;
  std::string vhost = "/";

  using Reply = NoReply;
};

struct DescribeGroup {
  using Receiver = Broker;
  std::string name;

  struct Position {
    std::string topic;
    std::int32_t partition = 0;
    std::int64_t committed = 0, lag = 0;
  };
  struct Reply {
    std::string state;
    std::vector<std::string> members;
    std::vector<Position> positions;
  };
};

/// It fails if the group has members.
struct DeleteGroup {
  using Receiver = Broker;
  std::string name;

  using Reply = NoReply;
};

/// It is answered by a persistent MQTT session.
struct DescribeSession {
  using Receiver = Broker;
  std::string client_id;
  std::string tenant = {};

  struct Reply {
    bool is_connected = false;
    std::int64_t waiting = 0;  ///< Messages that the client has not acknowledged.
    std::vector<std::string> filters;
  };
};

/// It also closes the session's connection.
struct DeleteSession {
  using Receiver = Broker;
  std::string client_id;
  std::string tenant = {};

  using Reply = NoReply;
};

}  // namespace braid::ext
