// Braid, Apache-2.0.
//
// An Iceberg table, for the connector that writes to it. All calls block. After an exception other than Unreadable,
// the object may be out of date and must be destroyed.
//
// The newest data files are in one open manifest, which each commit rewrites. When that grows too long, parts of it
// become sealed manifests. One of those is rewritten only by a commit that removes one of its files.
#pragma once

#include <map>
#include <set>

#include "connect/iceberg/catalog.hpp"

namespace braid::connect::iceberg {

inline constexpr std::string_view kFilePrefix = "braid-";

class Table {
 public:
  /// Loads the table if it exists, and changes nothing.
  explicit Table(const Task& task);

  bool exists() const { return version_.metadata.get<Json::Object>() != nullptr; }
  /// The topics from which this connector, or an earlier one of its name, has written to it.
  std::set<std::string> written_topics() const;
  /// Creates the table with this schema, unless it exists. This must precede all calls below.
  void prepare(const Schema& schema, const Partitioning& partitioning);

  const Warehouse& warehouse() const { return warehouse_; }
  Catalog& catalog() const { return *catalog_; }
  const TableVersion& version() const { return version_; }
  std::string location() const { return version_.metadata.text("location"); }
  const SchemaRef& schema() const { return schema_; }
  const Partitioning& partitioning() const { return partitioning_; }
  std::int64_t sequence() const;
  /// Empty if the table does not have it.
  std::string property(std::string_view name) const;
  /// The data files in this connector's manifests, of which some lack their metrics. They last until the next commit.
  std::vector<const ManifestEntry*> own_files();
  /// Whether the connector created the table, and has all its files in its own manifests.
  bool is_all_own() const;
  /// False if something else, such as a tag in Nessie, may refer to files that the table no longer needs.
  bool collects_garbage() const;
  /// The positions by TOPIC/PARTITION: of the current snapshot, and the last that were committed. They differ after a
  /// rollback.
  std::string position(const std::string& place) const;
  std::string last_position(const std::string& place) const { return property(position_property(place)); }
  /// Gets new credentials from the catalog if those that it has vended will soon expire.
  void renew_access();
  /// Whether another writer has deleted rows by delete files.
  bool has_delete_files() const;
  /// A file of at least this size is not merged any more.
  std::int64_t large_file_bytes() const { return task_.options.number("files.bytes") / 2; }

  /// Stores a data file for the next commit.
  ManifestEntry store(DataFileWriter& writer, Partition partition) const;

  struct Commit {
    SchemaRef schema;
    std::vector<ManifestEntry> added = {};
    std::set<std::string> removed = {};                 ///< The paths of some of `own_files`.
    std::map<std::string, std::string> positions = {};  ///< Those that change.
  };
  /// Also expires old snapshots. It does nothing if nothing would change.
  void commit(Commit commit);

  /// The sequence number of the commit for which this connector wrote the file. Nothing for any other file.
  std::optional<std::int64_t> sequence_of_own_file(std::string_view name) const;
  /// Reads a file that the table's metadata refers to. Throws Unreadable if it is missing.
  Bytes read(const std::string& uri) const;

 private:
  void adopt(TableVersion version);
  void read_manifests();
  void read_positions();
  std::string position_property(const std::string& place) const;
  std::vector<ManifestEntry> read_live_entries(const Manifest& manifest) const;
  /// Returns the entries of the next snapshot's manifests, other than the sealed ones that stay.
  std::vector<ManifestEntry> reopen_manifests(const std::set<std::string>& removed);
  void seal_manifests(std::vector<ManifestEntry>& entries, const Json& schema, std::int64_t snapshot_id);
  Json schema_json(const Schema& schema, std::int64_t schema_id) const;
  const Json* current_snapshot() const;
  std::string new_file(std::string_view folder, std::string_view suffix) const;
  std::vector<std::int64_t> expired_snapshots() const;
  Json write_snapshot(Commit& commit, const Json& schema);
  Manifest store_manifest(std::span<const ManifestEntry> entries, const Json& schema, std::int64_t snapshot_id,
                          std::string_view suffix) const;

  const Task& task_;
  Warehouse warehouse_;
  const std::unique_ptr<Catalog> catalog_;
  TableVersion version_;
  std::string file_prefix_;  ///< It starts the name of each file that this connector writes for this table.
  SchemaRef schema_;
  Partitioning partitioning_;
  struct Sealed {
    Manifest manifest;
    bool is_own = false;
    std::optional<std::vector<ManifestEntry>> files = {};  ///< They are read when they are first needed.
  };
  std::vector<Sealed> sealed_;  ///< Those of other writers count as sealed.
  std::vector<ManifestEntry> open_files_;
  std::map<std::string, std::string> positions_;
};

}  // namespace braid::connect::iceberg
