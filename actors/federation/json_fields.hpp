// Braid, Apache-2.0.
//
// Definitions, stored state and status are JSON objects. These functions read and change their members.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/json.hpp"

namespace braid::federation {

/// Returns `otherwise` unless the object has a whole number of that name.
std::int64_t integer_of(const Json& object, std::string_view name, std::int64_t otherwise = 0);
bool is_set(const Json& object, std::string_view name);
/// Returns null if the object has no such member.
Json member_of(const Json& object, std::string_view name);
/// Returns the object with this member, or without it if the value is null.
Json with_member(const Json& object, std::string_view name, const Json& value);

Json text_or_null(const std::string& text);
/// A time of 0 means never.
Json time_or_null(std::int64_t ms);

}  // namespace braid::federation
