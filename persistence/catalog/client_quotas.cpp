// Braid, Apache-2.0.
#include "persistence/catalog/client_quotas.hpp"
#include "model/usage/resource.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

namespace braid {
namespace {

constexpr std::size_t max_name_bytes = 1024;

constexpr std::array quota_rows{
    QuotaInfo{"connection_creation_rate", "connections per second", true},
    QuotaInfo{"consumer_byte_rate", "bytes per second in Fetch responses"},
    QuotaInfo{"controller_mutation_rate", "partitions created and deleted per second"},
    QuotaInfo{"producer_byte_rate", "bytes per second in Produce requests"},
    QuotaInfo{"request_percentage", "percent of one event loop's time spent on requests"},
};

bool is_plain(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

std::string escaped(std::string_view text) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string result;
  for (const char c : text) {
    if (is_plain(c)) {
      result += c;
      continue;
    }
    const auto byte = static_cast<unsigned char>(c);
    result += '%';
    result += digits[byte >> 4];
    result += digits[byte & 15];
  }
  return result;
}

std::optional<std::string> unescaped(std::string_view text) {
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (is_plain(text[i])) {
      result += text[i];
      continue;
    }
    unsigned byte = 0;
    if (text[i] != '%' || i + 2 >= text.size()) return std::nullopt;
    const auto [end, error] = std::from_chars(text.data() + i + 1, text.data() + i + 3, byte, 16);
    if (error != std::errc{} || end != text.data() + i + 3) return std::nullopt;
    result += static_cast<char>(byte);
    i += 2;
  }
  return result;
}

}  // namespace

std::span<const QuotaInfo> quota_table() {
  return quota_rows;
}

std::string quota_entity_problem(const QuotaEntity& entity) {
  if (entity.empty()) return "a quota requires an entity";
  for (const auto& [type, name] : entity) {
    if (type != kQuotaUser && type != kQuotaClientId && type != kQuotaIp && type != kQuotaTenant)
      return "there are no quotas for \"" + type.substr(0, 100) +
             "\", only for a user, a client-id, an ip and a tenant";
    if (type == kQuotaTenant && entity.size() > 1) return "a tenant cannot be combined with other entity types";
    if (type == kQuotaIp && entity.size() > 1) return "an ip cannot be combined with other entity types";
    if (type == kQuotaIp && name && plain_address(*name) != name) return "an ip must be a numeric address";
    if (name && name->empty()) return "the name of a " + type + " must not be empty";
    if (name && name->size() > max_name_bytes) return "the name of a " + type + " is too long";
  }
  return {};
}

std::optional<std::string> plain_address(const std::string& text) {
  in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> plain{};
  for (const int family : {AF_INET, AF_INET6}) {
    if (inet_pton(family, text.c_str(), &address) != 1) continue;
    const bool is_mapped = family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&address);
    return inet_ntop(is_mapped ? AF_INET : family, address.s6_addr + (is_mapped ? 12 : 0), plain.data(), plain.size());
  }
  return std::nullopt;
}

std::string quota_value_problem(const QuotaEntity& entity, std::string_view key, double value) {
  if (usage::resource_of_quota(key) && entity.size() == 1 &&
      (entity.contains(kQuotaUser) || entity.contains(kQuotaTenant))) {
    if (entity.contains(kQuotaUser) && usage::info_of(*usage::resource_of_quota(key)).is_of_tenants_only)
      return "quota " + std::string(key) + " is for tenants only";
    constexpr double largest = 1e18;
    const bool is_valid = value >= -1 && value <= largest && value == std::floor(value);
    return is_valid ? "" : "quota " + std::string(key) + " has to be a whole number, or -1 for no limit";
  }
  const auto row = std::ranges::find(quota_rows, key, &QuotaInfo::key);
  if (row == quota_rows.end() || entity.contains(kQuotaTenant) || row->of_address != entity.contains(kQuotaIp))
    return "there is no quota \"" + std::string(key.substr(0, 100)) + "\" of that kind of client";
  if (!std::isfinite(value) || value <= 0) return "quota " + std::string(key) + " has to be greater than 0";
  if ((key.ends_with("_byte_rate") || row->of_address) && value != std::floor(value))
    return "quota " + std::string(key) + " has to be a whole number";
  return {};
}

std::string encode_quota_entity(const QuotaEntity& entity) {
  std::string text;
  for (const auto& [type, name] : entity) {
    if (!text.empty()) text += ',';
    text += escaped(type);
    if (name) text += '=' + escaped(*name);
  }
  return text;
}

std::optional<QuotaEntity> decode_quota_entity(std::string_view text) {
  QuotaEntity entity;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(','));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    const std::size_t equals = part.find('=');
    auto type = unescaped(part.substr(0, equals));
    std::optional<std::string> name;
    if (equals != std::string_view::npos) {
      name = unescaped(part.substr(equals + 1));
      if (!name) return std::nullopt;
    }
    if (!type || !entity.emplace(std::move(*type), std::move(name)).second) return std::nullopt;
  }
  return entity;
}

std::string encode_quota_value(double value) {
  std::array<char, 32> text;
  const auto [end, error] = std::to_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} ? std::string(text.data(), end) : std::string();
}

std::optional<double> decode_quota_value(std::string_view text) {
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

void set_quota(ClientQuotas& quotas, const QuotaEntity& entity, std::string_view key, std::optional<double> value) {
  if (value) {
    quotas[entity].insert_or_assign(std::string(key), *value);
    return;
  }
  const auto found = quotas.find(entity);
  if (found == quotas.end()) return;
  if (const auto old = found->second.find(key); old != found->second.end()) found->second.erase(old);
  if (found->second.empty()) quotas.erase(found);
}

}  // namespace braid
