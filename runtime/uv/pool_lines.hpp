// Braid, Apache-2.0.
//
// libuv's pool has one line for the whole process. One request can have a thousand batches inflated there, and the
// catalog's log that stood behind them would look like a disk that hangs. So of each kind of work a loop has only a few
// jobs in the pool, and the rest waits here. A kind is a type of function, which is mostly a place in the source.
#pragma once

#include <uv.h>

#include <functional>
#include <list>
#include <typeindex>
#include <unordered_map>

namespace braid {

class UvLoop;

class PoolLines {
 public:
  explicit PoolLines(UvLoop& loop) : loop_(loop) {}

  /// As Loop::offload. Jobs of a kind begin in their order, and all run before the loop's thread ends.
  void offload(std::function<void()> work, std::function<void()> done);

 private:
  struct Line;
  struct Job {
    PoolLines& lines;
    Line& line;
    std::function<void()> work, done;
    uv_work_t uv{};
  };
  struct Line {
    std::list<Job> waiting, in_pool;
  };
  void begin_next(Line& line);
  void finish(Job& job);

  UvLoop& loop_;
  std::unordered_map<std::type_index, Line> lines_;
};

}  // namespace braid
