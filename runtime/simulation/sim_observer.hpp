// Braid, Apache-2.0.
//
// Lets a simulation count what its nodes do. Observing changes nothing of the run.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace braid {

class Bytes;

/// Nodes are given by their names. Either function may be empty.
struct SimObserver {
  /// A node has written these bytes to a connection, in one call.
  std::function<void(const std::string& from, const std::string& to, const Bytes& bytes)> write;
  /// A loop of the node runs a handler that is not a read. `name` is that of the actor, or else says what kind it is.
  std::function<void(const std::string& node, std::string_view name)> handler;
};

}  // namespace braid
