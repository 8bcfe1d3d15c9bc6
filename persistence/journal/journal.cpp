// Braid, Apache-2.0.
//
// The journal's face: turns the calls of partitions into the work of its parts.
#include "persistence/journal/journal.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "model/portion.hpp"
#include "persistence/journal/backup_support.hpp"
#include "persistence/journal/checkpointer.hpp"
#include "persistence/journal/log_index.hpp"
#include "persistence/journal/mover.hpp"
#include "persistence/journal/name_watch.hpp"
#include "persistence/journal/reader.hpp"
#include "persistence/journal/recovery.hpp"
#include "persistence/journal/retention.hpp"
#include "persistence/journal/rewriter.hpp"
#include "persistence/journal/sealer.hpp"
#include "persistence/journal/weigher.hpp"
#include "persistence/journal/writer.hpp"

namespace braid {
namespace {

using namespace journal;

class FileJournal final : public Journal {
 public:
  explicit FileJournal(Recovered recovered)
      : owner_(std::move(recovered.store)),
        store_(*owner_),
        sealer_(store_, [this](AppendDone done) { writer_.barrier(std::move(done)); }),
        writer_(store_, [this](FileInfo& file) { seal(file); }),
        mover_(store_, writer_, sealer_),
        rewriter_(store_, mover_),
        weigher_(store_),
        checkpointer_(store_, writer_, sealer_, mover_) {
    writer_.resume(recovered.open, recovered.next_id, recovered.last_id, recovered.last_end,
                   std::move(recovered.synced_note));
    // A replica would vouch for what the next power cut may take.
    if (!recovered.is_durable && store_.options.is_in_cluster) writer_.halt();
    checkpointer_.resume(std::move(recovered.kept));
    for (const std::uint32_t id : recovered.unsealed) seal(*store_.files.find(id));
    // Until there is one, each start finds the loss again, and gives up the replicas that have followed.
    if (recovered.has_given_up_marks && recovered.is_durable) checkpointer_.start([](Errc) {});
  }

  ShardPosition shard_position(ShardId shard) const override { return store_.shards.position(shard); }

  void create(PartitionId partition, ShardId shard) override { store_.partitions.find_or_insert(partition, shard); }
  bool knows(PartitionId partition) const override { return find(partition) != nullptr; }

  LogState state(PartitionId partition) const override {
    const Row* row = find(partition);
    if (!row) return {};
    return {row->log_start, row->end, row->max_timestamp, row->bytes, row->disk_end, row->shard};
  }

  Offset answered_end(PartitionId partition) const override {
    const std::uint32_t row = store_.partitions.find(partition);
    return row == PartitionTable::kNone ? Offset(0) : writer_.answered_end(row);
  }

  std::vector<PartitionId> partitions() const override {
    std::vector<PartitionId> known;
    known.reserve(store_.partitions.size());
    std::uint32_t cursor = 0;
    next_partitions(cursor, UINT32_MAX, known);
    return known;
  }
  bool next_partitions(std::uint32_t& cursor, std::uint32_t count, std::vector<PartitionId>& to) const override {
    const std::uint32_t limit = store_.partitions.row_limit();
    for (; cursor < limit && count > 0; ++cursor, --count)
      if (store_.partitions[cursor].used) to.push_back(store_.partitions[cursor].partition);
    return cursor < limit;
  }

  Errc append(AppendRequest request, AppendDone done) override {
    const std::uint32_t row = store_.partitions.find_or_insert(request.partition, request.shard);
    return writer_.append(row, std::move(request), std::move(done));
  }

  Errc append_shared(const SharedAppendRequest& request, AppendDone done) override {
    return writer_.append_shared(request, std::move(done));
  }

