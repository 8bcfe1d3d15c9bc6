// Braid, Apache-2.0.
//
// A LIST among Kafka's settings is one text: items between commas, blanks around them without meaning.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace braid {

std::string_view without_blanks_around(std::string_view text);

/// Without empty items.
std::vector<std::string> split_config_list(std::string_view text);
std::string join_config_list(const std::vector<std::string>& items);
/// By its name, or by `*`.
bool is_listed(std::string_view list, std::string_view name);

}  // namespace braid
