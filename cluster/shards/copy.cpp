// Braid, Apache-2.0.
#include "cluster/shards/copy.hpp"

#include <algorithm>
#include <memory>

#include "cluster/shards/records.hpp"
#include "model/empty_batch.hpp"
#include "model/portion.hpp"
#include "persistence/compaction/batch_merge.hpp"
#include "persistence/journal/format.hpp"
#include "persistence/queue/types.hpp"
#include "runtime/loop.hpp"

namespace braid::cluster {
namespace {

constexpr std::uint32_t large_piece_bytes = 1 << 20, small_piece_bytes = 128 << 10;
/// Beside clients copies have this part of the budget, or so many times what the clients write. That is for each loop
/// of each leader, so a follower gets a multiple of the part.
constexpr std::uint64_t budget_parts = 10, times_written = 4;
/// A follower asks again after half a second, so no piece may wait that long: under this rate its own budget decides.
constexpr std::uint64_t least_paced_per_second = 8 << 20;
constexpr std::int64_t longest_delay_us = 200'000;
/// No further log is read for an answer that has taken so long, for the same reason.
constexpr std::int64_t further_reads_ms = 100;
/// For a fetch so many logs are looked at, of which most may lack nothing.
constexpr std::size_t most_logs_ahead = 8 * CopyFetch::most_further;
/// So many fit into a piece, and into a handler's time.
constexpr std::size_t most_past_batches = 8192;

/// Answers with the newest that producers are known by before the log's start, without their records. A follower writes
/// them before its start moves there, and so knows a retry as the leader does, also after a crash. Producers are looked
/// at a slice in each turn: what one writes meanwhile lies behind the start.
struct PastBatches {
  Loop& loop;
  Journal& journal;
  CopyPiece piece;
  std::function<void(CopyPiece, Errc)> done;
  ProducerId next{0};
  std::vector<BatchHeader> newest = {};  ///< a heap, with the oldest on top

  void note(ProducerId id, const ProducerStates::Producer& producer) {
    for (const ProducerBatch& batch : std::span(producer.batches).first(producer.count)) {
      if (batch.last_offset >= std::min(piece.log_start, piece.wanted.end)) continue;
      if (newest.size() == most_past_batches) {
        if (batch.base_offset < newest.front().base_offset) continue;
        std::ranges::pop_heap(newest, std::greater(), &BatchHeader::base_offset);
        newest.pop_back();
      }
      newest.push_back(
          {.base_offset = batch.base_offset,
           .last_offset_delta = static_cast<std::int32_t>(batch.last_offset.value - batch.base_offset.value),
           .max_timestamp = batch.timestamp,
           .producer_id = id,
           .producer_epoch = producer.epoch,
           .base_sequence = batch.first_sequence});
      std::ranges::push_heap(newest, std::greater(), &BatchHeader::base_offset);
    }
  }

