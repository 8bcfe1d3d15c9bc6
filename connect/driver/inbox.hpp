// Braid, Apache-2.0.
//
// How others feed a sink: they append to its inbox, a topic that it reads beside those of its `from`. So what a rule
// hands over is as safe as any record. Either side makes the topic when it needs it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace braid::connect {

inline constexpr std::int32_t kInboxPartitions = 4;

/// The headers in which a rule passes the type marks of a value and of a decoded key. The sink removes them.
inline constexpr std::string_view kValueTypesHeader = "braid.value-types", kKeyTypesHeader = "braid.key-types";

inline std::string inbox_of(std::string_view connector) {
  return "connect-in-" + std::string(connector);
}

/// 1 to 64 small letters, capitals, digits, '-', '_' and '.'.
bool is_connector_name(std::string_view name);

}  // namespace braid::connect
