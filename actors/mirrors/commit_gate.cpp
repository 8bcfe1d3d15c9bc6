// Braid, Apache-2.0.
#include "actors/mirrors/commit_gate.hpp"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "actors/mirrors/batches.hpp"
#include "model/transaction_marker.hpp"

namespace braid::mirrors {
namespace {

/// Commits wait this long for partitions that have a backlog, and for those that do not answer.
constexpr std::int64_t kAwaitBacklogMs = 2000, kAwaitAnswersMs = 30'000;
/// Markers that are this close count as one transaction's. A producer that commits faster would link all of its
/// transactions, so the distance is halved for each step that the commits have waited.
constexpr std::int64_t kNearMs = 64, kHalvingStepMs = 50;
constexpr std::int64_t kSettleMs = 500;

using OpenTransactions = std::map<std::int64_t, CommitGate::Memory::Open>;

std::int64_t producer_at_copy(const BatchHeader& header) {
  return header.producer_id.value | kCopiedProducerBit;
}

bool is_of_transaction(const BatchHeader& header) {
  return header.is_transactional() && header.has_producer() && header.record_count != 0;
}

void follow_transactions(const BatchHeader& header, OpenTransactions& open) {
  if (header.is_control())
    open.erase(producer_at_copy(header));
  else
    open.try_emplace(producer_at_copy(header),
                     CommitGate::Memory::Open{header.producer_epoch, header.base_offset.value});
}

struct Commit {
  std::int64_t offset, producer, time_ms;
  ProducerEpoch epoch;
  std::size_t position;      ///< It is in bytes, among the answer's batches.
  bool has_own_epoch;        ///< Its records have the epoch before it, so the epoch names the transaction.
  bool is_followed = false;  ///< The producer's next batch in this partition had been seen before this round.
};

/// One partition's answer.
struct Scan {
  std::vector<Commit> commits;
  OpenTransactions open;     ///< These are at the answer's end.
  std::size_t passing = 0;   ///< This many commits can pass, as far as is known.
  bool is_complete = false;  ///< The answer reaches the source's end.
  bool can_advance = false;  ///< It has something before its first commit.
};

Scan scan(const CommitGate::Answer& answer) {
  Scan found{{}, answer.memory.open};
  if (!answer.is_usable) return found;
  std::map<std::int64_t, std::size_t> last_commits;
  std::int64_t reach = answer.copy_end;
  std::size_t position = 0;
  for (BatchSequence each(answer.batches); each.next(); position += each.header().size()) {
    const BatchHeader& header = each.header();
    if (header.next_offset().value <= answer.copy_end) continue;
    reach = header.next_offset().value;
    if (is_of_transaction(header)) {
      const std::int64_t producer = producer_at_copy(header);
      if (const auto last = last_commits.extract(producer))
        found.commits[last.mapped()].is_followed = header.base_offset.value < answer.memory.seen_end;
      const auto records = found.open.find(producer);
      // A marker that ends no records here changes nothing.
      if (header.is_control() && records != found.open.end() && decode_marker(each.batch()) == Marker::commit) {
        last_commits[producer] = found.commits.size();
        found.commits.push_back({header.base_offset.value, producer, header.max_timestamp.value, header.producer_epoch,
                                 position, records->second.epoch != header.producer_epoch});
      }
      follow_transactions(header, found.open);
    }
    found.can_advance |= found.commits.empty();
  }
  found.is_complete = reach >= answer.source_end;
  return found;
}

/// Finds the largest set of commits that has no transaction in part, among complete answers.
class WholeTransactions {
 public:
  WholeTransactions(std::span<const CommitGate::Answer> answers, std::vector<Scan>& scans, std::int64_t near_ms)
      : answers_(answers), scans_(scans), near_ms_(near_ms) {
    for (std::size_t partition = 0; partition < scans.size(); ++partition) {
      for (std::size_t i = 0; i < scans[partition].commits.size(); ++i)
        places_[scans[partition].commits[i].producer][partition].push_back(i);
      for (const auto& [producer, open] : scans[partition].open) places_[producer].try_emplace(partition);
      scans[partition].passing = scans[partition].commits.size();
    }
  }

  void find() {
    for (bool has_changed = true; std::exchange(has_changed, false);)
      for (std::size_t partition = 0; partition < scans_.size(); ++partition)
        for (std::size_t i = 0; i < scans_[partition].passing; ++i)
          if (!can_pass(partition, scans_[partition].commits[i])) {
            scans_[partition].passing = i;
            has_changed = true;
          }
  }

 private:
  bool can_pass(std::size_t partition, const Commit& commit) const {
    const CommitGate::Memory& own = answers_[partition].memory;
    if (commit.offset >= own.seen_end) return false;
    return std::ranges::all_of(places_.at(commit.producer), [&](const auto& place) {
      const auto& [other, indexes] = place;
      if (other == partition) return true;
      const std::optional<std::size_t> sibling = find_sibling(commit, scans_[other], indexes);
      return sibling ? *sibling < scans_[other].passing : !may_be_open_in(other, commit, own);
    });
  }