  static void look_on(const std::shared_ptr<PastBatches>& it) {
    if (it->journal.transactions(it->piece.wanted.partition)) {
      const auto& all = it->journal.producers(it->piece.wanted.partition).all();
      std::size_t left = portion(ProducerStates::kSlice);
      for (auto at = all.lower_bound(it->next); at != all.end(); ++at, --left) {
        it->next = at->first;
        if (left == 0) return it->loop.post([it] { look_on(it); });
        it->note(at->first, at->second);
      }
    }
    std::ranges::sort(it->newest, {}, &BatchHeader::base_offset);
    for (const BatchHeader& header : it->newest)
      it->piece.batches.push_back({header.base_offset, batch_without_records(header)});
    it->done(std::move(it->piece), Errc::none);
  }
};

/// Into a log that has nothing.
void write_past_batches(const std::vector<CopiedBatch>& batches, const LogRange& log, const ShardCopy::Write& write) {
  Offset next(0);
  for (const auto& [base_offset, bytes] : batches) {
    const auto header = read_batch_header(bytes);
    if (!header || bytes.size() != kBatchHeaderBytes || header->last_offset_delta < 0 || base_offset < next ||
        header->last_offset_delta >= log.start.value - base_offset.value)
      continue;
    write({{{log.partition, base_offset}}, bytes, header->last_offset_delta});
    next = Offset(base_offset.value + header->last_offset_delta + 1);
  }
}

/// A log that was dropped since its offer is as one whose start has passed all, also when something has made it again.
Offset start_for(const Journal& journal, const LogRange& wanted) {
  const LogState log = journal.state(wanted.partition);
  return journal.knows(wanted.partition) && wanted.start <= log.end ? log.log_start : wanted.end;
}

struct PieceRoom {
  std::uint32_t bytes;
  bool takes_any_batch;  ///< as its first
};

void read_piece(Loop& loop, Journal& journal, const LogRange& wanted, PieceRoom room,
                std::function<void(CopyPiece, Errc)> done) {
  const Offset start = start_for(journal, wanted);
  if (start > wanted.start)
    return PastBatches::look_on(
        std::make_shared<PastBatches>(PastBatches{loop, journal, {wanted, start, {}, {}}, std::move(done)}));
  journal.read({.partition = wanted.partition,
                .from = wanted.start,
                .limit = wanted.end,
                .max_bytes = room.bytes,
                .at_least_one = room.takes_any_batch,
                .with_base_offsets = true},
               [&loop, &journal, wanted, room, start, done = std::move(done)](ReadResult read) {
                 // The start has moved meanwhile; a read that is cut short by that does not look like an end.
                 if (start_for(journal, wanted) > wanted.start) return read_piece(loop, journal, wanted, room, done);
                 CopyPiece piece{wanted, start, {}, {}};
                 for (std::size_t i = 0; i < read.batches.size(); ++i)
                   piece.batches.push_back({read.base_offsets[i], std::move(read.batches[i])});
                 if (read.error != Errc::none && piece.batches.empty()) {
                   piece.lost_until = std::max(read.readable_from, Offset(wanted.start.value + 1));
                   piece.batches = name_uncommitted(
                       journal, {wanted.partition, wanted.start, std::min(piece.lost_until, wanted.end)});
                 }
                 done(std::move(piece), read.error);
               });
}

/// What is left of its log; nothing if the follower is not sure to go on there, or a batch has found no room.
std::optional<LogRange> rest_behind(const CopyPiece& piece) {
  const auto [partition, start, end] = piece.wanted;
  if (piece.log_start > start) return LogRange{partition, std::min(piece.log_start, end), end};
  if (piece.batches.empty()) return std::nullopt;
  const auto last = read_batch_header(piece.batches.back().bytes);
  if (!last || piece.batches.back().base_offset.value + last->last_offset_delta + 1 < end.value) return std::nullopt;
  return LogRange{partition, end, end};
}

/// Fills an answer up with the logs that come next. One that has trouble ends it, and is then asked for by itself.
struct FurtherPieces {
  Loop& loop;
  Journal& journal;
  CopyPiece answer;
  std::vector<LogRange> logs;
  std::size_t room_bytes;
  std::int64_t until_ms;
  std::function<void(CopyPiece, Errc)> done;
  std::size_t next = 0;

  static void read_on(const std::shared_ptr<FurtherPieces>& it) {
    auto wanted = rest_behind(it->answer.further.empty() ? it->answer : it->answer.further.back());
    if (wanted && wanted->start == wanted->end)
      wanted = it->next < it->logs.size() ? std::optional(it->logs[it->next++]) : std::nullopt;
    if (!wanted || it->room_bytes == 0 || it->loop.now_ms() >= it->until_ms) return it->end();
    read_piece(it->loop, it->journal, *wanted, {static_cast<std::uint32_t>(it->room_bytes), false},
               [it](CopyPiece piece, Errc error) {
                 if (error != Errc::none || (piece.batches.empty() && piece.log_start <= piece.wanted.start))
                   return it->end();
                 it->room_bytes -= std::min(it->room_bytes, piece.bytes());
                 it->answer.further.push_back(std::move(piece));
                 it->loop.post([it] { read_on(it); });
               });
  }
  void end() { done(std::move(answer), Errc::none); }
};

}  // namespace

std::vector<LogRange> list_logs(const Journal& journal, ShardId shard) {
  std::vector<PartitionId> partitions = journal.partitions_of(shard);
  std::sort(partitions.begin(), partitions.end());
  std::vector<LogRange> logs;
  for (const PartitionId partition : partitions) {
    const LogState log = journal.state(partition);
    if (const Offset end = std::max(log.disk_end, log.log_start); end.value > 0)
      logs.push_back({partition, log.log_start, end});
  }
  return logs;
}

void answer_fetch(Loop& loop, Journal& journal, CopyFetch fetch, std::uint32_t most_bytes,
                  std::function<void(CopyPiece, Errc)> done) {
  read_piece(loop, journal, fetch.wanted, {most_bytes, true},
             [=, &loop, &journal, until_ms = loop.now_ms() + further_reads_ms](CopyPiece first, Errc error) {
               if (error != Errc::none || fetch.further.empty()) return done(std::move(first), error);
               const std::size_t room = most_bytes - std::min<std::size_t>(most_bytes, first.bytes());
               FurtherPieces::read_on(std::make_shared<FurtherPieces>(
                   FurtherPieces{loop, journal, std::move(first), fetch.further, room, until_ms, done}));
             });
}

std::uint32_t CopyPace::piece_bytes(std::int64_t now_us, std::uint64_t written_since) {
  if (const std::int64_t ms = (now_us - counted_since_us_) / 1000; ms >= 1000) {
    written_per_second_ = 1000 * std::exchange(written_bytes_, 0) / static_cast<std::uint64_t>(ms);
    counted_since_us_ = now_us;
  }
  const std::uint32_t least = portion(small_piece_bytes, 1024), most = portion(large_piece_bytes, 1024);
  if (written_per_second_ == 0) return most;
  // Less than the pace, or its own pauses would make pieces grow.
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>((times_written - 1) * written_since, least, most));
}

