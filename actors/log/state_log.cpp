// Braid, Apache-2.0.
#include "actors/log/state_log.hpp"

#include <algorithm>
#include <unordered_map>

#include "runtime/log.hpp"

namespace braid {

std::vector<Bytes> encode_state(const std::vector<StateChange>& changes, Timestamp now, std::size_t batch_bytes) {
  std::vector<Bytes> batches;
  BatchBuilder builder;
  for (const auto& change : changes) {
    const std::size_t next = change.key.size() + (change.value ? change.value->size() : 0);
    if (!builder.empty() && builder.bytes() + next > batch_bytes) batches.push_back(builder.finish());
    std::optional<std::string_view> value;
    if (change.value) value = change.value->view();
    builder.add(now, change.key.view(), value);
  }
  if (!builder.empty()) batches.push_back(builder.finish());
  return batches;
}

Offset StateLog::apply_records(const Bytes& batches, Offset next, const Replay& replay) {
  BatchSequence sequence(batches);
  while (sequence.next()) {
    const Offset behind = sequence.header().next_offset();
    bytes_since_snapshot_ += sequence.batch().size();
    auto walker = BatchWalker::open(sequence.batch(), sequence.batch().size());
    RecordView record;
    while (walker && walker->next(record)) {
      if (record.offset < next || !record.key || sequence.header().is_control()) continue;
      replay.apply(walker->share(*record.key), walker->share(record.value));
    }
    // Whole as the journal sees it, and still nothing that can be read.
    if (!walker || walker->failed()) replay.lost({partition_, next, Offset(behind.value - 1)});
    next = std::max(next, behind);
  }
  if (sequence.rest().empty()) return next;
  replay.lost({partition_, next, next});
  return Offset(next.value + 1);
}

void StateLog::finish_put(std::uint64_t number, Errc error, Offset first) {
  // Nearly always the first: only one that the journal does not even take is answered before others.
  const auto put = std::find_if(in_flight_.begin(), in_flight_.end(), [&](const Put& p) { return p.number == number; });
  assert(put != in_flight_.end());
  in_flight_.erase(put);
  if (!snapshot_) return;
  if (error != Errc::none)
    snapshot_->failed = true;
  else if (first.value >= 0)
    snapshot_->wrote(first);
}

std::vector<StateChange> StateLog::settled(StateSlice& slice) {
  std::vector<StateChange>& changes = slice.changes();
  if (in_flight_.empty()) return std::move(changes);
  std::unordered_map<std::string_view, std::size_t> places;
  for (std::size_t i = 0; i < changes.size(); ++i) places.emplace(changes[i].key.view(), i);
  std::vector<bool> left_out(changes.size());
  for (const Put& put : in_flight_)
    for (const StateChange& change : put.changes)
      if (const auto place = places.find(change.key.view()); place != places.end()) left_out[place->second] = true;
  std::vector<StateChange> rest;
  for (std::size_t i = 0; i < changes.size(); ++i)
    if (!left_out[i]) rest.push_back(std::move(changes[i]));
  // An empty slice is not written, so nothing else would wait for them.
  if (rest.size() < changes.size()) snapshot_->first_put = next_put_;
  return rest;
}

void StateLog::tell_snapshot() const {
  log::debug("state", {{"partition", partition_.value}}, "{} bytes of log are replaced by a snapshot of {}",
             snapshot_->log_bytes, snapshot_->bytes);
}

void StateLog::give_up_snapshot() {
  // The old log is still there, and whole; what was written of the snapshot says the same once more.
  bytes_since_snapshot_ += snapshot_->log_bytes + snapshot_->bytes;
  try_at_bytes_ = bytes_since_snapshot_ + kTryAgainBytes;
  snapshot_.reset();
}

}  // namespace braid
