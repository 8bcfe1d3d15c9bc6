// Braid, Apache-2.0.
//
// Applies custom resources such as BraidTopic and BraidUser to their clusters, with the code of `braid apply`. What a
// resource manages on the broker is written to its `status.managed` before it is created, so that it can be cleaned up
// wherever the operator was killed.
#pragma once

#include <map>

#include "apps/braid/kubernetes/cluster_controller.hpp"

namespace braid::cli::kubernetes {

/// `clusters` has every cluster of the namespace that is not being deleted. A resource that is ready and has not
/// changed is compared with its broker only if `resyncs` is set.
void reconcile_resources(const Pass& pass, const std::map<std::string, ClusterAccess>& clusters, bool resyncs);

}  // namespace braid::cli::kubernetes
