// Braid, Apache-2.0.
#include "actors/log/partition/compactor.hpp"

#include <algorithm>
#include <limits>

#include "actors/core/inflation.hpp"
#include "cluster/shards/lane.hpp"
#include "model/record_batch.hpp"
#include "runtime/log.hpp"

namespace braid {

namespace {

constexpr double kOverdue = 2;
constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();
/// The open file ends early for a log with so much that is new, and for smaller ones in every twelfth sweep: each file
/// has its price.
constexpr std::uint64_t kWorthFileBytes = 1u << 20;
constexpr std::uint32_t kSweepsForSmallLogs = 12;
/// What more logs ask for comes with a later sweep.
constexpr std::size_t kMostCandidates = 1000;
/// A run that could not do its work is tried again after so long.
constexpr std::int64_t kRetryAfterMs = 60'000;

/// A follower that has fetched a transaction's batch has to find its marker, too.
bool is_being_copied(const LogServices& services, ShardId shard) {
  return services.lane && services.lane->replica_of(shard).is_being_copied();
}

/// Other replicas may be damaged too, and can use no batch that was thinned out.
bool awaits_patch(const LogServices& services, const Journal& journal, PartitionId partition) {
  return services.is_replicated() && std::ranges::any_of(journal.damaged_ranges(), [&](const DamagedRange& it) {
           return it.partition == partition && !services.lane->patcher.is_beyond_patching(it);
         });
}

}  // namespace

Compactor::Log Compactor::known(PartitionId partition) const {
  const auto at = logs_.find(partition);
  return at == logs_.end() ? Log{} : at->second;
}

bool Compactor::has_copied() const {
  return services_.lane && services_.lane->copied_bytes() != copied_bytes_;
}

void Compactor::consider(const Topic& topic, const PartitionPlacement& partition, Timestamp now) {
  if (work_ || candidates_.size() == kMostCandidates || is_being_copied(services_, partition.shard)) return;
  Journal& journal = services_.journal_of(partition.shard);
  const LogState state = journal.state(partition.id);
  const Log log = known(partition.id);
  const Offset dirty_from = std::max(log.compacted_to, state.log_start);
  if (state.end <= dirty_from || now < log.not_before) return;
  if (log.young_since && log.young_since->value > now.value - topic.settings.min_compaction_lag_ms) return;
  const std::uint64_t clean_bytes = std::min(log.compacted_bytes, state.bytes), dirty_bytes = state.bytes - clean_bytes;
  const TopicSettings& settings = topic.settings;
  const bool spares_nothing = topic.internal || settings.segment_ms < 2;
  const bool overdue = has_waited(settings.max_compaction_lag_ms, partition, dirty_from, now);
  Spared spared;
  // The new part stands for the active segment. Half of it is spared when it closes, so that a reader who is a little
  // late never misses a value, and each run still has enough to do.
  if (!spares_nothing && !overdue) {
    if (has_waited(settings.segment_ms, partition, dirty_from, now)) {
      spared.age_ms = settings.segment_ms / 2;
    } else if (std::cmp_greater_equal(dirty_bytes, settings.segment_bytes)) {
      const double share = settings.segment_bytes / 2.0 / static_cast<double>(dirty_bytes);
      const auto offsets = static_cast<double>(state.end.value - dirty_from.value);
      spared.from = Offset(state.end.value - static_cast<std::int64_t>(share * offsets));
    } else {
      return;
    }
  }
  const auto urgency = [&](Offset limit) {
    if (overdue) return kOverdue;
    // How many bytes are new is known of all that is behind; what lies before the limit has its share by offsets.
    const double dirty = static_cast<double>(dirty_bytes) * static_cast<double>(limit.value - dirty_from.value) /
                         static_cast<double>(state.end.value - dirty_from.value);
    return dirty > 0 ? dirty / (dirty + static_cast<double>(clean_bytes)) : 0;
  };
  const Offset limit = journal.rewritable_end(partition.id, false);
  if (limit > dirty_from && urgency(limit) >= topic.settings.min_dirty_ratio)
    candidates_.push_back({partition.id, urgency(limit), true, spared});
  else if (urgency(state.end) >= topic.settings.min_dirty_ratio &&
           (dirty_bytes >= kWorthFileBytes || sweeps_ % kSweepsForSmallLogs == 0))
    journal.rewritable_end(partition.id, true);
}

void Compactor::consider_aborted(const PartitionPlacement& partition, Timestamp now) {
  if (work_ || candidates_.size() == kMostCandidates || now < known(partition.id).not_before) return;
  if (is_being_copied(services_, partition.shard)) return;
  services_.journal_of(partition.shard).rewritable_end(partition.id, true);
  candidates_.push_back({partition.id, kOverdue, false});
}

/// Whether the first record that is not compacted has waited for so long. Its time is looked up once, and known in one
/// of the next sweeps. One with a future date waits from then on.
bool Compactor::has_waited(std::int64_t time_ms, const PartitionPlacement& partition, Offset dirty_from,
                           Timestamp now) {
  if (time_ms == kNever) return false;
  if (const auto oldest = known(partition.id).oldest_dirty) return oldest->value < now.value - time_ms;
  services_.journal_of(partition.shard)
      .read({.partition = partition.id, .from = dirty_from, .limit = Offset(INT64_MAX), .max_bytes = 1},
            host_.guard([this, now, id = partition.id](const ReadResult& result) {
              if (result.error != Errc::none || result.batches.empty()) return;
              if (const auto header = read_batch_header(result.batches.front()))
                logs_[id].oldest_dirty = std::min(header->max_timestamp, now);
            }));
  return false;
}

void Compactor::begin() {
  ++sweeps_;
  if (work_) return;
  std::sort(candidates_.begin(), candidates_.end(),
            [](const Candidate& a, const Candidate& b) { return a.urgency < b.urgency; });
  next_log();
}

void Compactor::next_log() {
  if (has_copied()) {
    copied_bytes_ = services_.lane->copied_bytes();
    logs_.clear();
  }
  while (!candidates_.empty()) {
    const Candidate candidate = candidates_.back();
    candidates_.pop_back();
    const auto place = services_.directory.find_partition(candidate.partition);
    if (!place || (candidate.by_key && !place->topic->settings.compacts())) continue;
    if (start(*place->topic, *place->topic->partition(place->index), candidate)) return;
  }
  report();
}

bool Compactor::start(const Topic& topic, const PartitionPlacement& partition, const Candidate& candidate) {
  Journal& journal = services_.journal_of(partition.shard);
  const TopicSettings& settings = topic.settings;
  const bool by_key = candidate.by_key;
  const std::int64_t lag_ms = std::max(settings.min_compaction_lag_ms, candidate.spared.age_ms);
  const Timestamp now = services_.expiry_clock.now();
  const LogState state = journal.state(partition.id);
  const Log log = known(partition.id);
  compaction::RunOptions options;
  options.seed = {host_.loop().random(), host_.loop().random()};
  options.dirty_from = std::max(state.log_start, log.compacted_to);
  options.tried_to = log.tried_to;
  options.limit = journal.rewritable_end(partition.id, false);
  options.by_key = by_key;
  const TransactionIndex* transactions = journal.transactions(partition.id);
  const Offset stable = transactions ? transactions->first_unstable().value_or(state.end) : state.end;
  options.limit = std::min({options.limit, stable, candidate.spared.from});
  // What has been here for so long is old enough, whatever date its producer has given it.
  const bool is_old_enough =
      by_key && log.young_since && log.seen_to > options.dirty_from && log.young_since->value <= now.value - lag_ms;
  if (is_old_enough) options.limit = std::min(options.limit, log.seen_to);
  if (transactions) options.aborted = transactions->as_of(state.end).aborted;
  if (!by_key) {
    options.dirty_from = options.limit;
    for (const AbortedTransaction& aborted : options.aborted)
      options.dirty_from = std::min(options.dirty_from, std::max(aborted.first, state.log_start));
  }
  if (options.limit <= options.dirty_from) return false;
  options.last = Offset(stable.value - 1);
  options.map_bytes = !by_key ? 0
                              : static_cast<std::size_t>(std::min<std::uint64_t>(
                                    {services_.settings.storage.compaction_memory_bytes,
                                     services_.budget.largest_request_bytes() / services_.loops,
                                     compaction::KeyOffsets::bytes_for(
                                         static_cast<std::uint64_t>(options.limit.value - options.dirty_from.value))}));
  options.now = now;
  options.tombstones_stay_ms = settings.tombstones_stay_ms;
  if (lag_ms > 0 && !is_old_enough) options.youngest = Timestamp(now.value - std::min(lag_ms, now.value));
  options.max_inflated_bytes = max_inflated_bytes(settings, services_.budget);
  const auto wanted = [this, &journal, id = partition.id, shard = partition.shard, by_key] {
    const auto place = services_.directory.find_partition(id);
    return place && (!by_key || place->topic->settings.compacts()) && !has_copied() &&
           !is_being_copied(services_, shard) && !awaits_patch(services_, journal, id) &&
           services_.disk_space->room() != DiskRoom::exhausted;
  };
  const auto done = [this, &journal, id = partition.id, shard = partition.shard, by_key,
                     limit = options.limit](const LogCompaction::Result& result) {
    // A copy that has begun meanwhile may have fetched aborted records, and needs to be told if it misses their marker.
    const bool may_forget = result.complete && !has_copied() && !is_being_copied(services_, shard);
    if (TransactionIndex* index = journal.transactions(id); index && may_forget) index->forget_before(result.end);
    finished(id, result, by_key, limit);
  };
  work_ = std::make_unique<LogCompaction>(host_, services_, journal, partition.id, options, wanted, done);
  return true;
}

void Compactor::finished(PartitionId partition, const LogCompaction::Result& result, bool by_key, Offset limit) {
  work_.reset();
  if (const auto place = services_.directory.find_partition(partition)) {
    Log& log = logs_[partition];
    if (result.complete && by_key) {
      log = {.compacted_to = result.end, .compacted_bytes = result.statistics.bytes_after, .tried_to = log.tried_to};
    } else if (!result.complete) {
      if (by_key) log.tried_to = std::max(log.tried_to, result.end);
      log.not_before = Timestamp(services_.expiry_clock.now().value + kRetryAfterMs);
    }
    if (result.too_young) {
      const Timestamp now = services_.expiry_clock.now();
      log.young_since = std::min(*result.too_young, now);
      log.seen_to = *result.too_young > now ? limit : Offset(0);
    }
    Taken& taken = taken_[place->topic->name];
    ++taken.partitions;
    taken.records += result.statistics.removed;
    taken.without_key += result.statistics.without_key;
    taken.unreadable += result.statistics.unreadable_batches;
    taken.bytes_before += result.statistics.bytes_before;
    taken.bytes_after += result.statistics.bytes_after;
  }
  services_.metrics.compacted_bytes += result.statistics.bytes_before;
  services_.metrics.records_superseded += result.statistics.removed;
  next_log();
}

void Compactor::report() {
  constexpr std::size_t kLines = 20;
  std::size_t lines = 0;
  for (const auto& [topic, taken] : std::exchange(taken_, {})) {
    if (taken.unreadable > 0)
      log::warning("compaction", {{"topic", topic}}, "{} batches cannot be read and stay as they are",
                   taken.unreadable);
    if (taken.records == 0 || ++lines > kLines) continue;
    log::info("compaction", {{"topic", topic}},
              "compaction removed {} records from {} partitions (superseded, without a key, or aborted): {} of {} "
              "bytes are left",
              taken.records, taken.partitions, taken.bytes_after, taken.bytes_before);
  }
  if (lines > kLines) log::info("compaction", "the same in {} further topics", lines - kLines);
}

}  // namespace braid
