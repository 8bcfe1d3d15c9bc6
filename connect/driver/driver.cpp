// Braid, Apache-2.0.
#include "connect/driver/driver.hpp"

#include "config/units.hpp"
#include "connect/driver/inbox.hpp"

namespace braid::connect {

const std::string& Options::text(std::string_view name) const {
  const auto found = values_.find(name);
  if (found == values_.end()) throw std::logic_error("the schema has no option '" + std::string(name) + "'");
  return found->second;
}

std::int64_t Options::number(std::string_view name) const {
  const auto number = parse_integer(text(name));
  if (!number) throw std::logic_error("the option '" + std::string(name) + "' is not a number");
  return *number;
}

std::vector<std::pair<std::string, std::string>> Options::below(std::string_view prefix) const {
  const std::string start = std::string(prefix) + (prefix.ends_with('.') ? "" : ".");
  std::vector<std::pair<std::string, std::string>> found;
  for (auto each = values_.lower_bound(start); each != values_.end() && each->first.starts_with(start); ++each)
    found.emplace_back(each->first.substr(start.size()), each->second);
  return found;
}

bool is_connector_name(std::string_view name) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
  return !name.empty() && name.size() <= 64 && name.front() != '.' &&
         name.find_first_not_of(letters) == std::string_view::npos;
}

}  // namespace braid::connect
