// Braid, Apache-2.0.
#include "config/check_mqtt.hpp"

#include <algorithm>
#include <set>

#include "config/address.hpp"
#include "config/config_list.hpp"
#include "config/name_pattern.hpp"
#include "config/name_template.hpp"
#include "config/units.hpp"
#include "model/utf8.hpp"

namespace braid {
namespace {

/// Each is compiled on every loop when the list changes, and tried on every CONNECT.
constexpr std::size_t kMostBanPatterns = 100;

/// The conflicts of one setting.
class Complaints {
 public:
  Complaints(std::string setting, std::vector<SettingsConflict>& conflicts)
      : setting_(std::move(setting)), conflicts_(conflicts) {}

  void unless(bool holds, std::string text) {
    if (!holds) conflicts_.push_back({setting_, std::move(text)});
  }
  void of_filter(const std::string& filter) {
    const std::string problem(is_mqtt_text(filter) ? topic_filter_problem(filter) : "it is not valid UTF-8");
    unless(problem.empty(), "'" + filter + "' is not a valid MQTT topic filter: " + problem);
  }
  /// How many groups it has.
  std::size_t of_pattern(const std::string& text) {
    const auto pattern = NamePattern::compile(text, NamePattern::Groups::kept);
    unless(bool(pattern), "'" + text + "': " + (pattern ? "" : pattern.error()));
    return pattern ? pattern->groups() : 0;
  }
  void of_template(const std::string& text, std::size_t groups) {
    const std::vector<std::string_view> found(groups, "x");
    const auto filled = fill_template(text, {"x", "x", found});
    unless(filled.has_value(), "'" + text + "' may refer only to ${clientid}, ${username} and groups of the pattern");
    if (filled) of_filter(*filled);
  }

 private:
  const std::string setting_;
  std::vector<SettingsConflict>& conflicts_;
};

void check_bans(const std::vector<BanSetting>& bans, Complaints complain) {
  std::size_t patterns = 0;
  for (const BanSetting& ban : bans) {
    complain.unless(!(ban.client + ban.user + ban.address + ban.client_pattern + ban.user_pattern).empty(),
                    "a ban needs a client, a user, an address or a pattern");
    complain.unless(ban.address.empty() || is_address_range(ban.address), "'" + ban.address + "' is not an IP address");
    complain.unless(ban.until.empty() || parse_moment_ms(ban.until),
                    "expected a time such as 2031-05-01T12:00:00Z, not '" + ban.until + "'");
    for (const std::string* pattern : {&ban.client_pattern, &ban.user_pattern})
      if (!pattern->empty() && ++patterns <= kMostBanPatterns) complain.of_pattern(*pattern);
  }
  complain.unless(patterns <= kMostBanPatterns, "expected " + std::to_string(kMostBanPatterns) + " patterns at most");
}

void check_rates(const std::vector<RateSetting>& rates, Complaints complain) {
  std::set<std::pair<RatePer, std::string>> seen;
  for (const RateSetting& rate : rates) {
    complain.unless(rate.connections + rate.messages + rate.bytes != 0, "a rate needs connections, messages or bytes");
    complain.unless(seen.emplace(rate.per, rate.name).second, "two rates have the same scope: '" + rate.name + "'");
  }
}

void check_bridges(const MqttSettings& settings, Complaints complain) {
  std::set<std::string> names;
  for (const BridgeSetting& it : settings.bridges) {
    const std::string bridge = "'" + it.name + "' ";
    const auto addresses = split_config_list(it.address);
    complain.unless(is_plain_name(it.name),
                    bridge + "is not a valid name: use 1 to 64 letters, digits, '.', '-' and '_'");
    complain.unless(names.insert(it.name).second, bridge + "is the name of two bridges");
    complain.unless(
        !addresses.empty() && std::ranges::all_of(addresses, [](auto& one) { return !!parse_host_port(one); }),
        bridge + "needs an address such as HOST:PORT");
    complain.unless(is_mqtt_text(it.client_id) && is_mqtt_text(it.user) && it.password.size() <= UINT16_MAX,
                    bridge + "has a client_id, user or password that MQTT cannot carry");
    complain.unless(it.password.empty() || !it.user.empty(), bridge + "has a password without a user");
    complain.unless(it.certificate.empty() == it.key.empty() && (it.key.empty() || !it.ca.empty()) &&
                        (it.certificate + it.key).find(',') == std::string::npos,
                    bridge + "needs ca, certificate and key together, one file each");
    complain.unless(std::ranges::count(settings.bridge_topics, it.name, &BridgeTopic::bridge) != 0,
                    bridge + "forwards nothing: add an entry to mqtt.bridge_topics");
  }
}

void check_bridge_topics(const MqttSettings& settings, Complaints complain) {
  for (const BridgeTopic& it : settings.bridge_topics) {
    complain.unless(std::ranges::count(settings.bridges, it.bridge, &BridgeSetting::name) != 0,
                    "there is no bridge '" + it.bridge + "'");
    complain.unless((it.local_prefix + it.remote_prefix).find_first_of("+#") == std::string::npos,
                    "a prefix must not contain wildcards");
    complain.of_filter(it.local_prefix + it.filter);
    if (it.remote_prefix != it.local_prefix) complain.of_filter(it.remote_prefix + it.filter);
  }
}

}  // namespace

bool is_mqtt_text(std::string_view text) {
  return text.size() <= UINT16_MAX && is_mqtt_utf8(text);
}

bool is_plain_name(std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !name.empty() && name.size() <= 64 && name.find_first_not_of(allowed) == std::string_view::npos;
}

void check_mqtt(const MqttSettings& settings, std::vector<SettingsConflict>& conflicts) {
  const auto of = [&](const std::string& name) { return Complaints("mqtt." + name, conflicts); };
  of("response_information")
      .unless(is_mqtt_text(settings.response_information), "expected at most 65535 bytes of UTF-8");
  of("redirect").unless(is_mqtt_text(settings.redirect), "expected at most 65535 bytes of UTF-8");
  for (const AutoSubscription& it : settings.auto_subscriptions) {
    of("auto_subscriptions").of_template(it.filter, 0);
    of("auto_subscriptions")
        .unless(!it.no_local || !(it.filter.starts_with("$share/") || it.filter.starts_with("$queue/")),
                "a shared subscription cannot have no_local");
  }
  for (const RewriteSetting& it : settings.rewrites) {
    of("rewrites").of_filter(it.filter);
    of("rewrites").of_template(it.to, of("rewrites").of_pattern(it.pattern));
  }
  std::set<std::string> counted;
  for (const CountedFilter& it : settings.topic_metrics) {
    of("topic_metrics").of_filter(it.filter);
    of("topic_metrics").unless(counted.insert(it.filter).second, "'" + it.filter + "' is listed twice");
  }
  check_bans(settings.bans, of("bans"));
  check_rates(settings.rates, of("rates"));
  check_bridges(settings, of("bridges"));
  check_bridge_topics(settings, of("bridge_topics"));
}

}  // namespace braid
