// Braid, Apache-2.0.
#include "apps/braid/rebuild/progress.hpp"

#include <unistd.h>

#include <algorithm>

namespace braid::cli {

Progress::Progress(Call& call, std::string activity, std::uint64_t total_bytes)
    : call_(call),
      activity_(std::move(activity)),
      is_requested_(call.has("progress")),
      is_shown_(is_requested_ || ::isatty(STDERR_FILENO) != 0),
      total_bytes_(std::max<std::uint64_t>(total_bytes, 1)) {}

void Progress::add(std::uint64_t bytes) {
  constexpr std::int64_t kIntervalUs = 2'000'000;
  done_bytes_ = std::min(done_bytes_ + bytes, total_bytes_ - 1);
  const bool has_passed_tenth = is_requested_ && 10 * done_bytes_ / total_bytes_ > printed_percent_ / 10;
  if (has_passed_tenth || (is_shown_ && monotonic_us() - printed_at_us_ >= kIntervalUs)) print();
}

void Progress::finish() {
  done_bytes_ = total_bytes_;
  if (is_requested_) print();
}

void Progress::print() {
  printed_percent_ = 100 * done_bytes_ / total_bytes_;
  printed_at_us_ = monotonic_us();
  call_.err << activity_ << ": " << rounded_size(static_cast<std::int64_t>(done_bytes_)) << " of "
            << rounded_size(static_cast<std::int64_t>(total_bytes_)) << " (" << printed_percent_ << "%)\n"
            << std::flush;
}

}  // namespace braid::cli
