// Braid, Apache-2.0.
#include "connect/iceberg/maintenance.hpp"

#include <algorithm>

#include "connect/http/client.hpp"

namespace braid::connect::iceberg {
namespace {

/// A partition that is still written to is merged when this many of its files have a similar size.
constexpr std::size_t kFilesInMerge = 8;
/// New rows wait while these run.
constexpr std::int64_t kLongestMergeMs = 5000, kLongestDeletionMs = 10'000;

}  // namespace

void Compactor::merge(std::int64_t quiet_since) {
  // Merging would bring back the rows that delete files remove.
  if (table_.has_delete_files()) return;
  std::map<Partition, Files> by_partition;
  for (const ManifestEntry* each : table_.own_files())
    if (each->bytes < table_.large_file_bytes() && !unreadable_.contains(each->path))
      by_partition[each->partition].push_back(each);

  const std::int32_t current = table_.partitioning().partition_of(1000 * wall_clock_ms());
  const std::int64_t deadline_ms = http::steady_ms() + kLongestMergeMs;
  Table::Commit commit{table_.schema()};
  for (const auto& [partition, files] : by_partition) {
    if (task_.is_ending || http::steady_ms() > deadline_ms) break;
    const bool is_finished =
        partition && *partition < current &&
        std::ranges::all_of(files, [=](const ManifestEntry* it) { return it->sequence <= quiet_since; });
    const Files chosen = choose(files, is_finished);
    auto merged = chosen.empty() ? std::nullopt : rewrite(chosen, *table_.schema());
    if (!merged) continue;
    commit.added.push_back(std::move(*merged));
    for (const ManifestEntry* each : chosen) commit.removed.insert(each->path);
  }
  if (!commit.added.empty()) table_.commit(std::move(commit));
}

void Compactor::expire_rows() {
  const std::int64_t keep_ms = task_.options.number("rows.keep");
  if (keep_ms == 0) return;
  const std::int32_t oldest = table_.partitioning().partition_of(1000 * (wall_clock_ms() - keep_ms));
  Table::Commit commit{table_.schema()};
  for (const ManifestEntry* each : table_.own_files())
    if (each->partition && *each->partition < oldest) commit.removed.insert(each->path);
  if (!commit.removed.empty()) table_.commit(std::move(commit));
}

bool Compactor::can_widen(std::int32_t field_id) {
  if (!table_.schema()->find_leaf(field_id)) return true;
  bool is_exact = table_.is_all_own();
  for (const ManifestEntry* file : table_.own_files()) try {
      if (task_.is_ending) throw Unavailable("the task is ending");
      if (!is_exact) break;
      table_.renew_access();
      read_data_file(table_.read(file->path), *table_.schema(),
                     [&](const RowGroup& group) { is_exact &= group.can_widen(field_id); });
    } catch (const Unreadable&) {
      return false;
    }
  return is_exact;
}

void Compactor::widen(const SchemaRef& schema) {
  Table::Commit commit{schema};
  for (const ManifestEntry* file : table_.own_files()) {
    if (task_.is_ending) throw Unavailable("the task is ending");
    auto rewritten = rewrite({file}, *schema);
    if (!rewritten) throw Unavailable(file->path + " cannot be rewritten");
    commit.added.push_back(std::move(*rewritten));
    commit.removed.insert(file->path);
  }
  table_.commit(std::move(commit));
}

/// While a partition grows, a file is merged only with others that together are three times as large. So a row is
/// rewritten a logarithmic number of times.
Compactor::Files Compactor::choose(Files small_files, bool is_finished) const {
  std::ranges::sort(small_files, {}, &ManifestEntry::bytes);
  std::size_t count = 0;
  std::int64_t total = 0;
  for (std::size_t i = 0; i < small_files.size() && total < table_.large_file_bytes(); ++i) {
    const std::int64_t bytes = small_files[i]->bytes;
    total += bytes;
    const bool ends_large = total >= table_.large_file_bytes();
    if (i > 0 && (is_finished || ends_large || (i + 1 >= kFilesInMerge && total >= 4 * bytes))) count = i + 1;
  }
  small_files.resize(count);
  return small_files;
}

std::optional<ManifestEntry> Compactor::rewrite(Files files, const Schema& schema) {
  table_.renew_access();
  std::ranges::sort(files, {}, &ManifestEntry::sequence);
  DataFileWriter writer(schema);
  RowGroup pending;
  const auto flush = [&] {
    if (pending.rows > 0) writer.add(pending);
    pending = {};
    pending.conform_to(schema);
  };
  flush();
  for (const ManifestEntry* file : files) try {
      std::int64_t rows = 0;
      read_data_file(table_.read(file->path), *table_.schema(), [&](RowGroup group) {
        group.conform_to(schema);
        rows += static_cast<std::int64_t>(group.rows);
        if (pending.bytes() + group.bytes() > kRowGroupBytes) flush();
        pending.append(group);
      });
      if (rows != file->rows) throw Unreadable("it has another number of rows than its manifest says");
    } catch (const Unreadable& problem) {
      unreadable_.insert(file->path);
      task_.warn(file->path + " cannot be merged: " + problem.what());
      return std::nullopt;
    }
  flush();
  return table_.store(writer, files.front()->partition);
}

void Cleaner::clean() {
  const std::int64_t delay_ms = task_.options.number("cleanup.delay");
  if (last_run_ms_ && http::steady_ms() - *last_run_ms_ < delay_ms / 4) return;
  last_run_ms_ = http::steady_ms();
  const std::vector<std::string> unneeded = find_unneeded_files();
  const std::int64_t now_ms = http::steady_ms();
  const auto before = std::exchange(unneeded_since_ms_, {});
  for (const std::string& uri : unneeded) unneeded_since_ms_[uri] = before.contains(uri) ? before.at(uri) : now_ms;
  for (const std::string& uri : unneeded) {
    if (task_.is_ending || http::steady_ms() > now_ms + kLongestDeletionMs) return last_run_ms_.reset();
    if (now_ms - unneeded_since_ms_[uri] >= delay_ms) table_.warehouse().remove(uri);
  }
}

std::vector<std::string> Cleaner::find_unneeded_files() const {
  // Someone else may have tagged a snapshot or committed one, so the table is loaded again.
  const auto current = table_.catalog().load();
  if (!current || current->metadata.text("table-uuid") != table_.version().metadata.text("table-uuid"))
    throw Unavailable("the table was dropped");
  if (!allows_garbage_collection(current->metadata)) return {};
  const std::int64_t sequence = formats::number_in(current->metadata, "last-sequence-number");

  std::map<std::string, std::string> candidates;
  std::vector<std::string> unneeded;
  for (const std::string& folder : {table_.location() + "/data", table_.location() + "/metadata"}) {
    const std::vector<std::string> names = table_.warehouse().list(folder);
    for (const std::string& name : names)
      if (table_.sequence_of_own_file(name).value_or(INT64_MAX) <= sequence)
        candidates[name].append(folder).append("/").append(name);
    if (folder.ends_with("/metadata"))
      for (const std::string& name : table_.catalog().obsolete_files(*current, names))
        unneeded.emplace_back(folder).append("/").append(name);
  }

  std::set<std::string> manifests;
  for (const Json& snapshot : current->metadata.items("snapshots")) {
    if (task_.is_ending) throw Unavailable("the task is ending");
    candidates.erase(file_name_of(snapshot.text("manifest-list")));
    for (const Manifest& manifest : read_manifest_list(table_.read(snapshot.text("manifest-list")))) {
      if (!manifests.insert(manifest.path).second) continue;
      candidates.erase(file_name_of(manifest.path));
      for (const std::string& path : read_live_paths(table_.read(manifest.path))) candidates.erase(file_name_of(path));
    }
  }
  for (auto& [name, uri] : candidates) unneeded.push_back(std::move(uri));
  return unneeded;
}

}  // namespace braid::connect::iceberg
