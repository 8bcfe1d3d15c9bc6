// Braid, Apache-2.0.
//
// A megabyte takes a socket half a millisecond, which everybody else on the loop would wait. For a stream that gives
// way (Stream::give_way) a thread of low priority does that, in steps. It never waits for a peer, so a loop needs one
// only.
#pragma once

#include <functional>
#include <optional>
#include <span>

#include "model/bytes.hpp"
#include "runtime/waiting_threads.hpp"

namespace braid {

class UvLoop;

class SideWriter {
 public:
  explicit SideWriter(UvLoop& loop) : loop_(loop) {}

  /// Sends as much as the socket takes without waiting; `done` is told on the loop how many bytes that were. An error
  /// is left for the next write to find. The socket may be closed meanwhile. False: nothing happens, for want of a
  /// descriptor or a thread.
  bool write(int socket, std::span<const Bytes> chunks, std::function<void(std::size_t)> done);
  /// Waits for the write that has begun, and drops the others.
  void join() { thread_.reset(); }

 private:
  bool has_thread();

  UvLoop& loop_;
  bool is_started_ = false;
  std::optional<WaitingThreads> thread_{std::in_place, 1};
};

}  // namespace braid
