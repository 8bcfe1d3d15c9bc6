// Braid, Apache-2.0.
//
// What the data node asks of the leader of a shard that it may not have (actors/log/partition/remote_calls.hpp).
#pragma once

#include <cstdint>
#include <vector>

#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "model/ids.hpp"
#include "model/transaction_marker.hpp"

namespace braid::cluster {

struct RemoteCall {
  static constexpr std::size_t most_partitions = 1000, most_batches = 250;
  enum class Kind : std::uint8_t {
    sizes,
    batches,            ///< of the first partition, from the offset `at`
    committed_batches,  ///< likewise, up to its last stable offset
    offset,  ///< of the first partition, for the timestamp `at`, which may be one of ListOffsets' special ones
    append,  ///< `batches` to the first partition. All others change nothing, and may be sent twice
  };
  Kind kind = Kind::sizes;
  std::vector<PartitionId> partitions{};  ///< one at least
  std::int64_t at = 0;
  std::uint32_t max_bytes = 0;  ///< of batches, or one
  std::uint64_t number = 0;
  std::vector<Bytes> batches{};
};

struct LogSize {
  Offset start{0}, end{0};  ///< of what is committed
  std::uint64_t bytes = 0;
};

/// The answer to the call of that number.
struct RemoteReply {
  Errc error = Errc::none;
  std::vector<LogSize> logs{};  ///< one for each partition: of sizes, without bytes of batches, else all 0
  Offset last_stable{0};
  Offset offset{-1};  ///< that was found; with batches, where to go on behind damage
  std::vector<Bytes> batches{};
  std::vector<AbortedTransaction> aborted{};
  std::uint64_t number = 0;
  std::vector<Errc> outcomes{};  ///< one for each batch of the call
};

}  // namespace braid::cluster
