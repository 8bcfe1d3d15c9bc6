// Braid, Apache-2.0.
//
// Collects the steps of messages on all loops of a node (core/spans.hpp), for a live trace. No loop waits for the
// reader: what it does not fetch in time is left out and counted.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/admin/call/all_nodes.hpp"

namespace braid::calls {

/// The first call with an id begins a watch. It ends when no further call comes for some seconds.
struct FetchSteps {
  std::uint64_t watch = 0;
  std::string filter, client_id;
};
struct StepsFetched {
  std::vector<std::pair<std::int64_t, std::string>> steps = {};  ///< The time in microseconds, and the JSON.
  std::uint64_t left_out = 0;
};
template <>
struct CallOf<FetchSteps> : CallTraits<Kind::fetch_steps, StepsFetched> {};

}  // namespace braid::calls

namespace braid {

/// It watches from its first fetch until it is destroyed.
class StepWatch {
 public:
  explicit StepWatch(const calls::FetchSteps& request);
  void fetch(AdminAgent& agent, const TakeReply<calls::FetchSteps>& done);

 private:
  class Steps;
  std::shared_ptr<Steps> steps_;
  std::shared_ptr<const void> watchers_;
};

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_step_watches(const std::vector<Services*>& all, Services& services);

}  // namespace braid
