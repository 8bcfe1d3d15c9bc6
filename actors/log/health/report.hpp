// Braid, Apache-2.0.
//
// What a broker answers when it is asked how it is. Three questions, because those who ask do different things with the
// answer: a supervisor restarts what does not live, a load balancer sends clients to what is ready, and a person is
// woken for what is not well.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace braid {

enum class Probe : std::uint8_t {
  live,     ///< its loops turn; if not, only a restart helps
  ready,    ///< it listens, has read what it answers from, and does not stop
  healthy,  ///< both, and nothing needs a person: disk, damage
  in_sync,  ///< ready, and it lacks nothing of the shards that it votes in: the next node may be stopped
};

struct HealthCheck {
  std::string name;
  std::vector<std::string> problems;  ///< one sentence each; none: passed
};

struct HealthReport {
  std::vector<HealthCheck> checks;
  bool is_well() const {
    return std::all_of(checks.begin(), checks.end(), [](const HealthCheck& check) { return check.problems.empty(); });
  }
};

}  // namespace braid
