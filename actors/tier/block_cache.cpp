// Braid, Apache-2.0.
#include "actors/tier/block_cache.hpp"

#include <unistd.h>

#include <filesystem>

#include "objects/files.hpp"
#include "objects/steps.hpp"
#include "runtime/giving_way.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

constexpr std::size_t kFetchingThreads = 16;
/// Else the names of tiny blocks would fill the memory.
constexpr std::uint64_t kLeastNotedBytes = 64 << 10;

std::string name_of(const PartWish& wish) {
  std::string name = wish.ahead ? key_of(wish.ahead->name) : key_of(wish.extent);
  if (wish.block) name += "@" + std::to_string(wish.block->position);
  std::ranges::replace(name, '/', '-');
  return name;
}

bool is_of_block(const std::string& name) {
  return name.find('@') != name.npos;
}

std::uint32_t length_of(const PartWish& wish) {
  return wish.ahead ? wish.ahead->object_bytes : wish.block ? wish.block->bytes : wish.extent.index_bytes;
}

std::uint64_t memory_of(const Part& part) {
  return 512 + part.bytes.pinned() + part.batches.size() * sizeof(objects::BatchPlace) +
         part.index.blocks.size() * sizeof(objects::ObjectIndex::Block) +
         part.index.aborted.size() * sizeof(AbortedTransaction);
}

/// Null unless these bytes are what was wished for.
PartRef part_of(const PartWish& wish, Bytes bytes) {
  if (wish.ahead)
    return objects::read_ahead_object(bytes) ? std::make_shared<const Part>(Part{{}, std::move(bytes), {}}) : nullptr;
  if (!wish.block) {
    auto index = objects::read_index(bytes, wish.extent, wish.extent.bytes);
    return index ? std::make_shared<const Part>(Part{std::move(*index), std::move(bytes), {}}) : nullptr;
  }
  auto batches = objects::read_block(bytes, *wish.block);
  return batches ? std::make_shared<const Part>(Part{{}, std::move(bytes), std::move(*batches)}) : nullptr;
}

/// A copy, since the checksum of what goes to the disk is over the epochs too.
PartRef without_epochs(const Part& part) {
  Part copy{{}, Bytes::copy(part.bytes.view()), part.batches};
  for (BatchSequence each(copy.bytes); each.next();) {
    Bytes batch = each.batch();
    stamp_batch(batch, each.header().base_offset, LeaderEpoch{0});
  }
  return std::make_shared<const Part>(std::move(copy));
}

}  // namespace

BlockCache::Recent::Entry* BlockCache::Recent::use(const std::string& name) {
  const auto at = by_name_.find(name);
  if (at == by_name_.end()) return nullptr;
  entries_.splice(entries_.end(), entries_, at->second);
  return &*at->second;
}

std::list<BlockCache::Recent::Entry> BlockCache::Recent::add(Entry entry, std::uint64_t most_bytes) {
  if (use(entry.name)) return {};
  bytes_ += entry.bytes;
  entries_.push_back(std::move(entry));
  by_name_[entries_.back().name] = std::prev(entries_.end());
  return shrink(std::max(most_bytes, entries_.back().bytes));
}

std::list<BlockCache::Recent::Entry> BlockCache::Recent::shrink(std::uint64_t most_bytes) {
  std::list<Entry> gone;
  while (bytes_ > most_bytes) {
    bytes_ -= entries_.front().bytes;
    by_name_.erase(entries_.front().name);
    gone.splice(gone.end(), entries_, entries_.begin());
  }
  return gone;
}

BlockCache::BlockCache(Environment& environment, Stores& stores, std::string directory, Limits limits,
                       MemoryBudget& budget)
    : stores_(stores),
      directory_(std::move(directory)),
      limits_(limits),
      memory_(budget, true),
      threads_(environment.make_pool(kFetchingThreads)) {
  if (environment.has_files()) threads_->run([this] { prepare_directory(); });
}

void BlockCache::prepare_directory() {
  std::call_once(has_directory_, [this] {
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
    std::filesystem::create_directory(directory_, ignored);
  });
}

PartRef BlockCache::find(const PartWish& wish) {
  const std::string name = name_of(wish);
  const std::lock_guard lock(mutex_);
  const Recent::Entry* entry = in_memory_.use(name);
  return entry ? entry->part : nullptr;
}

void BlockCache::load(const PartWish& wish, std::function<void(PartRef)> loaded) {
  const std::string name = name_of(wish);
  const std::lock_guard lock(mutex_);
  if (const Recent::Entry* entry = in_memory_.use(name)) return loaded ? loaded(entry->part) : void();
  // The disk is near enough for a block. Without an index in memory nothing behind it is read ahead.
  if (!loaded && (loading_.size() >= kFetchingThreads || (wish.block && on_disk_.use(name)))) return;
  const auto [at, is_new] = loading_.try_emplace(name);
  if (loaded) at->second.push_back(std::move(loaded));
  if (is_new) threads_->run([this, wish, name] { bring(wish, name); });
}

void BlockCache::note_read_through(const PartWish& wish) {
  const std::string name = name_of(wish);
  const std::lock_guard lock(mutex_);
  if (Recent::Entry* entry = in_memory_.use(name)) entry->is_awaited = false;
}

void BlockCache::keep(const objects::Reference& ahead, Bytes object) {
  const auto part = std::make_shared<const Part>(Part{{}, std::move(object), {}});
  const std::string name = name_of({{}, {}, false, {}, ahead});
  std::list<Recent::Entry> gone;
  const std::lock_guard lock(mutex_);
  gone = remember(name, part, false);
  if (threads_ && std::ranges::any_of(gone, &Recent::Entry::is_awaited))
    threads_->run([this, gone = std::move(gone)] { write_awaited(gone); });
}

