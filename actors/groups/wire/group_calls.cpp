// Braid, Apache-2.0.
//
// The wire forms of ../group_calls.hpp. This file has a folder of its own, so that it is compiled alone (fields.hpp).
#include "actors/groups/group_calls.hpp"

#include "actors/groups/wire/offset_fields.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<Marker> last_value<Marker> = Marker::commit;
template <>
inline constexpr std::optional<GroupKind> last_value<GroupKind> = GroupKind::streams;
template <>
inline constexpr std::optional<GroupState> last_value<GroupState> = GroupState::not_ready;

BRAID_FIELDS(ListGroups, &S::shard);
BRAID_FIELDS(ListedGroup, &S::group, &S::protocol_type, &S::state, &S::kind);
BRAID_FIELDS(GroupsListed, &S::error, &S::groups);
BRAID_FIELDS(DescribeGroup, &S::group);
BRAID_FIELDS(DescribedMember, &S::member, &S::instance, &S::client_id, &S::client_host, &S::metadata, &S::assignment);
BRAID_FIELDS(GroupDescription, &S::error, &S::state, &S::protocol_type, &S::protocol, &S::members);
BRAID_FIELDS(DescribeConsumers, &S::group, &S::kind);
// Only the admin API asks another node for these, and it shows no subscriptions or topologies.
BRAID_FIELDS(DescribedConsumer, &S::member, &S::client_id, &S::client_host, &S::instance, &S::assigned);
BRAID_FIELDS(ConsumersDescribed, &S::error, &S::state, &S::members);
BRAID_FIELDS(FetchOffsets, &S::group, &S::all, &S::keys, &S::stable_only, &S::of_share_group);
BRAID_FIELDS(OffsetsFetched, &S::error, &S::offsets);
BRAID_FIELDS(CheckFetcher, &S::group, &S::member, &S::epoch);
BRAID_FIELDS(DeleteGroup, &S::group);
BRAID_FIELDS(EndPendingOffsets, &S::partition, &S::producer, &S::marker);
BRAID_FIELDS(GroupError, &S::error);

BRAID_CALL_FIELDS(GroupCall, &S::request);
BRAID_CALL_FIELDS(PendingOffsetsCall, &S::request);
BRAID_CALL_FIELDS(GroupReply, &S::reply);

}  // namespace braid::calls
