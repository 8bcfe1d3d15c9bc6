// Braid, Apache-2.0.
#include "actors/log/partition/plain_read.hpp"

#include <algorithm>
#include <memory>

#include "actors/core/work_elsewhere.hpp"
#include "model/transaction_marker.hpp"
#include "runtime/pinned.hpp"

namespace braid {
namespace {

constexpr std::size_t kEnoughPlainBytes = 1 << 20;

bool has_compressed_batch(const BatchesRead& read) {
  for (const Bytes& some : read.batches)
    for (BatchSequence each(some); each.next();)
      if (each.header().compression() != Compression::none) return true;
  return false;
}

PlainRead to_plain(const BatchesRead& read, Offset from, std::size_t max_inflated_bytes) {
  PlainRead plain{read.error, {}, from, read.log_start, read.high_watermark};
  plain.is_at_end = read.error == Errc::none && read.batches.empty();
  if (read.error == Errc::damaged) plain.next = std::max(read.readable_from, Offset(from.value + 1));
  if (read.error == Errc::offset_out_of_range) plain.next = from < read.log_start ? read.log_start : read.last_stable;
  std::size_t bytes = 0;
  for (const Bytes& some : read.batches)
    for (BatchSequence each(some); bytes < kEnoughPlainBytes && each.next();) {
      plain.next = std::max(plain.next, each.header().next_offset());
      if (each.header().is_control() || is_aborted(read.aborted, each.header())) continue;
      auto records = batch_records(each.batch(), each.header(), max_inflated_bytes);
      if (!records) continue;
      bytes += records->size();
      plain.batches.push_back({each.header(), std::move(*records)});
    }
  return plain;
}

}  // namespace

void read_plain(PinnedBase& self, PartitionClient& client, PartitionId partition, ReadBatches request,
                std::size_t max_inflated_bytes, std::function<void(PlainRead)> done) {
  request.committed_only = true;
  const Offset from = request.from;
  client.request(&self, partition, std::move(request),
                 [&self, from, max_inflated_bytes, done = std::move(done)](const BatchesRead& read) {
                   if (!has_compressed_batch(read)) return done(to_plain(read, from, max_inflated_bytes));
                   const auto plain = std::make_shared<PlainRead>();
                   work_elsewhere(
                       &self, [=] { *plain = to_plain(read, from, max_inflated_bytes); },
                       [plain, done] { done(std::move(*plain)); },
                       [from, done] { done({.error = Errc::storage_failed, .next = from}); });
                 });
}

}  // namespace braid
