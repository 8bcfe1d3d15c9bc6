// Braid, Apache-2.0.
//
// The fields of DelayMessages, which travel in more than one kind of call.
#pragma once

#include "actors/log/calls/fields.hpp"
#include "actors/queues/delays.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<QueueOwner> last_value<QueueOwner> = QueueOwner::topics;

BRAID_FIELDS(DelayMessages, &S::space, &S::destination, &S::delay_ms, &S::batch, &S::persistent, &S::owner);

}  // namespace braid::calls
