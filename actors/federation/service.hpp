// Braid, Apache-2.0.
//
// The service that runs links, mirrors and bridges. It has shards with transactional state, as durable actors do, and
// creates them at the first use.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "actors/federation/job_table.hpp"

namespace braid::federation {

struct ServiceParts {
  std::map<JobKind, std::function<std::unique_ptr<JobManager>(JobTable&)>> managers;  ///< They are made at each shard.
  std::function<void(ext::Host&)> on_each_node;
};

/// The node runs the result together with its extensions. The settings must have been checked.
std::shared_ptr<Extension> make_service(const Settings& settings, ServiceParts parts);

}  // namespace braid::federation
