// Braid, Apache-2.0.
#include "persistence/offline/journal_builder.hpp"

#include <algorithm>
#include <queue>

#include "model/empty_batch.hpp"
#include "persistence/journal/backup_support.hpp"
#include "persistence/journal/format.hpp"
#include "persistence/queue/types.hpp"

namespace braid::offline {
namespace {

constexpr std::size_t kListedBatches = 1024;
constexpr std::uint64_t kBytesPerWrite = 16u << 20;

}  // namespace

/// How far a log has been copied.
struct JournalBuilder::Cursor {
  ShardId shard;
  LogToCopy range;
  Offset next;
  std::vector<BatchPlace> listed = {};  ///< The next batches in descending order, so that they are taken from the back.

  const BatchPlace& front() const { return listed.back(); }
  void advance_to(Offset offset) {
    next = offset;
    while (!listed.empty() && front().last_offset < next) listed.pop_back();
  }
};

Result<std::unique_ptr<JournalBuilder>, std::string> JournalBuilder::create(Disk& disk, Options options) {
  std::unique_ptr<JournalBuilder> builder(new JournalBuilder(disk, std::move(options)));
  const auto note_error = [&failure = builder->failure_](const IoError& error) { failure = error.what; };
  for (std::size_t number = 0; number < builder->options_.journals; ++number) {
    auto journal =
        Journal::open(builder->disk_, {.directory = builder->options_.directory + "/" + std::to_string(number),
                                       .owner = builder->options_.owner,
                                       .is_in_cluster = true,
                                       .file_bytes = builder->options_.file_bytes,
                                       .tail_cache_bytes = 1u << 20,
                                       .disk_refused = note_error});
    if (!journal) return Unexpected{journal.error()};
    builder->journals_.push_back(std::move(*journal));
  }
  return builder;
}

Outcome<std::string> JournalBuilder::outcome() const {
  if (failure_.empty()) return ok;
  return Unexpected{"cannot write the journals in " + options_.directory + ": " + failure_};
}

AppendDone JournalBuilder::note_failure() {
  return [this](Errc error) {
    if (error != Errc::none && failure_.empty()) failure_ = "the disk has refused a write";
  };
}

Outcome<std::string> JournalBuilder::copy(SourceJournal& source, std::span<const ShardToCopy> shards) {
  std::vector<Cursor> logs;
  for (const ShardToCopy& shard : shards) {
    begin_shard(source, shard);
    for (const LogToCopy& log : shard.logs) logs.push_back({shard.position.shard, log, log.start});
  }
  const auto lies_later = [](const Cursor* a, const Cursor* b) { return a->front().place > b->front().place; };
  std::priority_queue<Cursor*, std::vector<Cursor*>, decltype(lies_later)> waiting(lies_later);
  for (Cursor& log : logs)
    if (find_next_batch(source, log)) waiting.push(&log);

  std::vector<Cursor*> sharers;
  while (!waiting.empty() && failure_.empty()) {
    sharers.clear();
    for (const auto place = waiting.top()->front().place; !waiting.empty() && waiting.top()->front().place == place;
         waiting.pop())
      sharers.push_back(waiting.top());
    // A topic's batches are read many at a time. A queue's next batch may be shared with logs that have yet to come.
    Cursor& first = *sharers.front();
    if (sharers.size() == 1 && !is_queue_partition(first.range.partition))
      copy_until(source, first, Offset(first.listed.front().last_offset.value + 1));
    else
      copy_shared_batch(source, sharers);
    for (Cursor* log : sharers)
      if (find_next_batch(source, *log)) waiting.push(log);
  }
  return outcome();
}

/// Only a replicated shard takes batches at given offsets, and only a shard with a mark is one. The first start as a
/// single node removes the mark.
void JournalBuilder::begin_shard(SourceJournal& source, const ShardToCopy& shard) {
  if (shard.logs.empty()) return;
  const ShardId id = shard.position.shard;
  const Term term = std::max(shard.position.term, Term{1});
  const RaftIndex last = std::max(shard.position.last, RaftIndex{1});
  Journal& target = journal_of(id);
  target.write_position({id, term, RaftIndex{last.value + 1}, last, last, term, Bytes::literal("copied")}, {},
                        note_failure());
  for (const LogToCopy& log : shard.logs) {
    target.create(log.partition, id);
    if (!source.journal().transactions(log.partition)) continue;
    ProducerStates& producers = target.producers(log.partition);
    producers = source.journal().producers(log.partition);
    producers.transactions().settle(log.end);
  }
}

bool JournalBuilder::find_next_batch(SourceJournal& source, Cursor& log) {
  const auto [partition, start, end] = log.range;
  while (log.next < end && failure_.empty()) {
    if (log.listed.empty()) {
      log.listed = source.list_batches(partition, log.next, kListedBatches);
      std::ranges::reverse(log.listed);
    }
    if (!log.listed.empty()) return true;
    copy_until(source, log, end);
  }
  log.listed = {};
  // The start is set last, because it may lie within the first batch.
  journal_of(log.shard).advance_start(log.shard, {partition, start});
  return false;
}

void JournalBuilder::copy_until(SourceJournal& source, Cursor& log, Offset limit) {
  const PartitionId partition = log.range.partition;
  const Offset from = log.next;
  ReadResult read = source.read({.partition = partition, .from = from, .limit = limit, .with_base_offsets = true});
  for (std::size_t i = 0; i < read.batches.size(); ++i) {
    const auto header = read_batch_header(read.batches[i]);
    if (!header || header->last_offset_delta < 0) break;
    const Offset base = read.base_offsets[i];
    const BatchPlace place = log.listed.empty() ? BatchPlace{base, base, {}} : log.front();
    write(log.shard, {{{partition, base}},
                      std::move(read.batches[i]),
                      header->last_offset_delta,
                      header->max_timestamp,
                      journal::arrival_time(source.journal(), partition, place)});
    log.advance_to(Offset(base.value + header->last_offset_delta + 1));
  }
  if (log.next > from) return;
  if (read.error == Errc::none && read.batches.empty()) return fill_until(log, limit);
  const Offset readable = std::min(std::max(read.readable_from, Offset(from.value + 1)), log.range.end);
  options_.skipped(log.shard, {partition, from, Offset(readable.value - 1)});
  fill_until(log, readable);
}

void JournalBuilder::copy_shared_batch(SourceJournal& source, std::span<Cursor* const> logs) {
  const Cursor& first = *logs.front();
  const ReadResult read = source.read({.partition = first.range.partition,
                                       .from = first.next,
                                       .limit = Offset(first.front().last_offset.value + 1),
                                       .with_base_offsets = true});
  const auto header = read_batch_header(read.batches.size() == 1 ? read.batches.front() : Bytes());
  if (!header || header->last_offset_delta < 0) {
    for (Cursor* log : logs) copy_until(source, *log, Offset(log->front().last_offset.value + 1));
    return;
  }
  const Timestamp arrived = journal::arrival_time(source.journal(), first.range.partition, first.front());
  // A queue has its shard in its id, but a topic's partition has to be in the shard that the entry names.
  std::map<std::size_t, std::pair<ShardId, ShardBatch>> by_journal;
  for (Cursor* log : logs) {
    const ShardBatch::Target target{log->range.partition, log->front().base_offset};
    ShardBatch own{{target}, read.batches.front(), header->last_offset_delta, header->max_timestamp, arrived};
    log->advance_to(Offset(log->front().last_offset.value + 1));
    if (!is_queue_partition(target.partition))
      write(log->shard, std::move(own));
    else if (auto [joint, is_new] = by_journal.try_emplace(log->shard.value % journals_.size(), log->shard, own);
             !is_new)
      joint->second.second.targets.push_back(target);
  }
  for (auto& [number, joint] : by_journal) write(joint.first, std::move(joint.second));
}

void JournalBuilder::fill_until(Cursor& log, Offset end) {
  const Offset last(end.value - 1);
  write(log.shard, {{{log.range.partition, last}}, batch_without_records({.base_offset = last})});
  log.advance_to(end);
}

void JournalBuilder::write(ShardId shard, ShardBatch batch) {
  options_.copied(batch.batch.size() * batch.targets.size());
  unwritten_bytes_ += batch.batch.size() + journal::kEntryHeaderBytes * batch.targets.size();
  journal_of(shard).append_entry(shard, {Term{0}, RaftIndex{0}, std::move(batch)}, note_failure());
  if (unwritten_bytes_ < kBytesPerWrite) return;
  unwritten_bytes_ = 0;
  disk_.run_tasks();
}

Outcome<std::string> JournalBuilder::finish() {
  disk_.run_tasks();
  std::size_t closed = 0;
  for (const auto& journal : journals_)
    journal->close([&closed, note = note_failure()](Errc error) {
      ++closed;
      note(error);
    });
  disk_.run_tasks();
  if (closed != journals_.size() && failure_.empty()) failure_ = "a checkpoint was not completed";
  return outcome();
}

}  // namespace braid::offline
