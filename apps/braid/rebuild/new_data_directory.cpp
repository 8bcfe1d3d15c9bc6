// Braid, Apache-2.0.
#include "apps/braid/rebuild/new_data_directory.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "actors/node/broker.hpp"
#include "apps/braid/files.hpp"
#include "apps/braid/rebuild/progress.hpp"
#include "model/crc32c.hpp"
#include "persistence/queue/types.hpp"
#include "runtime/node_runtime.hpp"
#include "runtime/this_machine.hpp"

namespace braid::cli {
namespace {

bool is_within(const std::string& inner, const std::string& outer) {
  const auto resolve = [](const std::string& path) {
    std::error_code error;
    return (std::filesystem::weakly_canonical(absolute_path(path), error) / "").string();
  };
  return resolve(inner).starts_with(resolve(outer));
}

void warn_of_skipped_records(Call& call, ShardId shard, const DamagedRange& range) {
  call.err << fmt::format(
      "braid: skipping offsets {} to {} of {} in shard {}: they are damaged\n", range.first.value, range.last.value,
      is_queue_partition(range.partition) ? "a queue" : fmt::format("partition {}", range.partition.value),
      shard.value);
}

}  // namespace

std::shared_ptr<void> lock_or_fail(const std::string& directory) {
  const auto held = lock_directory(directory);
  if (!held) fail(held.error());
  return *held;
}

std::vector<std::string> content_of(const std::string& directory) {
  auto names = list_directory(directory);
  std::erase(names, "lost+found");
  return names;
}

NewDataDirectory::NewDataDirectory(const Settings& settings, const std::vector<std::string>& sources)
    : settings_(settings) {
  for (const std::string& source : sources)
    if (is_within(source, path()) || is_within(path(), source))
      fail(fmt::format("'{}' and '{}' overlap; set storage.path to an empty directory elsewhere", path(), source));
  make_directories(path());
  lock_ = lock_or_fail(path());
  if (!exists(unfinished_mark()) && !content_of(path()).empty())
    fail("'" + path() + "' is not empty; set storage.path to an empty directory");
  NewFile(unfinished_mark()).sync();
  sync_directory(path());
  for (const std::string& name : content_of(path()))
    if (name != kUnfinishedRestore) remove_path(path() + "/" + name);
}

std::string NewDataDirectory::unfinished_mark() const {
  return path() + "/" + std::string(kUnfinishedRestore);
}

void NewDataDirectory::write_journals(Call& call, const std::string& cluster_id,
                                      const std::vector<const StoredReplica*>& replicas) {
  std::uint64_t total_bytes = 0;
  std::map<offline::SourceJournal*, std::vector<offline::ShardToCopy>> by_source;
  for (const StoredReplica* replica : replicas) {
    total_bytes += replica->bytes;
    by_source[replica->journal].push_back(replica->content);
  }
  Progress progress(call, "copying shards", total_bytes);
  // A shard stays in its journal for good, so there is one for each loop that the broker will have.
  NodeRuntime runtime({.loops = settings_.loops});
  Loop& loop = runtime.loop(0);
  make_directories(path() + "/journal");
  const auto builder = offline::JournalBuilder::create(
      loop.disk(), {.directory = path() + "/journal",
                    .journals = runtime.loops(),
                    .owner = {crc32c(cluster_id), loop.random() | 1},
                    .file_bytes = settings_.storage.file_bytes,
                    .copied = [&progress](std::uint64_t bytes) { progress.add(bytes); },
                    .skipped = std::bind_front(warn_of_skipped_records, std::ref(call))});
  if (!builder) fail(builder.error());
  for (const auto& [source, shards] : by_source)
    if (const auto copied = (*builder)->copy(*source, shards); !copied) fail(copied.error());
  if (const auto finished = (*builder)->finish(); !finished) fail(finished.error());
  sync_directory(path() + "/journal");
  progress.finish();
}

bool NewDataDirectory::make_standalone() {
  lock_.reset();  // Both functions take the lock themselves.
  const bool was_in_cluster = exists(path() + "/catalog.log");
  if (const auto left = was_in_cluster ? leave_lost_cluster(settings_) : skip_lost_ids(settings_); !left)
    fail(left.error());
  return was_in_cluster;
}

void NewDataDirectory::finish() const {
  sync_directory(path());
  remove_path(unfinished_mark());
  sync_directory(path());
}

}  // namespace braid::cli
