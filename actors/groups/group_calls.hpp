// Braid, Apache-2.0.
//
// The requests that reach a group's coordinator from another node.
#pragma once

#include <variant>

#include "actors/groups/interface.hpp"
#include "actors/log/calls/call.hpp"

namespace braid::calls {

/// For administrators. It is sent once.
struct GroupCall {
  std::variant<ListGroups, DescribeGroup, DescribeConsumers, FetchOffsets, CheckFetcher, CommitOffsets, DeleteGroup,
               DeleteOffsets, DeleteShareOffsets>
      request;
};
/// From a transaction's coordinator. These do not overtake each other, and are refused from one that was replaced.
struct PendingOffsetsCall {
  std::variant<CommitOffsets, EndPendingOffsets> request;
};
struct GroupReply {
  std::variant<GroupError, GroupsListed, GroupDescription, ConsumersDescribed, OffsetsFetched, OffsetsCommitted,
               OffsetsDeleted>
      reply;
};

template <>
struct CallOf<GroupCall> : CallTraits<Kind::group_request, GroupReply> {};
template <>
struct CallOf<PendingOffsetsCall> : CallTraits<Kind::pending_offsets, GroupReply> {};

/// `done` gets null if the call has failed.
template <class Reply, class Call>
void call_group(PinnedBase* self, LogServices& services, Target target, const Call& request, Patience patience,
                std::function<void(Reply*)> done) {
  call(self, services, std::move(target), request, patience, [done = std::move(done)](Result<GroupReply, Errc> answer) {
    done(answer ? std::get_if<Reply>(&answer->reply) : nullptr);
  });
}

}  // namespace braid::calls
