// Braid, Apache-2.0.
//
// The topic names of Sparkplug 3.0, as far as a Sparkplug-aware server needs them (chapter 10.1.4).
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace braid::mqtt {

inline constexpr std::string_view kSparkplugNamespace = "spBv1.0/";

/// Where the server retains the message, if `name` is spBv1.0/GROUP/NBIRTH/NODE or spBv1.0/GROUP/DBIRTH/NODE/DEVICE.
inline std::optional<std::string> sparkplug_certificate_name(std::string_view name) {
  if (!name.starts_with(kSparkplugNamespace) || name.ends_with('/') || name.find("//") != std::string_view::npos)
    return std::nullopt;
  const std::size_t end_of_group = name.find('/', kSparkplugNamespace.size());
  const std::string_view rest = name.substr(std::min(end_of_group, name.size()));
  const auto levels = std::ranges::count(rest, '/');
  if (!(rest.starts_with("/NBIRTH/") && levels == 2) && !(rest.starts_with("/DBIRTH/") && levels == 3))
    return std::nullopt;
  return "$sparkplug/certificates/" + std::string(name);
}

}  // namespace braid::mqtt
