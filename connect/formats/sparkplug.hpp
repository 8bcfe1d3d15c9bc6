// Braid, Apache-2.0.
//
// Sparkplug B messages as JSON, and as a row for each metric.
#pragma once

#include "config/json.hpp"
#include "connect/driver/driver.hpp"

namespace braid::connect::formats {

/// `notes` is the values of the message's headers `braid.sparkplug`, joined. Nothing unless `name` is a Sparkplug topic
/// and the payload is well formed.
std::optional<Json> decode_sparkplug(std::string_view name, std::string_view payload, std::string_view notes);
/// Replaces the item's value if that returns something, and then returns true.
bool decode_sparkplug_item(Item& item);

/// One row for each metric, or one without a metric for a message that has none.
std::vector<Json::Object> rows_of_sparkplug(const Json& message);

}  // namespace braid::connect::formats
