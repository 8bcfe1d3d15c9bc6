// Braid, Apache-2.0.
#include "actors/hooks/read.hpp"

namespace braid {
namespace {

/// By so much a partition's part of an answer may grow, and so long it may wait at its gate, before the rest is left
/// for the next. A client that gave up waiting would begin at the same place again, for ever.
constexpr std::int64_t kMostGrowthBytes = 64 << 10, kMostWaitMs = 100;
/// They take as long as one that is written anew.
constexpr int kPlainRecordsOfStep = 16;

bool is_for_hooks(const HookedBatch& batch, const HookedRead::Terms& terms) {
  if (batch.header().base_offset.value + batch.record().offset_delta < terms.from.value) return false;
  if (batch.record().header_count <= HookedBatch::kMostHeaders) return true;
  BRAID_LOG_LIMITED(warning, "extension", {{"topic", terms.topic}}, "a record with {} headers is withheld",
                    batch.record().header_count);
  return false;
}

}  // namespace

HookedRead::HookedRead(Loop& loop, Gate& gate, const ext::Client& reader, Terms terms, std::vector<Bytes>& batches)
    : loop_(loop),
      gate_(gate),
      reader_(reader),
      terms_(std::move(terms)),
      result_(batches),
      read_(std::exchange(batches, {})),
      room_bytes_(terms_.may_cut ? kMostGrowthBytes : INT64_MAX / 2) {}

NextStep HookedRead::step() {
  if (!batch_) return open_next();
  if (closed_) {
    result_.push_back(*std::exchange(closed_, nullptr));
    room_bytes_ -= std::ssize(result_.back()) - std::ssize(sequence_.batch());
    batch_.reset();
    return {};
  }
  return judge_record();
}

/// And some behind it, while they pass as they are.
NextStep HookedRead::judge_record() {
  HookedBatch& batch = **batch_;
  for (int left = kPlainRecordsOfStep; left > 0; --left) {
    if (!is_asking_ && !batch.next()) return close();
    if (is_late_) return batch.cut(), close();
    if (!is_for_hooks(batch, terms_)) return batch.take_out(), NextStep{};
    HookedMessage message = batch.show(reader_, terms_.topic);
    const Fate fate = gate_.ask(message);
    if (fate == Fate::open) {
      if (!waits_since_ms_) waits_since_ms_ = loop_.now_ms();
      is_asking_ = true;
      return {.waits_at = &gate_};
    }
    if (std::exchange(is_asking_, false)) is_late_ = terms_.may_cut && loop_.now_ms() - *waits_since_ms_ >= kMostWaitMs;
    fate == Fate::passed ? batch.keep(message) : batch.take_out();
    if ((is_shut_ = fate == Fate::kept) || message.is_changed()) break;
  }
  return {.more = !is_shut_};
}

NextStep HookedRead::open_next() {
  if (room_bytes_ < 0 || is_late_) return {.more = false};
  while (!sequence_.next()) {
    if (next_read_ == read_.size()) return {.more = false};
    sequence_ = BatchSequence(read_[next_read_++]);
  }
  if (sequence_.header().is_control()) return result_.push_back(sequence_.batch()), NextStep{};
  batch_ = std::make_shared<std::optional<HookedBatch>>();
  const auto work = [opened = batch_, batch = sequence_.batch(), header = sequence_.header(), terms = terms_] {
    const auto records = batch_records(batch, header, terms.most_inflated_bytes);
    opened->emplace(batch, header, records.value_or(Bytes()));
    if (records) return;
    (*opened)->take_out();
    BRAID_LOG_LIMITED(warning, "extension", {{"topic", terms.topic}},
                      "the batch at {} is withheld, because hooks cannot inspect it: {}", header.base_offset.value,
                      to_string(records.error()));
  };
  return here_or_elsewhere(is_quickly_opened(sequence_.batch(), sequence_.header()), work);
}

/// An answer is bounded by what it has read, so no batch of it may stay a thousand times as large as it came.
NextStep HookedRead::close() {
  const HookedBatch& batch = **batch_;
  const bool has_grown = batch.is_changed() && batch.inflated_bytes() > 2 * sequence_.batch().size();
  const Compression codec = has_grown ? sequence_.header().compression() : Compression::none;
  closed_ = std::make_shared<Bytes>();
  return here_or_elsewhere(codec == Compression::none,
                           [opened = batch_, closed = closed_, codec] { *closed = (*opened)->finish(codec); });
}

}  // namespace braid
