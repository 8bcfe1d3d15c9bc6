// Braid, Apache-2.0.
//
// In which journal each shard lives. Each loop has a journal, and the number of loops may be another one at each start;
// the records of a shard stay where they are. So a shard lives where its records are found, and the journal of a loop
// that is no more is on one that is there. Shards that never had one, most of them in most brokers, are shared out
// so that all loops have as many: that is how more cores get something to do.
//
// Nothing of it is written down: the journals themselves say where the shards are, so the two can't disagree.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

namespace braid {

/// `found`: by shard, the journal with its records. Journal i is on loop i modulo `loops`.
std::vector<std::size_t> place_shards(const std::vector<std::optional<std::size_t>>& found, std::size_t loops);

}  // namespace braid
