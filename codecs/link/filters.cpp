// Braid, Apache-2.0.
#include "codecs/link/filters.hpp"

#include "codecs/mqtt/topic.hpp"

namespace braid::links {

std::optional<std::string> intersect_filters(std::string_view a, std::string_view b) {
  // A wildcard in the first level matches no name that begins with '$'.
  if (a.starts_with('$') != b.starts_with('$')) return std::nullopt;
  std::string common;
  while (true) {
    const std::string_view of_a = mqtt::first_level(a), of_b = mqtt::first_level(b);
    if (of_a == "#") return common.append(b);
    if (of_b == "#") return common.append(a);
    if (of_a != of_b && of_a != "+" && of_b != "+") return std::nullopt;
    common.append(of_a == "+" ? of_b : of_a);
    a.remove_prefix(of_a.size());
    b.remove_prefix(of_b.size());
    if (a.empty() || b.empty()) {
      // The filter "x/#" also matches the name "x".
      const bool ends_alike = a == b || a == "/#" || b == "/#";
      return ends_alike && !common.empty() ? std::optional(common) : std::nullopt;
    }
    common += '/';
    a.remove_prefix(1);
    b.remove_prefix(1);
  }
}

}  // namespace braid::links