  void read(ReadRequest request, std::function<void(ReadResult)> done) override {
    read_batches(store_, request, std::move(done));
  }
  void list_batches(PartitionId partition, Offset from, std::size_t most,
                    std::function<void(std::vector<BatchPlace>)> done) override {
    journal::list_batches(store_, partition, from, most, std::move(done));
  }
  void batch_for_timestamp(PartitionId partition, Offset from, Timestamp at,
                           std::function<void(Errc, std::optional<Offset>)> done) override {
    find_timestamp(store_, partition, from, at, std::move(done));
  }
  std::optional<Offset> batch_of_max_timestamp(PartitionId partition) const override {
    const Row* row = find(partition);
    if (!row || row->max_timestamp.value < 0) return std::nullopt;
    return row->max_timestamp_offset;
  }

  Errc set_log_starts(std::span<const LogStart> starts, AppendDone done) override {
    for (const LogStart& start : starts) {
      const Row* row = find(start.partition);
      if (!row) return Errc::unknown_partition;
      if (start.offset.value < 0 || start.offset > row->end) return Errc::offset_out_of_range;
    }
    std::vector<std::uint32_t> stored;  // of the others nothing is on the disk that could come back
    for (const LogStart& start : starts) {
      const std::uint32_t number = store_.partitions.find(start.partition);
      Row& row = store_.partitions[number];
      if (start.offset > row.log_start) move_start(store_, row, start.offset);
      if (row.stored) stored.push_back(number);
    }
    writer_.write_log_starts(stored, std::move(done));
    return Errc::none;
  }

  Errc drop(PartitionId partition, AppendDone done) override {
    // Written even when the partition is not known any more: an earlier try may have failed on the disk.
    std::optional<ShardId> shard;
    if (const std::uint32_t row = store_.partitions.find(partition); row != PartitionTable::kNone) {
      if (store_.partitions[row].stored) shard = store_.partitions[row].shard;
      if (auto& states = store_.partitions[row].producers) free_producers(std::move(states));
      drop_partition(store_, row);
      store_.damages.forget({partition, Offset(-1)});
    }
    writer_.write_drop(partition, shard, std::move(done));
    return Errc::none;
  }

  Offset retention_start(PartitionId partition, Timestamp now, std::int64_t retention_ms,
                         std::int64_t retention_bytes) const override {
    const Row* row = find(partition);
    return row ? journal::retention_start(store_, *row, now, retention_ms, retention_bytes) : Offset(0);
  }

  std::uint64_t weigh(PartitionId partition) override {
    const Row* row = find(partition);
    if (!row) return 0;
    weigher_.add(*row);
    return certain_bytes(*row);
  }

  std::vector<DamagedRange> damaged_ranges(std::size_t most) const override {
    return store_.damages.left(store_.partitions, most);
  }

  Offset rewritable_end(PartitionId partition, bool soon) override { return mover_.rewritable_end(partition, soon); }
  Errc rewrite(RewriteRequest request, AppendDone done) override { return mover_.rewrite(request, std::move(done)); }
  Errc patch(PartitionId partition, const BatchPlace& place, Bytes batch, AppendDone done) override {
    return mover_.patch({partition, place.base_offset, place.last_offset, std::move(batch), place.max_timestamp},
                        static_cast<std::uint32_t>(place.place >> 32), std::move(done));
  }

  void reclaim(std::uint64_t move_bytes) override {
    store_.sections.age();
    name_watch_.look_at_some();
    writer_.end_sparse_file();
    rewriter_.run(move_bytes);
    remove_files(kReclaimRounds);
  }

  ProducerStates& producers(PartitionId partition) override {
    Row& row = store_.partitions[store_.partitions.find_or_insert(partition, ShardId())];
    if (!row.producers) row.producers = std::make_unique<ProducerStates>();
    return *row.producers;
  }

  TransactionIndex* transactions(PartitionId partition) override {
    const std::uint32_t number = store_.partitions.find(partition);
    if (number == PartitionTable::kNone || !store_.partitions[number].producers) return nullptr;
    return &store_.partitions[number].producers->transactions();
  }

  void expire_producers(PartitionId partition, Timestamp now, std::int64_t idle_ms, std::size_t most) override {
    if (!transactions(partition)) return;
    if (expiries_.empty()) expire_later();
    expiries_.push_back({partition, now, idle_ms, most});
  }

