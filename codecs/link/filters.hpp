// Braid, Apache-2.0.
//
// The MQTT filters that a link asks the other side for are the common part of a subscription and a link's pattern.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace braid::links {

/// Returns the filter that matches exactly the names which both valid filters match, or nothing if there is no such
/// name.
std::optional<std::string> intersect_filters(std::string_view a, std::string_view b);

}  // namespace braid::links
