// Braid, Apache-2.0.
//
// Consumer groups as actors. Each shard with partitions of `__consumer_offsets` has a coordinator, which starts an
// actor per group. Requests reach it through dispatcher.hpp. What the messages mean: `messages.hpp`.
#pragma once

#include "actors/groups/consumer_messages.hpp"
#include "actors/groups/messages.hpp"
#include "actors/groups/shares/messages.hpp"
#include "runtime/spelling.hpp"

namespace braid {

using GroupCoordinator = Interface<Answers<JoinGroup, JoinedGroup>, Answers<SyncGroup, SyncedGroup>,
                                   Answers<GroupHeartbeat, GroupError>, Answers<LeaveGroup, LeftGroup>,
                                   Answers<CommitOffsets, OffsetsCommitted>, Answers<FetchOffsets, OffsetsFetched>,
                                   Answers<DescribeGroup, GroupDescription>, Answers<ListGroups, GroupsListed>,
                                   Answers<DeleteGroup, GroupError>, Answers<DeleteOffsets, OffsetsDeleted>,
                                   Answers<EndPendingOffsets, GroupError>, Answers<ConsumerHeartbeat, ConsumerTold>,
                                   Answers<DescribeConsumers, ConsumersDescribed>, Answers<ShareRecords, RecordsShared>,
                                   Answers<DeleteShareOffsets, OffsetsDeleted>, Answers<CheckFetcher, GroupError>>;

}  // namespace braid

BRAID_MESSAGE(braid::JoinGroup)
BRAID_MESSAGE(braid::JoinedGroup)
BRAID_MESSAGE(braid::SyncGroup)
BRAID_MESSAGE(braid::SyncedGroup)
BRAID_MESSAGE(braid::GroupHeartbeat)
BRAID_MESSAGE(braid::LeaveGroup)
BRAID_MESSAGE(braid::LeftGroup)
BRAID_MESSAGE(braid::CommitOffsets)
BRAID_MESSAGE(braid::OffsetsCommitted)
BRAID_MESSAGE(braid::FetchOffsets)
BRAID_MESSAGE(braid::OffsetsFetched)
BRAID_MESSAGE(braid::DescribeGroup)
BRAID_MESSAGE(braid::GroupDescription)
BRAID_MESSAGE(braid::ListGroups)
BRAID_MESSAGE(braid::GroupsListed)
BRAID_MESSAGE(braid::DeleteGroup)
BRAID_MESSAGE(braid::DeleteOffsets)
BRAID_MESSAGE(braid::OffsetsDeleted)
BRAID_MESSAGE(braid::GroupError)
BRAID_MESSAGE(braid::EndPendingOffsets)
BRAID_MESSAGE(braid::CheckFetcher)
BRAID_MESSAGE(braid::ConsumerHeartbeat)
BRAID_MESSAGE(braid::ConsumerTold)
BRAID_MESSAGE(braid::DescribeConsumers)
BRAID_MESSAGE(braid::ConsumersDescribed)
BRAID_MESSAGE(braid::ShareRecords)
BRAID_MESSAGE(braid::RecordsShared)
BRAID_MESSAGE(braid::DeleteShareOffsets)
