// Braid, Apache-2.0.
#include "actors/log/partition/follower.hpp"

#include <algorithm>
#include <memory>

#include "actors/core/inflation.hpp"
#include "actors/core/work_elsewhere.hpp"
#include "actors/log/partition/look_at.hpp"
#include "actors/log/services.hpp"
#include "model/transaction_marker.hpp"
#include "persistence/compaction/batch_rewrite.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid {
namespace {

constexpr std::size_t kEnoughPlainBytes = 1 << 20, kFilteredOnLoopBytes = 8 << 10;

bool is_opened_on_loop(const BatchesRead& read, const Grant& grant) {
  if (!grant.is_whole() && read.bytes > kFilteredOnLoopBytes) return false;
  for (const Bytes& some : read.batches)
    for (BatchSequence each(some); each.next();)
      if (each.header().compression() != Compression::none) return false;
  return true;
}

/// Keeps the granted records from that offset on. Returns false if a record is malformed.
bool select_records(PlainBatch& batch, Offset from, const Grant& grant) {
  const std::int64_t first_delta = from.value - batch.header.base_offset.value;
  if (first_delta <= 0 && grant.is_whole()) return true;
  compaction::RecordSlices slices(batch.records.view());
  ByteWriter granted;
  std::size_t skipped_bytes = 0;
  while (slices.next()) {
    if (slices.record().offset_delta >= first_delta && grant.allows(slices.record())) {
      if (grant.is_whole()) break;
      granted.raw(slices.bytes());
    } else {
      skipped_bytes += slices.bytes().size();
      --batch.header.record_count;
    }
  }
  if (slices.failed()) return false;
  batch.records = grant.is_whole() ? batch.records.slice(skipped_bytes) : granted.finish();
  return true;
}

bool is_for_readers(const BatchesRead& read, const BatchHeader& header, const FollowTerms& terms) {
  if (header.is_control()) return terms.wants_notes && !header.has_producer();
  return header.record_count != 0 && !is_aborted(read.aborted, header);
}

void report_gap(LogServices& services, PartitionId partition, const FollowTerms& terms, const PlainRead& read) {
  if (read.gap == 0 || !terms.reports_gaps || (terms.stops_at_oversize && read.error == Errc::batch_too_large)) return;
  services.metrics.reader_gap_records += static_cast<std::uint64_t>(read.gap);
  if (const auto place = services.directory.find_partition(partition))
    BRAID_LOG_LIMITED(warning, "topics", {{"topic", place->topic->name}},
                      "a reader does not get offsets {} to {} of partition {}: {}", read.next.value - read.gap,
                      read.next.value - 1, place->index.value, cause_of_gap(read.error));
}

}  // namespace

PlainRead open_batches(const BatchesRead& read, Offset from, const FollowTerms& terms, std::size_t max_inflated_bytes) {
  PlainRead plain{.error = read.error,
                  .next = from,
                  .log_start = read.log_start,
                  .last_stable = read.last_stable,
                  .high_watermark = read.high_watermark,
                  .is_at_end = read.error == Errc::none && read.batches.empty(),
                  .is_parked = read.parked};
  const auto skip_to = [&plain](Offset next, Errc cause) {
    plain.error = cause;
    plain.gap = next.value - std::exchange(plain.next, next).value;
  };
  if (read.error == Errc::damaged) skip_to(std::max(read.readable_from, Offset(from.value + 1)), read.error);
  if (read.error == Errc::offset_out_of_range)
    from < read.log_start ? skip_to(read.log_start, read.error) : void(plain.next = read.last_stable);
  std::size_t opened_bytes = 0;
  for (const Bytes& some : read.batches)
    for (BatchSequence each(some); opened_bytes < kEnoughPlainBytes && each.next();) {
      const BatchHeader& header = each.header();
      if (header.next_offset() <= plain.next) continue;
      if (is_for_readers(read, header, terms)) {
        const auto records = batch_records(each.batch(), header, max_inflated_bytes);
        PlainBatch batch{header, records.value_or(Bytes())};
        opened_bytes += batch.records.size();
        if (!records || !select_records(batch, from, terms.grant)) {
          // What came before it is returned first, so that a gap is a result of its own.
          const bool is_oversize = !records && records.error() == BatchError::inflates_too_large;
          if (plain.next == from)
            skip_to(header.next_offset(), is_oversize ? Errc::batch_too_large : Errc::corrupt_batch);
          return plain;
        }
        plain.bytes += batch.records.size();
        if (batch.header.record_count > 0) plain.batches.push_back(std::move(batch));
      }
      plain.next = header.next_offset();
      plain.epoch = header.partition_leader_epoch;
    }
  return plain;
}

void follow_partition(PinnedBase& self, LogServices& services, PartitionId partition, ReadBatches request,
                      FollowTerms terms, std::function<void(PlainRead)> done) {
  request.committed_only = true;
  const FollowTerms::Reach reach = terms.reach;
  PartitionDone<ReadBatches> take = [&self, &services, partition, from = request.from, terms = std::move(terms),
                                     done = std::move(done)](const BatchesRead& read) {
    if (is_opened_on_loop(read, terms.grant)) {
      PlainRead plain = open_batches(read, from, terms, SIZE_MAX);
      report_gap(services, partition, terms, plain);
      return done(std::move(plain));
    }
    const auto place = services.directory.find_partition(partition);
    if (!place) return done({.error = Errc::unknown_partition, .next = from});
    const std::size_t limit = max_inflated_bytes(place->topic->settings, services.budget);
    const auto plain = std::make_shared<PlainRead>();
    work_elsewhere(
        &self, [=] { *plain = open_batches(read, from, terms, limit); },
        [=, &services] {
          report_gap(services, partition, terms, *plain);
          done(std::move(*plain));
        },
        [from, done] { done({.error = Errc::storage_failed, .next = from}); });
  };
  if (reach == FollowTerms::Reach::inspection)
    return look_at(&self, services, partition, std::move(request), std::move(take));
  PartitionClient& client = reach == FollowTerms::Reach::leader ? services.partitions : services.own_partitions;
  client.request(&self, partition, std::move(request), std::move(take));
}

Bytes to_batch(const PlainBatch& plain) {
  BatchHeader header = plain.header;
  header.attributes &= static_cast<std::int16_t>(~BatchHeader::kCompressionMask);
  const auto batch = compaction::close_batch(header, plain.records.view());
  assert(batch && "records that were inflated within a limit fit into a batch");
  return batch.value_or(Bytes());
}

std::string_view cause_of_gap(Errc error) {
  switch (error) {
    case Errc::offset_out_of_range:
      return "retention has deleted them";
    case Errc::batch_too_large:
      return "their batch inflates to too much; raise the topic's max.message.bytes";
    case Errc::corrupt_batch:
      return "their batch cannot be decoded";
    default:
      return "they are damaged";
  }
}

}  // namespace braid
