// Braid, Apache-2.0.
//
// The metrics that Kafka's clients push (KIP-714): the last ones of each, until it has been silent for three intervals.
// One for the node, since a client may come back on any loop. Matching, inflating and reading are not for a loop; the
// lock is held for none of it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include "actors/metrics/client_figures.hpp"
#include "actors/metrics/client_subscriptions.hpp"
#include "codecs/kafka/errors.hpp"
#include "model/bytes.hpp"
#include "model/types.hpp"

namespace braid {

class ClientTelemetry {
 public:
  /// Of a push, before and after it is inflated.
  static constexpr std::size_t kMostPushedBytes = 1u << 20;
  /// Of samples as they are written: of one client, and of all. Some 250 bytes each.
  static constexpr std::size_t kMostClientBytes = 256u << 10, kMostBytes = 4u << 20;

  struct Push {
    std::int32_t subscription = 0;
    bool is_last = false;
    Compression compression = Compression::none;
    Bytes metrics;
  };

  WantedMetrics wanted_of(const ResourceConfigs& resources, const TelemetryClient& client);
  kafka::ErrorCode push(const ResourceConfigs& resources, const TelemetryClient& client, const Push& push,
                        std::int64_t now_ms);
  /// This one is quick.
  ClientFigures figures(std::int64_t now_ms);

 private:
  struct Kept {
    std::shared_ptr<const ClientSamples> samples;
    std::size_t bytes = 0;
    std::int32_t subscription = 0;
    std::int64_t pushed_ms = 0, expires_ms = 0;
    bool has_ended = false;
  };
  /// With the user, so that nobody speaks for another's client.
  using Key = std::pair<std::string, std::array<std::uint8_t, 16>>;

  kafka::ErrorCode check_turn(const Key& key, const Push& push, std::int64_t earliest_ms);
  void keep(const Key& key, Kept kept, std::size_t dropped);
  /// Under the lock.
  void expire(std::int64_t now_ms);

  std::mutex mutex_;
  std::shared_ptr<const ClientSubscriptions> subscriptions_;  ///< as they were asked for last
  std::map<Key, Kept> clients_;
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;
};

}  // namespace braid
