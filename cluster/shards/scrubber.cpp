// Braid, Apache-2.0.
#include "cluster/shards/scrubber.hpp"

#include "model/portion.hpp"
#include "model/record_batch.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::uint32_t logs_listed_at_once = 1000, scrubbed_bytes_at_once = 64 << 10;
/// For each read of the disk meanwhile. Those of clients count too, and so slow a round down.
constexpr std::uint64_t seek_bytes = 64 << 10;
constexpr std::int64_t ask_for_pace_ms = 1000, behind_repair_ms = 1000;

/// Where to go on behind that, whatever it says.
Offset behind_read(const ReadRequest& asked, const ReadResult& result) {
  if (result.error != Errc::none) return std::max(result.readable_from, Offset(asked.from.value + 1));
  if (result.batches.empty()) return asked.limit;
  const auto last = read_batch_header(result.batches.back());
  return Offset(std::max(asked.from.value, result.base_offsets.back().value + (last ? last->last_offset_delta : 0)) +
                1);
}

/// In bytes. What lay between the batches was read too, into the blocks that they pin.
std::uint64_t cost_of_read(const ReadResult& result, std::uint64_t disk_reads) {
  if (disk_reads == 0) return result.bytes;
  std::uint64_t bytes = 0;
  const void* last = nullptr;
  for (const Bytes& batch : result.batches)
    if (std::exchange(last, batch.block()) != batch.block()) bytes += batch.pinned();
  return std::max(bytes, seek_bytes * disk_reads);
}

}  // namespace

Scrubber::Scrubber(Loop& loop, Journal& journal, NodeId own, std::int64_t interval_ms, BytesPerSecond pace,
                   Refused refused)
    : loop_(loop),
      journal_(journal),
      interval_ms_(interval_ms),
      phase_ms_(interval_ms * (own.value % 8) / 8),  // nodes are not to give up the same log together
      pace_(std::move(pace)),
      refused_(std::move(refused)) {
  wait_for_round();
}

void Scrubber::add_round() {
  is_round_owed_ = true;
  if (!next_round_) return;
  loop_.cancel(*next_round_);
  wait_for_round();
}

void Scrubber::wait_for_round() {
  const std::int64_t until_due_ms = interval_ms_ - (loop_.wall_clock().value + phase_ms_) % interval_ms_;
  next_round_ = loop_.after(is_round_owed_ ? behind_repair_ms : until_due_ms, [this] {
    next_round_.reset();
    is_round_owed_ = false;
    go_on();
  });
}

void Scrubber::go_on_after(std::int64_t delay_ms) {
  loop_.after(delay_ms, [this] { go_on(); });
}

void Scrubber::go_on() {
  const std::uint64_t bytes_per_second = pace_();
  if (bytes_per_second == 0) return go_on_after(ask_for_pace_ms);
  for (; !left_.empty(); left_.pop_back()) {
    ReadRequest& next = left_.back();
    if (!journal_.knows(next.partition)) continue;
    const LogState log = journal_.state(next.partition);
    next.from = std::max(next.from, log.log_start);
    if (next.from < std::min(next.limit, log.end)) return read(bytes_per_second);
  }
  if (!std::exchange(has_listed_all_, false)) return list_more();
  log::info("journal", "a journal has been scrubbed: {} bytes were read", std::exchange(read_bytes_, 0));
  cursor_ = 0;
  left_.shrink_to_fit();
  wait_for_round();
}

void Scrubber::list_more() {
  std::vector<PartitionId> more;
  has_listed_all_ = !journal_.next_partitions(cursor_, portion(logs_listed_at_once), more);
  for (const PartitionId partition : more)
    left_.push_back({.partition = partition,
                     .from = Offset{0},
                     .limit = journal_.state(partition).disk_end,
                     .max_bytes = portion(scrubbed_bytes_at_once, 256),
                     .with_base_offsets = true});
  go_on_after(1);
}

void Scrubber::read(std::uint64_t bytes_per_second) {
  journal_.read(left_.back(), [=, this, reads_before = journal_.statistics().disk_reads](const ReadResult& result) {
    left_.back().from = behind_read(left_.back(), result);
    if (const Offset last(left_.back().from.value - 1); result.error == Errc::storage_failed)
      refused_({left_.back().partition, last, last});
    read_bytes_ += result.bytes;
    const std::uint64_t cost = cost_of_read(result, journal_.statistics().disk_reads - reads_before);
    go_on_after(1 + static_cast<std::int64_t>(1000 * cost / bytes_per_second));
  });
}

}  // namespace braid::cluster
