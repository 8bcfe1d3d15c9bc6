// Braid, Apache-2.0.
//
// What an origin sends to the nodes that need a batch, and their answers. Both travel in channels between incarnations.
#pragma once

#include <string>

#include "actors/log/calls/channel.hpp"
#include "model/usage/ledger.hpp"

namespace braid::calls {

/// Whom something is counted for, as another node finds it in its own ledger.
struct OwnerNames {
  std::string tenant, user;

  static OwnerNames of(const usage::OwnerRef& owner) {
    if (!owner) return {};
    return {owner->tenant ? owner->tenant->name() : "", owner->key.substr(owner->key.find('/') + 1)};
  }
  usage::OwnerRef find_in(usage::Ledger& ledger) const { return ledger.owner(tenant, user); }
};

/// One batch, and what the receiver has to do with it. Each part has a number that its answer names, or else is 0.
struct PublishParts {
  std::uint64_t for_connections = 0, for_sessions = 0, for_retained_store = 0;
  std::vector<delivery::AddressedShard> shards = {};  ///< The last two are for these.
  std::string topic_name = {};                        ///< It is empty for live traffic.
  TopicId topic = {};
  Bytes batch = {}, publish_flags = {};
  std::uint64_t publisher = 0;
  OnceNames once = {};
  OwnerNames owner = {};
};

struct PartAnswered {
  std::uint64_t part = 0;
  Errc error = Errc::none;
  std::vector<ShardId> served = {};  ///< They ascend.
  /// All that the frame was for. Those that are not served have moved, or are about to.
  std::vector<delivery::AddressedShard> shards = {};
};

inline constexpr ChannelKind<PublishParts> kPublishParts{Traffic::publish_parts};
inline constexpr ChannelKind<PartAnswered> kPublishAnswers{Traffic::publish_answers};

}  // namespace braid::calls
