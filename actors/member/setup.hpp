// Braid, Apache-2.0.
//
// Some settings cannot be the cluster's, since they hold from a start on or go by the machine, and yet decide what
// becomes of messages while a node leads. Nodes tell each other of these, so that a difference shows before a failover.
// It is no problem that makes a cluster unhealthy: each change of such a setting passes through it.
#pragma once

#include "cluster/facts.hpp"
#include "cluster/nodes/roster.hpp"

namespace braid::member {

/// No secret goes into it. Empty without the role journal. Blocks: it looks into stores that are directories.
cluster::Setup setup_of(const Settings& settings, std::uint64_t memory_budget_bytes);

/// A sentence for each setting; and for each advertised address in which nodes should differ, and do not.
std::vector<std::string> differences(const std::vector<cluster::Borrower>& words,
                                     const std::vector<cluster::KafkaEndpoints>& brokers,
                                     const cluster::Roster& roster);

std::set<std::string> differing_settings(const std::vector<cluster::Borrower>& words, const cluster::Roster& roster);

}  // namespace braid::member
