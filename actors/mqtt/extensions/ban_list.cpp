// Braid, Apache-2.0.
#include "actors/mqtt/extensions/ban_list.hpp"

#include <algorithm>

#include "config/units.hpp"

namespace braid::mqtt {

namespace {
/// A hundred patterns take 20 ms with the longest identifier; one that is not looked at must not get in by that.
bool meets(const std::optional<NamePattern>& pattern, std::string_view name) {
  constexpr std::size_t most_bytes = 1024;
  return !pattern || name.size() > most_bytes || pattern->matches(name);
}
}  // namespace

bool BanList::follow(const std::vector<BanSetting>& bans) {
  if (std::ranges::equal(bans_, bans, {}, &Ban::said)) return false;
  const auto pattern_of = [](const std::string& text) -> std::optional<NamePattern> {
    if (text.empty()) return std::nullopt;
    const auto compiled = NamePattern::compile(text);
    return compiled ? *compiled : *NamePattern::compile("a^");  // one that is none meets nobody, not everybody
  };
  bans_.clear();
  for (const BanSetting& ban : bans)
    bans_.push_back({ban, security::AddressRange::parse(ban.address).value_or(security::AddressRange{}),
                     pattern_of(ban.client_pattern), pattern_of(ban.user_pattern),
                     parse_moment_ms(ban.until).value_or(INT64_MAX)});
  return true;
}

const BanSetting* BanList::find(std::string_view client_id, std::string_view user, std::string_view ip,
                                Timestamp now) const {
  if (bans_.empty()) return nullptr;
  const auto from = security::AddressRange::parse(ip).value_or(security::AddressRange{});
  for (const Ban& ban : bans_)
    if (now.value < ban.until_ms && (ban.said.client.empty() || ban.said.client == client_id) &&
        (ban.said.user.empty() || ban.said.user == user) &&
        (ban.said.address.empty() || ban.addresses.contains(from)) && meets(ban.clients, client_id) &&
        meets(ban.users, user))
      return &ban.said;
  return nullptr;
}

}  // namespace braid::mqtt
