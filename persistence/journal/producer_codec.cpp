// Braid, Apache-2.0.
//
// A count, then per producer: id, epoch, last use, and up to five batches, oldest first. Transactions: a count, then
// producer and first offset of each open one; a count, then the same and the distance of its marker of each aborted
// one.
#include "persistence/journal/producer_codec.hpp"

#include <utility>

#include "model/portion.hpp"

namespace braid::journal {
namespace {

void encode_producer(ProducerId id, const ProducerStates::Producer& producer, Offset end, ByteWriter& out) {
  std::uint8_t count = producer.count;
  while (count > 0 && producer.batches[count - 1u].last_offset >= end) --count;
  out.zigzag64(id.value);
  out.i16(producer.epoch.value);
  out.zigzag64(producer.last_used.value);
  out.u8(count);
  for (std::uint8_t i = 0; i < count; ++i) {
    const ProducerBatch& batch = producer.batches[i];
    out.zigzag32(batch.first_sequence);
    out.zigzag32(batch.last_sequence);
    out.zigzag64(batch.base_offset.value);
    out.varint(static_cast<std::uint64_t>(batch.last_offset.value - batch.base_offset.value));
    out.zigzag64(batch.timestamp.value);
  }
}

}  // namespace

void encode_producers(const ProducerStates& states, Offset end, ByteWriter& out) {
  out.varint(states.all().size());
  for (const auto& [id, producer] : states.all()) encode_producer(id, producer, end, out);
}

bool ProducerEncoder::is_needed(const Row& row) {
  return row.producers && row.producers->all().size() > portion(ProducerStates::kSlice);
}

ProducerEncoder::ProducerEncoder(const Row& row, Offset end)
    : partition_(row.partition),
      end_(end),
      next_(row.producers->all().begin()->first),
      last_(row.producers->all().rbegin()->first) {}

bool ProducerEncoder::step(const PartitionTable& partitions) {
  const std::uint32_t row = partitions.find(partition_);
  if (row == PartitionTable::kNone || !partitions[row].producers) return false;
  const auto& all = partitions[row].producers->all();
  auto at = all.lower_bound(next_);
  const auto behind = all.upper_bound(last_);
  ByteWriter out;
  for (std::size_t left = portion(ProducerStates::kSlice); left > 0 && at != behind; --left, ++at, ++count_)
    encode_producer(at->first, at->second, end_, out);
  if (out.size() > 0) pieces_.push_back(out.finish());
  if (at == behind) return false;
  next_ = at->first;
  return true;
}

std::vector<Bytes> ProducerEncoder::finish() {
  ByteWriter count;
  count.varint(count_);
  pieces_.insert(pieces_.begin(), count.finish());
  return std::move(pieces_);
}

bool decode_producers(ByteReader& in, ProducerStates& into) {
  const std::uint64_t producers = in.varint();
  if (in.failed() || producers > in.remaining() / 5) return false;  // five bytes at least
  for (std::uint64_t p = 0; p < producers; ++p) {
    const ProducerId id(in.zigzag64());
    ProducerStates::Producer producer;
    producer.epoch = ProducerEpoch(in.i16());
    producer.last_used = Timestamp(in.zigzag64());
    producer.count = in.u8();
    if (in.failed() || producer.count > producer.batches.size()) return false;
    for (std::uint8_t i = 0; i < producer.count; ++i) {
      ProducerBatch& batch = producer.batches[i];
      batch.first_sequence = in.zigzag32();
      batch.last_sequence = in.zigzag32();
      batch.base_offset = Offset(in.zigzag64());
      const std::uint32_t delta = in.varint32();
      if (in.failed() || batch.base_offset.value < 0 || batch.base_offset.value > INT64_MAX - delta) return false;
      batch.last_offset = Offset(batch.base_offset.value + delta);
      batch.timestamp = Timestamp(in.zigzag64());
    }
    into.restore(id, producer);
  }
  return !in.failed();
}

void encode_transactions(const TransactionIndex& transactions, Offset end, ByteWriter& out) {
  const TransactionIndex::Contents contents = transactions.as_of(end);
  out.varint(contents.open.size());
  for (const auto& [producer, first] : contents.open) {
    out.zigzag64(producer.value);
    out.zigzag64(first.value);
  }
  out.varint(contents.aborted.size());
  for (const AbortedTransaction& aborted : contents.aborted) {
    out.zigzag64(aborted.producer.value);
    out.zigzag64(aborted.first.value);
    out.zigzag64(aborted.marker.value - aborted.first.value);
  }
}

std::optional<TransactionIndex::Contents> decode_transactions(ByteReader& in) {
  TransactionIndex::Contents contents;
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const ProducerId producer(in.zigzag64());
    contents.open.emplace_back(producer, Offset(in.zigzag64()));
    if (contents.open.back().second.value < 0) in.fail();
  }
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const ProducerId producer(in.zigzag64());
    const std::int64_t first = in.zigzag64(), distance = in.zigzag64();
    if (first < 0 || distance < 0 || distance > INT64_MAX - first) return std::nullopt;
    contents.aborted.push_back({producer, Offset(first), Offset(first + distance)});
  }
  if (in.failed()) return std::nullopt;
  return contents;
}

}  // namespace braid::journal
