// Braid, Apache-2.0.
//
// What a peer makes us keep at its connection. A client that stops reading but sends its heartbeats looks well to every
// protocol, while answers and deliveries pile up behind it; so the connection itself notices that the peer takes
// nothing, and counts what waits against the node's memory. Both bodies of Stream have one.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "runtime/loop.hpp"
#include "runtime/memory_budget.hpp"
#include "runtime/stream.hpp"

namespace braid {

class Backlog {
 public:
  /// What a connection tells when it is asked.
  struct Connection {
    std::function<std::uint64_t()> taken_bytes;  ///< ever: grows when the peer takes something
    /// Of what is unsent the part that would be free if this connection ended: a message to a thousand connections lies
    /// in memory once.
    std::function<std::uint64_t()> own_bytes;
    std::function<void(CloseReason)> end;  ///< called at most once; may destroy the Backlog
  };
  Backlog(Loop& loop, MemoryBudget& budget, std::int64_t stalled_after_ms, Connection connection)
      : loop_(loop), stalled_after_ms_(stalled_after_ms), connection_(std::move(connection)), kept_(budget) {}
  ~Backlog() { loop_.cancel(timer_); }
  Backlog(const Backlog&) = delete;
  Backlog& operator=(const Backlog&) = delete;

  /// What there is after an attempt to send or a read.
  void update(std::size_t unsent_bytes, std::size_t received_bytes);

 private:
  void count();
  void watch();
  void give_way();
  /// And again until it has all for itself: when the others have taken theirs, or have ended, no less is left.
  void count_share(std::uint64_t own_bytes);
  void end(CloseReason::Kind kind);

  Loop& loop_;
  const std::int64_t stalled_after_ms_;
  const Connection connection_;
  KeptMemory kept_;
  TimerId timer_;  ///< runs while something waits
  std::uint64_t unsent_bytes_ = 0, received_bytes_ = 0;
  /// What `unsent_bytes_` counts for: all of it, unless memory was short and somebody looked closer. Then
  /// `written_bytes_` is what had been written ever.
  std::uint64_t own_bytes_ = 0, written_bytes_ = 0;
  std::shared_ptr<bool> counts_again_;  ///< null unless that is on its way
  std::uint64_t last_taken_ = 0;
  int quiet_looks_ = 0;  ///< that found no progress, one behind the other
};

}  // namespace braid
