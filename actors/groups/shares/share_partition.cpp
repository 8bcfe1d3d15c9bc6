// Braid, Apache-2.0.
//
// A window is the number of offsets in it that are finished, and then the cursor's pages that have something to keep,
// each behind its distance from the page of the first offset (varints). The size of its topic comes last, as a page
// that is too far away: there every version stops reading pages.
#include "actors/groups/shares/share_partition.hpp"

#include <algorithm>
#include <utility>

#include "model/batch_walker.hpp"
#include "persistence/compaction/batch_merge.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {

constexpr std::int64_t kSharePage = QueueCursor::kPageOffsets;
constexpr std::uint64_t kTopicSizeDistance = 127;
static_assert(kTopicSizeDistance > ShareRules::kWidestWindow / kSharePage + 1);

std::uint32_t length_of(Offset first, Offset behind) {
  return static_cast<std::uint32_t>(behind.value - first.value);
}

/// A record that ends whoever gets it takes those with it that came in the same answer. So from half of the limit on
/// they come in ever smaller numbers, and the last time alone. Nothing: as many as are wanted.
std::optional<std::int64_t> most_of_suspects(std::int64_t delivery, std::int64_t in_batch, const ShareRules& rules) {
  const std::int64_t halvings = delivery - std::max<std::int64_t>(2, (rules.delivery_limit + 1) / 2);
  if (halvings <= 0) return std::nullopt;
  return delivery >= rules.delivery_limit || halvings >= 32 ? 1 : std::max<std::int64_t>(in_batch >> halvings, 1);
}

/// Where the records that compaction has left of a batch go on from `from`. `from` itself when finding out would hold
/// the loop up, or fails.
Offset next_record_in(const Bytes& batch, Offset from) {
  constexpr std::size_t most_bytes = 256 << 10;
  if (batch.size() > most_bytes) return from;
  auto walker = BatchWalker::open(batch, compaction::MergeLimits{}.inflated_bytes);
  if (!walker) return from;
  for (RecordView record; walker->next(record);)
    if (record.offset >= from) return record.offset;
  return walker->failed() ? from : walker->header().next_offset();
}

}  // namespace

SharePartition::SharePartition(Offset first, const Bytes& window, Offset end)
    : cursor_(std::min(first, end)), changed_(end < first) {
  cursor_.extend(end);
  ByteReader in(window);
  for (in.varint(); first < end && !in.failed() && in.remaining() > 0;) {
    const std::uint64_t distance = in.varint();
    const Bytes page = in.take(in.varint32());
    // What cannot be read is delivered again.
    if (in.failed() || distance > ShareRules::kWidestWindow / kSharePage + 1) break;
    cursor_.restore_page(static_cast<std::uint64_t>(first.value / kSharePage) + distance, page);
  }
  cursor_.extend(kEndless);
}

Bytes SharePartition::encode_window() const {
  const std::vector<std::uint64_t> pages = cursor_.kept_pages();
  const std::uint64_t open = cursor_.ready() + cursor_.held();
  const std::uint64_t finished = static_cast<std::uint64_t>(kEndless.value - first().value) - open;
  ByteWriter out;
  out.varint(finished);
  for (const std::uint64_t page : pages) {
    out.varint(page - static_cast<std::uint64_t>(first().value / kSharePage));
    out.sized(cursor_.encode_page(page).view());
  }
  return pages.empty() ? Bytes() : out.finish().compact();
}

std::int64_t SharePartition::finished_in(const Bytes& window) {
  return window.empty() ? 0 : ByteReader(window).varint32();
}

Bytes SharePartition::with_topic_size(const Bytes& window, std::int32_t partitions) {
  ByteWriter size(8), out(window.size() + 16);
  size.varint(static_cast<std::uint64_t>(partitions));
  if (window.empty()) out.varint(0);
  out.raw(window.view());
  out.varint(kTopicSizeDistance);
  out.sized(size.finish().view());
  return out.finish().compact();
}

std::optional<std::int32_t> SharePartition::topic_size_in(const Bytes& window) {
  ByteReader in(window);
  for (in.varint(); in.remaining() > 0;) {
    const std::uint64_t distance = in.varint();
    const Bytes page = in.take(in.varint32());
    if (!in.failed() && distance == kTopicSizeDistance) return static_cast<std::int32_t>(ByteReader(page).varint32());
  }
  return std::nullopt;
}

bool SharePartition::take_change() {
  cursor_.each_changed([](std::uint64_t) {});
  return std::exchange(changed_, false);
}

