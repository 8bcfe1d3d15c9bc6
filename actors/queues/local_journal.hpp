// Braid, Apache-2.0.
//
// The logs of a node's local queues. They end with the process, so nothing here is replicated, backed up or recovered.
// The journal is opened for the first such queue, and gets what does not fit into memory.
#pragma once

#include <memory>
#include <optional>

#include "actors/log/services.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid {

class LocalJournal {
 public:
  explicit LocalJournal(LogServices& services) : services_(services) {}

  /// Removes what an earlier start has left.
  void remove_files();
  /// Returns null if the disk refuses.
  ShardLog* open();
  /// Call it every second. Returns the memory that the journal takes.
  std::uint64_t maintain();
  void close();

 private:
  std::string directory() const { return services_.settings.storage.path + "/exclusive"; }

  LogServices& services_;
  std::unique_ptr<Journal> journal_;
  std::optional<ShardLog> logs_;
  std::int64_t checkpointed_at_ms_ = 0;
};

}  // namespace braid
