// Braid, Apache-2.0.
#pragma once

#include <algorithm>
#include <string_view>

namespace braid {

/// Whether `part` occurs in `name`, if ASCII letters of either case count as the same.
inline bool contains_ignoring_case(std::string_view name, std::string_view part) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
  const auto is_same = [lower](char a, char b) { return lower(a) == lower(b); };
  return part.empty() || std::search(name.begin(), name.end(), part.begin(), part.end(), is_same) != name.end();
}

}  // namespace braid
