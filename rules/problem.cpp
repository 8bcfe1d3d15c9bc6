// Braid, Apache-2.0.
#include "rules/problem.hpp"

#include <algorithm>

namespace braid::rules {

namespace {

std::size_t characters_in(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char c) { return (c & 0xc0) != 0x80; }));
}

}  // namespace

Position position_of(Place place, std::string_view source) {
  const std::string_view before = source.substr(0, place.offset);
  return {1 + static_cast<std::size_t>(std::count(before.begin(), before.end(), '\n')),
          1 + characters_in(before.substr(before.rfind('\n') + 1))};
}

std::string describe(const Problem& problem, std::string_view source) {
  const Position at = position_of(problem.place, source);
  return "line " + std::to_string(at.line) + ", column " + std::to_string(at.column) + ": " + problem.text;
}

std::string point_at(Place place, std::string_view source) {
  const std::size_t offset = std::min<std::size_t>(place.offset, source.size());
  const std::size_t begin = source.substr(0, offset).rfind('\n') + 1;
  const std::size_t end = std::min(source.find('\n', offset), source.size());
  std::string lines(source.substr(begin, end - begin));
  std::replace(lines.begin(), lines.end(), '\t', ' ');
  const std::size_t marks = characters_in(source.substr(offset, std::min<std::size_t>(place.length, end - offset)));
  return lines.append("\n")
      .append(characters_in(source.substr(begin, offset - begin)), ' ')
      .append(std::max<std::size_t>(marks, 1), '^');
}

}  // namespace braid::rules
