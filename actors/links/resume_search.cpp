// Braid, Apache-2.0.
#include "actors/links/resume_search.hpp"

#include <algorithm>

#include "actors/core/work_elsewhere.hpp"
#include "actors/links/batches.hpp"

namespace braid::links {
namespace {

/// Returns nothing if the batch has no record at that offset, as after compaction.
std::optional<std::uint32_t> fingerprint_at(const Bytes& batches, std::int64_t offset, std::size_t max_bytes) {
  BatchSequence first(batches);
  if (!first.next()) return std::nullopt;
  auto walker = BatchWalker::open(first.batch(), max_bytes);
  for (RecordView record; walker && walker->next(record);) {
    if (record.offset.value != offset) continue;
    // A read ends a log that has no record at its end with a marker of no producer.
    if (first.header().is_control() && !first.header().has_producer()) break;
    return fingerprint_of(record);
  }
  return std::nullopt;
}

class ResumeSearch : public std::enable_shared_from_this<ResumeSearch> {
 public:
  ResumeSearch(PinnedBase& actor, const kafka::OpenPartition& partition, std::size_t max_inflated_bytes,
               Position position, Beginning beginning, std::function<void(const ResumePoint&)> done)
      : actor_(actor),
        partition_(partition),
        max_inflated_bytes_(max_inflated_bytes),
        position_(std::move(position)),
        beginning_(std::move(beginning)),
        done_(std::move(done)) {}

  void begin() {
    partition_.request(&actor_, DescribeLog{}, [self = shared_from_this()](const LogDescription& log) {
      if (log.error != Errc::none) return self->done_({log.error});
      self->log_ = log;
      if (self->beginning_.since_ms > 0 && log.log_start < log.high_watermark) return self->find_history_end();
      self->find_place();
    });
  }

 private:
  void find_history_end() {
    partition_.request(&actor_, FindOffset{beginning_.since_ms}, [self = shared_from_this()](const OffsetFound& found) {
      if (found.error != Errc::none) return self->done_({found.error});
      // A time in the future says nothing about when its record was written.
      constexpr std::int64_t kSlackMs = 60'000;
      const bool is_found =
          found.offset.value >= 0 && found.timestamp.value < self->actor_.loop().wall_clock().value + kSlackMs;
      const Offset end = is_found ? std::min(found.offset, self->log_.high_watermark) : self->log_.high_watermark;
      self->history_end_ = end.value;
      self->find_place();
    });
  }

  void finish(ResumePoint point) {
    point.history_end = std::max(point.history_end, history_end_);
    done_(point);
  }

  void find_place() {
    if (!position_.marks.empty()) return check_newest_mark();
    std::vector<Mark>& marks = beginning_.of_original.marks;
    while (!marks.empty() && marks.back().offset >= log_.high_watermark.value) marks.pop_back();
    if (!marks.empty()) return check_mark_of_original();
    if (beginning_.skips_history && history_end_ > log_.log_start.value) return begin_at(history_end_);
    finish({.offset = std::min(position_.next, log_.log_start.value)});
  }

  /// A mirror keeps offsets, and not epochs. What lies between the mark and the old position may be the receiver's
  /// already, so it counts as history.
  void check_mark_of_original() {
    const Mark mark = beginning_.of_original.marks.back();
    beginning_.of_original.marks.pop_back();
    read_fingerprint(mark.offset, [this, mark](std::optional<std::uint32_t> fingerprint, LeaderEpoch epoch) {
      if (fingerprint != mark.fingerprint) return find_place();
      done_({.offset = mark.offset + 1,
             .history_end = std::min(beginning_.of_original.next, log_.high_watermark.value),
             .marks = {{mark.offset, epoch.value, mark.fingerprint}},
             .is_copy = true});
    });
  }

  /// The receiver gets a mark of the record before, by which later searches find this place.
  void begin_at(std::int64_t offset) {
    read_fingerprint(offset - 1, [this, offset](std::optional<std::uint32_t> fingerprint, LeaderEpoch epoch) {
      done_({.offset = offset, .marks = {{offset - 1, epoch.value, fingerprint.value_or(0)}}});
    });
  }

