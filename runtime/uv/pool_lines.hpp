// Braid, Apache-2.0.
//
// libuv's pool has one line for the whole process. One request can have a thousand batches inflated there, and the
// catalog's log that stood behind them would look like a disk that hangs. So of each kind of work a loop has only a few
// jobs in the pool, and the rest waits here. A kind is a type of function, which is mostly a place in the source.
//
// Those few may still take every thread for seconds. Then the first jobs of any other kind get spare threads.
#pragma once

#include <uv.h>

#include <functional>
#include <list>
#include <typeindex>
#include <unordered_map>

#include "runtime/uv/own_threads.hpp"

namespace braid {

class UvLoop;

class PoolLines {
 public:
  explicit PoolLines(UvLoop& loop);

  /// As Loop::offload. Jobs of a kind begin in their order, and all run before the loop's thread ends.
  void offload(std::function<void()> work, std::function<void()> done);
  /// When the pool has done its part: waits for the spare threads.
  void join();

 private:
  struct Line;
  struct Job {
    PoolLines& lines;
    Line& line;
    std::function<void()> work, done;
    uv_work_t uv{};
    void run() const;
  };
  struct Line {
    std::list<Job> waiting, begun;
  };
  void begin_next(Line& line);
  bool give_to_spare(Job& job);
  void give_to_pool(Job& job);
  void finish(Job& job);

  UvLoop& loop_;
  std::unordered_map<std::type_index, Line> lines_;
  OwnThreads spares_;
};

}  // namespace braid
