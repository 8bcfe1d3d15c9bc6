// Braid, Apache-2.0.
//
// Makes one idempotent append of several that have no producer, so that one call carries them all.
#pragma once

#include <span>

#include "actors/log/partition/interface.hpp"
#include "model/batch_builder.hpp"

namespace braid::calls {

/// Whether its records may share a batch with those of other appends.
bool can_merge(const AppendBatch& append, const BatchHeader& header);

/// If there are several parts, `can_merge` holds for each. The parts stay unchanged.
AppendBatch merge_appends(std::span<const AppendBatch* const> parts, const BatchProducer& producer);

}  // namespace braid::calls
