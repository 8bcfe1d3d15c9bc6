// Braid, Apache-2.0.
//
// The call by which a partition's leader sends committed batches to a node that has subscribers for them.
#pragma once

#include <vector>

#include "actors/log/calls/call.hpp"

namespace braid::calls {

struct RouteBatches {
  struct Part {
    Offset offset{-1};  ///< Where it is stored. It is -1 for a QoS 2 message that was found by its name.
    Bytes batch, publish_flags;
    std::uint64_t publisher = 0;
    OnceNames once;
    std::vector<ShardId> shards = {};  ///< It is for the node's connections, and for the sessions of these.
  };

  std::vector<delivery::AddressedShard> shards;  ///< Those of all parts.
  std::vector<Part> parts;
};

struct BatchesRouted {
  std::vector<Errc> errors;          ///< One for each part.
  std::vector<ShardId> served = {};  ///< They ascend. The other shards have moved, or are about to.
};

template <>
struct CallOf<RouteBatches> : CallTraits<Kind::route_batches, BatchesRouted> {};

}  // namespace braid::calls