// -- acquiring --------------------------------------------------------------------------------------------------------

std::optional<AcquiredRun> SharePartition::next_run(const ShareRules& rules) const {
  const QueueCursor::Ready ready = cursor_.peek().value();
  AcquiredRun run{ready.first, Offset(ready.first.value + ready.count),
                  static_cast<std::uint16_t>(ready.deliveries + 1)};
  if (!ready.returned) run.behind = std::min(run.behind, Offset(first().value + rules.window));
  return run.first < run.behind ? std::optional(run) : std::nullopt;
}

std::optional<Offset> SharePartition::wanted(const ShareRules& rules) const {
  const auto run = next_run(rules);
  return run ? std::optional(run->first) : std::nullopt;
}

void SharePartition::acquire(Offset from, std::span<const Bytes> batches, std::span<const AbortedTransaction> aborted,
                             Holder holder, const ShareRules& rules, std::int64_t now_ms, RecordsWanted& wanted,
                             RecordsShared::Partition& into) {
  std::optional<AcquiredRun> run = next_run(rules);
  if (!run || run->first < from) return;  // it has come back while the log was read
  for (const Bytes& some : batches)
    for (BatchSequence sequence(some); sequence.next();) {
      const BatchHeader& header = sequence.header();
      const bool is_nothing = header.is_control() || header.record_count == 0 || is_aborted(aborted, header);
      if (const Offset begins = is_nothing ? header.next_offset() : header.base_offset; run->first < begins) {
        pass_over(begins, rules);
        if (!(run = next_run(rules))) return;
      }
      for (bool is_added = false; run->first < header.next_offset();) {
        if (wanted.exactly && wanted.records <= 0) return;
        if (!is_added && wanted.has_some && (wanted.records <= 0 || wanted.bytes < std::int64_t(header.size()))) {
          wanted.records = 0;
          return;
        }
        const auto suspects = most_of_suspects(run->delivery, header.record_count, rules);
        if (suspects && wanted.has_some) return;
        AcquiredRun taken{run->first, std::min(run->behind, header.next_offset()), run->delivery};
        if (wanted.exactly) taken.behind = std::min(taken.behind, Offset(taken.first.value + wanted.records));
        if (suspects) taken.behind = std::min(taken.behind, Offset(taken.first.value + *suspects));
        // librdkafka says nothing of an answer that has only gaps: they would fill the window until the delivery limit.
        if (const std::int64_t offsets = header.last_offset_delta + 1ll;
            !wanted.has_some && header.record_count < offsets && length_of(taken.first, taken.behind) < offsets)
          if (const Offset record = next_record_in(sequence.batch(), taken.first); record > taken.first)
            return pass_over(record, rules);  // one look in a turn: the fetch reads again
        lock(taken, holder, now_ms + rules.lock_ms);
        if (!into.acquired.empty() && into.acquired.back().behind == taken.first &&
            into.acquired.back().delivery == taken.delivery)
          into.acquired.back().behind = taken.behind;
        else
          into.acquired.push_back(taken);
        if (!std::exchange(is_added, true)) {
          into.batches.push_back(sequence.batch());
          wanted.bytes -= static_cast<std::int64_t>(header.size());
        }
        wanted.has_some = true;
        wanted.records = suspects ? 0 : wanted.records - length_of(taken.first, taken.behind);
        run->first = taken.behind;
        if (suspects || (run->first == run->behind && !(run = next_run(rules)))) return;
      }
    }
}

void SharePartition::lock(const AcquiredRun& run, Holder holder, std::int64_t until_ms) {
  for (Offset at = run.first; at < run.behind; ++at.value) cursor_.hold(at, kLocked, 0);
  held_[holder] += length_of(run.first, run.behind);
  const auto next = locks_.lower_bound(run.first);
  if (next != locks_.begin())
    if (Lock& last = std::prev(next)->second;
        last.behind == run.first && last.holder == holder && last.until_ms == until_ms) {
      last.behind = run.behind;
      return;
    }
  locks_.emplace_hint(next, run.first, Lock{run.behind, holder, until_ms});
}

void SharePartition::pass_over(Offset behind, const ShareRules& rules) {
  for (auto run = next_run(rules); run && run->first < behind; run = next_run(rules)) {
    changed_ = true;
    if (locks_.empty() && behind.value - first().value > ShareRules::kWidestWindow) {
      cursor_ = QueueCursor(behind);  // all that it knew lies before
      return cursor_.extend(kEndless);
    }
    cursor_.discard(run->first, length_of(run->first, std::min(run->behind, behind)));
  }
}

