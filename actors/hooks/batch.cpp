// Braid, Apache-2.0.
#include "actors/hooks/batch.hpp"

#include "model/batch_builder.hpp"

namespace braid {

bool HookedBatch::next() {
  passed_bytes_ += slices_.bytes().size();
  if (slices_.next()) return true;
  if (slices_.failed()) changed();
  return false;
}

ByteWriter& HookedBatch::changed() {
  if (!changed_) changed_.emplace(records_.size()).raw(records_.view().substr(0, passed_bytes_));
  return *changed_;
}

void HookedBatch::keep(const HookedMessage& message) {
  ++kept_;
  if (!message.is_changed()) return changed_ ? changed_->raw(slices_.bytes()) : void();
  BatchBuilder alone;
  if (!alone.add(Timestamp(0), record().key, value_of(message), message.kafka_headers())) return --kept_, take_out();
  compaction::put_record(alone.finish().view().substr(kBatchHeaderBytes), record().timestamp_delta,
                         record().offset_delta, changed());
}

void HookedBatch::take_out() {
  changed();
}

Bytes HookedBatch::finish() {
  if (!changed_) return batch_;
  header_.record_count = kept_;
  header_.attributes &= static_cast<std::int16_t>(~BatchHeader::kCompressionMask);
  return compaction::close_batch(header_, changed_->view()).value_or(Bytes());
}

}  // namespace braid
