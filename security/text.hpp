// Braid, Apache-2.0.
//
// Taking apart what has separators.
#pragma once

#include <algorithm>
#include <string_view>

namespace braid::security {

/// Takes what stands before the first `separator` off the front of `text`, and the separator; all of it without one.
inline std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

}  // namespace braid::security