// -- settling ---------------------------------------------------------------------------------------------------------

ErrorCode SharePartition::check(Holder holder, const VerdictRun& run, const ShareRules& rules) const {
  if (run.verdict == Verdict::renew && !rules.may_renew) return ErrorCode::invalid_record_state;
  if (run.first < cursor_.next() && run.behind > cursor_.next()) return ErrorCode::invalid_request;
  for (Offset at = std::max(run.first, first()); at < run.behind;) {
    const auto next = locks_.upper_bound(at);
    if (next == locks_.begin()) return ErrorCode::invalid_record_state;
    const Lock& lock = std::prev(next)->second;
    if (lock.behind <= at || lock.holder != holder) return ErrorCode::invalid_record_state;
    at = lock.behind;
  }
  return ErrorCode::none;
}

ErrorCode SharePartition::settle(Holder holder, std::span<const VerdictRun> verdicts, const ShareRules& rules,
                                 std::int64_t now_ms) {
  for (const VerdictRun& run : verdicts)
    if (const ErrorCode error = check(holder, run, rules); error != ErrorCode::none) return error;
  for (const VerdictRun& run : verdicts) {
    const auto end = cut(run.behind);
    for (auto lock = cut(run.first); lock != end;)
      if (run.verdict == Verdict::renew)
        (lock++)->second.until_ms = now_ms + rules.lock_ms;
      else
        lock = unlock(lock, run.verdict != Verdict::release, rules);
  }
  return ErrorCode::none;
}

SharePartition::Locks::iterator SharePartition::cut(Offset at) {
  const auto next = locks_.lower_bound(at);
  if (next == locks_.begin() || std::prev(next)->second.behind <= at) return next;
  Lock& whole = std::prev(next)->second;
  return locks_.emplace_hint(next, at, Lock{std::exchange(whole.behind, at), whole.holder, whole.until_ms});
}

SharePartition::Locks::iterator SharePartition::unlock(Locks::iterator lock, bool finished, const ShareRules& rules) {
  const Offset from = lock->first, behind = lock->second.behind;
  if (finished) cursor_.acknowledge(from, length_of(from, behind), kLocked);
  for (Offset at = from; !finished && at < behind; ++at.value)
    if (cursor_.deliveries(at) + 1 >= rules.delivery_limit)
      cursor_.acknowledge(at, 1, kLocked);
    else
      cursor_.give_back(at, true);
  return remove_lock(lock);
}

SharePartition::Locks::iterator SharePartition::remove_lock(Locks::iterator lock) {
  const auto held = held_.find(lock->second.holder);
  if ((held->second -= length_of(lock->first, lock->second.behind)) == 0) held_.erase(held);
  if (held_.empty()) cursor_.compact();
  changed_ = true;
  return locks_.erase(lock);
}

void SharePartition::release(Holder holder, const ShareRules& rules) {
  for (auto lock = locks_.begin(); lock != locks_.end();)
    lock = lock->second.holder == holder ? unlock(lock, false, rules) : std::next(lock);
}

void SharePartition::withdraw(Holder holder) {
  for (auto lock = locks_.begin(); lock != locks_.end();) {
    if (lock->second.holder != holder) {
      ++lock;
      continue;
    }
    for (Offset at = lock->first; at < lock->second.behind; ++at.value) cursor_.give_back(at, false);
    lock = remove_lock(lock);
  }
}

std::vector<SharePartition::Holder> SharePartition::expire(std::int64_t now_ms, const ShareRules& rules) {
  std::vector<Holder> late;
  for (auto lock = locks_.begin(); lock != locks_.end();) {
    const bool is_due = lock->second.until_ms <= now_ms;
    if (is_due && (late.empty() || late.back() != lock->second.holder)) late.push_back(lock->second.holder);
    lock = is_due ? unlock(lock, false, rules) : std::next(lock);
  }
  return late;
}

std::optional<std::int64_t> SharePartition::next_expiry_ms() const {
  std::optional<std::int64_t> next_ms;
  for (const auto& [from, lock] : locks_) next_ms = std::min(next_ms.value_or(INT64_MAX), lock.until_ms);
  return next_ms;
}

std::size_t SharePartition::held_by(Holder holder) const {
  const auto held = held_.find(holder);
  return held == held_.end() ? 0 : held->second;
}

std::size_t SharePartition::bytes() const {
  constexpr std::size_t node_bytes = 80;
  return cursor_.memory_bytes() + node_bytes * (locks_.size() + held_.size());
}

}  // namespace braid
