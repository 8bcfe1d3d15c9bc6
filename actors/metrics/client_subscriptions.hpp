// Braid, Apache-2.0.
//
// Which metrics the operator wants of which of Kafka's clients (KIP-714): the catalog's subscriptions, ready to be held
// against a client. Immutable, so any thread may.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "config/name_pattern.hpp"
#include "persistence/catalog/resource_configs.hpp"

namespace braid {

/// Who asks, as far as a subscription can look at it.
struct TelemetryClient {
  std::array<std::uint8_t, 16> instance{};
  std::string user, client_id, software_name, software_version, address, port;

  /// As Kafka's tools write it: base64 for URLs.
  std::string instance_text() const;
};

/// Of all subscriptions that match a client together.
struct WantedMetrics {
  std::int32_t id = 0;  ///< another one when anything else here is
  std::int32_t interval_ms = 300'000;
  std::set<std::string> prefixes;  ///< only "*" for all

  bool has(std::string_view name) const;
};

class ClientSubscriptions {
 public:
  /// Patterns by what of a client they are for.
  using Match = std::map<std::string, NamePattern>;
  /// Of the setting `match`; the error is a sentence for the user.
  static Result<Match, std::string> parse_match(std::string_view text);

  explicit ClientSubscriptions(ResourceConfigs::ByName configs);
  bool is_of(const ResourceConfigs::ByName& configs) const { return configs == configs_; }
  WantedMetrics wanted_of(const TelemetryClient& client) const;

 private:
  struct Subscription {
    Match match;
    std::vector<std::string> prefixes;
    std::int32_t interval_ms;
  };
  ResourceConfigs::ByName configs_;
  std::vector<Subscription> all_;
};

}  // namespace braid
