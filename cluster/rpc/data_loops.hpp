// Braid, Apache-2.0.
//
// How the loop that admits connections between nodes reaches the event loops that use the data links.
#pragma once

#include <cstddef>
#include <functional>

namespace braid::cluster {

class LoopLinks;

struct DataLoops {
  /// Returns the number of loops that have shards, or 0 while they do not run.
  std::function<std::size_t()> count = [] { return std::size_t{0}; };
  /// Runs the work on one of them, unless it has ended.
  std::function<void(std::size_t loop, std::function<void(LoopLinks&)> work)> post{};
};

}  // namespace braid::cluster
