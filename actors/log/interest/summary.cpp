// Braid, Apache-2.0.
#include "actors/log/interest/summary.hpp"

#include "codecs/mqtt/topic.hpp"

namespace braid::interest {

bool Summary::widen(std::string_view filter) {
  const std::string_view level = mqtt::first_level(filter);
  if (may_match(level)) return false;
  is_all_ = mqtt::has_wildcard(level) || first_levels_.size() == kMostFirstLevels || level.size() > kLongestLevelBytes;
  is_all_ ? first_levels_.clear() : void(first_levels_.emplace(level));
  return true;
}

bool Summary::may_match(std::string_view first_level) const {
  return is_all_ || first_levels_.contains(first_level);
}

}  // namespace braid::interest
