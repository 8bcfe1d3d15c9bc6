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

/// The owner that declares a resource, by the resource's id.
using Declarers = std::map<std::string, std::string>;

enum class Pruning { off, keep_messages, delete_messages };

/// What one run may destroy.
struct Scope {
  Owned owned = {};
  Declarers others = {};  ///< What other owners declare is never pruned.
  Pruning pruning = Pruning::off;
  bool may_delete_by_change = false;  ///< Otherwise a creation or update that can delete messages is a problem.
  std::string_view option = {};       ///< How the user allows that, for the problem's text.
};

struct Plan {
  std::vector<Change> changes;  ///< In the order in which they are made.
  std::size_t unchanged = 0;
  std::vector<std::string> vanished;  ///< Owned resources that are neither declared nor on the broker.
  std::vector<Problem> problems;      ///< A plan with problems must not be carried out.
};

Plan make_plan(Target& target, const std::vector<Resource>& wanted, const Scope& scope);

/// Marks each change that has been made as done. The first one that the broker rejects ends the run with a Failure.
void carry_out(Target& target, Plan& plan);

}  // namespace braid::cli::declarative
