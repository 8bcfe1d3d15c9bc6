// Braid, Apache-2.0.
#include "actors/kafka/produce_batch.hpp"

#include "actors/log/partition/batch_check.hpp"
#include "model/batch_walker.hpp"
#include "model/recompression.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstVersionWithZstd = 7;

BatchRefusal refusal(BatchError error) {
  return {to_error_code(to_errc(error)), to_string(error)};
}

}  // namespace

BatchRefusal check_form(const Bytes& batch, std::int16_t version, bool has_transactional_id) {
  if (batch.empty()) return {ErrorCode::invalid_record, "no record batch for a partition"};
  const auto header = peek_batch_header(batch.span());
  if (!header && header.error() == BatchError::unsupported_magic)
    return {ErrorCode::invalid_record, "only record batches of message format 2 are supported"};
  // Anything else that is wrong with the length may have happened on the way.
  if (!header) return {ErrorCode::corrupt_message, to_string(header.error())};
  if (header->size() > batch.size()) return {ErrorCode::corrupt_message, to_string(BatchError::incomplete)};
  if (header->size() < batch.size()) return {ErrorCode::invalid_record, "more than one record batch for a partition"};
  if (header->compression() == Compression::zstd && version < kFirstVersionWithZstd)
    return {ErrorCode::unsupported_compression_type, "zstd needs version 7 of Produce"};
  if (header->is_transactional() && !has_transactional_id)
    return {ErrorCode::transactional_id_authorization_failed, "a transactional batch without a transactional id"};
  return {};
}

BatchRefusal FirstBatches::check(const Bytes& batch) {
  // So many bytes are inflated within a millisecond. What is larger is left to its consumers.
  constexpr std::size_t max_inflated_bytes = 256 << 10, max_records = max_inflated_bytes / 64;
  constexpr std::uint8_t enough_good = 4, most_checked = 16;
  if (good_ == enough_good || checked_ == most_checked) return {};
  const auto header = peek_batch_header(batch.span());
  if (!header || header->compression() == Compression::none || header->record_count > std::int32_t{max_records})
    return {};
  ++checked_;
  const auto valid = validate_batch(batch, {.max_uncompressed_bytes = max_inflated_bytes, .check_compressed = true});
  // Anything but the records is judged by the partition.
  const bool at_fault =
      !valid && (valid.error() == BatchError::invalid_compression || valid.error() == BatchError::invalid_record ||
                 valid.error() == BatchError::count_mismatch);
  if (at_fault) return refusal(valid.error());
  ++good_;
  return {};
}

bool wants_other_codec(const TopicSettings& topic, const Bytes& batch) {
  if (!topic.compression) return false;
  const auto header = peek_batch_header(batch.span());
  return header && header->compression() != *topic.compression;  // what else is wrong with it the partition will say
}

BatchRefusal compress_for(const TopicSettings& topic, std::size_t max_inflated_bytes, Bytes& batch) {
  if (!wants_other_codec(topic, batch)) return {};
  BatchLimits limits;
  limits.max_bytes = static_cast<std::size_t>(topic.max_message_bytes);
  limits.max_uncompressed_bytes = max_inflated_bytes;
  limits.check_compressed = true;
  const auto valid = validate_batch(batch, limits);
  if (!valid) return refusal(valid.error());
  auto compressed = recompress(batch, *valid, *topic.compression, topic.compression_level(), max_inflated_bytes);
  if (!compressed) return refusal(compressed.error());
  batch = std::move(*compressed);
  return {};
}

std::optional<BatchRefusal> check_keys(const Bytes& batch, std::size_t max_bytes) {
  constexpr std::size_t most_named = 100;
  if (batch.size() > max_bytes) return std::nullopt;
  auto walker = BatchWalker::open(batch, max_bytes);
  if (!walker && walker.error() == BatchError::inflates_too_large) return std::nullopt;
  BatchRefusal refusal;
  if (!walker) return refusal;  // what is wrong with it the partition will say
  RecordView record;
  for (std::int32_t index = 0; walker->next(record) && refusal.records.size() < most_named; ++index)
    if (!record.key) refusal.records.push_back(index);
  if (!refusal.records.empty()) {
    refusal.error = ErrorCode::invalid_record;
    refusal.reason = "a compacted topic requires a key in every record";
  }
  return refusal;
}

bool supply_max_timestamp(Bytes& batch, std::size_t max_bytes) {
  const auto header = peek_batch_header(batch.span());
  if (!header || header->compression() == Compression::none || header->max_timestamp >= header->base_timestamp)
    return true;
  RecordTimes times;
  if (!validate_batch(batch, {.max_bytes = max_bytes, .max_uncompressed_bytes = max_bytes, .check_compressed = true},
                      &times))
    return false;
  rewrite_max_timestamp(batch, times.latest);
  return true;
}

BatchRefusal prepare_for(const TopicSettings& topic, std::size_t max_inflated_bytes, Bytes& batch) {
  supply_max_timestamp(batch, max_inflated_bytes);  // else it is judged as it came
  if (topic.compacts()) {
    auto keys = check_keys(batch, max_inflated_bytes);
    if (!keys) return refusal(BatchError::inflates_too_large);
    if (keys->error != ErrorCode::none) return *std::move(keys);
  }
  return compress_for(topic, max_inflated_bytes, batch);
}

}  // namespace braid::kafka
