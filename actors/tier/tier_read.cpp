// Braid, Apache-2.0.
//
// From an offset or a time to the object, by its index to the block, and there to the batch.
#include "actors/tier/tier.hpp"

namespace braid::tier {
namespace {

using Block = objects::ObjectIndex::Block;
using objects::BatchPlace;

std::uint64_t begin_of(const Part& block, const BatchPlace* batch) {
  return batch == block.batches.data() ? 0 : std::prev(batch)->behind;
}

std::span<const BatchPlace> wanted_of(const Part& block, const ReadRequest& request) {
  const auto first = std::ranges::upper_bound(block.batches, request.from, {}, &BatchPlace::end);
  const std::uint64_t begin = begin_of(block, std::to_address(first));
  auto behind = std::partition_point(first, block.batches.end(), [&](const BatchPlace& it) {
    return it.behind - begin <= request.max_bytes && it.end <= request.limit;
  });
  if (behind == first && request.at_least_one) ++behind;
  return {first, behind};
}

ColdBatches batches_of(const Part& block, std::span<const BatchPlace> wanted, const objects::ObjectIndex& index) {
  if (wanted.empty()) return {};
  const std::uint64_t begin = begin_of(block, wanted.data());
  ColdBatches got{.batches = block.bytes.slice(begin, wanted.back().behind - begin)};
  // Readers are counted for what they get, and must not keep whole blocks that the cache has let go of. But the usual
  // fetch is just under half of one, and to copy that holds the loop up.
  if (3 * got.batches.size() < got.batches.pinned()) got.batches = got.batches.compact();
  if (index.aborted.empty()) return got;
  // By the batches, as the partition does for those on the disk.
  const auto by_marker = [](const AbortedTransaction& it) { return std::pair(it.producer, it.marker); };
  std::set<const AbortedTransaction*> found;
  for (BatchSequence each(got.batches); each.next();)
    if (is_aborted(index.aborted, each.header()))
      found.insert(&*std::ranges::lower_bound(
          index.aborted, std::pair(each.header().producer_id, each.header().base_offset), {}, by_marker));
  for (const AbortedTransaction* aborted : found) got.aborted.push_back(*aborted);
  return got;
}

}  // namespace

PartWish Tier::wish_for(const Extent& extent) const {
  return {extent, topic_name(extent.topic), extent.folder != folder_};
}

void Tier::with_part(const PartWish& wish, std::function<void(const PartRef&)> then) {
  if (const PartRef part = archive_.cache.find(wish)) return then(part);
  const auto got = std::make_shared<PartRef>();
  const Then back = from_outside([this, got, then = std::move(then)] {
    *got ? then(*got) : later(kPauseAfterFailureMs, [then] { then(nullptr); });
  });
  archive_.cache.load(wish, [got, back](PartRef part) { *got = std::move(part), back(); });
}

void Tier::read(const ReadRequest& request, std::function<void(ColdBatches)> reply) {
  const Log& log = logs_.at(request.partition);
  const Offset local = local_start(request.partition, log);
  const auto extent = log.extents.behind(request.from);
  const bool is_in_object = extent != log.extents.all().end() && extent->first <= request.from;
  if (request.from >= local && !(is_in_object && log.has_references))
    return enter([&] { read_referred(request, std::move(reply)); });
  if (!is_in_object && is_doubtful(log))
    return enter([&] { later(kPauseAfterFailureMs, [reply] { reply({Errc::storage_failed}); }); });
  if (!is_in_object)
    return reply({.go_on_from = extent == log.extents.all().end() ? local : std::min(local, extent->first)});
  if (request.max_bytes == 0 && !request.at_least_one) return reply({});
  const auto have_index = [this, request, reply, wish = wish_for(*extent)](const PartRef& index) mutable {
    if (!index) return reply({Errc::storage_failed});
    const auto block = std::ranges::upper_bound(index->index.blocks, request.from, {}, &Block::end);
    if (block == index->index.blocks.end()) return reply({.go_on_from = wish.extent.end});
    wish.block = *block;
    with_part(wish, [this, index, request, reply, wish](const PartRef& part) {
      if (!part) return reply({Errc::storage_failed});
      const std::span<const BatchPlace> wanted = wanted_of(*part, request);
      if (!wanted.empty() && wanted.back().end == wish.block->end) archive_.cache.note_read_through(wish);
      reply(batches_of(*part, wanted, index->index));
    });
    // Who asks for one batch wants to know its time.
    if (request.max_bytes > 1)
      read_ahead(request.partition, wish.extent, index, block->end,
                 std::min(archive_.settings.read_ahead_bytes, archive_.cache.room_bytes() / 4));
  };
  enter([&] { with_part(wish_for(*extent), have_index); });
}

void Tier::read_ahead(PartitionId partition, const Extent& extent, const PartRef& index, Offset behind,
                      std::uint64_t bytes) {
  const Log* log = find_log(partition);
  if (!log) return;
  const Offset local = local_start(partition, *log);
  const std::vector<Block>& blocks = index->index.blocks;
  PartWish wish = wish_for(extent);
  for (auto at = std::ranges::upper_bound(blocks, behind, {}, &Block::end);
       at != blocks.end() && bytes > 0 && behind < local; ++at) {
    wish.block = *at;
    archive_.cache.load(wish, nullptr);
    bytes -= std::min<std::uint64_t>(bytes, std::max<std::uint64_t>(at->bytes, objects::kBlockBytes / 2));
    behind = at->end;
  }
  const auto next = log->extents.behind(extent.end);
  if (bytes == 0 || extent.end >= local || next == log->extents.all().end()) return;
  // Its blocks follow with the reader's next read.
  if (const PartRef its_index = archive_.cache.find(wish_for(*next)))
    return read_ahead(partition, *next, its_index, extent.end, bytes);
  archive_.cache.load(wish_for(*next), nullptr);
}

void Tier::batch_for_timestamp(PartitionId partition, Offset from, Timestamp at,
                               std::function<void(Errc, std::optional<Offset>)> reply) {
  const Log* log = find_log(partition);
  if (!log) return reply(Errc::none, std::nullopt);
  if (is_doubtful(*log) && log->extents.covered_from(from) < local_start(partition, *log))
    return reply(Errc::storage_failed, std::nullopt);
  const auto reaches = [from, at](const auto& it) { return it.end > from && it.max_timestamp >= at; };
  const auto extent = std::find_if(log->extents.behind(from), log->extents.all().end(), reaches);
  if (extent == log->extents.all().end() || extent->first >= local_start(partition, *log))
    return reply(Errc::none, std::nullopt);
  // What had that time may lie before `from`.
  const auto go_on = [this, partition, at, reply](Offset behind) { batch_for_timestamp(partition, behind, at, reply); };
  const auto have_index = [this, reaches, go_on, reply, wish = wish_for(*extent)](const PartRef& index) mutable {
    if (!index) return reply(Errc::storage_failed, std::nullopt);
    const auto block = std::ranges::find_if(index->index.blocks, reaches);
    if (block == index->index.blocks.end()) return go_on(wish.extent.end);
    wish.block = *block;
    with_part(wish, [reaches, go_on, reply](const PartRef& part) {
      if (!part) return reply(Errc::storage_failed, std::nullopt);
      const auto batch = std::ranges::find_if(part->batches, reaches);
      if (batch == part->batches.end()) return go_on(part->batches.back().end);
      reply(Errc::none, read_batch_header(part->bytes.slice(begin_of(*part, &*batch)))->base_offset);
    });
  };
  enter([&] { with_part(wish_for(*extent), have_index); });
}

Timestamp Tier::max_timestamp(PartitionId partition) const {
  Timestamp latest{-1};
  const Log& log = logs_.at(partition);
  for (auto at = log.extents.behind(log.start); at != log.extents.all().end(); ++at)
    latest = std::max(latest, at->max_timestamp);
  return latest;
}

}  // namespace braid::tier
