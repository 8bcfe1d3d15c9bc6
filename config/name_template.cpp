// Braid, Apache-2.0.
#include "config/name_template.hpp"

namespace braid {

std::optional<std::string> fill_template(std::string_view text, const TemplateValues& values) {
  constexpr std::string_view client_id = "${clientid}", user = "${username}";
  std::string filled;
  while (!text.empty()) {
    if (text.starts_with("${")) {
      const std::string_view value = text.starts_with(client_id) ? values.client_id
                                     : text.starts_with(user)    ? values.user
                                                                 : std::string_view();
      if (value.empty() || value.find_first_of("+#/") != std::string_view::npos) return std::nullopt;
      filled += value;
      text.remove_prefix(text.find('}') + 1);
    } else if (!values.groups.empty() && text.size() > 1 && text[0] == '$' && text[1] >= '1' && text[1] <= '9') {
      const auto group = static_cast<std::size_t>(text[1] - '1');
      if (group >= values.groups.size()) return std::nullopt;
      filled += values.groups[group];
      text.remove_prefix(2);
    } else {
      filled += text.front();
      text.remove_prefix(1);
    }
  }
  return filled;
}

}  // namespace braid
