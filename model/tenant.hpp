// Braid, Apache-2.0.
//
// Who is bound to the tenant `dev` says `orders` and means `dev.orders`. Names are turned into each other at the door;
// behind it there are only whole ones. An empty tenant is none, and leaves all names as they are.
//
//   topics, groups, MQTT names   orders/7   dev.orders/7
//   MQTT names with '$'          $app/7     $dev.app/7     wildcards still pass them by [MQTT-4.7.2-1]
//   MQTT client identifiers      pump       dev\0pump      which no client can spell, and so take over
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace braid {

/// 1 to 64 of [a-zA-Z0-9-]: no tenant's names lie within another's, or collide with them (names.hpp).
bool is_valid_tenant(std::string_view tenant);

std::string whole_name(std::string_view tenant, std::string_view said);
/// Nothing when the name is not the tenant's.
std::optional<std::string_view> name_within(std::string_view tenant, std::string_view whole);

std::string whole_mqtt_name(std::string_view tenant, std::string_view said);
std::optional<std::string> mqtt_name_within(std::string_view tenant, std::string_view whole);
std::string whole_client_id(std::string_view tenant, std::string_view said);
std::string_view tenant_of_client(std::string_view whole_id);

/// No filter says "any first level that begins with dev.", so a tenant's `#` is everybody's `#`, and routers leave out
/// what has another number. 0: no tenant. Two may share a number; the door compares the names.
std::uint32_t tenant_number_of_client(std::string_view whole_id);
std::uint32_t tenant_number_of_mqtt_name(std::string_view whole);

}  // namespace braid
