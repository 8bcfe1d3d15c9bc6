// Braid, Apache-2.0.
//
// SQLite's file layer (VFS) over `Disk`, so that a simulated node's catalog fails and crashes with its other files.
// It is as much as the catalog needs: one connection to a file, so no locks and no shared memory, and no temporary
// files. Whoever uses it on real files locks their directory.
#pragma once

#include <memory>
#include <string>

#include "persistence/disk.hpp"

struct sqlite3_vfs;

namespace braid {

class DiskVfs {
 public:
  /// Outlives the databases that are opened through it. Only the disk's blocking calls are used.
  explicit DiskVfs(Disk& disk);
  DiskVfs(const DiskVfs&) = delete;
  DiskVfs& operator=(const DiskVfs&) = delete;
  ~DiskVfs();

  /// For `CatalogOptions::vfs`.
  const char* name() const { return name_.c_str(); }

 private:
  std::string name_;
  std::unique_ptr<sqlite3_vfs> vfs_;
};

}  // namespace braid
