// Braid, Apache-2.0.
#include "actors/log/partition/log_compaction.hpp"

#include <algorithm>
#include <utility>

#include "actors/core/work_elsewhere.hpp"
#include "model/portion.hpp"
#include "model/record_batch.hpp"

namespace braid {

namespace {
constexpr std::uint32_t kSliceBytes = 1u << 20;
constexpr std::size_t kPiecesAtOnce = 256;  ///< that the journal gets in one turn
constexpr std::int64_t kBusyMs = 10;        ///< until a piece that is moving is tried again
}  // namespace

LogCompaction::LogCompaction(Host& host, LogServices& services, Journal& journal, PartitionId partition,
                             const compaction::RunOptions& options, std::function<bool()> wanted,
                             std::function<void(Result)> done)
    : host_(host),
      journal_(journal),
      partition_(partition),
      options_(options),
      wanted_(std::move(wanted)),
      done_(std::move(done)),
      memory_(services.budget, true),
      gathering_(options.by_key),
      next_(options.dirty_from) {
  note_producers({Offset(0), ProducerId(INT64_MIN)});
}

/// Who writes meanwhile moves behind the limit, where the run has no business.
void LogCompaction::note_producers(std::pair<Offset, ProducerId> next) {
  if (journal_.transactions(partition_)) {
    const auto& newest = journal_.producers(partition_).newest_offsets();
    std::size_t left = portion(ProducerStates::kSlice);
    for (auto at = newest.lower_bound(next); at != newest.end() && at->first < options_.limit; ++at, --left) {
      if (left == 0) return host_.loop().post(host_.guard([this, rest = *at] { note_producers(rest); }));
      options_.newest_of_producers.push_back(at->first);
    }
  }
  run_ = std::make_shared<compaction::Run>(options_);
  memory_.set(run_->map_bytes());
  read_slice();
}

void LogCompaction::read_slice() {
  if (!wanted_()) return end(false);
  slice_began_us_ = host_.loop().now_us();
  journal_.read({.partition = partition_,
                 .from = next_,
                 .limit = gathering_ ? options_.limit : run_->end(),
                 .max_bytes = kSliceBytes,
                 .at_least_one = true},
                host_.guard([this](ReadResult result) { have_read(std::move(result)); }));
}

void LogCompaction::have_read(ReadResult result) {
  const Offset log_start = journal_.state(partition_).log_start;
  if (result.error == Errc::offset_out_of_range && log_start > next_) {  // retention was here
    next_ = log_start;
    return rest();
  }
  if (result.error == Errc::damaged && result.readable_from > next_) {
    run_->passed_over(next_);
    next_ = result.readable_from;
    return rest();
  }
  if (result.error != Errc::none) return end(false);
  const auto slice = std::make_shared<Slice>(Slice{.run = run_, .batches = std::move(result.batches)});
  slice->gathering = gathering_;
  work_elsewhere(
      &host_, [slice] { slice->work(); }, [this, slice] { have_worked(*slice); }, [this] { end(false); });
}

void LogCompaction::Slice::work() {
  if (gathering)
    more = run->gather(batches);
  else
    pieces = run->clean(batches);
}

void LogCompaction::have_worked(Slice& slice) {
  next_ = run_->read_to();
  if (gathering_ && !slice.more) {
    gathering_ = false;
    next_ = journal_.state(partition_).log_start;
  } else if (slice.batches.empty()) {
    next_ = run_->end();
  }
  pieces_ = std::move(slice.pieces);
  std::reverse(pieces_.begin(), pieces_.end());
  rewrite_some();
}

void LogCompaction::rewrite_some() {
  if (pieces_.empty() || refused_) return rest();
  if (!wanted_()) return end(false);
  std::vector<compaction::LogPiece> some;
  for (; !pieces_.empty() && some.size() < kPiecesAtOnce; pieces_.pop_back()) some.push_back(std::move(pieces_.back()));
  rewriting_ = some.size() + 1;
  for (const compaction::LogPiece& piece : some) {
    const auto header = read_batch_header(piece.batch);
    const Errc taken = journal_.rewrite(
        {partition_, piece.first, piece.last, piece.batch, header ? header->max_timestamp : Timestamp(-1)},
        host_.guard([this, piece](Errc error) { rewritten(piece, error); }));
    if (taken != Errc::none) rewritten(piece, taken);
  }
  one_less();
}

void LogCompaction::rewritten(const compaction::LogPiece& piece, Errc error) {
  if (error == Errc::overloaded) {  // it is on its way to another file
    pieces_.push_back(piece);
    pause_ms_ = kBusyMs;
  } else if (error != Errc::none && piece.last >= journal_.state(partition_).log_start) {
    refused_ = true;  // and not because retention has removed it meanwhile
  }
  one_less();
}

void LogCompaction::one_less() {
  if (--rewriting_ == 0) pause_ = host_.after(std::exchange(pause_ms_, 0), [this] { rewrite_some(); });
}

void LogCompaction::rest() {
  const std::int64_t took_us = host_.loop().now_us() - slice_began_us_;
  pause_ = host_.after(took_us / 1000, [this] {
    if (refused_ || (!gathering_ && next_ >= run_->end())) return end(!refused_);
    read_slice();
  });
}

void LogCompaction::end(bool complete) {
  // Never from within the constructor, nor while the other thread has the run. To free its map takes milliseconds.
  pause_ = host_.after(0, [this, complete] {
    Result result{complete, run_->end(), run_->too_young(), run_->statistics()};
    host_.loop().offload([run = std::move(run_)]() mutable { run.reset(); }, nullptr);
    std::exchange(done_, nullptr)(std::move(result));
  });
}

}  // namespace braid
