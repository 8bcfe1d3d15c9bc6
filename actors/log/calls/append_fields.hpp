// Braid, Apache-2.0.
//
// The fields of an append and of its answer. They are part of more than one call.
#pragma once

#include "actors/log/calls/fields.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<Durability> last_value<Durability> = Durability::sync;

BRAID_FIELDS(delivery::AddressedShard, &S::shard, &S::life);
BRAID_FIELDS(OnceNames, &S::names, &S::again, &S::is_probe);
BRAID_FIELDS(AppendBatch, &S::batch, &S::trusted, &S::internal, &S::begins_at_zero, &S::durability, &S::publish_flags,
             &S::publisher, &S::once, &S::routed_at, &S::is_routed_by_sender, &S::expected_offset, &S::is_mirrored);
BRAID_FIELDS(RecordFault, &S::index, &S::reason);
BRAID_FIELDS(Appended, &S::error, &S::base_offset, &S::log_append_time, &S::log_start, &S::reason, &S::faults);

}  // namespace braid::calls
