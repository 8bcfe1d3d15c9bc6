// Braid, Apache-2.0.
//
// The catalog's service in front of any backend. Apart from catalog_service.hpp, which all who ask the catalog include.
#pragma once

#include "cluster/catalog_backend.hpp"
#include "cluster/catalog_service.hpp"
#include "cluster/directory.hpp"

namespace braid {

/// The backend of a node alone. With `tell_trouble` it looks after its files between changes too, and tells, on any
/// thread, why the next start would fail: a sentence, or none.
std::shared_ptr<CatalogBackend> open_local_catalog(Loop& loop, std::unique_ptr<CatalogStore> store,
                                                   std::function<void(std::string)> tell_trouble = {});

/// `topics` is the directory of that loop; without it a change is not held against what a topic has been.
CatalogActor spawn_catalog_door(Loop& loop, std::shared_ptr<CatalogBackend> backend,
                                std::vector<DirectoryActor> directories, CatalogServiceOptions options,
                                const Directory* topics = nullptr);

}  // namespace braid
