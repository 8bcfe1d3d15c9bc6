// Braid, Apache-2.0.
//
// Appends to a topic with `storage=object`. A batch goes to the store first; only then is it judged, and the log gets a
// reference to it. So no log, and no producer's sequence, ever has what the store has not.
//
// A restore has the store alone, so a batch is stamped there with the offset that it will presumably get, and is
// appended at that offset or not at all: if one before it is refused after all, it goes again with the next round.
#include "actors/log/cold_logs.hpp"
#include "actors/log/partition/partition.hpp"

namespace braid {

void Partition::stage(const AppendBatch& request, const BatchHeader& header, Promise<Appended>& promise) {
  if (!services_.cold)
    return refuse(promise, Errc::storage_failed,
                  "the topic's storage is object, and tier.stores names no object store");
  if (const auto verdict = header.has_producer() ? judge(header, request) : ProducerStates::Verdict();
      verdict.duplicate)
    return answer_duplicate(request, header, verdict.original, promise);
  staged_.push_back({request, header, std::move(promise), loop().now_ms()});
  staged_room_ += AheadWriter::room_for(request.batch);
  if (in_round_ == 0) ask_for_round();
}

void Partition::ask_for_round() {
  services_.cold->write_ahead(placement_.id,
                              {staged_.front().since_ms, staged_room_,
                               guard([this](std::size_t room, std::vector<Bytes>& to) { take_staged(room, to); }),
                               guard([this](std::span<const Bytes> entries) { end_round(entries); })});
}

void Partition::take_staged(std::size_t room, std::vector<Bytes>& to) {
  if (has_lost_lead()) return;
  // Of the first the verdict is certain, so each round gets somewhere.
  while (!staged_.empty() &&
         answer_unless_new(staged_.front().request, staged_.front().header, staged_.front().promise))
    unstage_front();
  std::unordered_map<ProducerId, const BatchHeader*> last_of;
  Offset next = log_.state(placement_.id).end;
  for (auto at = staged_.begin(); at != staged_.end() && room > 0; ++at, ++in_round_) {
    const BatchHeader*& before = last_of[at->header.producer_id];
    room -= std::min(room, AheadWriter::room_for(at->request.batch));
    at->planned = looks_new(*at, before) ? next : Offset{-1};
    if (at->planned != next) continue;
    before = &at->header;
    stamp_batch(at->request.batch, next, epoch_);
    to.push_back(at->request.batch);
    next.value += std::int64_t{at->header.last_offset_delta} + 1;
  }
}

/// `before`: its producer's last one in this round.
bool Partition::looks_new(const Staged& staged, const BatchHeader* before) {
  const BatchHeader& header = staged.header;
  if (staged.request.once.is_probe || (staged.request.once.again && is_stored(staged.request))) return false;
  if (!header.has_producer()) return true;
  if (before)
    return header.producer_epoch == before->producer_epoch && header.is_transactional() == before->is_transactional() &&
           !before->is_control() &&
           (header.is_control() || header.base_sequence == ((std::int64_t{before->last_sequence()} + 1) & INT32_MAX));
  const auto verdict = judge(header, staged.request);
  Errc ignored = Errc::none;
  return verdict.error == Errc::none && !verdict.duplicate && !transaction_refuses(header, ignored);
}

void Partition::end_round(std::span<const Bytes> entries) {
  const std::size_t taken = std::exchange(in_round_, 0);
  if (has_lost_lead()) return refuse_staged(Errc::not_leader, {});
  const Timestamp now = loop().wall_clock();
  for (std::size_t left = entries.empty() ? 0 : taken; left > 0; --left, unstage_front()) {
    Staged& it = staged_.front();
    const Bytes* entry = it.planned.value < 0 ? nullptr : &entries.front();
    if (entry) entries = entries.subspan(1);
    if (answer_unless_new(it.request, it.header, it.promise)) continue;
    if (it.planned != log_.state(placement_.id).end) break;
    append_to_log(it.request, it.header, it.promise, now, entry);
  }
  // The topic is for the disks now.
  for (; !waits_for_store() && !staged_.empty(); unstage_front())
    if (Staged& it = staged_.front(); !answer_unless_new(it.request, it.header, it.promise))
      append_to_log(it.request, it.header, it.promise, now, nullptr);
  if (staged_.empty()) return tell_if_drained();
  // All, so that none overtakes one that is sent again. A restore may yet find them.
  if (loop().now_ms() - staged_.front().since_ms > services_.settings.tier.timeout_ms || !drained_.empty())
    return refuse_staged(Errc::unknown_outcome, "the object store did not accept it");
  ask_for_round();
}

void Partition::unstage_front() {
  staged_room_ -= AheadWriter::room_for(staged_.front().request.batch);
  staged_.pop_front();
}

void Partition::refuse_staged(Errc error, std::string_view reason) {
  for (; !staged_.empty(); unstage_front()) {
    Staged& it = staged_.front();
    if (error != Errc::unknown_partition && it.header.has_producer() && !it.header.is_control() &&
        looks_new(it, nullptr))
      put_off(it.header);
    refuse(it.promise, error, reason);
  }
  tell_if_drained();
}

}  // namespace braid
