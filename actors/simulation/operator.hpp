// Braid, Apache-2.0.
//
// Who steers a simulated cluster, through its admin ports as anybody would.
#pragma once

#include "actors/simulation/dialler.hpp"

namespace braid::simulation {

/// It creates something, so a conflict means that an earlier try has worked.
struct SetupRequest {
  std::string line, body;
};

class Operator {
 public:
  Operator(Stage& stage, std::uint16_t port, bool is_at_edge = false)
      : stage_(stage), port_(port), is_at_edge_(is_at_edge) {}

  /// `node` 0: any. `line` is "GET /path". `done` gets the status, or 0 without an answer; not in a turn.
  void request(
      std::int32_t node, std::string line, std::string body, std::function<void(int)> done = [](int) {});
  /// Again and again, of any node, until it has worked or the status is `also_good`.
  void insist(
      const std::string& line, const std::string& body, int also_good, std::function<void()> done = [] {});
  /// Insists on one after the other.
  void set_up(std::deque<SetupRequest> requests, std::function<void()> done);
  /// The line of one that is not over, or nothing.
  std::string unfinished() const { return open_.empty() ? "" : *open_.begin(); }

 private:
  Stage& stage_;
  const std::uint16_t port_;
  const bool is_at_edge_;
  std::vector<std::unique_ptr<Dialler>> requests_;
  std::multiset<std::string> open_;
};

}  // namespace braid::simulation
