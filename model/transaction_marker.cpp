// Braid, Apache-2.0.
#include "model/transaction_marker.hpp"

#include <algorithm>
#include <utility>

#include "model/batch_builder.hpp"
#include "model/batch_walker.hpp"

namespace braid {

/// One without a producer is of no transaction, and must not say that it is.
Bytes encode_marker(ProducerIdentity producer, Marker marker, std::int32_t coordinator_epoch, Timestamp now) {
  std::uint8_t key[4] = {}, value[6] = {};
  store_big(key + 2, static_cast<std::int16_t>(marker));
  store_big(value + 2, coordinator_epoch);
  BatchBuilder builder;
  builder.reserve(kBatchHeaderBytes + 32);
  builder.add(now, std::string_view(reinterpret_cast<const char*>(key), sizeof key),
              std::string_view(reinterpret_cast<const char*>(value), sizeof value));
  return builder.finish_control({producer.id, producer.epoch, -1, producer.is_set()});
}

std::optional<Marker> decode_marker(const Bytes& batch) {
  auto walker = BatchWalker::open(batch, batch.size());
  RecordView record;
  if (!walker || !walker->header().is_control() || !walker->next(record) || !record.key || record.key->size() < 4)
    return std::nullopt;
  const Marker marker{load_big<std::int16_t>(reinterpret_cast<const std::uint8_t*>(record.key->data()) + 2)};
  if (marker != Marker::abort && marker != Marker::commit) return std::nullopt;
  return marker;
}

bool is_aborted(std::span<const AbortedTransaction> aborted, const BatchHeader& batch) {
  if (!batch.is_transactional() || batch.is_control()) return false;
  const auto next = std::partition_point(aborted.begin(), aborted.end(), [&](const AbortedTransaction& each) {
    return std::pair(each.producer, each.marker) < std::pair(batch.producer_id, batch.base_offset);
  });
  return next != aborted.end() && next->producer == batch.producer_id && next->first <= batch.base_offset;
}

}  // namespace braid
