// Braid, Apache-2.0.
//
// Commits take from the front of the tail, truncation from its back, and the disk follows at a distance.
#include "cluster/raft/log.hpp"

#include <cassert>

namespace braid::raft {

Log::Log(StoredLog stored)
    : term_starts_(std::move(stored.term_starts)), applied_(std::move(stored.applied)), commit_(applied_.last.index) {
  assert(!term_starts_.empty() && std::is_sorted(term_starts_.begin(), term_starts_.end()));
  assert(term_starts_.back().term == applied_.last.term && term_starts_.back().index <= commit_);
  assert(applied_.members.is_valid() == (base().index.value > 0) && "a log begins with a snapshot");
  for (auto& entry : stored.tail) append_entry(std::move(entry));
  written_ = synced_ = last().index;
}

Position Log::last_within(Position bound) const {
  const auto beyond = std::partition_point(term_starts_.begin(), term_starts_.end(), [&](Position first) {
    return first.term <= bound.term && first.index <= bound.index;
  });
  if (beyond == term_starts_.begin()) return {};
  const RaftIndex term_end = beyond == term_starts_.end() ? last().index : index_before(beyond->index);
  return {std::prev(beyond)->term, std::min(bound.index, term_end)};
}

Position Log::position_at(RaftIndex index) const {
  assert(base().index <= index && index <= last().index);
  return last_within({max_term, index});
}

const Entry& Log::tail_entry(RaftIndex index) const {
  assert(applied_.last.index < index && index <= last().index);
  return tail_[index.value - applied_.last.index.value - 1];
}

std::vector<Entry> Log::tail_from(RaftIndex first, std::size_t max_bytes) const {
  std::vector<Entry> entries;
  std::size_t bytes = 0;
  for (auto index = first; index <= last().index; ++index.value) {
    bytes += tail_entry(index).size_bytes();
    if (bytes > max_bytes && !entries.empty()) break;
    entries.push_back(tail_entry(index));
  }
  return entries;
}

const Membership& Log::members_before_changes(std::size_t count) const {
  assert(count <= changes_.size());
  return count == changes_.size() ? applied_.members : *tail_entry(changes_[changes_.size() - 1 - count]).members;
}

void Log::append_entry(Entry entry) {
  assert(entry.position.index == index_after(last().index) && entry.position.term >= last().term);
  if (entry.position.term > last().term) term_starts_.push_back(entry.position);
  if (entry.members) changes_.push_back(entry.position.index);
  tail_bytes_ += entry.size_bytes();
  tail_.push_back(std::move(entry));
}

void Log::truncate_after(RaftIndex kept) {
  assert(kept >= commit_ && "what is committed stays");
  while (last().index > kept) {
    const Entry gone = tail_.pop_back();
    tail_bytes_ -= gone.size_bytes();
    if (gone.members) changes_.pop_back();  // §4.1: the members before it are in force again
    if (gone.position == term_starts_.back()) term_starts_.pop_back();
  }
  // The sync of an entry says nothing of the one that takes its index.
  written_ = std::min(written_, kept);
  synced_ = std::min(synced_, kept);
  for (auto& write : pending_writes_) write.through = std::min(write.through, kept);
}

void Log::install_snapshot(const Snapshot& snapshot) {
  assert(snapshot.last.index > commit_);
  truncate_after(commit_);
  tail_.clear();
  tail_bytes_ = 0;
  changes_.clear();
  term_starts_ = {snapshot.last};
  applied_ = snapshot;
  commit_ = snapshot.last.index;
}

void Log::commit_through(RaftIndex index) {
  assert(index <= last().index);
  commit_ = std::max(commit_, index);
}

void Log::forget_through(RaftIndex index) {
  assert(index <= applied_.last.index && "only state can stand for entries");
  if (index <= base().index) return;
  const Position new_base = position_at(index);
  std::erase_if(term_starts_, [&](Position first) { return first.term < new_base.term; });
  term_starts_.front() = new_base;
}

void Log::shrink() {
  if (tail_.empty()) tail_ = {};
  if (pending_writes_.empty()) pending_writes_ = {};
}

std::optional<LogWrite> Log::take_write() {
  if (written_ == last().index) return std::nullopt;
  ++last_write_.value;
  LogWrite write{last_write_};
  if (written_ < applied_.last.index) write.snapshot = applied_;
  write.entries = tail_from(index_after(std::max(written_, applied_.last.index)), SIZE_MAX);
  written_ = last().index;
  pending_writes_.push_back({last_write_, written_});
  return write;
}

void Log::write_synced(WriteNumber number) {
  assert(!pending_writes_.empty() && pending_writes_.front().number <= number && "syncs come once, and in order");
  assert(number <= last_write_);
  while (!pending_writes_.empty() && pending_writes_.front().number <= number)
    synced_ = pending_writes_.pop_front().through;
}

std::vector<Entry> Log::take_committed() {
  std::vector<Entry> entries;
  while (applied_.last.index < std::min(commit_, synced_)) {
    const Entry& entry = entries.emplace_back(tail_.pop_front());
    tail_bytes_ -= entry.size_bytes();
    applied_.last = entry.position;
    if (!entry.members) continue;
    applied_.members = *entry.members;
    changes_.pop_front();
  }
  return entries;
}

}  // namespace braid::raft
