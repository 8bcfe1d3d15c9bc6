// Braid, Apache-2.0.
//
// In libuv's pool work shares threads with what clients make the broker compute (batches to inflate, long JSON), so one
// client could hold up all. For what must not wait so, a loop has a few threads of its own. It hands the work out
// itself, so there is no lock, and no system calls for one.
#pragma once

#include <functional>
#include <memory>
#include <vector>

namespace braid {

class UvLoop;

class OwnThreads {
 public:
  OwnThreads(UvLoop& loop, std::size_t most);
  ~OwnThreads();

  /// As Loop::offload, which gets the work when all of them are busy. They are started as they are needed.
  void offload(std::function<void()> work, std::function<void()> done);
  bool has_idle() { return find_idle() != nullptr; }
  /// Waits for what is under way; nobody is told of it.
  void join();

 private:
  struct Worker;
  Worker* find_idle();
  void complete(Worker*);

  UvLoop& loop_;
  const std::size_t most_;
  std::vector<std::unique_ptr<Worker>> workers_;
  bool joined_ = false;
};

}  // namespace braid
