// Braid, Apache-2.0.
//
// A data directory that a restore or a recovery fills. No broker starts from it before it is finished, and a command
// that was interrupted can be run again.
#pragma once

#include "apps/braid/call.hpp"
#include "apps/braid/rebuild/stored_node.hpp"
#include "config/settings.hpp"

namespace braid::cli {

/// Fails if another process uses the directory.
std::shared_ptr<void> lock_or_fail(const std::string& directory);
/// Returns its entries, except the one that every new file system has.
std::vector<std::string> content_of(const std::string& directory);

class NewDataDirectory {
 public:
  /// Takes `storage.path`, which has to be empty or unfinished, and apart from the directories that are read.
  NewDataDirectory(const Settings& settings, const std::vector<std::string>& sources);

  const std::string& path() const { return settings_.storage.path; }
  /// Writes journals that have these replicas, each of another shard. It warns of records that cannot be read.
  void write_journals(Call& call, const std::string& cluster_id, const std::vector<const StoredReplica*>& replicas);
  /// Turns the catalog's files into those of a single node. Returns whether they were a cluster's.
  bool make_standalone();
  void finish() const;

 private:
  std::string unfinished_mark() const;

  const Settings& settings_;
  std::shared_ptr<void> lock_;
};

}  // namespace braid::cli
