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

void StateLog::recover(PinnedBase* self, Apply apply, Lost lost, Done done) {
  auto replay = std::make_shared<Replay>(Replay{std::move(apply), std::move(lost), std::move(done)});
  read_on(self, Offset{0}, std::move(replay));
}

void StateLog::put(PinnedBase* self, std::vector<StateChange> changes, Timestamp now, Done done) {
  auto batches = encode_state(changes, now, kPutBytes);
  for (const Bytes& batch : batches) bytes_since_snapshot_ += batch.size();
  const std::uint64_t number = next_put_++;
  in_flight_.push_back({number, std::move(changes)});
  append(self, std::move(batches), durability_, [this, number, done = std::move(done)](Errc error, Offset first) {
    finish_put(number, error, first);
    done(error);
  });
}

void StateLog::snapshot(PinnedBase* self, Fill fill) {
  assert(!snapshot_);
  snapshot_.emplace();
  snapshot_->log_bytes = std::exchange(bytes_since_snapshot_, 0);
  snapshot_->first_put = next_put_;
  write_slice(self, std::move(fill));
}

void StateLog::read_on(PinnedBase* self, Offset from, std::shared_ptr<Replay> replay) {
  const ReadBatches request{.from = from, .max_bytes = portion(limits_.read_bytes, 128)};
  partitions_.request(self, partition_, request, while_alive([this, self, from, replay](const BatchesRead& read) {
                        if (read.error == Errc::offset_out_of_range && from < read.log_start)
                          return read_on(self, read.log_start, replay);
                        if (read.error == Errc::storage_failed) {
                          read_again_ =
                              self->after(kReadAgainMs, [this, self, from, replay] { read_on(self, from, replay); });
                          return;
                        }
                        if (read.error == Errc::damaged) {
                          assert(read.readable_from > from);
                          replay->lost({partition_, from, Offset(read.readable_from.value - 1)});
                          return read_on(self, read.readable_from, replay);
                        }
                        if (read.error != Errc::none) return replay->done(read.error);
                        if (read.batches.empty()) return replay->done(Errc::none);
                        Offset next = from;
                        for (const auto& batches : read.batches) next = apply_records(batches, next, *replay);
                        read_on(self, next, replay);
                      }));
}

void StateLog::write_slice(PinnedBase* self, Fill fill) {
  StateSlice slice;
  const bool more = fill(slice);
  auto batches = encode_state(settled(slice), self->loop().wall_clock(), kPutBytes);
  if (batches.empty()) {
    if (!more) return finish_snapshot(self);
    self->loop().post(self->guard(while_alive([this, self, fill = std::move(fill)] { write_slice(self, fill); })));
    return;
  }
  for (const Bytes& batch : batches) snapshot_->bytes += batch.size();
  append(self, std::move(batches), {}, [this, self, more, fill = std::move(fill)](Errc error, Offset first) {
    if (error != Errc::none || snapshot_->failed) return give_up_snapshot();
    snapshot_->wrote(first);
    if (more) return write_slice(self, fill);
    finish_snapshot(self);
  });
}

void StateLog::finish_snapshot(PinnedBase* self) {
  const auto has_no_earlier_put = [this] {
    return !snapshot_ || in_flight_.empty() || in_flight_.front().number >= snapshot_->first_put;
  };
  if (!has_no_earlier_put()) {
    finish_later_ = self->when(has_no_earlier_put, [this, self] { finish_snapshot(self); });
    return;
  }
  // Where nothing was live nothing was waited for, and what is on its way is not known to be behind the cut.
  if (snapshot_->failed || (!in_flight_.empty() && snapshot_->first.value < 0)) return give_up_snapshot();
  tell_snapshot();
  snapshot_bytes_ = snapshot_->bytes;
  try_at_bytes_ = 0;
  // -1, the whole log, when nothing was live and nothing came meanwhile.
  partitions_.request(self, partition_, DeleteRecords{snapshot_->first}, [](const RecordsDeleted&) {});
  snapshot_.reset();
}

void StateLog::append(PinnedBase* self, std::vector<Bytes> batches, std::optional<Durability> durability,
                      std::function<void(Errc, Offset)> done) {
  if (batches.empty()) return done(Errc::none, Offset{-1});
  struct Progress {
    std::size_t left;
    Errc error = Errc::none;
    Offset first{-1};
  };
  auto progress = std::make_shared<Progress>(Progress{batches.size()});
  for (std::size_t i = 0; i < batches.size(); ++i) {
    AppendBatch request;
    request.batch = std::move(batches[i]);
    request.trusted = true;
    request.internal = true;
    request.durability = durability;
    request.sender = writer_;
    partitions_.request(self, partition_, std::move(request),
                        while_alive([progress, i, done](const Appended& appended) {
                          if (appended.error != Errc::none) progress->error = appended.error;
                          if (i == 0) progress->first = appended.base_offset;
                          if (--progress->left == 0) done(progress->error, progress->first);
                        }));
  }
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
