// Braid, Apache-2.0.
#include "runtime/line_output.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>

namespace braid::log {
namespace {

/// Less than it takes other nodes to miss this one.
constexpr std::int64_t kPatienceUs = 200'000, kPatientAgainAfterUs = 1'000'000;

std::int64_t steady_us() {
  using namespace std::chrono;
  return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

}  // namespace

bool LineOutput::write(std::string_view line) {
  unfinished_.erase(0, unfinished_.size() - write_some(unfinished_).size());
  if (!unfinished_.empty()) return false;
  const std::string_view rest = write_some(line);
  if (rest.size() == line.size()) return false;
  unfinished_ = rest;
  return true;
}

/// O_NONBLOCK would hold for all processes that share the descriptor. A pipe that has any room has that of PIPE_BUF.
std::string_view LineOutput::write_some(std::string_view text) {
  while (!text.empty() && wait_for_room()) {
    const ssize_t written = ::write(descriptor_, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) break;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return text;
}

bool LineOutput::wait_for_room() {
  const std::int64_t began_us = steady_us();
  if (began_us >= patient_again_at_us_) {
    patience_us_ = kPatienceUs;
    patient_again_at_us_ = began_us + kPatientAgainAfterUs;
  }
  ::pollfd output{descriptor_, POLLOUT, 0};
  const int ready = ::poll(&output, 1, is_stuck_ ? 0 : static_cast<int>(patience_us_ / 1000));
  patience_us_ -= std::min(patience_us_, steady_us() - began_us);
  if (ready < 0 && errno == EINTR) return wait_for_room();
  is_stuck_ = ready != 1;
  return !is_stuck_;
}

}  // namespace braid::log