  /// `then` gets nothing if the record is gone, and else the epoch of its batch too.
  void read_fingerprint(std::int64_t offset,
                        const std::function<void(std::optional<std::uint32_t>, LeaderEpoch)>& then) {
    const auto take = [self = shared_from_this(), offset, then](const BatchesRead& read) {
      const bool is_gone = read.error == Errc::offset_out_of_range || read.error == Errc::damaged;
      if (read.error != Errc::none && !is_gone) return self->done_({read.error});
      if (read.batches.empty()) return then(std::nullopt, self->log_.leader_epoch);
      const auto found = std::make_shared<std::optional<std::uint32_t>>();
      const Bytes& batches = read.batches.front();
      work_elsewhere(
          &self->actor_,
          [found, batches, offset, max = self->max_inflated_bytes_] { *found = fingerprint_at(batches, offset, max); },
          [self, found, then, epoch = read_batch_header(batches).value_or(BatchHeader()).partition_leader_epoch] {
            then(*found, epoch);
          });
    };
    partition_.request(&actor_, ReadBatches{.from = Offset(offset), .max_bytes = 1}, take);
  }

  void check_newest_mark() {
    while (!position_.marks.empty() && position_.marks.back().offset >= log_.high_watermark.value) drop_newest_mark();
    if (position_.marks.empty()) return finish({.offset = log_.log_start.value, .has_diverged = true});
    read_fingerprint(position_.marks.back().offset,
                     [this](std::optional<std::uint32_t> fingerprint, LeaderEpoch) { judge(fingerprint); });
  }

  void drop_newest_mark() {
    first_differing_ = position_.marks.back().offset;
    position_.marks.pop_back();
  }

  void judge(std::optional<std::uint32_t> fingerprint) {
    const Mark mark = position_.marks.back();
    if (fingerprint && *fingerprint != mark.fingerprint) return drop_newest_mark(), check_newest_mark();
    // Markers and aborted records of a later epoch may lie between the newest mark and the position.
    const bool looks_past_mark = fingerprint && !first_differing_;
    const LeaderEpoch epoch{looks_past_mark ? std::max(mark.epoch, position_.epoch) : mark.epoch};
    partition_.request(&actor_, FindEpochEnd{epoch},
                       [self = shared_from_this(), is_present = fingerprint.has_value()](const EpochEndFound& reply) {
                         reply.error == Errc::none ? self->conclude(reply.found.end.value, is_present)
                                                   : self->done_({reply.error});
                       });
  }

  void conclude(std::int64_t epoch_end, bool is_present) {
    const std::int64_t after_mark = position_.marks.back().offset + 1;
    if (!is_present && epoch_end < after_mark) return drop_newest_mark(), check_newest_mark();
    if (!first_differing_) return finish({.offset = std::max(after_mark, std::min(epoch_end, position_.next))});
    // If the logs differ within one epoch, only the mark itself is known to be common. Some records may then be sent
    // twice, and none is skipped.
    const std::int64_t common_end = epoch_end <= *first_differing_ ? std::max(epoch_end, after_mark) : after_mark;
    finish({.offset = std::max(common_end, log_.log_start.value), .has_diverged = true});
  }

  PinnedBase& actor_;
  const kafka::OpenPartition partition_;
  const std::size_t max_inflated_bytes_;
  Position position_;
  Beginning beginning_;
  const std::function<void(const ResumePoint&)> done_;
  LogDescription log_;
  std::int64_t history_end_ = 0;
  std::optional<std::int64_t> first_differing_;  ///< The offset of the oldest mark that the log does not have.
};

}  // namespace

void find_resume_point(PinnedBase& self, const kafka::OpenPartition& partition, std::size_t max_inflated_bytes,
                       Position position, Beginning beginning, std::function<void(const ResumePoint&)> done) {
  std::make_shared<ResumeSearch>(self, partition, max_inflated_bytes, std::move(position), std::move(beginning),
                                 std::move(done))
      ->begin();
}

}  // namespace braid::links
