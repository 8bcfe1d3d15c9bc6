// Braid, Apache-2.0.
//
// How much of what a loop has synced stays in the system's page cache. Readers that keep up have the journal's tail
// cache, and a follower has no readers; yet under heavy writes new pages were up to half of all CPU time. Pages that
// are given back behind their sync serve the next write, and push nothing out that somebody does read.
//
// So a quiet loop leaves all there, and a busy one does while its files are being read.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace braid {

class CacheAllowance {
 public:
  /// Files are judged in such steps: the system drops only whole folios, and none lies across a multiple of this.
  static constexpr std::uint64_t kStepBytes = 2 << 20;

  /// storage.page_cache_bytes_per_second
  explicit CacheAllowance(std::uint64_t bytes_per_second)
      : bytes_per_second_(static_cast<double>(bytes_per_second)), for_time_(bytes_per_second_ * kSavedSeconds) {}

  /// Whether so much may stay; then it is counted.
  bool take(std::uint64_t bytes, std::int64_t now_ms) {
    const double seconds = static_cast<double>(now_ms - std::exchange(counted_at_ms_, now_ms)) / 1000;
    for_time_ = std::min(for_time_ + bytes_per_second_ * seconds, bytes_per_second_ * kSavedSeconds);
    const std::uint64_t of_reads = std::min(bytes, for_reads_);
    const auto of_time = static_cast<double>(bytes - of_reads);
    if (of_time > for_time_) return false;
    for_reads_ -= of_reads;
    for_time_ -= of_time;
    return true;
  }
  void note_read(std::uint64_t bytes) { for_reads_ = std::min(for_reads_ + kPerByteRead * bytes, kMostForReads); }

 private:
  static constexpr double kSavedSeconds = 16;
  /// Logs lie among each other, so a reader of a few of them needs all pages.
  static constexpr std::uint64_t kPerByteRead = 16, kMostForReads = 1 << 30;

  const double bytes_per_second_;
  double for_time_;
  std::uint64_t for_reads_ = 0;
  std::int64_t counted_at_ms_ = 0;
};

}  // namespace braid
