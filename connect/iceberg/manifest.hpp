// Braid, Apache-2.0.
//
// Manifests and manifest lists of Iceberg's format 2, which are Avro container files. The readers also accept the files
// of other writers, and throw Unreadable.
#pragma once

#include <array>

#include "connect/iceberg/parquet.hpp"

namespace braid::connect::iceberg {

/// A table is unpartitioned, or partitioned by the hour or day of one timestamp column.
struct Partitioning {
  std::string transform;  ///< "hour", "day" or "none"
  std::int64_t spec_id = 0, source_id = 0, field_id = 1000;
  std::string name = {};

  bool is_none() const { return transform == "none"; }
  /// Hours or days since 1970.
  std::int32_t partition_of(std::int64_t time_us) const;
  /// The `fields` of a partition spec.
  Json fields_json() const;
};
using Partition = std::optional<std::int32_t>;

struct ManifestEntry {
  enum class Status : std::uint8_t { existing, added, deleted };
  Status status = Status::added;
  std::int64_t snapshot_id = 0, sequence = 0;
  std::string path = {};
  Partition partition = {};
  std::int64_t rows = 0, bytes = 0;
  std::vector<ColumnMetrics> metrics = {};
};

/// A manifest, as the manifest list describes it.
struct Manifest {
  struct PartitionSummary {
    bool has_null = false;
    std::optional<bool> has_nan = {};
    std::optional<std::string> lower = {}, upper = {};
  };
  std::string path;
  std::int64_t bytes = 0, spec_id = 0;
  bool has_deletes = false;  ///< It lists delete files, not data files.
  std::int64_t sequence = 0, min_sequence = 0, snapshot_id = 0;
  std::array<std::int64_t, 3> files = {}, rows = {};  ///< Added, existing and deleted.
  std::vector<PartitionSummary> partitions = {};
};

/// `schema` is the table's, as JSON. Fills the size, the counts and the bounds of `summary`.
Bytes write_manifest(std::span<const ManifestEntry> entries, const Json& schema, const Partitioning& partitioning,
                     Manifest& summary);
Bytes write_manifest_list(std::span<const Manifest> manifests);

std::vector<ManifestEntry> read_manifest(const Bytes& file);
/// The paths of the files that the manifest does not mark as deleted.
std::vector<std::string> read_live_paths(const Bytes& file);
std::vector<Manifest> read_manifest_list(const Bytes& file);

}  // namespace braid::connect::iceberg
