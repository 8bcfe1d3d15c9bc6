// Braid, Apache-2.0.
#include "cluster/shards/patcher.hpp"

#include "cluster/shards/lane.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::size_t patches_at_once = 8;
/// To write one takes a footer for its file, which waits for the commits of all shards.
constexpr std::uint32_t ask_for_patch_again_ticks = 4, patch_answer_ticks = 12, patch_write_ticks = 40;
constexpr std::int64_t patch_again_ms = 10'000;

/// Of one that compaction has thinned out each replica may have other records.
bool is_same_batch(const BatchPlace& place, const Bytes& batch) {
  const auto header = read_batch_header(batch);
  const std::int64_t delta = place.last_offset.value - place.base_offset.value;
  return header && batch.size() == place.bytes && header->last_offset_delta == delta &&
         (header->record_count == delta + 1 || header->record_count == 0) &&
         (place.max_timestamp.value < 0 || place.max_timestamp == header->max_timestamp);
}

/// Not a marker that stands in for a lost one (lost_range.hpp). Nor what readers are to leave out, or may have to: the
/// asker's index lacks that transaction if some earlier start there could not read the batch.
bool is_fit_for_patch(const Bytes& batch, const TransactionIndex* transactions) {
  const auto header = read_batch_header(batch);
  if (!header) return false;
  if (header->is_control()) return header->max_timestamp.value > 0;
  if (!transactions || !header->is_transactional()) return true;
  const auto open = transactions->open_from(header->producer_id);
  return !transactions->find_aborted(*header) && (!open || header->base_offset < *open);
}

/// A bad sector takes many batches, and who has met the first may not go on. The journal notes what these reads meet.
void find_damage_from(Loop& loop, Journal& journal, PartitionId partition, Offset from) {
  const auto known = journal.damaged_ranges();
  const auto has_it = [&](const DamagedRange& it) {
    return it.partition == partition && it.first <= from && from <= it.last;
  };
  if (known.size() == Journal::max_damaged_ranges || std::ranges::any_of(known, has_it)) return;
  journal.read({partition, from, Offset(from.value + 1), 1}, [&loop, &journal, partition](const ReadResult& read) {
    if (read.error == Errc::damaged)
      loop.post([&loop, &journal, partition, next = read.readable_from] {
        find_damage_from(loop, journal, partition, next);
      });
  });
}

}  // namespace

void Patcher::answer(ShardReplica& replica, raft::ReplicaId to, const LogRange& wanted) {
  // No refusal: it may have caught up when it is asked again.
  if (wanted.start >= wanted.end || !replica.has_committed(wanted.partition, wanted.end)) return;
  Journal& journal = replica.log().journal();
  journal.read({.partition = wanted.partition,
                .from = Offset(wanted.end.value - 1),
                .limit = wanted.end,
                .max_bytes = 1,
                .with_base_offsets = true},
               [&replica, &journal, to, wanted](const ReadResult& read) {
                 const bool has_it = !read.batches.empty() && read.base_offsets.front() == wanted.start &&
                                     replica.has_committed(wanted.partition, wanted.end) &&
                                     is_fit_for_patch(read.batches.front(), journal.transactions(wanted.partition));
                 replica.send(to, Patch{wanted, has_it ? read.batches.front() : Bytes()});
               });
}

bool Patcher::is_beyond_patching(const DamagedRange& range) const {
  return is_ruled_out(range) || hopeless_until_ms_.contains(key_of(range));
}

void Patcher::patch(ShardReplica& replica, const DamagedRange& range) {
  const auto hopeless = hopeless_until_ms_.find(key_of(range));
  if (hopeless != hopeless_until_ms_.end() && lane_.loop().now_ms() < hopeless->second) return;
  if (!is_ruled_out(range) && jobs_.size() < Journal::max_damaged_ranges)
    jobs_.try_emplace(key_of(range), Job{replica, range});
}

void Patcher::patch_now(ShardReplica& replica, const DamagedRange& range, std::function<void()> then) {
  if (is_stopped_ || is_beyond_patching(range)) return then();
  Job& job = jobs_.try_emplace(key_of(range), Job{replica, range}).first->second;
  job.waiting.push_back(std::move(then));
  if (!job.is_begun) go_on(job);
}

