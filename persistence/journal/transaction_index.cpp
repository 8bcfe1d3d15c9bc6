// Braid, Apache-2.0.
#include "persistence/journal/transaction_index.hpp"

#include <algorithm>

namespace braid {

void TransactionIndex::note_batch(ProducerId producer, Offset base_offset) {
  if (const auto open = open_.find(producer); open != open_.end()) {
    if (open->second <= base_offset) return;
    close(open);
  }
  open_.emplace(producer, base_offset);
  unstable_.insert(base_offset);
}

void TransactionIndex::note_marker(ProducerId producer, Offset offset, Marker marker) {
  const auto open = open_.find(producer);
  if (open == open_.end() || open->second > offset) return;
  ending_.push_back({producer, open->second, offset});
  if (marker == Marker::abort) {
    aborted_.try_emplace({producer, offset}, open->second);
    abort_markers_.emplace(offset, producer);
  }
  open_.erase(open);
}

void TransactionIndex::close(std::map<ProducerId, Offset>::iterator open) {
  unstable_.erase(open->second);
  open_.erase(open);
}

void TransactionIndex::settle(Offset end) {
  auto behind = ending_.begin();
  for (; behind != ending_.end() && behind->marker < end; ++behind) unstable_.erase(behind->first);
  ending_.erase(ending_.begin(), behind);
  if (ending_.empty()) ending_.shrink_to_fit();
}

void TransactionIndex::truncate(Offset end) {
  for (; !ending_.empty() && ending_.back().marker >= end; ending_.pop_back())
    note_batch(ending_.back().producer, ending_.back().first);
  // Settled ones too: a replica that is repaired gives up what was committed, and is told it again.
  for (auto at = abort_markers_.lower_bound(end); at != abort_markers_.end(); at = abort_markers_.erase(at))
    note_batch(at->second, aborted_.extract({at->second, at->first}).mapped());
  if (unstable_.empty() || *unstable_.rbegin() < end) return;
  std::erase_if(open_, [end](const auto& open) { return open.second >= end; });
  unstable_.erase(unstable_.lower_bound(end), unstable_.end());
}

void TransactionIndex::forget_before(Offset offset) {
  const auto kept = abort_markers_.upper_bound(offset);
  if (kept == abort_markers_.begin()) return;
  ++forgettings_;
  for (auto at = abort_markers_.begin(); at != kept; at = abort_markers_.erase(at))
    aborted_.erase({at->second, at->first});
}

std::optional<Offset> TransactionIndex::first_unstable() const {
  return unstable_.empty() ? std::nullopt : std::optional(*unstable_.begin());
}

std::optional<Offset> TransactionIndex::open_from(ProducerId producer) const {
  const auto open = open_.find(producer);
  return open == open_.end() ? std::nullopt : std::optional(open->second);
}

std::optional<AbortedTransaction> TransactionIndex::find_aborted(const BatchHeader& batch) const {
  if (!batch.is_transactional() || batch.is_control()) return std::nullopt;
  const auto next = aborted_.lower_bound({batch.producer_id, batch.base_offset});
  if (next == aborted_.end() || next->first.first != batch.producer_id || next->second > batch.base_offset)
    return std::nullopt;
  return AbortedTransaction{batch.producer_id, next->second, next->first.second};
}

TransactionIndex::Contents TransactionIndex::as_of(Offset end) const {
  Contents contents;
  std::map<ProducerId, Offset> open;
  for (const auto& [producer, first] : open_)
    if (first < end) open.emplace(producer, first);
  for (const Ending& ending : ending_)
    if (ending.first < end && ending.marker >= end) open.emplace(ending.producer, ending.first);
  contents.aborted.reserve(aborted_.size());
  for (const auto& [key, first] : aborted_)
    if (key.second < end)
      contents.aborted.push_back({key.first, first, key.second});
    else if (first < end)
      open.emplace(key.first, first);
  contents.open.assign(open.begin(), open.end());
  return contents;
}

void TransactionIndex::restore(const Contents& contents) {
  *this = {};
  for (const auto& [producer, first] : contents.open) note_batch(producer, first);
  for (const AbortedTransaction& aborted : contents.aborted) {
    aborted_.emplace_hint(aborted_.end(), std::pair(aborted.producer, aborted.marker), aborted.first);
    abort_markers_.emplace(aborted.marker, aborted.producer);
  }
}

}  // namespace braid
