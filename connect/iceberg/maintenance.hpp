// Braid, Apache-2.0.
//
// What keeps a table fast and small: merging its small files, removing old rows, and deleting the files that no
// snapshot needs.
#pragma once

#include <map>

#include "connect/iceberg/table.hpp"

namespace braid::connect::iceberg {

/// A row group is written when it takes this much memory.
inline constexpr std::size_t kRowGroupBytes = 16 << 20;

class Compactor {
 public:
  Compactor(const Task& task, Table& table) : task_(task), table_(table) {}

  /// Merges the files that are due, for a few seconds at most. A partition whose time is over, and which has had no
  /// write after the sequence number `quiet_since`, is merged into as few files as possible.
  void merge(std::int64_t quiet_since);
  /// Removes the partitions whose time has ended before `rows.keep`.
  void expire_rows();
  /// Whether all files can be rewritten with doubles for this column of longs, without changing a value.
  bool can_widen(std::int32_t field_id);
  /// Commits a schema in which doubles replace longs, together with all files in that form.
  void widen(const SchemaRef& schema);

 private:
  using Files = std::vector<const ManifestEntry*>;
  Files choose(Files small_files, bool is_finished) const;
  std::optional<ManifestEntry> rewrite(Files files, const Schema& schema);

  const Task& task_;
  Table& table_;
  std::set<std::string> unreadable_;
};

/// Deletes a file when no snapshot has needed it for `cleanup.delay`, so that a running query can finish. It touches
/// only files that this connector wrote, for a commit that can no longer succeed.
class Cleaner {
 public:
  Cleaner(const Task& task, const Table& table) : task_(task), table_(table) {}

  /// Returns at once if it has run within a quarter of `cleanup.delay`.
  void clean();

 private:
  std::vector<std::string> find_unneeded_files() const;

  const Task& task_;
  const Table& table_;
  std::map<std::string, std::int64_t> unneeded_since_ms_;
  std::optional<std::int64_t> last_run_ms_;
};

}  // namespace braid::connect::iceberg
