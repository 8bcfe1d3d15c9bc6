// Braid, Apache-2.0.
//
// Every node has the same settings but its id, so it has to find out which of the seeds it is.
#pragma once

#include "cluster/replica/options.hpp"
#include "config/settings.hpp"
#include "runtime/this_machine.hpp"

namespace braid::member {

/// Its address is the first of: `cluster.advertised`; its pod's name under `cluster.service`; the one seed that is this
/// machine and has its port; `known`; what it is bound to; where the seeds see it come from. `known`: the "host:port"
/// that its data directory or an operator says, or empty. Blocks. The error is a sentence.
Result<cluster::ReplicaOptions, std::string> find_place(const Settings& settings, const std::string& known,
                                                        const ThisMachine& machine = {});

}  // namespace braid::member
