// Braid, Apache-2.0.
//
// An MQTT name or filter with places to fill in: ${clientid}, ${username}, and $1 to $9 for what a pattern has found.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace braid {

struct TemplateValues {
  std::string_view client_id, user;
  std::span<const std::string_view> groups = {};  ///< the first is $1; without any `$1` is plain text
};

/// Nothing when it names what is not there, or an identifier or user that is not one plain level: a client that calls
/// itself `+` or `a/b` would reach the names of others.
std::optional<std::string> fill_template(std::string_view text, const TemplateValues& values);

}  // namespace braid
