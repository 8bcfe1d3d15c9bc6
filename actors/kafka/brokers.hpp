// Braid, Apache-2.0.
//
// The cluster as Kafka's clients are told it: the nodes in reach, at the addresses that belong to the listener which
// the client has dialled. All partitions have the same leader and replicas.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace braid::kafka {

class Session;

struct Brokers {
  struct Broker {
    std::int32_t id;
    std::string host;
    std::int32_t port;
  };

  explicit Brokers(const Session& session);

  /// Some of the brokers, each once: where a client may wish a partition to be. It is where all are.
  bool can_hold(const std::vector<std::int32_t>& wished) const;
  /// "the only broker is 1", "the brokers are 1, 2, 3"
  std::string sentence() const;

  std::vector<Broker> reached;                  ///< the leader first, then by id
  std::vector<std::int32_t> all;                ///< those that are down too
  std::vector<std::int32_t> replicas, in_sync;  ///< the leader first
};

}  // namespace braid::kafka