  std::vector<ReplicatedEntry> take_tail(ShardId shard) override { return store_.shards.take_tail(shard); }
  void append_entry(ShardId shard, const ReplicatedEntry& entry, AppendDone done) override {
    writer_.append_entry(shard, entry, std::move(done));
  }
  void append_entries(std::span<const ShardEntry> entries, const ShardBatch& batch, AppendDone done) override {
    writer_.append_entries(entries, batch, std::move(done));
  }
  void write_position(ShardPosition position, std::span<const LogCut> cuts, AppendDone done) override {
    writer_.write_position(std::move(position), cuts, std::move(done));
  }
  void note_commit(ShardId shard, Term term, RaftIndex index, Bytes mark) override {
    writer_.note_commit(shard, term, index, std::move(mark));
  }
  void advance_start(ShardId shard, LogStart start) override {
    const std::uint32_t number = store_.partitions.find_or_insert(start.partition, shard);
    if (start.offset <= store_.partitions[number].log_start) return;
    move_start(store_, store_.partitions[number], start.offset);
    writer_.write_log_starts({&number, 1}, nullptr);
  }
  std::vector<PartitionId> partitions_of(ShardId shard) const override {
    return store_.partitions.partitions_of(shard);
  }
  Errc refusal_to_insist() const override { return writer_.refusal_to_insist(); }
  bool is_halted() const override { return writer_.is_halted(); }

  void sync() override { writer_.sync(); }
  void checkpoint(std::function<void(Errc)> done) override {
    // These come regularly, and so are the tail cache's rounds. One that succeeds has all before it on the disk.
    checkpointer_.start([this, unused = store_.tail.end_round(), done = std::move(done)](Errc error) {
      error == Errc::none ? evict_unused(unused, done) : done(error);
    });
  }
  void close(std::function<void(Errc)> done) override {
    if (writer_.is_halted()) return writer_.answer(std::move(done), Errc::storage_failed);
    writer_.end_commits();
    // A checkpoint waits for everything that was appended and has it synced.
    writer_.sync();
    checkpointer_.start(std::move(done));
  }

  Statistics statistics() const override {
    Statistics statistics = store_.statistics;
    statistics.files = store_.files.all().size();
    statistics.memory_bytes = store_.partitions.memory_bytes() + store_.tail.bytes() + store_.memory.bytes() +
                              store_.memory.staying_bytes() + store_.sections.bytes();
    for (const auto& [id, file] : store_.files.all()) {
      statistics.dead_files += file.is_dead() || (file.live == 0 && Writer::is_worth_ending(file));
      statistics.disk_bytes += file.disk_bytes;
      statistics.memory_bytes +=
          file.lists.size() * sizeof(IndexList) + file.index_size * sizeof(IndexEntry) + file.live * sizeof(Segment);
    }
    return statistics;
  }

  Writer& writer() { return writer_; }
  Timestamp arrival_time(PartitionId partition, const BatchPlace& batch) const {
    const Row* row = find(partition);
    return row ? journal::arrival_time(store_, *row, batch) : Timestamp(-1);
  }

 private:
  const Row* find(PartitionId partition) const {
    const std::uint32_t row = store_.partitions.find(partition);
    return row == PartitionTable::kNone ? nullptr : &store_.partitions[row];
  }

  /// Freeing so much takes under a millisecond.
  static constexpr std::uint64_t kEvictedAtOnceBytes = 4u << 20;
  void evict_unused(TailCache::Place before, const std::function<void(Errc)>& done) {
    const std::uint64_t bytes = store_.tail.bytes();
    const std::uint64_t kept = bytes - std::min(bytes, portion(kEvictedAtOnceBytes, 4096));
    store_.tail.evict_down_to(kept, before);
    if (kept == 0 || store_.tail.bytes() > kept) return done(Errc::none);
    store_.disk.in_next_turn(while_alive(store_, [this, before, done] { evict_unused(before, done); }));
  }

