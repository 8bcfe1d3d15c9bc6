// Braid, Apache-2.0.
#include "actors/log/partition/follower.hpp"

#include <catch2/catch.hpp>

#include "model/batch_builder.hpp"

namespace braid {
namespace {

/// Each letter is the key of one record.
Bytes batch_of_keys(std::int64_t base, std::string_view keys, Compression codec = Compression::none,
                    const BatchProducer& producer = {}) {
  BatchBuilder builder;
  for (const char& key : keys) builder.add(Timestamp(1), std::string_view(&key, 1), std::string(1000, 'x'));
  Bytes batch = builder.finish(codec, producer);
  stamp_batch(batch, Offset(base), LeaderEpoch(3));
  return batch;
}

std::string keys_and_offsets(const PlainRead& read) {
  std::string text;
  for (const PlainBatch& batch : read.batches) {
    BatchWalker walker = PlainBatch::of(to_batch(batch)).walk();
    for (RecordView record; walker.next(record);)
      text.append(record.key.value_or("")) += std::to_string(record.offset.value);
    CHECK(!walker.failed());
  }
  return text;
}

}  // namespace

TEST_CASE("the follower returns the granted records from its position on, and passes the others") {
  const Compression codec = GENERATE(Compression::none, Compression::zstd);
  const BatchProducer aborting{ProducerId(7), ProducerEpoch(0), 0, true};
  const BatchesRead read{.batches = {batch_of_keys(0, "abab", codec), batch_of_keys(4, "aa", codec, aborting),
                                     batch_of_keys(6, "b", codec)},
                         .aborted = {{ProducerId(7), Offset(4), Offset(9)}}};
  CHECK(keys_and_offsets(open_batches(read, Offset(1), {}, 1 << 20)) == "b1a2b3b6");
  const Grant only_a([](std::optional<std::string_view> key, HeaderReader) { return key == "a"; });
  const PlainRead filtered = open_batches(read, Offset(1), {only_a}, 1 << 20);
  CHECK(keys_and_offsets(filtered) == "a2");
  CHECK(filtered.next == Offset(7));
  CHECK(filtered.gap == 0);
}

TEST_CASE("the follower reports a gap by itself, after the records before it") {
  const BatchesRead read{.batches = {batch_of_keys(0, "a"), batch_of_keys(1, "bbb", Compression::zstd)}};
  const PlainRead before = open_batches(read, Offset(0), {}, 2000);
  CHECK(keys_and_offsets(before) == "a0");
  CHECK(before.error == Errc::none);
  const PlainRead oversize = open_batches(read, before.next, {}, 2000);
  CHECK(std::tuple(oversize.error, oversize.gap, oversize.next) == std::tuple(Errc::batch_too_large, 3, Offset(4)));

  const BatchesRead trimmed{
      .error = Errc::offset_out_of_range, .batches = {}, .last_stable = Offset(9), .log_start = Offset(5)};
  CHECK(open_batches(trimmed, Offset(2), {}, 0).gap == 3);
  CHECK(open_batches(trimmed, Offset(20), {}, 0).gap == 0);
  CHECK(open_batches(trimmed, Offset(20), {}, 0).next == Offset(9));
}

}  // namespace braid