void Patcher::tick() {
  // What is still damaged has had a job since.
  std::erase_if(hopeless_until_ms_, [this](const auto& it) {
    return it.second < lane_.loop().now_ms() - patch_again_ms && !jobs_.contains(it.first);
  });
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    Job& job = next++->second;
    if (!job.is_begun) continue;
    if (++job.ticks >= (job.batch.empty() ? patch_answer_ticks : patch_write_ticks))
      end(job, false);
    else if (!job.is_at_disk && (!job.batch.empty() || job.ticks % ask_for_patch_again_ticks == 0))
      go_on(job);
  }
  begin_next();
}

/// Not where no leader is known: that nobody answers there says nothing.
void Patcher::begin_next() {
  auto begun = static_cast<std::size_t>(std::ranges::count_if(jobs_, [](auto& it) { return it.second.is_begun; }));
  for (auto next = jobs_.begin(); next != jobs_.end() && begun < portion(patches_at_once) && !is_stopped_;) {
    Job& job = next++->second;
    if (job.is_begun || !job.replica.knows_leader()) continue;
    ++begun;
    go_on(job);
  }
}

void Patcher::go_on(Job& job) {
  Journal& journal = job.replica.log().journal();
  if (!job.is_begun) find_damage_from(lane_.loop(), journal, job.range.partition, Offset(job.range.last.value + 1));
  job.is_begun = job.is_at_disk = true;
  const auto listed = [this, &job](const std::vector<BatchPlace>& found) {
    job.is_at_disk = false;
    if (is_stopped_ || found.empty() || found.front().base_offset > job.range.first ||
        found.front().last_offset != job.range.last)
      return end(job, false);
    job.place = found.front();
    job.batch.empty() ? ask(job) : write(job);
  };
  journal.list_batches(job.range.partition, job.range.last, 1, listed);
}

void Patcher::ask(Job& job) {
  auto others = job.replica.other_members();
  std::erase_if(others, [&](raft::ReplicaId it) { return job.lacking.contains(it.node); });
  if (others.empty()) return end(job, false);
  const LogRange wanted{job.range.partition, job.place.base_offset, Offset(job.range.last.value + 1)};
  for (const raft::ReplicaId other : others) job.replica.send(other, PatchWanted{wanted});
}

void Patcher::hear(NodeId from, const Patch& patch) {
  const auto found = jobs_.find({patch.wanted.partition, Offset(patch.wanted.end.value - 1)});
  if (found == jobs_.end() || !found->second.is_begun || !found->second.batch.empty()) return;
  Job& job = found->second;
  if (patch.wanted.start != job.place.base_offset || job.place.bytes == 0) return;  // for an earlier job
  if (is_same_batch(job.place, patch.batch))
    job.batch = patch.batch.compact();
  else
    job.lacking.insert(from);
  if (!job.is_at_disk && (!job.batch.empty() || job.lacking.size() >= job.replica.other_members().size())) go_on(job);
}

void Patcher::write(Job& job) {
  if (!is_same_batch(job.place, job.batch)) return end(job, false);
  if (!job.replica.has_committed(job.range.partition, Offset(job.range.last.value + 1))) return;
  const Errc taken =
      job.replica.log().journal().patch(job.range.partition, job.place, job.batch, [this, &job](Errc error) {
        job.is_at_disk = false;
        end(job, error == Errc::none);
      });
  job.is_at_disk = taken == Errc::none;
  if (taken != Errc::none && taken != Errc::overloaded) end(job, false);
}

void Patcher::end(Job& job, bool is_patched) {
  const Key key = key_of(job.range);
  if (is_patched) {
    BRAID_LOG_LIMITED(warning, "damage", {{"shard", job.replica.shard().value}},
                      "partition {}, offsets {} to {}: a batch that could not be read is repaired from another replica",
                      job.range.partition.value, job.place.base_offset.value, job.range.last.value);
    lane_.count_copied(job.batch.size());  // compaction may have passed it over, and begins anew
    lane_.look_for_more_damage();
    hopeless_until_ms_.erase(key);
    lane_.loop().post([this] { begin_next(); });
  } else if (!is_stopped_) {
    hopeless_until_ms_[key] = lane_.loop().now_ms() + patch_again_ms;
  }
  for (auto& then : std::exchange(job.waiting, {}))
    lane_.answer([then = std::move(then)](Errc) { then(); }, Errc::none);
  if (!job.is_at_disk) jobs_.erase(key);
}

void Patcher::stop() {
  is_stopped_ = true;
  for (auto next = jobs_.begin(); next != jobs_.end();) end(next++->second, false);
}

}  // namespace braid::cluster
