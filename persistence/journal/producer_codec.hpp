// Braid, Apache-2.0.
//
// Producer states as bytes, for footers and checkpoints.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "model/byte_io.hpp"
#include "persistence/journal/partition_table.hpp"
#include "persistence/journal/producer_state.hpp"

namespace braid::journal {

/// Appends the states that hold nothing at or behind `end`: batches that were noted but failed to be written stay out.
void encode_producers(const ProducerStates&, Offset end, ByteWriter& out);
/// Reads what encode_producers wrote over `into`; false if the bytes are impossible.
bool decode_producers(ByteReader& in, ProducerStates& into);

/// What encode_producers does, in slices, while the log goes on. Each producer is as its slice finds it: what happened
/// to it since the first lies later in the journal, and is replayed. Their number comes first and is known last, so no
/// piece can be had before the end.
class ProducerEncoder {
 public:
  static bool is_needed(const Row&);
  /// Of a row for which it is needed.
  ProducerEncoder(const Row&, Offset end);

  /// False when there is no more.
  bool step(const PartitionTable&);
  /// Once, when all steps are done.
  std::vector<Bytes> finish();

 private:
  PartitionId partition_;
  Offset end_;
  ProducerId next_, last_;  ///< up to the last at its beginning, or newcomers could keep it from ending
  std::uint64_t count_ = 0;
  std::vector<Bytes> pieces_;
};

/// Their transactions as of `end`.
void encode_transactions(const TransactionIndex&, Offset end, ByteWriter& out);
/// Nothing if the bytes are impossible.
std::optional<TransactionIndex::Contents> decode_transactions(ByteReader& in);

}  // namespace braid::journal
