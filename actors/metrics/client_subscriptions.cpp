// Braid, Apache-2.0.
#include "actors/metrics/client_subscriptions.hpp"

#include <algorithm>

#include "config/config_list.hpp"
#include "config/units.hpp"
#include "model/crc32c.hpp"

namespace braid {
namespace {

/// Nothing for what a client does not have.
std::optional<std::string> selected(const TelemetryClient& client, std::string_view selector) {
  if (selector == "client_id") return client.client_id;
  if (selector == "client_instance_id") return client.instance_text();
  if (selector == "client_software_name") return client.software_name;
  if (selector == "client_software_version") return client.software_version;
  if (selector == "client_source_address") return client.address;
  if (selector == "client_source_port") return client.port;
  return std::nullopt;
}

}  // namespace

std::string TelemetryClient::instance_text() const {
  constexpr std::string_view digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string text;
  for (std::size_t bit = 0; bit < instance.size() * 8; bit += 6) {
    const unsigned two = instance[bit / 8] * 256u + (bit / 8 + 1 < instance.size() ? instance[bit / 8 + 1] : 0u);
    text += digits[two >> (10 - bit % 8) & 63];
  }
  return text;
}

bool WantedMetrics::has(std::string_view name) const {
  return std::ranges::any_of(prefixes,
                             [&](const std::string& prefix) { return prefix == "*" || name.starts_with(prefix); });
}

Result<ClientSubscriptions::Match, std::string> ClientSubscriptions::parse_match(std::string_view text) {
  std::map<std::string, std::string> texts;  // the last one of each counts, so no more than six are compiled
  for (const std::string_view item : split_config_list(text)) {
    const std::size_t equals = item.find('=');
    const std::string selector(without_blanks_around(item.substr(0, equals)));
    if (equals == std::string_view::npos || !selected({}, selector))
      return Unexpected{"match takes " +
                        std::string(find_resource_config(ResourceKind::client_metrics, "match")->takes)};
    texts[selector] = without_blanks_around(item.substr(equals + 1));
  }
  Match match;
  for (const auto& [selector, expression] : texts) {
    auto pattern = NamePattern::compile(expression);
    if (!pattern) return Unexpected{pattern.error()};
    match.emplace(selector, *std::move(pattern));
  }
  return match;
}

ClientSubscriptions::ClientSubscriptions(ResourceConfigs::ByName configs) : configs_(std::move(configs)) {
  for (const auto& each : configs_) {
    const auto text_of = [&config = *each.second](const std::string& name) {
      return config.contains(name) ? config.at(name)
                                   : std::string(find_resource_config(ResourceKind::client_metrics, name)->built_in);
    };
    if (auto match = parse_match(text_of("match")))
      all_.push_back({*std::move(match), split_config_list(text_of("metrics")),
                      static_cast<std::int32_t>(parse_integer(text_of("interval.ms")).value())});
  }
}

WantedMetrics ClientSubscriptions::wanted_of(const TelemetryClient& client) const {
  WantedMetrics wanted;
  bool is_first = true;
  for (const Subscription& subscription : all_) {
    const auto holds = [&](const auto& each) { return each.second.matches(*selected(client, each.first)); };
    if (!std::ranges::all_of(subscription.match, holds)) continue;
    wanted.prefixes.insert(subscription.prefixes.begin(), subscription.prefixes.end());
    if (std::exchange(is_first, false) || subscription.interval_ms < wanted.interval_ms)
      wanted.interval_ms = subscription.interval_ms;
  }
  if (wanted.prefixes.contains("*")) wanted.prefixes = {"*"};
  std::string all = client.instance_text() + std::to_string(wanted.interval_ms);
  for (const std::string& prefix : wanted.prefixes) all += ',' + prefix;
  wanted.id = static_cast<std::int32_t>(crc32c(std::string_view(all)));
  return wanted;
}

}  // namespace braid
