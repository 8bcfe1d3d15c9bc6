// Braid, Apache-2.0.
//
// Whether `braid partition transfer` waits in vain. The balancer may move shard 0 on, or back, before the command has
// seen it at the node that it has asked for.
#pragma once

#include <cstdint>
#include <optional>

namespace braid::cli {

class AwaitedTransfer {
 public:
  AwaitedTransfer(std::int64_t wished, std::int64_t asked_at_us)
      : wished_(wished), forgotten_at_us_(asked_at_us + 15'000'000) {}

  /// Told each time who leads shard 0.
  bool is_overruled(std::int64_t leader, std::int64_t now_us) {
    if (!former_) former_ = leader;
    return leader != wished_ && (leader != *former_ || now_us >= forgotten_at_us_);
  }

 private:
  std::int64_t wished_, forgotten_at_us_;
  std::optional<std::int64_t> former_;
};

}  // namespace braid::cli
