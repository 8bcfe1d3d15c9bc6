// Braid, Apache-2.0.
#include "actors/mirrors/batches.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "actors/mirrors/source.hpp"
#include "model/batch_walker.hpp"
#include "model/empty_batch.hpp"
#include "persistence/compaction/batch_rewrite.hpp"

namespace braid::mirrors {
namespace {

constexpr std::size_t kRunBytes = 1 << 20, kRunBatches = 256;
constexpr std::int64_t kMaxOffsetsOfBatch = 2'000'000'000, kMaxOffset = std::int64_t{1} << 50;

class RunBuilder {
 public:
  explicit RunBuilder(std::int64_t end) : first_(end), end_(end) {}

  std::int64_t end() const { return end_; }

  void fill_up_to(std::int64_t offset) {
    if (offset > kMaxOffset) throw Failure("the source has an offset beyond 2^50");
    while (end_ < offset) {
      const auto delta = static_cast<std::int32_t>(std::min(offset - end_, kMaxOffsetsOfBatch) - 1);
      const BatchHeader header{.base_offset = Offset(end_), .last_offset_delta = delta};
      add(batch_without_records(header), header);
    }
  }

  void add(const Bytes& batch, BatchHeader header) {
    if (count_ == kRunBatches || (count_ > 0 && bytes_.size() + batch.size() > kRunBytes)) close_run();
    std::uint8_t* const copy = bytes_.grow(batch.size());
    std::ranges::copy(batch.span(), copy);
    if (header.has_producer()) {
      header.producer_id.value |= kCopiedProducerBit;
      write_batch_header(copy, header);
    }
    ++count_;
    end_ = header.next_offset().value;
    if (!header.is_control()) newest_ms_ = std::max(newest_ms_, header.max_timestamp.value);
  }

  std::vector<Run> finish() && {
    if (count_ > 0) close_run();
    return std::move(runs_);
  }

 private:
  void close_run() {
    runs_.push_back({std::exchange(first_, end_), end_, std::exchange(bytes_, ByteWriter()).finish(), newest_ms_});
    count_ = 0;
  }

  std::int64_t first_, end_, newest_ms_ = -1;
  ByteWriter bytes_;
  std::size_t count_ = 0;
  std::vector<Run> runs_;
};

[[noreturn]] void throw_unreadable(std::int64_t offset) {
  throw Failure("the source's batch at offset " + std::to_string(offset) +
                " is damaged, or has a format from before Kafka 0.11");
}

bool is_sound(const Bytes& batch, const BatchHeader& header) {
  return header.base_offset.value >= 0 && header.base_offset.value <= kMaxOffset &&
         validate_batch(batch, {.max_bytes = kMaxAnswerBytes, .from_client = false});
}

/// A batch begins before the end of the copy if the source's compaction has merged it, or its log starts inside it.
void add_rest_of(const Bytes& batch, BatchHeader header, RunBuilder& runs) {
  const auto records = compaction::sound_records(batch, header, kMaxAnswerBytes);
  if (!records) throw_unreadable(header.base_offset.value);
  const auto skipped = static_cast<std::int32_t>(runs.end() - header.base_offset.value);
  ByteWriter rest;
  header.record_count = 0;
  for (compaction::RecordSlices each(records->view()); each.next();) {
    if (each.record().offset_delta < skipped) continue;
    compaction::put_record(each.bytes(), each.record().timestamp_delta, each.record().offset_delta - skipped, rest);
    ++header.record_count;
  }
  if (header.record_count == 0) return runs.fill_up_to(header.next_offset().value);
  header.base_offset.value += skipped;
  header.last_offset_delta -= skipped;
  const auto shorter = compaction::close_batch(header, rest.view());
  if (!shorter) throw_unreadable(header.base_offset.value);
  runs.add(*shorter, read_batch_header(*shorter).value());
}

}  // namespace

std::vector<Run> runs_of(const Bytes& fetched, std::int64_t end) {
  RunBuilder runs(end);
  BatchSequence batches(fetched);
  bool is_damaged = false;
  while (batches.next()) {
    const BatchHeader& header = batches.header();
    is_damaged = !is_sound(batches.batch(), header);
    if (is_damaged) break;
    if (header.next_offset().value <= runs.end()) continue;
    // An empty batch of a transaction would open one, or be a marker that ends none.
    runs.fill_up_to((header.record_count == 0 ? header.next_offset() : header.base_offset).value);
    if (header.record_count == 0) continue;
    header.base_offset.value < runs.end() ? add_rest_of(batches.batch(), header, runs)
                                          : runs.add(batches.batch(), header);
  }
  if ((is_damaged || batches.failed()) && runs.end() == end) throw_unreadable(end);
  return std::move(runs).finish();
}

std::vector<Run> runs_of_gap(std::int64_t end, std::int64_t new_end) {
  RunBuilder runs(end);
  runs.fill_up_to(new_end);
  return std::move(runs).finish();
}

bool contradicts(const Bytes& fetched, const Bytes& own_batch) {
  BatchSequence batches(fetched), own_batches(own_batch);
  if (!batches.next() || !own_batches.next()) return false;
  if (!is_sound(batches.batch(), batches.header())) throw_unreadable(batches.header().base_offset.value);
  auto theirs = BatchWalker::open(batches.batch(), kMaxAnswerBytes),
       ours = BatchWalker::open(own_batches.batch(), kMaxAnswerBytes);
  if (!theirs || !ours) throw_unreadable(batches.header().base_offset.value);
  RecordView their, our;
  for (bool has_both = theirs->next(their) && ours->next(our); has_both;) {
    if (their.offset == our.offset &&
        (their.timestamp != our.timestamp || their.key != our.key || their.value != our.value))
      return true;
    has_both = their.offset <= our.offset ? theirs->next(their) : ours->next(our);
  }
  return false;
}

}  // namespace braid::mirrors
