// Braid, Apache-2.0.
#include "actors/mqtt/extensions/extensions.hpp"

#include "actors/core/connected_client.hpp"

namespace braid::mqtt {
namespace {

/// Each may be held against hundreds of bans, and may end.
constexpr std::size_t kReconsideredAtOnce = 50;

}  // namespace

void Extensions::follow_settings() {
  const MqttSettings& settings = services_.settings.mqtt_protocol;
  rewriter.follow(settings.rewrites);
  follow_filters();
  follow_hooks();
  inspects_deliveries = settings.slow_after_ms != 0 || !settings.topic_metrics.empty();
  const bool redirected = std::exchange(redirects_, !settings.redirect.empty());
  if (bans.follow(settings.bans) || (redirects_ && !redirected)) reconsider_clients(0);
}

void Extensions::follow_hooks() {
  inspects_publishes =
      !rewriter.empty() || services_.store_hooks || !services_.settings.mqtt_protocol.topic_metrics.empty();
}

/// A filter that stays keeps its counts.
void Extensions::follow_filters() {
  const std::vector<FilterCounts> before = std::exchange(services_.filter_counts, {});
  for (const CountedFilter& wanted : services_.settings.mqtt_protocol.topic_metrics) {
    const auto known = std::ranges::find(before, wanted.filter, &FilterCounts::filter);
    services_.filter_counts.push_back(known == before.end() ? FilterCounts{wanted.filter} : *known);
  }
}

void Extensions::reconsider_clients(std::uint64_t from) {
  const auto& all = services_.sessions.all();
  for (std::size_t i = 0; i < kReconsideredAtOnce; ++i) {
    const auto next = all.lower_bound(from);  // anew each time, since the one before may have left the registry
    if (next == all.end()) return;
    from = next->first + 1;
    if (next->second.client) next->second.client->reconsider();
  }
  services_.loop.post([this, from] { reconsider_clients(from); });
}

}  // namespace braid::mqtt
