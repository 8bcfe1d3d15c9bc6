// Braid, Apache-2.0.
//
// The changes that bring a broker to a declared state. Making a plan changes nothing and finds all problems, so an
// invalid file has no effect. Every change can be repeated, so an interrupted run is completed by the next one.
#pragma once

#include "apps/braid/declarative/resource.hpp"

namespace braid::cli::declarative {

/// The ids of the resources that may be pruned. The value is the broker's own id of the resource, if that is known: a
/// topic that somebody else has created under the same name is not pruned.
using Owned = std::map<std::string, std::string>;

enum class Pruning { off, keep_messages, delete_messages };

struct Plan {
  std::vector<Change> changes;  ///< In the order in which they are made.
  std::size_t unchanged = 0;
  std::vector<std::string> vanished;  ///< Owned resources that are neither declared nor on the broker.
  std::vector<Problem> problems;      ///< A plan with problems must not be carried out.
};

Plan make_plan(Target& target, const std::vector<Resource>& wanted, const Owned& owned, Pruning pruning);

/// Marks each change that has been made as done. The first one that the broker rejects ends the run with a Failure.
void carry_out(Target& target, Plan& plan);

}  // namespace braid::cli::declarative
