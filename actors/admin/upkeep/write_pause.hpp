// Braid, Apache-2.0.
//
// Pauses the writes of a node's journals for a backup of the cluster. The loops go on, so heartbeats, reads and the
// call that ends the pause are still handled.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace braid {

class Loop;
struct Services;

/// Any thread may use it.
class WritePause : public std::enable_shared_from_this<WritePause> {
 public:
  /// A pause ends by itself after this time. A leader whose disk is a second behind its followers would step down.
  static constexpr std::int64_t kLongestMs = 900;

  explicit WritePause(std::string backup) : backup_(std::move(backup)) {}
  const std::string& backup() const { return backup_; }

  /// Pauses the journals of one loop, unless the pause is over. It must be called on that loop.
  void include(Services& services);
  /// This is true before any journal writes again.
  bool is_over() const;
  void end();

 private:
  const std::string backup_;
  mutable std::mutex mutex_;
  bool is_over_ = false;
  std::vector<std::pair<Loop*, std::function<void()>>> resumptions_;
};

}  // namespace braid
