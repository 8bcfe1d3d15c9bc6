// Braid, Apache-2.0.
#pragma once

#include <functional>

namespace braid {

class Gate;

/// What a step of long work wants next.
struct NextStep {
  bool more = true;
  /// Runs on another thread before the next step; must own what it touches.
  std::function<void()> elsewhere = {};
  Gate* waits_at = nullptr;  ///< the next step comes when that is free
};

/// Gate::when_free, for who does not know the class.
void when_free(Gate& gate, std::function<void()> work);

}  // namespace braid
