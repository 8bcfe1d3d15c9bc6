// Braid, Apache-2.0.
//
// What the MQTT sessions of one loop need for going beyond the specification (docs/mqtt.md), made from the settings in
// force. While none of it is set a session pays one look at a flag for a message.
#pragma once

#include <atomic>

#include "actors/core/services.hpp"
#include "actors/mqtt/extensions/ban_list.hpp"
#include "actors/mqtt/extensions/flapping.hpp"
#include "actors/mqtt/extensions/rates.hpp"
#include "actors/mqtt/extensions/rewriter.hpp"

namespace braid::mqtt {

/// What the loops of a node count together.
struct ConnectCounts {
  FlappingClients flapping;
  RateBuckets rates;
};

/// It outlives the turning of its loop.
class Extensions {
 public:
  Extensions(LoopServices& services, std::shared_ptr<ConnectCounts> of_node)
      : counts(std::move(of_node)), services_(services) {}

  /// At the start, and behind each change. Clients that may not stay go.
  void follow_settings();
  void follow_hooks();

  const std::shared_ptr<ConnectCounts> counts;
  BanList bans;
  Rewriter rewriter;
  bool inspects_publishes = false, inspects_deliveries = false;

 private:
  void follow_filters();
  void reconsider_clients(std::uint64_t from);

  LoopServices& services_;
  bool redirects_ = false;
};

}  // namespace braid::mqtt
