// Braid, Apache-2.0.
//
// The wire forms of committed offsets.
#pragma once

#include "actors/groups/messages.hpp"
#include "actors/log/calls/fields.hpp"

namespace braid::calls {

BRAID_FIELDS(OffsetKey, &S::topic, &S::partition);
BRAID_FIELDS(CommittedOffset, &S::offset, &S::leader_epoch, &S::metadata, &S::committed, &S::expires, &S::topic_id,
             &S::is_unstable, &S::window);
BRAID_FIELDS(CommitOffsets, &S::group, &S::member, &S::instance, &S::generation, &S::offsets, &S::knows_member_epochs,
             &S::producer, &S::of_share_group);
BRAID_FIELDS(OffsetsCommitted, &S::errors);

}  // namespace braid::calls
