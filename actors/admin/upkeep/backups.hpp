// Braid, Apache-2.0.
//
// The data directory as it is at one moment, held while a backup reads it. That moment is what a `kill -9` would have
// left, which every start recovers from; so catalog, topics, queues, sessions and offsets agree with each other, and
// all that was acknowledged before it is there.
//
// While no loop turns, the files of the journals are opened and measured. They only grow, and an open file outlives its
// removal, so that is all that the loops wait for. The catalog's files change in place: they are read into memory
// before and behind that pause, until both readings are the same.
//
// A cluster pauses the journals' writes instead, on all nodes at once (cluster_backup.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/ids.hpp"
#include "model/result.hpp"

namespace braid {

class Loop;
class WritePause;

/// A cluster's backup has this file, which names the leader of each shard, and each leader's journals in its own
/// folder.
inline constexpr std::string_view kShardLeadersFile = "shard-leaders.json";
inline std::string backup_folder_of(NodeId node) {
  return "nodes/" + std::to_string(node.value) + "/";
}

class HeldFiles {
 public:
  static constexpr std::uint64_t kBlockBytes = 4u << 20;

  struct File {
    std::uint64_t bytes = 0;
    std::int64_t changed_ns = 0;            ///< since 1970; 0 for one that changes in place
    std::shared_ptr<const int> descriptor;  ///< of a journal's file
    std::string content;                    ///< of the others
    std::optional<NodeId> holder = {};      ///< It is set if the file has to be read from that other node.

    bool has_block(std::uint64_t index) const { return index < (bytes + kBlockBytes - 1) / kBlockBytes; }
  };
  /// Blocks; the error is a sentence. `index` is one that the file has. The result is empty if its hash is `unless`.
  static Result<std::string, std::string> read_block(const File& file, std::uint64_t index, const std::string& unless);

  std::string id;
  std::map<std::string, File> files;  ///< by their paths within the directory
};

using HeldFileMap = std::map<std::string, HeldFiles::File>;

/// One for the node; any thread may use it.
class Backups {
 public:
  Backups(std::string directory, std::vector<Loop*> loops)
      : directory_(std::move(directory)), loops_(std::move(loops)) {}

  /// In place of those that were held. Blocks, and not on a loop; the error is a sentence.
  Result<std::shared_ptr<const HeldFiles>, std::string> hold();
  /// Does the same for this node's part of a cluster's backup, and ends the pause.
  Result<std::shared_ptr<const HeldFiles>, std::string> hold_paused_journals(WritePause& pause, NodeId own);
  /// Returns the catalog's files as they were at one moment. It blocks.
  Result<HeldFileMap, std::string> read_steady_catalog() const;
  /// Holds these files, and returns those that were held, as `release` does.
  std::shared_ptr<const HeldFiles> replace(std::shared_ptr<const HeldFiles> files);

  /// Ends the pause of any other backup.
  std::shared_ptr<WritePause> begin_pause(const std::string& id);
  /// Returns null if the last pause was for another backup.
  std::shared_ptr<WritePause> find_pause(const std::string& id) const;
  /// Returns nothing if that backup is not held. It does not count as a use.
  std::optional<std::set<NodeId>> find_other_holders(const std::string& id) const;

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
  std::shared_ptr<WritePause> pause_;
  std::uint64_t uses_ = 0;
};

/// SHA-256, in hexadecimal.
std::string block_hash(std::string_view bytes);

}  // namespace braid
