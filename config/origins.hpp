// Braid, Apache-2.0.
//
// Reads the setting `streams.cors_origins`.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>
#include <vector>

namespace braid {

/// Returns the origins in lower case, without the blanks around them.
inline std::vector<std::string> split_origins(std::string_view list) {
  std::vector<std::string> origins;
  for (std::size_t at = 0; (at = list.find_first_not_of(", ", at)) != std::string_view::npos;) {
    const std::size_t end = std::min(list.find_first_of(", ", at), list.size());
    for (char& c : origins.emplace_back(list.substr(at, end - at)))
      c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    at = end;
  }
  return origins;
}

}  // namespace braid
