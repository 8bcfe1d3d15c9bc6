// Braid, Apache-2.0.
#include "config/config_list.hpp"

#include <algorithm>

namespace braid {

std::string_view without_blanks_around(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n\f\v";
  const std::size_t first = text.find_first_not_of(blanks);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(blanks) - first + 1);
}

std::vector<std::string> split_config_list(std::string_view text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find(','));
    text.remove_prefix(std::min(item.size() + 1, text.size()));
    if (const auto bare = without_blanks_around(item); !bare.empty()) items.emplace_back(bare);
  }
  return items;
}

std::string join_config_list(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ",") + item;
  return text;
}

bool is_listed(std::string_view list, std::string_view name) {
  return std::ranges::any_of(split_config_list(list), [&](const std::string& it) { return it == name || it == "*"; });
}

}  // namespace braid
