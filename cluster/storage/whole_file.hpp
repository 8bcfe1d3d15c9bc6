// Braid, Apache-2.0.
//
// A file that is read in one piece and replaced in one step. Blocking, like everything in this folder.
#pragma once

#include <optional>

#include "persistence/disk.hpp"

namespace braid::cluster {

inline Unexpected<IoError> storage_error(std::string what) {
  return {{IoErrc::failed, 0, std::move(what)}};
}

struct WholeFile {
  Disk& disk;
  std::string directory, name;

  std::string path() const { return directory + "/" + name; }
  IoResult<bool> exists() const;
  /// Empty if there is none.
  IoResult<Bytes> read() const;
  /// Durably; a crash leaves the old content or the new.
  IoResult<std::shared_ptr<File>> replace(const std::vector<Bytes>& chunks) const;
  /// Durably, if it is there.
  Outcome<IoError> remove() const;
};

Outcome<IoError> write_and_sync(File& file, std::uint64_t position, const Bytes& bytes);

}  // namespace braid::cluster
