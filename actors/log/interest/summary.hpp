// Braid, Apache-2.0.
//
// The durable summary of a shard's interest: nothing, some first levels, or everything.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace braid::interest {

class Summary {
 public:
  static constexpr std::size_t kMostFirstLevels = 64, kLongestLevelBytes = 255;

  /// Returns whether it has changed, and has to be committed before the subscription is confirmed.
  [[nodiscard]] bool widen(std::string_view filter);
  bool may_match(std::string_view first_level) const;

  friend bool operator==(const Summary&, const Summary&) = default;

 private:
  bool is_all_ = false;
  std::set<std::string, std::less<>> first_levels_;
};

}  // namespace braid::interest
