// Braid, Apache-2.0.
//
// Writes objects anew: small ones as one large one, and packs without their dead sections. It takes turns with checks
// and restores, on their thread.
#pragma once

#include "actors/tier/archive.hpp"
#include "runtime/backoff.hpp"

namespace braid::tier {

class Packer {
 public:
  explicit Packer(Archive& archive) : archive_(archive) {}

  /// From any thread.
  void work_if_due(std::int64_t now_ms);

 private:
  void work();

  Archive& archive_;
  std::mutex mutex_;
  bool is_working_ = false;
  std::int64_t not_before_ms_ = 0, next_look_ms_ = 0;
  Backoff backoff_{{.first_ms = 100, .longest_ms = 30000}};
};

}  // namespace braid::tier
