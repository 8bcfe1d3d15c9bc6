// Braid, Apache-2.0.
//
// `mqtt.rates`: the buckets (actors/access/quotas.hpp) that the connections of a client, a user or a listener share, on
// whatever loops they are. A bucket outlives its connections until it has rested, so connecting again gains nothing.
#pragma once

#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "actors/access/quotas.hpp"
#include "config/settings.hpp"

namespace braid::mqtt {

/// A client, a user or a listener.
struct RateSubject {
  RatePer per;
  std::string_view name;
  std::string_view tenant = {};
};

/// What the publishes of one connection draw from.
struct PublishRates {
  std::vector<std::shared_ptr<QuotaBucket>> messages, bytes;

  bool empty() const { return messages.empty() && bytes.empty(); }
  /// For one message; how long the next has to wait.
  std::int64_t draw_us(std::size_t message_bytes, std::int64_t now_us) const;
};

/// One for the node.
class RateBuckets {
 public:
  /// Counts a connection, and adds to `drawn_from` what its publishes have to. False when it comes too soon.
  bool admit(const std::vector<RateSetting>& rates, const RateSubject& subject, std::int64_t now_us,
             PublishRates& drawn_from);

 private:
  std::shared_ptr<QuotaBucket> open(char what, const RateSubject& subject, std::uint64_t rate, std::int64_t now_us);

  std::mutex mutex_;
  std::unordered_map<std::uint64_t, std::shared_ptr<QuotaBucket>> buckets_;  ///< by a hash of what they count
  std::size_t tidied_ = 0;  ///< the bucket of that table that was looked at last
};

}  // namespace braid::mqtt
