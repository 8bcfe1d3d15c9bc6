// Braid, Apache-2.0.
#include "actors/hooks/batch.hpp"

#include "actors/core/inflation.hpp"
#include "model/batch_builder.hpp"
#include "model/recompression.hpp"

namespace braid {

[[gnu::flatten]] bool HookedBatch::next() {
  passed_bytes_ += slices_.bytes().size();
  if (slices_.next()) return true;
  if (slices_.failed()) changed();
  return false;
}

[[gnu::noinline]] ByteWriter& HookedBatch::changed() {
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

void HookedBatch::cut() {
  take_out();
  header_.last_offset_delta = record().offset_delta - 1;
}

Bytes HookedBatch::finish(Compression codec) {
  if (!changed_) return batch_;
  header_.record_count = kept_;
  header_.attributes &= static_cast<std::int16_t>(~BatchHeader::kCompressionMask);
  const Bytes batch = compaction::close_batch(header_, changed_->view()).value_or(Bytes());
  if (kept_ == 0 || codec == Compression::none) return batch;
  const auto header = read_batch_header(batch);
  return header ? recompress(batch, *header, codec, std::nullopt, SIZE_MAX).value_or(batch) : batch;
}

bool is_quickly_opened(const Bytes& batch, const BatchHeader& header) {
  return header.compression() == Compression::none || batch_records(batch, header, inflated_here_bytes);
}

NextStep here_or_elsewhere(bool is_quick, std::function<void()> work) {
  if (!is_quick) return {.elsewhere = std::move(work)};
  work();
  return {};
}

}  // namespace braid