std::int64_t CopyPace::delay_ms(std::size_t bytes, std::uint64_t budget_per_second, std::int64_t now_us) {
  if (written_per_second_ == 0) return 0;
  const std::uint64_t per_second =
      std::max(least_paced_per_second,
               std::clamp(times_written * written_per_second_, budget_per_second / budget_parts, budget_per_second));
  const std::int64_t due_us = std::clamp(next_piece_us_, now_us, now_us + longest_delay_us);
  next_piece_us_ = due_us + static_cast<std::int64_t>(1'000'000 * bytes / per_second);
  return (due_us - now_us) / 1000;
}

void trim_to(Journal& journal, ShardId shard, std::vector<LogRange> offered) {
  std::ranges::sort(offered, {}, &LogRange::partition);
  for (const PartitionId partition : journal.partitions_of(shard)) {
    const auto log = std::ranges::lower_bound(offered, partition, {}, &LogRange::partition);
    const LogState own = journal.state(partition);
    const bool ends_in_memory = own.end > std::max(own.disk_end, own.log_start);  // others have other records there
    if (log == offered.end() || log->partition != partition || ends_in_memory || own.end < log->start ||
        own.end > log->end || own.log_start > log->start)
      journal.drop(partition, nullptr);
    else if (own.log_start < log->start)
      journal.advance_start(shard, {partition, log->start});
  }
}

ShardCopy::ShardCopy(Journal& journal, ShardId shard, CopyOffer offer, Write write, Lost tell_lost)
    : journal_(journal),
      shard_(shard),
      offer_(std::move(offer)),
      write_(std::move(write)),
      tell_lost_(std::move(tell_lost)) {
  std::ranges::sort(offer_.logs, {}, &LogRange::partition);
  trim_to(journal_, shard_, offer_.logs);
  const auto lacks = [this](const LogRange& it) { return lacking_of(it).start < it.end; };
  if (offer_.joint != 0 && std::ranges::any_of(offer_.logs, lacks))
    next_joint_ = 1;
  else
    open_logs();
}

LogRange ShardCopy::lacking_of(const LogRange& offered) const {
  return {offered.partition, std::max(journal_.state(offered.partition).end, offered.start), offered.end};
}

JointFetch ShardCopy::joint_fetch() const {
  JointFetch fetch{offer_.joint, next_joint_};
  if (next_joint_ > 1) return fetch;
  for (const LogRange& offered : offer_.logs)
    if (const LogRange it = lacking_of(offered); is_queue_partition(it.partition) && it.start < it.end)
      fetch.logs.push_back(it);
  return fetch;
}

bool ShardCopy::accepts(const JointPiece& piece) const {
  if (!is_joint() || piece.offer != offer_.joint || piece.number != next_joint_) return false;
  std::uint64_t last_number = 0;
  return std::ranges::all_of(piece.entries, [&](const raft::Entry& entry) {
    const auto stored = entry.shared ? to_journal(entry) : std::nullopt;
    if (!stored || std::exchange(last_number, entry.shared->number) >= entry.shared->number) return false;
    const auto& batch = std::get<ShardBatch>(stored->content);
    return std::ranges::all_of(batch.targets, [&](const ShardBatch::Target& it) {
      const auto log = std::ranges::lower_bound(offer_.logs, it.partition, {}, &LogRange::partition);
      return is_queue_of(shard_, it.partition) && log != offer_.logs.end() && log->partition == it.partition &&
             it.base_offset.value + batch.last_offset_delta < log->end.value;
    });
  });
}

void ShardCopy::make_way_for(const ShardBatch& batch) {
  for (const auto& [partition, base_offset] : batch.targets) {
    if (journal_.state(partition).end == base_offset) continue;
    if (journal_.knows(partition)) journal_.drop(partition, nullptr);
    Offset& start = std::ranges::lower_bound(offer_.logs, partition, {}, &LogRange::partition)->start;
    start = std::max(start, base_offset);
  }
}

void ShardCopy::go_on_behind(const JointPiece& piece) {
  next_joint_ = piece.is_last ? 0 : next_joint_ + 1;
  if (piece.is_last) open_logs();
}

std::optional<LogRange> ShardCopy::wanted() const {
  if (current_ == offer_.logs.size()) return std::nullopt;
  const LogRange& offered = offer_.logs[current_];
  return lost_ ? lost_->wanted(offered.end) : LogRange{offered.partition, next_, offered.end};
}

