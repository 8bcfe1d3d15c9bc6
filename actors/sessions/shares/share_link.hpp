// Braid, Apache-2.0.
//
// The routers of the service host have all members of shared subscriptions. A shard's registry and connections
// reach them through their loop's link, which has a part of a router's interface. README.md has the rules.
#pragma once

#include <atomic>
#include <memory>

#include "actors/core/shard_epoch.hpp"
#include "actors/routing/offer.hpp"

namespace braid {
struct SessionServices;
}

namespace braid::mqtt {

/// The number by which routers know a clean member. It stays when the shard moves. `holder` is as in RemoteHolder.
inline constexpr std::uint64_t kCleanMember = 1ull << 62;
inline constexpr unsigned kHolderBits = 46;
inline constexpr std::uint64_t clean_member(ShardId shard, std::uint64_t holder) {
  return kCleanMember | std::uint64_t{shard.value} << kHolderBits | holder >> (64 - kHolderBits);
}
inline constexpr bool is_clean_member(std::uint64_t session) {
  return !is_lasting(session) && (session & kCleanMember) != 0;
}
inline constexpr ShardId shard_of_member(std::uint64_t session) {
  return is_lasting(session) ? shard_of(queue_of_session(session))
                             : ShardId{static_cast<std::uint32_t>((session & ~kCleanMember) >> kHolderBits)};
}

/// It comes before any member of the shard.
struct LinkShard {
  ShardEpochRef epoch;
  std::vector<std::uint64_t> names;  ///< The shard's PublishNames.
};
/// Clean members of the shard have got these from its earlier leaders. They are as in NoteDelivered.
struct NoteSharedNames {
  ShardId shard;
  std::vector<std::uint64_t> names;
};
/// The link has all members of the shard. With the answer it has announced whether there are any.
struct ReportMembers {
  ShardId shard;
  std::uint64_t life = 0;
};
struct MembersAnnounced {};

using SubscriptionRouter =
    Interface<Answers<braid::Subscribe, Subscribed>, Answers<RestoreSubscriptions, Subscribed>,
              Answers<braid::Unsubscribe, Unsubscribed>, Answers<Rebind, Rebound>, Answers<Redispatch, Redispatched>>;
using ShareLink = SubscriptionRouter::extend<Takes<MemberBusy>, Takes<LinkShard>, Takes<NoteSharedNames>,
                                             Answers<ReportMembers, MembersAnnounced>>;

ShareLink spawn_share_link(SessionServices& services);

/// The service host's end, for the shards of one loop. All loops share `unready`, which begins as their number.
OfferTaker spawn_share_home(SessionServices& services, std::shared_ptr<std::atomic<std::size_t>> unready);

}  // namespace braid::mqtt

BRAID_MESSAGE(braid::mqtt::LinkShard)
BRAID_MESSAGE(braid::mqtt::NoteSharedNames)
BRAID_MESSAGE(braid::mqtt::ReportMembers)
BRAID_MESSAGE(braid::mqtt::MembersAnnounced)
