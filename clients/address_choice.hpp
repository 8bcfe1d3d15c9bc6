// Braid, Apache-2.0.
//
// The choice among the addresses of another broker. One is used until it fails, and then the next.
#pragma once

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>

namespace braid::clients {

class AddressChoice {
 public:
  explicit AddressChoice(std::size_t count = 1) : count_(count) { assert(count != 0); }

  std::size_t index() const { return index_; }
  void turn() { index_ = (index_ + 1) % count_; }

  /// For a caller that blocks. It calls `attempt(index, patience_ms)` until one does not throw, and else throws the
  /// last error. Several addresses are first tried with little patience, so that a silent one costs little time.
  template <class Attempt>
  auto try_each(std::int64_t patience_ms, Attempt attempt) {
    constexpr std::int64_t kFirstPatienceMs = 2000;
    const std::size_t hasty = count_ > 1 ? count_ : 0;
    for (std::size_t tried = 0;; ++tried) try {
        return attempt(index_, tried < hasty ? std::min(patience_ms, kFirstPatienceMs) : patience_ms);
      } catch (...) {
        turn();
        if (tried + 1 == hasty + count_) throw;
      }
  }

 private:
  std::size_t count_, index_ = 0;
};

}  // namespace braid::clients
