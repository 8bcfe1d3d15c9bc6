// Braid, Apache-2.0.
//
// Reports on standard error how far a long copy has come: on a terminal every two seconds, and with `--progress` also
// after each tenth. A scheduled job that does not ask for it stays silent.
#pragma once

#include "apps/braid/call.hpp"

namespace braid::cli {

class Progress {
 public:
  Progress(Call& call, std::string activity, std::uint64_t total_bytes);

  void add(std::uint64_t bytes);
  /// The total may have been an estimate.
  void finish();

 private:
  void print();

  Call& call_;
  const std::string activity_;
  const bool is_requested_, is_shown_;
  const std::uint64_t total_bytes_;
  std::uint64_t done_bytes_ = 0, printed_percent_ = 0;
  std::int64_t printed_at_us_ = monotonic_us();
};

}  // namespace braid::cli
