// Braid, Apache-2.0.
//
// The filter of an AMQP 1.0 subscription is stored in its queue's arguments, and applied when a message is routed. So
// a durable subscription does not collect what its selector rejects while its client is away.
//
// This is an optimization that may let too much through: the link applies the selector again at delivery. Only
// `no-local` depends on it, and is always applied.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/message_record.hpp"
#include "rules/selector.hpp"

namespace braid {
struct LoopServices;
}

namespace braid::amqp {

/// The filter set, encoded as in AMQP 1.0 and then percent-encoded. It is empty for a subscription without filters.
inline constexpr std::string_view subscription_filter_argument = "x-subscription-filter";
/// The container whose messages a `no-local` subscription does not get.
inline constexpr std::string_view subscription_container_argument = "x-subscription-no-local";

struct SubscriptionFilter {
  rules::Selector selector;
  std::uint64_t number = 0;  ///< It is equal for equal filter sets.
  std::optional<std::string> no_local_container;
  Bytes arguments;  ///< What it was made from, for other nodes.
};

/// Returns null for a queue without a valid filter argument.
std::shared_ptr<const SubscriptionFilter> subscription_filter_of(const Table& arguments);

/// An AMQP 1.0 connection. Other publishers are never local.
struct Publisher {
  ConnectionNumber connection = ConnectionNumber::none;
  std::string_view container = {};
};

/// There is one per loop. It bounds the work that selectors take in a turn.
class SubscriptionMatcher {
 public:
  /// Returns the queues that may want the message. The result is valid until the next call.
  std::span<const QueueNumber> select(const LoopServices& services, const VhostView& vhost,
                                      std::span<const QueueNumber> queues, const MessageRecordEncoder::Publish& message,
                                      const Publisher& publisher = {});

 private:
  std::vector<QueueNumber> selected_;
  ByteWriter head_{0};
  std::int64_t turn_ms_ = 0;
  std::uint64_t steps_ = 0;
};

}  // namespace braid::amqp
