// Braid, Apache-2.0.
//
// A start that cannot read a batch does not learn its producer. Other replicas know it, so this one has to be repaired,
// and with more than a patch of the bytes. But the next footer or checkpoint keeps later starts from meeting the batch.
// So it is noted for a stand-in of its producer, with a negative id. That is written wherever the real one would have
// been, loses its batch when the log is cut for the repair, and is forgotten when the real one would be.
#pragma once

#include <vector>

#include "persistence/journal/journal.hpp"

namespace braid::journal {

inline void note_unread(ProducerStates& producers, Offset first, Offset last, Timestamp arrived) {
  producers.appended(ProducerId(INT64_MIN + first.value), ProducerEpoch(0), {.base_offset = first, .last_offset = last},
                     arrived);
}

inline void list_unread(const ProducerStates& producers, PartitionId partition, std::vector<DamagedRange>& into) {
  for (const auto& [id, stand_in] : producers.all()) {
    if (id.value >= 0) return;
    if (stand_in.count > 0)
      into.push_back({partition, stand_in.batches[0].base_offset, stand_in.batches[0].last_offset});
  }
}

}  // namespace braid::journal
