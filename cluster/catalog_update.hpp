// Braid, Apache-2.0.
//
// What a node's loops are to know after commands were applied, here or anywhere in the cluster.
#pragma once

#include "persistence/catalog/results.hpp"
#include "persistence/catalog/state.hpp"

namespace braid {

struct CatalogUpdate {
  std::shared_ptr<const CatalogChange> change;
  CatalogState state;
  ClusterSettings settings;
  std::uint64_t used_bytes = 0;  ///< of the catalog's file; 0: not known
  bool is_replicated = false;
};

/// What a node starts from.
struct CatalogContents {
  CatalogChange whole{};
  CatalogState state{};
  std::vector<Definition> amqp{};
};

}  // namespace braid
