// Braid, Apache-2.0.
//
// How a transaction shows in a log (KIP-98). Its batches are written at once, between those of others; a marker behind
// them says what became of it. That is a control batch of one record, which takes an offset and is shown to nobody:
//
//   key    version i16 (0), kind i16 (0: abort, 1: commit)
//   value  version i16 (0), epoch of the coordinator i32
#pragma once

#include <optional>
#include <span>

#include "model/record_batch.hpp"

namespace braid {

struct ProducerIdentity {
  ProducerId id{-1};
  ProducerEpoch epoch{-1};

  bool is_set() const { return id.value >= 0; }
  bool operator==(const ProducerIdentity&) const = default;
};

enum class Marker : std::int16_t { abort = 0, commit = 1 };

Bytes encode_marker(ProducerIdentity producer, Marker marker, std::int32_t coordinator_epoch, Timestamp now);
/// Of a whole batch; nothing when it is none.
std::optional<Marker> decode_marker(const Bytes& batch);

/// The producer's transactional batches from `first` up to its abort marker count for nothing.
struct AbortedTransaction {
  ProducerId producer;
  Offset first, marker;

  bool operator==(const AbortedTransaction&) const = default;
};
/// `aborted` is sorted by producer, then by marker.
bool is_aborted(std::span<const AbortedTransaction> aborted, const BatchHeader& batch);

}  // namespace braid
