// Braid, Apache-2.0.
//
// What is left of one batch, field by field, and when neighbours become one batch.
#include <catch2/catch.hpp>

#include "model/batch_builder.hpp"
#include "model/batch_walker.hpp"
#include "persistence/compaction/batch_filter.hpp"
#include "persistence/compaction/batch_merge.hpp"
#include "persistence/compaction/batch_rewrite.hpp"

namespace braid::compaction {
namespace {

constexpr Compression all_codecs[] = {Compression::none, Compression::gzip, Compression::snappy, Compression::lz4,
                                      Compression::zstd};

struct Sent {
  std::optional<std::string_view> key, value;
  std::int64_t time = 1000;
};
Bytes batch_at(std::int64_t base, std::initializer_list<Sent> records, Compression codec = Compression::none,
               const BatchProducer& producer = {}) {
  BatchBuilder builder;
  const HeaderView header{"h", "x"};
  for (const Sent& record : records)
    builder.add(Timestamp(record.time), record.key, record.value, std::span(&header, 1));
  Bytes batch = builder.finish(codec, producer);
  stamp_batch(batch, Offset(base), LeaderEpoch(3));
  return batch;
}

/// Filters with a map in which `newer` have their newest record at offset 1000, and which covers all.
struct Filter {
  KeyOffsets keys{{1, 2}, Offset(0), 4096};
  Offset end{2000};
  FilterRules rules;

