// Braid, Apache-2.0.
//
// The data directory as it is at one moment, held while a backup reads it. That moment is what a `kill -9` would have
// left, which every start recovers from; so catalog, topics, queues, sessions and offsets agree with each other, and
// all that was acknowledged before it is there.
//
// While no loop turns, the files of the journals are opened and measured. They only grow, and an open file outlives its
// removal, so that is all that the loops wait for. The catalog's files change in place: they are read into memory
// before and behind that pause, until both readings are the same.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "model/result.hpp"

namespace braid {

class Loop;

class HeldFiles {
 public:
  static constexpr std::uint64_t kBlockBytes = 4u << 20;

  struct File {
    std::uint64_t bytes = 0;
    std::int64_t changed_ns = 0;            ///< since 1970; 0 for one that changes in place
    std::shared_ptr<const int> descriptor;  ///< of a journal's file
    std::string content;                    ///< of the others
  };
  /// Blocks; the error is a sentence. `index` is one that the file has.
  static Result<std::string, std::string> read_block(const File& file, std::uint64_t index);

  std::string id;
  std::map<std::string, File> files;  ///< by their paths within the directory
};

/// One for the node; any thread may use it.
class Backups {
 public:
  Backups(std::string directory, std::vector<Loop*> loops)
      : directory_(std::move(directory)), loops_(std::move(loops)) {}

  /// In place of those that were held. Blocks, and not on a loop; the error is a sentence.
  Result<std::shared_ptr<const HeldFiles>, std::string> hold();
  /// Null when they are not held any more. Counts as a use.
  std::shared_ptr<const HeldFiles> find(const std::string& id);
  /// They are the caller's, who lets them fall where closing files may take long.
  std::shared_ptr<const HeldFiles> release(const std::string& id);
  std::uint64_t uses() const;

 private:
  const std::string directory_;
  const std::vector<Loop*> loops_;
  std::mutex holding_;
  mutable std::mutex mutex_;
  std::shared_ptr<const HeldFiles> held_;
  std::uint64_t uses_ = 0;
};

/// SHA-256, in hexadecimal.
std::string block_hash(std::string_view bytes);

}  // namespace braid