/// What had to go for it, to be freed without the lock.
std::list<BlockCache::Recent::Entry> BlockCache::remember(const std::string& name, const PartRef& part,
                                                          bool is_awaited) {
  auto gone = in_memory_.add({name, memory_of(*part), part, is_awaited}, limits_.memory_bytes);
  memory_.set(in_memory_.bytes());
  return gone;
}

bool BlockCache::is_first_fetch(const std::string& name, std::uint64_t bytes) {
  if (fetched_.use(name)) return false;
  fetched_.add({name, std::max<std::uint64_t>(bytes, kLeastNotedBytes), nullptr}, limits_.disk_bytes);
  return true;
}

void BlockCache::bring(const PartWish& wish, const std::string& name) {
  // Who reads at the tail comes first.
  GivingWay::begin_job();
  objects::between_steps = GivingWay::offer_core;
  PartRef stored, part;
  bool is_fetched = false;
  try {
    stored = read_from_disk(wish, name);
    is_fetched = !stored;
    if (is_fetched) stored = fetch(wish);
    part = stored && wish.block && wish.is_inherited ? without_epochs(*stored) : stored;
  } catch (const std::bad_alloc&) {
    BRAID_LOG_LIMITED(warning, "tier", {{"topic", wish.topic}}, "not enough memory for a block of an object");
  }
  std::list<Recent::Entry> gone;
  std::unique_lock lock(mutex_);
  if (wish.block) ++(is_fetched ? misses_ : hits_);
  // Not an index: a reader that was parked would lose that to its own block, and wait for the store for ever. Nor a
  // copy without epochs, of which no file could be made later.
  const bool stays_in_memory =
      part && is_fetched && wish.block && part == stored && is_first_fetch(name, stored->bytes.size());
  if (part) gone = remember(name, part, stays_in_memory);
  const auto waiting = loading_.extract(name);
  lock.unlock();
  for (const auto& loaded : waiting.mapped()) loaded(part);
  if (part && is_fetched && !stays_in_memory) write_to_disk(name, stored->bytes);
  write_awaited(gone);
}

void BlockCache::write_awaited(const std::list<Recent::Entry>& gone) {
  for (const Recent::Entry& entry : gone)
    if (entry.is_awaited) write_to_disk(entry.name, entry.part->bytes);
}

PartRef BlockCache::fetch(const PartWish& wish) {
  const objects::Extent& extent = wish.extent;
  const std::string& store = wish.ahead ? wish.ahead->store : extent.store;
  const std::string key = wish.ahead ? key_of(wish.ahead->name) : extent.object_key();
  const std::uint32_t length = length_of(wish);
  const std::uint64_t within = wish.block ? wish.block->position : extent.bytes - length;
  auto got = stores_.get({store, wish.topic}, key, wish.ahead ? 0 : extent.position() + within, length);
  if (!got && !got.error().is_lost) return nullptr;
  PartRef part = got ? part_of(wish, std::move(*got)) : nullptr;
  const StoreError error{key + ": " + (got ? "it does not match its checksum" : got.error().text), true};
  stores_.note_outcome(
      store,
      wish.ahead ? "has lost records of topics without disks, in " + key
                 : fmt::format("has lost offsets before {} of partition {} of the topic '{}'",
                               (wish.block ? wish.block->end : extent.end).value, extent.partition.value, wish.topic),
      part ? nullptr : &error);
  return part;
}

PartRef BlockCache::read_from_disk(const PartWish& wish, const std::string& name) {
  if (const std::lock_guard lock(mutex_); !on_disk_.use(name)) return nullptr;
  auto bytes = objects::read_file(directory_ + "/" + name, 0, length_of(wish));
  return bytes ? part_of(wish, std::move(*bytes)) : nullptr;
}

/// A block's file that has to go becomes `path`: to write over its pages costs a fraction of what new ones do. Who
/// still reads it finds that its index's checksum does not match; the other parts have only checksums of their own.
void BlockCache::make_room(const std::string& path, std::uint64_t bytes) {
  std::unique_lock lock(mutex_);
  const auto gone = on_disk_.shrink(limits_.disk_bytes - bytes);
  lock.unlock();
  bool is_reused = false;
  for (const Recent::Entry& entry : gone) {
    const std::string old = directory_ + "/" + entry.name;
    if (!is_reused && is_of_block(entry.name) && ::rename(old.c_str(), path.c_str()) == 0)
      is_reused = true;
    else
      ::unlink(old.c_str());
  }
}

void BlockCache::write_to_disk(const std::string& name, const Bytes& bytes) {
  if (bytes.size() > limits_.disk_bytes) return;
  prepare_directory();
  // A full disk stops publishers, which no reader of old records is worth.
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory_, error);
  const bool has_room = !error && space.available > std::min<std::uint64_t>(space.capacity / 10, 2ull << 30);
  const std::string path = directory_ + "/" + name;
  if (has_room) make_room(path, bytes.size());
  const bool is_written = has_room && objects::write_file(path, {&bytes, 1}, false);
  if (!is_written) ::unlink(path.c_str());
  std::unique_lock lock(mutex_);
  const auto gone = is_written ? on_disk_.add({name, bytes.size(), nullptr}, limits_.disk_bytes) : on_disk_.shrink(0);
  lock.unlock();
  for (const Recent::Entry& entry : gone) ::unlink((directory_ + "/" + entry.name).c_str());
}

void BlockCache::add_figures(TierFigures& to) const {
  const std::lock_guard lock(mutex_);
  to.cache_bytes = on_disk_.bytes();
  to.cache_hits = hits_;
  to.cache_misses = misses_;
}

}  // namespace braid::tier
