// Braid, Apache-2.0.
#include "actors/streams/types.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "config/units.hpp"

namespace braid::streams {

std::string Position::text() const {
  return fmt::format("{:016}_{:016}", generation, offset);
}

std::optional<Position> Position::parse(std::string_view text) {
  constexpr std::size_t kDigits = 16;
  const auto digits = std::ranges::count_if(text, [](char c) { return c >= '0' && c <= '9'; });
  if (text.size() != 2 * kDigits + 1 || text[kDigits] != '_' || digits != 2 * kDigits) return std::nullopt;
  return Position{parse_integer(text.substr(0, kDigits)).value_or(0),
                  parse_integer(text.substr(kDigits + 1)).value_or(0)};
}

std::string media_type_of(std::string_view content_type) {
  std::string type;
  for (const char c : content_type.substr(0, content_type.find(';')))
    if (c != ' ' && c != '\t') type += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return type;
}

bool is_valid_text(std::string_view text) {
  return !text.empty() && text.size() <= kMaxTextBytes &&
         std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

}  // namespace braid::streams