CopyFetch ShardCopy::fetch() const {
  CopyFetch fetch{*wanted()};
  if (lost_) return fetch;  // what it asks for then is only looked at
  const std::size_t end = std::min(offer_.logs.size(), current_ + most_logs_ahead);
  for (std::size_t at = current_ + 1; at < end && fetch.further.size() < portion(further_logs_); ++at) {
    const LogRange& offered = offer_.logs[at];
    const Offset own_end = journal_.state(offered.partition).end;
    const Offset from = own_end < offered.start ? first_wanted_of(offered) : own_end;
    if (from < offered.end) fetch.further.push_back({offered.partition, from, offered.end});
  }
  return fetch;
}

/// Who asks for what is gone is told the start, and the producers before it. Queues have none.
Offset ShardCopy::first_wanted_of(const LogRange& offered) {
  return is_queue_partition(offered.partition) ? offered.start : Offset(0);
}

void ShardCopy::open_logs() {
  for (; current_ < offer_.logs.size(); finish_log()) {
    next_ = resumed_at_ = journal_.state(log().partition).end;
    has_taken_ = false;
    if (next_ < log().start) begin_log_anew();
    if (next_ < log().end) return;
  }
}

/// The start comes last, since it may lie within the first batch.
void ShardCopy::finish_log() {
  journal_.advance_start(shard_, {log().partition, log().start});
  ++current_;
}

void ShardCopy::begin_log_anew() {
  if (journal_.knows(log().partition)) journal_.drop(log().partition, nullptr);
  next_ = first_wanted_of(log());
  resumed_at_ = Offset(0);
  has_taken_ = false;
  lost_.reset();
}

void ShardCopy::fill_to(Offset end) {
  const Offset last(end.value - 1);
  write_({{{log().partition, last}}, batch_without_records({.base_offset = last})});
  next_ = end;
  has_taken_ = true;
}

void ShardCopy::pass_lost_range() {
  tell_lost_({log().partition, next_, Offset(lost_->end().value - 1)});
  for (const auto& [offset, marker] : lost_->take_markers()) {
    write_({{{log().partition, offset}}, marker});
    next_ = Offset(offset.value + 1);
    has_taken_ = true;
  }
  if (next_ < lost_->end()) fill_to(lost_->end());
  lost_.reset();
}

bool ShardCopy::take(const CopyPiece& piece) {
  if (piece.wanted != wanted()) return true;  // asked twice
  if (!take_one(piece)) return false;
  std::size_t used = 0;
  for (; used < piece.further.size() && piece.further[used].wanted == wanted(); ++used)
    if (!take_one(piece.further[used])) return false;
  further_logs_ = std::min(used < piece.further.size() ? used : 2 * further_logs_ + 1, CopyFetch::most_further);
  return true;
}

bool ShardCopy::take_one(const CopyPiece& piece) {
  if (piece.log_start > piece.wanted.start) {
    log().start = std::min(piece.log_start, log().end);
    begin_log_anew();
    write_past_batches(piece.batches, log(), write_);
    next_ = log().start;
  } else if (lost_) {
    if (!lost_->look_at(piece)) begin_log_anew();
  } else if (piece.lost_until > next_) {
    const LogRange lost{log().partition, next_, std::min(piece.lost_until, log().end)};
    lost_.emplace(journal_, lost, resumed_at_, piece.batches);
  } else if (piece.batches.empty()) {
    is_resumed() ? begin_log_anew() : fill_to(log().end);
  } else {
    for (auto [base_offset, bytes] : piece.batches) {
      // The leader has merged the last that is here with its neighbours.
      if ((is_resumed() || has_taken_) && base_offset < next_)
        if (auto rest = compaction::rest_of_merged(bytes, base_offset, next_)) {
          base_offset = next_;
          bytes = std::move(*rest);
        }
      const auto header = read_batch_header(bytes);
      if (!header || header->last_offset_delta < 0 || bytes.size() > journal::kMaxBodyBytes) return false;
      const Offset behind(base_offset.value + header->last_offset_delta + 1);
      if (behind > log().end || behind <= next_) return false;
      // What compaction has taken out may be the end of a transaction, or of a key, that is still here.
      const bool is_as_written = base_offset == next_ && header->record_count == behind.value - base_offset.value;
      if (is_resumed() ? !is_as_written : has_taken_ && base_offset < next_) return begin_log_anew(), true;
      write_({{{log().partition, base_offset}}, bytes, header->last_offset_delta, header->max_timestamp});
      next_ = behind;
      has_taken_ = true;
    }
  }
  if (lost_ && !lost_->wanted(log().end)) pass_lost_range();
  if (next_ < log().end) return true;
  finish_log();
  open_logs();
  return true;
}

}  // namespace braid::cluster
