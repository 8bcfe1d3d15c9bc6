// Braid, Apache-2.0.
//
// A replica and the catalog's service in front of it, on one loop and without the rest of a node.
#pragma once

#include "cluster/catalog_service.hpp"
#include "cluster/replica/options.hpp"

namespace braid::cluster {

class CatalogReplica;

/// Answered when this node's directories have every change that anybody was told of before, on any node (read index).
struct SyncCatalog {};

/// timed_out, overloaded, shutting_down: nothing has happened or will. unknown_outcome: it may have, or may yet.
struct ReplicaAnswer {
  Errc error = Errc::none;
  std::string reason;
};

using ReplicaActor = Interface<Answers<SyncCatalog, ReplicaAnswer>, Answers<RemoveNode, ReplicaAnswer>>;

struct ReplicatedCatalog {
  CatalogActor catalog;  ///< `CloseCatalog` stops the replica too
  ReplicaActor replica;
  std::weak_ptr<CatalogReplica> carrier{};  ///< for who plays the node's lanes, on its loop
};

/// `directories`: one per loop, empty. They may be behind the cluster, and behind what they held before the node
/// started, until a `SyncCatalog` is answered.
ReplicatedCatalog spawn_replicated_catalog(Loop& loop, ReplicaOptions options, std::vector<DirectoryActor> directories,
                                           CatalogServiceOptions service_options = {});

}  // namespace braid::cluster

BRAID_MESSAGE(braid::cluster::SyncCatalog)
BRAID_MESSAGE(braid::cluster::RemoveNode)
BRAID_MESSAGE(braid::cluster::ReplicaAnswer)
