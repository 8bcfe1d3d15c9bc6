// Braid, Apache-2.0.
//
// What the parts of a replica share, and what outlasts its starts.
#pragma once

#include "cluster/replica/last_pulse.hpp"
#include "cluster/replica/options.hpp"
#include "cluster/replica/requests.hpp"
#include "cluster/replica/worker.hpp"
#include "cluster/storage/replica_files.hpp"

namespace braid::cluster {

struct ReplicaContext {
  const ReplicaOptions options;
  std::shared_ptr<ReplicaFiles> files;  ///< touched in jobs only
  /// Two, so that no vote or entry waits for a command that takes SQLite seconds.
  Worker log_worker, catalog_worker;
  CatalogBackend::Publish publish{};
  Requests requests{};
  CatalogState published{};  ///< as the directories have it
  Identity own{};            ///< as the disk has it
  std::vector<Sighting> sightings{};
  std::optional<ReplicaId> late_witness{};  ///< who has told it that it is a copy, when a majority had taken it in
  LastPulses pulses{};
  std::set<NodeId> drained{};     ///< as the catalog's facts have it, which only the host reads
  std::set<NodeId> far_clocks{};  ///< over a day from the own, which is more than certificates allow
  /// Each peer's time of day as last heard, less the loop's monotonic time.
  std::map<NodeId, std::int64_t> clocks{};
  std::map<NodeId, std::string> diverged{};  ///< Peers that are refused because they have another history, and why.
  std::string missing_files{};               ///< for its status
};

}  // namespace braid::cluster
