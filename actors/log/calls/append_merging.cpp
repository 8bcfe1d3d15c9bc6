// Braid, Apache-2.0.
#include "actors/log/calls/append_merging.hpp"

#include "model/batch_walker.hpp"

namespace braid::calls {
namespace {

AppendBatch with_producer(AppendBatch append, const BatchProducer& producer) {
  BatchHeader header = *peek_batch_header(append.batch.span());
  header.producer_id = producer.id;
  header.producer_epoch = producer.epoch;
  header.base_sequence = producer.base_sequence;
  append.batch = Bytes::copy(append.batch.view());
  write_batch_header(append.batch.stamp(), header);
  return append;
}

}  // namespace

bool can_merge(const AppendBatch& append, const BatchHeader& header) {
  return append.trusted && !append.internal && !append.durability && !append.once.again && !append.expected_offset &&
         header.attributes == 0 && header.record_count == header.last_offset_delta + 1;
}

AppendBatch merge_appends(std::span<const AppendBatch* const> parts, const BatchProducer& producer) {
  if (parts.size() == 1) return with_producer(*parts.front(), producer);
  constexpr std::uint8_t flags_of_kafka = 1;
  AppendBatch merged;
  merged.trusted = true;
  merged.publisher = parts.front()->publisher;
  merged.is_routed_by_sender = parts.front()->is_routed_by_sender;
  BatchBuilder builder;
  ByteWriter flags, names;
  bool has_flags = false, has_names = false;
  for (const AppendBatch* part : parts) {
    if (part->publisher != merged.publisher) merged.publisher = 0;
    has_flags |= !part->publish_flags.empty();
    has_names |= !part->once.names.empty();
    auto walker = BatchWalker::open(part->batch, part->batch.size());
    RecordView record;
    for (std::size_t i = 0; walker && walker->next(record); ++i) {
      builder.add(walker->message(record));
      flags.u8(i < part->publish_flags.size() ? part->publish_flags.data()[i] : flags_of_kafka);
      const std::uint64_t name = part->once.of(i);
      names.raw(std::string_view(reinterpret_cast<const char*>(&name), sizeof name));
    }
  }
  merged.batch = builder.finish(Compression::none, producer);
  if (has_flags) merged.publish_flags = flags.finish();
  if (has_names) merged.once.names = names.finish();
  return merged;
}

}  // namespace braid::calls
