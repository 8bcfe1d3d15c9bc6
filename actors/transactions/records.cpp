// Braid, Apache-2.0.
#include "actors/transactions/records.hpp"

#include "model/byte_io.hpp"

namespace braid {

namespace {

constexpr std::int16_t kKeyVersion = 0, kValueVersion = 1, kSecondGeneration = 2;
constexpr std::uint32_t kPreviousIdTag = 0, kNextIdTag = 1, kGenerationTag = 2, kPreviousEpochTag = 1000;

template <class Number>
void put_tagged(ByteWriter& out, std::uint32_t tag, Number number) {
  out.varint(tag);
  out.varint(sizeof number);
  out.big(number);
}

/// Of a compact array or string; 0 for null.
std::uint32_t take_count(ByteReader& in) {
  const std::uint32_t written = in.varint32();
  return written == 0 ? 0 : written - 1;
}

bool is_possible(const TransactionRecord& record) {
  using enum TransactionState;
  const bool may_have_partitions = record.state >= ongoing && record.state <= prepare_abort;
  return record.state >= empty && record.state <= complete_abort && record.producer.is_set() &&
         record.producer.epoch.value >= 0 && record.timeout_ms > 0 && record.started.value >= -1 &&
         record.changed.value >= 0 && (may_have_partitions || record.partitions.empty()) &&
         (record.next_id.value < 0 || record.state == prepare_commit || record.state == prepare_abort) &&
         (record.state != ongoing || record.producer.epoch.value < INT16_MAX);
}

}  // namespace

Bytes encode_transaction_key(std::string_view transactional_id) {
  ByteWriter out(4 + transactional_id.size());
  out.i16(kKeyVersion);
  out.i16(static_cast<std::int16_t>(transactional_id.size()));
  out.raw(transactional_id);
  return out.finish();
}

std::optional<std::string> decode_transaction_key(const Bytes& key) {
  ByteReader in(key);
  if (in.i16() != kKeyVersion) return std::nullopt;
  const std::string_view id = in.take_view(in.u16());
  if (in.failed() || in.remaining() != 0) return std::nullopt;
  return std::string(id);
}

Bytes encode_transaction(const TransactionRecord& record) {
  ByteWriter out;
  out.i16(kValueVersion);
  out.i64(record.producer.id.value);
  out.i16(record.producer.epoch.value);
  out.i32(record.timeout_ms);
  out.i8(static_cast<std::int8_t>(record.state));
  out.varint(record.partitions.size() + 1);
  for (const auto& [topic, partitions] : record.partitions) {
    out.varint(topic.size() + 1);
    out.raw(topic);
    out.varint(partitions.size() + 1);
    for (const std::int32_t partition : partitions) out.i32(partition);
    out.varint(0);
  }
  out.i64(record.changed.value);
  out.i64(record.started.value);
  out.varint(4);
  put_tagged(out, kPreviousIdTag, record.previous.id.value);
  put_tagged(out, kNextIdTag, record.next_id.value);
  put_tagged(out, kGenerationTag, record.ends_epochs ? kSecondGeneration : std::int16_t{0});
  put_tagged(out, kPreviousEpochTag, record.previous.epoch.value);
  return out.finish();
}

std::optional<TransactionRecord> decode_transaction(const Bytes& value) {
  ByteReader in(value);
  if (in.i16() != kValueVersion) return std::nullopt;
  TransactionRecord record;
  record.producer.id = ProducerId{in.i64()};
  record.producer.epoch = ProducerEpoch{in.i16()};
  record.timeout_ms = in.i32();
  record.state = TransactionState{in.i8()};
  for (std::uint32_t topics = take_count(in); topics > 0 && !in.failed(); --topics) {
    auto& partitions = record.partitions[std::string(in.take_view(take_count(in)))];
    for (std::uint32_t left = take_count(in); left > 0 && !in.failed(); --left)
      partitions.insert(partitions.end(), in.i32());
    if (in.varint() != 0) return std::nullopt;
  }
  record.changed = Timestamp{in.i64()};
  record.started = Timestamp{in.i64()};
  for (std::uint32_t left = in.varint32(); left > 0 && !in.failed(); --left) {
    const std::uint32_t tag = in.varint32();
    ByteReader field(in.take(in.varint32()));
    if (tag == kPreviousIdTag) record.previous.id = ProducerId{field.i64()};
    if (tag == kNextIdTag) record.next_id = ProducerId{field.i64()};
    if (tag == kGenerationTag) record.ends_epochs = field.i16() >= kSecondGeneration;
    if (tag == kPreviousEpochTag) record.previous.epoch = ProducerEpoch{field.i16()};
    if (field.failed()) return std::nullopt;
  }
  if (in.failed() || in.remaining() != 0 || !is_possible(record)) return std::nullopt;
  return record;
}

}  // namespace braid
