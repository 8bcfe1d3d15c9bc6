// Braid, Apache-2.0.
//
// A node's data directory before the node runs, and what an operator does to it while none does. Blocking; errors are
// sentences.
#pragma once

#include "actors/member/first_commands.hpp"
#include "cluster/storage/whole_file.hpp"
#include "persistence/catalog/store.hpp"

namespace braid {

class DataDirectory {
 public:
  /// It keeps the `lock` on it, if that could be had. `settings` outlive it.
  static Result<DataDirectory, std::string> open(Disk& disk, const Settings& settings,
                                                 const Result<std::shared_ptr<void>, std::string>& lock);

  /// Nothing: it is in no cluster. Else the node's address there, or empty if that cannot be read.
  const std::optional<std::string>& address() const { return address_; }
  /// Only of one that is in no cluster.
  Result<std::unique_ptr<CatalogStore>, std::string> open_catalog() const;

  /// A stopped node cannot change a cluster's catalog, so `braid user reset` leaves a note for its next start.
  Outcome<std::string> note_reset(Disk& disk, const member::Administrator& administrator) const;
  Result<std::optional<member::Administrator>, std::string> noted_reset(Disk& disk) const;
  void forget_reset(Disk& disk) const;

 private:
  explicit DataDirectory(const Settings& settings) : settings_(settings) {}
  cluster::WholeFile reset_file(Disk& disk) const { return {disk, settings_.storage.path, "administrator.reset"}; }

  const Settings& settings_;
  std::shared_ptr<void> lock_;
  std::optional<std::string> address_;
};

}  // namespace braid
