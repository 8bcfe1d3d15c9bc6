// Braid, Apache-2.0.
//
// Some services exist once in a cluster: the store of AMQP definitions, the homes of shared subscriptions and the
// Schema Registry's writer. They run at the leader of shard 0, which is called the service host, and start again with
// each of its tenures.
#pragma once

#include "model/ids.hpp"

namespace braid::cluster {

struct ServiceHost {
  NodeId node{-1};
  LeaderEpoch epoch{0};  ///< It grows with each start of the services, and is 0 before the first.

  friend bool operator==(const ServiceHost&, const ServiceHost&) = default;
};

}  // namespace braid::cluster
