// Braid, Apache-2.0.
//
// A catalog knows a table's current metadata, and replaces it atomically. All calls block, and throw Unavailable.
#pragma once

#include "connect/iceberg/manifest.hpp"
#include "connect/iceberg/warehouse.hpp"

namespace braid::connect::iceberg {

struct TableVersion {
  std::string metadata_location;
  Json metadata;
};

/// Reads the property `gc.enabled` as Java does.
inline bool allows_garbage_collection(const Json& metadata) {
  const Json* const properties = metadata.find("properties");
  return !properties || !properties->find("gc.enabled") || is_same_name(properties->text("gc.enabled"), "true");
}

/// What one commit changes.
struct TableChange {
  std::optional<Json> schema = {};  ///< It becomes the current schema.
  std::int64_t last_column_id = 0;
  std::optional<Json> snapshot = {};  ///< It becomes the head of the main branch.
  Json::Object properties = {};
  std::vector<std::int64_t> expired_snapshots = {};
};

class Catalog {
 public:
  virtual ~Catalog() = default;

  /// Nothing if the table does not exist.
  virtual std::optional<TableVersion> load() = 0;
  /// Like `load`, with fewer requests where that is possible. A writer must not build on the result.
  virtual std::optional<TableVersion> load_for_reading() { return load(); }
  virtual TableVersion create(const Schema& schema, const Partitioning& partitioning) = 0;
  /// Completes what a previous writer left undone after it had committed `current`.
  virtual void recover(const TableVersion& /*current*/) {}
  /// Fails if someone else has committed since `base`. After any failure, the commit may have taken effect.
  virtual TableVersion commit(const TableVersion& base, const TableChange& change) = 0;
  /// Of the files in the table's metadata folder, the catalog's own that `current` no longer needs.
  virtual std::vector<std::string> obsolete_files(const TableVersion& /*current*/,
                                                  std::span<const std::string> /*names*/) const {
    return {};
  }
};

/// Keeps the versions as files in the table's folder. Creating the next file is the commit.
std::unique_ptr<Catalog> open_folder_catalog(const Warehouse& warehouse);
/// Deletes the files of that catalog, after which the table does not exist.
void drop_from_folder_catalog(const Warehouse& warehouse);
/// The Iceberg REST catalog at `catalog.url`.
std::unique_ptr<Catalog> open_rest_catalog(const Task& task, Warehouse& warehouse);

inline std::unique_ptr<Catalog> open_catalog(const Task& task, Warehouse& warehouse) {
  if (task.options.text("catalog.url").empty()) return open_folder_catalog(warehouse);
  return open_rest_catalog(task, warehouse);
}

}  // namespace braid::connect::iceberg