  /// Returns the commit of the same transaction, among those of its producer in another partition.
  std::optional<std::size_t> find_sibling(const Commit& commit, const Scan& other,
                                          const std::vector<std::size_t>& indexes) const {
    const auto order_of = [&commit](const Commit& it) {
      return std::pair(it.epoch, commit.has_own_epoch ? 0 : it.time_ms);
    };
    const auto distance_to = [&](std::size_t index) {
      const Commit& it = other.commits[index];
      return it.epoch != commit.epoch ? INT64_MAX : std::abs(order_of(it).second - order_of(commit).second);
    };
    // Among equal times, the last is the safe choice.
    const auto after = std::ranges::upper_bound(indexes, order_of(commit), {},
                                                [&](std::size_t index) { return order_of(other.commits[index]); });
    std::optional<std::size_t> nearest;
    if (after != indexes.begin()) nearest = *std::prev(after);
    if (after != indexes.end() && (!nearest || distance_to(*after) <= distance_to(*nearest))) nearest = *after;
    return nearest && distance_to(*nearest) <= near_ms_ ? nearest : std::nullopt;
  }

  /// Returns whether the transaction may still lack its marker in the other partition.
  bool may_be_open_in(std::size_t other, const Commit& commit, const CommitGate::Memory& own) const {
    const auto open = scans_[other].open.find(commit.producer);
    if (open == scans_[other].open.end() || commit.is_followed) return false;
    if (commit.has_own_epoch) return open->second.epoch < commit.epoch;
    const bool has_begun_later =
        commit.offset < own.earlier_end && open->second.from >= answers_[other].memory.seen_end;
    return open->second.epoch <= commit.epoch && !has_begun_later && commit.offset >= own.settled_end;
  }

  const std::span<const CommitGate::Answer> answers_;
  std::vector<Scan>& scans_;
  const std::int64_t near_ms_;
  /// For each producer, the partitions in which it has commits or an open transaction, with the indexes of the commits.
  std::map<std::int64_t, std::map<std::size_t, std::vector<std::size_t>>> places_;
};

}  // namespace

void CommitGate::Memory::note_appended(const Bytes& batches) {
  for (BatchSequence each(batches); each.next();)
    if (is_of_transaction(each.header())) follow_transactions(each.header(), open);
}

void CommitGate::pass(std::span<Answer> answers, std::int64_t now_ms) {
  std::vector<Scan> scans;
  scans.reserve(answers.size());
  for (const Answer& each : answers) scans.push_back(scan(each));
  const bool has_commits = std::ranges::any_of(scans, [](const Scan& it) { return !it.commits.empty(); });
  const bool is_complete = std::ranges::all_of(scans, &Scan::is_complete);
  const bool is_answered = std::ranges::all_of(answers, &Answer::is_usable);
  const std::int64_t held_ms = now_ms - held_since_ms_.value_or(now_ms);

  if (has_commits && is_complete)
    WholeTransactions(answers, scans, kNearMs >> std::min<std::int64_t>(held_ms / kHalvingStepMs, 32)).find();
  has_passed_commits_ = std::ranges::any_of(scans, [](const Scan& it) { return it.passing != 0; });
  // The same answers would come for ever.
  const bool is_stuck =
      is_answered &&
      std::ranges::any_of(scans,
                          [](const Scan& it) { return !it.is_complete && !it.can_advance && !it.commits.empty(); }) &&
      held_since_ms_ && held_ms >= kHalvingStepMs;
  const bool has_waited_enough = held_ms >= (is_answered && !is_complete ? kAwaitBacklogMs : kAwaitAnswersMs);
  const bool gives_up =
      has_commits && !has_passed_commits_ && (has_waited_enough || is_stuck || (splits_ && !is_complete));
  if (is_complete && (has_passed_commits_ || !has_commits)) splits_ = false;
  splits_ |= gives_up;

  bool holds = false;
  for (std::size_t i = 0; i < answers.size() && !gives_up; ++i) {
    if (scans[i].passing == scans[i].commits.size()) continue;
    answers[i].batches = answers[i].batches.slice(0, scans[i].commits[scans[i].passing].position);
    holds = true;
  }
  if (!holds || has_passed_commits_ || !held_since_ms_) held_since_ms_ = holds ? std::optional(now_ms) : std::nullopt;
  remember_ends(answers, is_complete, now_ms);
}

void CommitGate::remember_ends(std::span<Answer> answers, bool is_complete, std::int64_t now_ms) {
  // A marker cannot be written to a partition that has no leader.
  if (!is_complete) settling_since_ms_ = now_ms;
  const bool settles = now_ms - settling_since_ms_ >= kSettleMs;
  if (settles) settling_since_ms_ = now_ms;
  for (Answer& each : answers) {
    Memory& it = each.memory;
    // An end tells of the other partitions only if all of them were asked after it.
    it.earlier_end = is_complete ? it.seen_end : -1;
    if (each.is_usable) it.seen_end = each.source_end;
    if (settles) it.settled_end = std::exchange(it.settling_end, it.seen_end);
  }
}

}  // namespace braid::mirrors
