// Braid, Apache-2.0.
//
// Lines for a pipe or a socket whose reader may stop, as a container's log driver does without its
// collector. That happens to all nodes at once, so it has to cost lines and not the cluster. They are written by who
// logs them all the same: a thread in between would lose the last ones before a crash.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace braid::log {

/// For one thread at a time.
class LineOutput {
 public:
  explicit LineOutput(int descriptor) : descriptor_(descriptor) {}

  /// False: it is left out. A line that is begun is finished before any other. A slow reader is waited for a fifth of
  /// each second, one that has stopped only once.
  bool write(std::string_view line);

 private:
  /// Returns what the reader has not taken.
  std::string_view write_some(std::string_view text);
  bool wait_for_room();

  const int descriptor_;
  std::string unfinished_;
  std::int64_t patience_us_ = 0, patient_again_at_us_ = 0;
  bool is_stuck_ = false;  ///< it has taken nothing since it was waited for in vain
};

}  // namespace braid::log
