// Braid, Apache-2.0.
//
// Ends a connection when its time is up, under a library that blocks on it. Their own timeouts do not: cpp-httplib's
// are for each read, so an answer that drips has no end, and libldap has none for the handshake of TLS.
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>

namespace braid::security {

class Cutoff {
 public:
  explicit Cutoff(std::int64_t after_ms) : after_ms_(after_ms) {}

  /// From now on, in the place of an earlier one. A socket that cannot be watched is ended at once.
  void watch(int socket) noexcept;
  /// Then the end of what was read is not that of the answer.
  bool has_cut() const { return has_cut_; }

 private:
  const std::int64_t after_ms_;
  std::atomic<bool> has_cut_ = false;
  std::jthread thread_;  ///< last, so that it ends first
};

}  // namespace braid::security
