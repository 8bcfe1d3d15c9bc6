// Braid, Apache-2.0.
//
// What the archive needs beyond the node's loops: threads that may block, object stores and local files. A simulation
// supplies its own (actors/simulation/tier_environment.hpp).
#pragma once

#include "objects/store.hpp"

namespace braid::tier {

/// It behaves like `WaitingThreads`.
class ThreadPool {
 public:
  virtual ~ThreadPool() = default;
  virtual void run(std::function<void()> work) = 0;
};

class Environment {
 public:
  using Begin = std::function<void(std::function<void()> done)>;

  virtual std::unique_ptr<ThreadPool> make_pool(std::size_t most_threads) = 0;
  virtual std::unique_ptr<objects::Store> open_store(const StoreSetting& setting, objects::Patience patience) = 0;
  /// Calls `begin`, and blocks a pool's thread until any thread calls `done`. Returns false if `stopping` comes first.
  virtual bool wait_for(const Begin& begin, const std::atomic<bool>& stopping) = 0;
  /// Whether `storage.path` is a directory of the real file system. Otherwise nothing may be read or written there.
  virtual bool has_files() const = 0;

 protected:
  ~Environment() = default;
};

Environment& real_environment();

}  // namespace braid::tier
