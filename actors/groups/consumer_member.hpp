// Braid, Apache-2.0.
//
// All that is kept of a member of a group of KIP-848, and its record in `__consumer_offsets`. What it is to have is not
// kept: that is worked out again from what it has.
#pragma once

#include <unordered_map>

#include "actors/groups/consumer_messages.hpp"

namespace braid {

struct ConsumerMember {
  /// Of one that speaks JoinGroup and SyncGroup.
  struct Classic {
    std::int64_t session_timeout_ms = 0;
    std::vector<GroupProtocol> protocols;  ///< one at least
  };

  std::optional<std::string> instance, rack;
  std::string client_id, client_host;
  std::optional<Assignor> assignor;
  std::int64_t rebalance_timeout_ms = 0;
  std::optional<Classic> classic;
  std::shared_ptr<const ConsumerSubscription> subscription;
  std::int32_t epoch = 0, previous_epoch = 0;
  /// From this epoch on it has given nothing up: a commit that was on its way since then is of partitions that it has.
  std::int32_t owns_since = 0;
  PartitionSetRef assigned;  ///< as it was told
  PartitionSetRef revoking;  ///< that it was told to give up, and may still read
};

Bytes encode_consumer(const ConsumerMember& member);
/// Subscriptions that were read, by their bytes: members of a group mostly have the same.
using KnownSubscriptions = std::unordered_map<std::string_view, std::shared_ptr<const ConsumerSubscription>>;
/// Nothing when it is damaged, or of a later version. `known` must not outlive the records.
std::optional<ConsumerMember> decode_consumer(const Bytes& record, KnownSubscriptions& known);

}  // namespace braid
