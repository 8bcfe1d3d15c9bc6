// Braid, Apache-2.0.
#include "model/tenant.hpp"

#include <algorithm>

namespace braid {

namespace {
std::uint32_t number_before(char end, std::string_view name) {
  const std::size_t length = name.find(end);
  if (length == std::string_view::npos) return 0;
  return static_cast<std::uint32_t>(std::hash<std::string_view>{}(name.substr(0, length))) | 1;
}
}  // namespace

bool is_valid_tenant(std::string_view tenant) {
  return !tenant.empty() && tenant.size() <= 64 && std::all_of(tenant.begin(), tenant.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-';
  });
}

std::string whole_name(std::string_view tenant, std::string_view said) {
  return tenant.empty() ? std::string(said) : std::string(tenant).append(1, '.').append(said);
}

std::optional<std::string_view> name_within(std::string_view tenant, std::string_view whole) {
  if (tenant.empty()) return whole;
  if (!whole.starts_with(tenant) || !whole.substr(tenant.size()).starts_with('.')) return std::nullopt;
  return whole.substr(tenant.size() + 1);
}

std::string whole_mqtt_name(std::string_view tenant, std::string_view said) {
  return said.starts_with('$') ? '$' + whole_name(tenant, said.substr(1)) : whole_name(tenant, said);
}

std::optional<std::string> mqtt_name_within(std::string_view tenant, std::string_view whole) {
  const std::size_t dollars = whole.starts_with('$') ? 1 : 0;
  const auto rest = name_within(tenant, whole.substr(dollars));
  if (!rest || (dollars == 0 && (rest->empty() || rest->starts_with('$')))) return std::nullopt;
  return std::string(dollars, '$').append(*rest);
}

std::string whole_client_id(std::string_view tenant, std::string_view said) {
  return tenant.empty() ? std::string(said) : std::string(tenant).append(1, '\0').append(said);
}

std::string_view tenant_of_client(std::string_view whole_id) {
  const std::size_t end = whole_id.find('\0');
  return end == std::string_view::npos ? std::string_view() : whole_id.substr(0, end);
}

std::uint32_t tenant_number_of_client(std::string_view whole_id) {
  return number_before('\0', whole_id);
}

std::uint32_t tenant_number_of_mqtt_name(std::string_view whole) {
  return number_before('.', whole.substr(whole.starts_with('$') ? 1 : 0));
}

}  // namespace braid
