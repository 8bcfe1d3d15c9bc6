// Braid, Apache-2.0.
//
// What is wrong with a text of the language, or with what it met, and where in that text.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace braid::rules {

struct Place {
  std::uint32_t offset = 0, length = 0;  ///< bytes
};

struct Problem {
  std::string text;  ///< part of a sentence: "expected ')'"
  Place place = {};
  bool is_over_budget = false;  ///< with a greater Budget it might have worked
};

struct Position {
  std::size_t line = 1, column = 1;  ///< columns count characters
};
Position position_of(Place place, std::string_view source);

/// "line 1, column 9: expected ')'"
std::string describe(const Problem& problem, std::string_view source);
/// Two lines: that of the source, and ^^^ below the place.
std::string point_at(Place place, std::string_view source);

}  // namespace braid::rules
