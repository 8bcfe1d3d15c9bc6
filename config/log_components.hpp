// Braid, Apache-2.0.
//
// The parts of the broker that a line of the log may come from, each of which may have a level of its own. `./dev tidy`
// finds one that is missing here.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/result.hpp"

namespace braid {

inline constexpr std::string_view kLogComponents[] = {
    "access",    "admin",    "amqp",      "audit",   "broker",      "catalog",    "cluster", "compaction",
    "damage",    "disk",     "extension", "group",   "health",      "http",       "journal", "kafka",
    "link",      "mqtt",     "network",   "node",    "partition",   "queues",     "relay",   "retained",
    "retention", "rocketmq", "runtime",   "schemas", "settings",    "simulation", "spill",   "state",
    "tier",      "tls",      "topics",    "traces",  "transactions"};

/// These two: nothing, or a sentence.
std::optional<std::string> check_log_component(std::string_view name);
std::optional<std::string> check_log_level(std::string_view name);

/// "kafka=debug,mqtt=warn" as components and levels.
Result<std::vector<std::pair<std::string, std::string>>, std::string> parse_log_components(std::string_view text);

}  // namespace braid
