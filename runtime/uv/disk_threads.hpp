// Braid, Apache-2.0.
//
// Every acknowledgement waits for a write or a sync. In libuv's pool those share threads with what clients make the
// broker compute (batches to inflate, handshakes, long JSON), so one client could hold up the answers of all. A loop
// has a few threads for nothing else. It hands the work out itself, so there is no lock, and no system calls for one.
#pragma once

#include <functional>
#include <memory>
#include <vector>

namespace braid {

class UvLoop;

class DiskThreads {
 public:
  explicit DiskThreads(UvLoop& loop);
  ~DiskThreads();

  /// As Loop::offload, which gets the work when all of them are busy. They are started as they are needed.
  void offload(std::function<void()> work, std::function<void()> done);
  /// Waits for what is under way; nobody is told of it.
  void join();

 private:
  struct Worker;
  Worker* find_idle();
  void complete(Worker*);

  UvLoop& loop_;
  std::vector<std::unique_ptr<Worker>> workers_;
  bool joined_ = false;
};

}  // namespace braid
