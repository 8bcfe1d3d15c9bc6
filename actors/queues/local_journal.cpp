// Braid, Apache-2.0.
#include "actors/queues/local_journal.hpp"

#include "runtime/log.hpp"

namespace braid {

void LocalJournal::remove_files() {
  Disk& disk = services_.loop.disk();
  const auto files = disk.list(directory());
  if (!files) return;
  for (const std::string& name : *files)
    if (const auto removed = disk.remove(directory() + '/' + name); !removed)
      log::warning("queues", "a file of former exclusive queues cannot be removed: {}", removed.error().what);
}

ShardLog* LocalJournal::open() {
  constexpr std::uint64_t kFileBytes = 16u << 20;
  remove_files();
  const std::uint64_t memory_bytes = services_.budget.cache_bytes(services_.loops);
  auto journal = Journal::open(
      services_.loop.disk(), {.directory = directory(),
                              .owner = {0, services_.loop.random() | 1},
                              .file_bytes = std::min(services_.settings.storage.file_bytes, kFileBytes),
                              .tail_cache_bytes = std::min(kFileBytes, memory_bytes),
                              .disk_refused = [](const IoError& error) {
                                BRAID_LOG_LIMITED(error, "queues", {}, "exclusive queues: disk error: {}", error.what);
                              }});
  if (!journal) {
    BRAID_LOG_LIMITED(error, "queues", {}, "the journal of exclusive queues cannot be opened: {}", journal.error());
    return nullptr;
  }
  journal_ = std::move(*journal);
  return &logs_.emplace(ShardId(0), *journal_);
}

std::uint64_t LocalJournal::maintain() {
  constexpr std::uint64_t kMovedBytes = 16u << 20;
  if (!journal_) return 0;
  const std::int64_t now_ms = services_.loop.now_ms();
  // The journal lets go of cached batches at a checkpoint.
  if (now_ms - checkpointed_at_ms_ >= services_.settings.storage.checkpoint_interval_ms) {
    checkpointed_at_ms_ = now_ms;
    journal_->checkpoint([](Errc) {});
  }
  journal_->reclaim(services_.disk_space->low() ? 0 : kMovedBytes);
  return journal_->statistics().memory_bytes;
}

void LocalJournal::close() {
  logs_.reset();
  journal_.reset();
}

}  // namespace braid