  struct Expiry {
    PartitionId partition;
    Timestamp now;
    std::int64_t idle_ms;
    std::size_t most;
  };
  void expire_later() {
    store_.disk.in_next_turn(while_alive(store_, [this] { expire_some(); }));
  }
  void expire_some() {
    for (std::size_t left = portion(ProducerStates::kSlice); left > 0 && !expiries_.empty(); --left) {
      const Expiry& expiry = expiries_.front();
      const std::uint32_t number = store_.partitions.find(expiry.partition);
      if (number != PartitionTable::kNone && store_.partitions[number].producers) {
        auto& states = store_.partitions[number].producers;
        left -= states->expire(expiry.now, expiry.idle_ms, left);
        if (left > 0 && states->all().size() > expiry.most) {
          states->keep_at_most(expiry.most);
          left = 0;
        }
        if (states->empty()) states.reset();
        if (left == 0) break;
      }
      expiries_.pop_front();
    }
    if (!expiries_.empty()) expire_later();
  }

  /// Of a partition that is dropped.
  void free_producers(std::shared_ptr<ProducerStates> states) {
    if (states->all().size() <= ProducerStates::kSlice) return;
    states->keep_at_most(0);
    store_.disk.in_next_turn(while_alive(store_, [this, states] { free_producers(states); }));
  }

  /// A file goes when two checkpoints do not need it. They are written at once: room may be all that is waited for.
  static constexpr int kReclaimRounds = 3;
  void remove_files(int rounds) {
    if (!remove_dead_files(store_, sealer_, rewriter_) || checkpointer_.busy() || rounds == 0) return;
    checkpointer_.start([this, rounds](Errc error) {
      if (error == Errc::none) remove_files(rounds - 1);
    });
  }

  void seal(FileInfo& file) {
    store_.shards.pass_file(file.id, file.shards_at_end);
    sealer_.add(file);
    schedule_sealing();
  }
  void schedule_sealing() {
    if (sealing_scheduled_ || sealer_.idle()) return;
    sealing_scheduled_ = true;
    store_.disk.at_turn_end(while_alive(store_, [this] {
      sealing_scheduled_ = false;
      sealer_.run();
    }));
  }

  std::unique_ptr<Store> owner_;
  Store& store_;
  Sealer sealer_;
  Writer writer_;
  Mover mover_;
  Rewriter rewriter_;
  NameWatch name_watch_{store_};
  Weigher weigher_;
  Checkpointer checkpointer_;
  std::deque<Expiry> expiries_;  ///< while there are any, a turn is asked for
  bool sealing_scheduled_ = false;
};

}  // namespace

void journal::pause_writes(Journal& journal) {
  dynamic_cast<FileJournal&>(journal).writer().pause();
}

void journal::resume_writes(Journal& journal) {
  dynamic_cast<FileJournal&>(journal).writer().end_pause();
}

Timestamp journal::arrival_time(const Journal& journal, PartitionId partition, const BatchPlace& batch) {
  return dynamic_cast<const FileJournal&>(journal).arrival_time(partition, batch);
}

Result<std::unique_ptr<Journal>, std::string> Journal::open(Disk& disk, JournalOptions options,
                                                            RecoveryReport* report) {
  if (options.directory.empty()) return Unexpected{std::string("the journal has no directory")};
  options.file_bytes = std::clamp<std::uint64_t>(options.file_bytes, 4096, kMaxFileBytes);
  options.memory_bytes = std::min<std::uint64_t>(options.memory_bytes, 2ull << 30);
  RecoveryReport unused;
  auto recovered = recover(disk, options, report ? *report : unused);
  if (!recovered) return Unexpected{recovered.error()};
  return std::unique_ptr<Journal>(std::make_unique<FileJournal>(std::move(*recovered)));
}

std::optional<JournalOwner> Journal::find_owner(Disk& disk, const std::string& directory) {
  auto names = disk.list(directory);
  if (!names) return std::nullopt;
  std::sort(names->rbegin(), names->rend());
  for (const std::string& name : *names) {
    if (!parse_file_name(name)) continue;
    const auto file = disk.open(directory + "/" + name, Disk::Open::existing);
    const auto header = file ? read_file_header(**file) : std::nullopt;
    if (header && header->owner.node != 0) return header->owner;
  }
  return std::nullopt;
}

}  // namespace braid