  Filter(std::initializer_list<std::string_view> newer) {
    for (const auto key : newer) REQUIRE(keys.put(key, Offset(1000)));
  }
  FilteredBatch operator()(const Bytes& batch) const {
    FilteredBatch filtered = filter_batch(batch, *read_batch_header(batch), {keys, end}, rules);
    if (filtered.fate == Fate::changed)
      REQUIRE(validate_batch(filtered.batch, {.check_compressed = true, .from_client = false}).has_value());
    return filtered;
  }
};

/// "offset key=value@time", one after the other.
std::string text_of(const Bytes& batch) {
  std::string text;
  auto walker = BatchWalker::open(batch, 1 << 20);
  REQUIRE(walker.has_value());
  for (RecordView record; walker->next(record);) {
    REQUIRE(record.headers.left() == 1);
    text += std::to_string(record.offset.value) + " " + std::string(record.key.value_or("-")) + "=" +
            std::string(record.value.value_or("-")) + "@" + std::to_string(record.timestamp.value) + " ";
  }
  REQUIRE(!walker->failed());
  return text;
}

TEST_CASE("superseded records go, and the batch says the same of itself as before") {
  const Filter filter{"a", "c"};
  for (const Compression codec : all_codecs) {
    const Bytes batch = batch_at(10, {{"a", "1", 5000}, {"b", "2", 1100}, {"c", "3", 1200}, {"d", "4", 900}}, codec,
                                 {ProducerId(7), ProducerEpoch(2), 40, false});
    const FilteredBatch filtered = filter(batch);
    REQUIRE(filtered.fate == Fate::changed);
    CHECK(filtered.records == 4);
    CHECK(filtered.removed == 2);
    CHECK(text_of(filtered.batch) == "11 b=2@1100 13 d=4@900 ");
    const BatchHeader before = *read_batch_header(batch), after = *read_batch_header(filtered.batch);
    CHECK(after.compression() == codec);
    CHECK(after.base_offset == before.base_offset);
    CHECK(after.last_offset_delta == 3);
    CHECK(after.partition_leader_epoch == LeaderEpoch(3));
    CHECK(after.producer_id == ProducerId(7));
    CHECK(after.producer_epoch == ProducerEpoch(2));
    CHECK(after.last_sequence() == before.last_sequence());
    CHECK(after.max_timestamp == Timestamp(1100));
  }
}

TEST_CASE("a batch of which all or nothing is left is not written anew") {
  const Filter filter{"a", "b"};
  CHECK(filter(batch_at(10, {{"x", "1"}, {"y", "2"}}, Compression::gzip)).fate == Fate::unchanged);
  CHECK(filter(batch_at(10, {{"a", "1"}, {"b", "2"}}, Compression::gzip)).fate == Fate::gone);
  CHECK(filter(batch_at(1000, {{"a", "1"}})).fate == Fate::unchanged);  // it is the newest itself
}

TEST_CASE("what lies behind the stretch stays, whatever it is") {
  Filter filter{"a"};
  filter.end = Offset(11);
  const FilteredBatch filtered = filter(batch_at(10, {{"a", "1"}, {"a", "2"}, {{}, "3"}}));
  REQUIRE(filtered.fate == Fate::changed);
  CHECK(text_of(filtered.batch) == "11 a=2@1000 12 -=3@1000 ");
}

TEST_CASE("records without a key go, as in Kafka") {
  const FilteredBatch filtered = Filter{}(batch_at(10, {{{}, "1"}, {"", "2"}}));
  REQUIRE(filtered.fate == Fate::changed);
  CHECK(filtered.without_key == 1);
  CHECK(text_of(filtered.batch) == "11 =2@1000 ");
}

TEST_CASE("a tombstone stays until its time has come and a run before has settled it") {
  Filter filter{};
  filter.rules.now = Timestamp(100'000);
  filter.rules.delete_horizon = Timestamp(160'000);
  for (const Compression codec : all_codecs) {
    const Bytes batch = batch_at(10, {{"a", {}, 2000}, {"b", "2", 1000}}, codec);
    const FilteredBatch marked = filter(batch);
    REQUIRE(marked.fate == Fate::changed);
    CHECK(marked.removed == 0);
    CHECK(text_of(marked.batch) == "10 a=-@2000 11 b=2@1000 ");
    const BatchHeader header = *read_batch_header(marked.batch);
    CHECK((header.attributes & BatchHeader::kDeleteHorizonBit) != 0);
    CHECK(header.base_timestamp == Timestamp(160'000));
    CHECK(header.max_timestamp == Timestamp(2000));

    Filter later{};
    later.rules = {.delete_horizon = Timestamp(900'000), .now = Timestamp(159'999), .settled_end = Offset(12)};
    CHECK(later(marked.batch).fate == Fate::unchanged);
    later.rules.now = Timestamp(160'000);
    later.rules.settled_end = Offset(10);
    CHECK(later(marked.batch).fate == Fate::unchanged);
    later.rules.settled_end = Offset(12);
    const FilteredBatch gone = later(marked.batch);
    REQUIRE(gone.fate == Fate::changed);
    CHECK(text_of(gone.batch) == "11 b=2@1000 ");
  }
}

TEST_CASE("a tombstone's time does not begin while the stretch ends within its batch, nor without a horizon") {
  Filter filter{};
  CHECK(filter(batch_at(10, {{"a", {}}, {"b", "2"}})).fate == Fate::unchanged);
  filter.rules.delete_horizon = Timestamp(1);
  filter.end = Offset(11);
  CHECK(filter(batch_at(10, {{"a", {}}, {"b", "2"}})).fate == Fate::unchanged);
}

TEST_CASE("records of a batch with log append time keep that time") {
  Bytes batch = batch_at(10, {{"a", "1", 5}, {"b", {}, 6}});
  rewrite_to_log_append_time(batch, Timestamp(7777));
  Filter filter{"a"};
  filter.rules.delete_horizon = Timestamp(9999);
  const FilteredBatch filtered = filter(batch);
  REQUIRE(filtered.fate == Fate::changed);
  CHECK(text_of(filtered.batch) == "11 b=-@7777 ");
}

TEST_CASE("control batches and what cannot be read stay as they are") {
  const Filter filter{"a"};
  BatchBuilder builder;
  builder.add(Timestamp(1), "a", "1");
  CHECK(filter(builder.finish_control({ProducerId(1), ProducerEpoch(1), -1, true})).fate == Fate::unchanged);

  Bytes broken = batch_at(10, {{"a", "1"}, {"b", "2"}}, Compression::lz4);
  broken.stamp()[kBatchHeaderBytes + 9] ^= 0x55;
  CHECK(filter(broken).fate == Fate::unreadable);
  Filter narrow{"a"};
  narrow.rules.max_inflated_bytes = 5;
  CHECK(narrow(batch_at(10, {{"a", "1"}, {"b", "2"}}, Compression::zstd)).fate == Fate::unreadable);
}

// -- merging ----------------------------------------------------------------------------------------------------------

LogPiece piece(const Bytes& batch, bool changed = false) {
  const BatchHeader header = *read_batch_header(batch);
  return {header.base_offset, header.last_offset(), batch, changed};
}

TEST_CASE("small neighbours become one batch with the same records") {
  for (const Compression codec : all_codecs) {
    const std::vector<LogPiece> merged = merge_small({piece(batch_at(10, {{"a", "1", 50}}, codec)),
                                                      piece(batch_at(11, {{"b", "2", 40}, {"c", {}, 90}}, codec)),
                                                      {Offset(13), Offset(15), {}, true},
                                                      piece(batch_at(16, {{"d", "4", 60}}, codec))},
                                                     {});
    REQUIRE(merged.size() == 1);
    CHECK(merged[0].changed);
    CHECK(merged[0].first == Offset(10));
    CHECK(merged[0].last == Offset(16));
    CHECK(text_of(merged[0].batch) == "10 a=1@50 11 b=2@40 12 c=-@90 16 d=4@60 ");
    const auto header = validate_batch(merged[0].batch, {.check_compressed = true, .from_client = false});
    REQUIRE(header.has_value());
    CHECK(header->compression() == codec);
    CHECK(header->max_timestamp == Timestamp(90));
    CHECK(header->last_offset() == Offset(16));
    CHECK(header->partition_leader_epoch == LeaderEpoch(3));
  }
}

TEST_CASE("neighbours that a reader can tell apart stay apart") {
  const auto header = [](const Bytes& batch) { return *read_batch_header(batch); };
  const BatchHeader plain = header(batch_at(10, {{"a", "1"}})), next = header(batch_at(11, {{"b", "2"}}));
  CHECK(can_merge(plain, next));
  CHECK(!can_merge(next, plain));
  BatchHeader by_mqtt = next;
  by_mqtt.producer_epoch = kEpochOfMqtt;
  CHECK(!can_merge(plain, by_mqtt));
  CHECK(!can_merge(plain, header(batch_at(11, {{"b", "2"}}, Compression::lz4))));
  const BatchHeader produced = header(batch_at(11, {{"b", "2"}}, {}, {ProducerId(0), ProducerEpoch(0), 0, false}));
  CHECK(!can_merge(plain, produced));
  CHECK(!can_merge(header(batch_at(10, {{"a", "1"}}, {}, {ProducerId(0), ProducerEpoch(0), 0, false})), next));
  BatchHeader other = next;
  other.partition_leader_epoch = LeaderEpoch(4);
  CHECK(!can_merge(plain, other));
  const auto at = [&](std::int64_t base, std::int64_t time) {
    Bytes batch = batch_at(base, {{"a", "1"}});
    rewrite_to_log_append_time(batch, Timestamp(time));
    return header(batch);
  };
  CHECK(!can_merge(plain, at(11, 5)));
  CHECK(!can_merge(at(10, 4), at(11, 5)));
  CHECK(can_merge(at(10, 5), at(11, 5)));
  BatchHeader horizon = plain, further = next;
  horizon.attributes |= BatchHeader::kDeleteHorizonBit;
  CHECK(!can_merge(horizon, further));
  further.attributes |= BatchHeader::kDeleteHorizonBit;
  CHECK(can_merge(horizon, further));
  further.base_timestamp = Timestamp(7);
  CHECK(!can_merge(horizon, further));
}

TEST_CASE("merged batches are not merged again, and large ones never") {
  const std::string value(100, 'v');
  std::vector<LogPiece> pieces;
  for (std::int64_t offset = 0; offset < 100; ++offset) pieces.push_back(piece(batch_at(offset, {{"k", value}})));
  const MergeLimits limits{.batch_bytes = 2000, .inflated_bytes = 2000};
  const std::vector<LogPiece> merged = merge_small(pieces, limits);
  CHECK(merged.size() < 20);
  std::vector<LogPiece> again = merged;
  for (LogPiece& one : again) {
    CHECK(one.batch.size() <= 2000);
    one.changed = false;
  }
  again = merge_small(again, limits);
  CHECK(std::count_if(again.begin(), again.end(), [](const LogPiece& one) { return one.changed; }) <= 1);
}

TEST_CASE("neighbours whose times are too far apart for one batch stay two") {
  const Bytes built = batch_at(1, {{"b", "2"}});  // our builder gives no record the very last time
  BatchHeader header = *read_batch_header(built);
  header.base_timestamp = header.max_timestamp = Timestamp(INT64_MAX);
  const Bytes last = *close_batch(header, built.view().substr(kBatchHeaderBytes));
  CHECK(merge_small({piece(batch_at(0, {{"a", "1", 0}})), piece(last)}, {}).size() == 1);
  CHECK(merge_small({piece(batch_at(0, {{"a", "1", -1}})), piece(last)}, {}).size() == 2);
}

TEST_CASE("where nothing is left is said once") {
  const auto merged = merge_small({piece(batch_at(0, {{"a", "1"}}, Compression::gzip)),
                                   {Offset(1), Offset(5), {}, true},
                                   {Offset(6), Offset(9), {}, true},
                                   piece(batch_at(10, {{"a", "1"}}, Compression::lz4), true),
                                   {Offset(11), Offset(12), {}, true},
                                   piece(batch_at(13, {{"a", "1"}}, Compression::zstd), true)},
                                  {});
  REQUIRE(merged.size() == 5);
  CHECK(!merged[0].changed);
  CHECK(merged[1].first == Offset(1));
  CHECK(merged[1].last == Offset(9));
  CHECK(merged[1].batch.empty());
  // Not by the batch beside it: its header would say other offsets than the journal, and who reads it goes by that.
  CHECK(merged[2].first == Offset(10));
  CHECK(merged[2].last == Offset(10));
  CHECK(merged[3].batch.empty());
}

}  // namespace
}  // namespace braid::compaction
