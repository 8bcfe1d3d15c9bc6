// Braid, Apache-2.0.
//
// Each survey reads the figures of all topics, queues, groups or connectors of the cluster, a thousand at a time, and
// offers them to a ranking. A survey that fails ends its call, and never calls `done`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "actors/admin/call/call.hpp"
#include "actors/admin/history/ranking.hpp"

namespace braid::history {

struct Surveyed {
  std::uint64_t backlog = 0;  ///< This is the lag of all groups, or the depth of all queues.
  std::uint64_t effort = 0;   ///< This counts the logs that were measured, or work of about that size.
};
using SurveyDone = std::function<void(const Surveyed&)>;

/// `scope` is neither `cluster` nor `nodes`.
void survey(Scope scope, AdminCall& call, const std::shared_ptr<Ranking>& ranking, const SurveyDone& done);

}  // namespace braid::history
