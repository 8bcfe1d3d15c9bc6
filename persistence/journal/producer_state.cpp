// Braid, Apache-2.0.
//
// The rules of idempotence, over at most five remembered batches per producer.
#include "persistence/journal/producer_state.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace braid {
namespace {

/// Sequences wrap from 2^31-1 to 0.
std::int32_t next_sequence(std::int32_t sequence) {
  return sequence == std::numeric_limits<std::int32_t>::max() ? 0 : sequence + 1;
}

Offset newest_offset(const ProducerStates::Producer& producer) {
  return producer.count == 0 ? Offset(-1) : producer.batches[producer.count - 1].last_offset;
}

/// Its new place is mostly the last.
template <class Key>
void reorder(std::set<std::pair<Key, ProducerId>>& order, ProducerId id, Key from, Key to) {
  if (from == to) return;
  auto node = order.extract({from, id});
  node.value().first = to;
  order.insert(order.end(), std::move(node));
}

}  // namespace

ProducerStates::Verdict ProducerStates::check(ProducerId id, ProducerEpoch epoch, std::int32_t first_sequence,
                                              std::int32_t last_sequence) const {
  const auto found = producers_.find(id);
  if (found == producers_.end()) return {};
  const Producer& producer = found->second;
  if (epoch < producer.epoch) return {.error = Errc::invalid_producer_epoch};
  if (epoch > producer.epoch) {
    if (first_sequence != 0) return {.error = Errc::out_of_order_sequence};
    return {};
  }
  for (std::size_t i = 0; i < producer.count; ++i) {
    const ProducerBatch& batch = producer.batches[i];
    if (batch.first_sequence == first_sequence && batch.last_sequence == last_sequence)
      return {.error = Errc::none, .duplicate = true, .original = batch};
  }
  // All of its batches failed or were replaced: like an unknown producer it may begin anywhere.
  if (producer.count == 0) return {};
  if (first_sequence != next_sequence(producer.batches[producer.count - 1].last_sequence))
    return {.error = Errc::out_of_order_sequence};
  return {};
}

ProducerStates::Producer& ProducerStates::find_or_insert(ProducerId id) {
  const auto [at, is_new] = producers_.try_emplace(id);
  if (is_new) {
    uses_.emplace(at->second.last_used, id);
    newest_.emplace(newest_offset(at->second), id);
  }
  return at->second;
}

void ProducerStates::set_last_used(ProducerId id, Producer& producer, Timestamp time) {
  reorder(uses_, id, std::exchange(producer.last_used, time), time);
}

ProducerStates::Uses::iterator ProducerStates::forget(Uses::iterator use) {
  newest_.erase({newest_offset(producers_.extract(use->second).mapped()), use->second});
  return uses_.erase(use);
}

void ProducerStates::restore(ProducerId id, const Producer& producer) {
  Producer& known = find_or_insert(id);
  set_last_used(id, known, producer.last_used);
  reorder(newest_, id, newest_offset(known), newest_offset(producer));
  known = producer;
}

void ProducerStates::appended(ProducerId id, ProducerEpoch epoch, ProducerBatch batch, Timestamp now) {
  Producer& producer = find_or_insert(id);
  const Offset before = newest_offset(producer);
  if (epoch != producer.epoch) {
    producer.epoch = epoch;
    producer.count = 0;
  }
  set_last_used(id, producer, std::max(producer.last_used, now));
  // The same batch noted twice counts once.
  if (producer.count > 0 && producer.batches[producer.count - 1].base_offset >= batch.base_offset) return;
  if (producer.count == producer.batches.size()) {
    std::move(producer.batches.begin() + 1, producer.batches.end(), producer.batches.begin());
    --producer.count;
  }
  producer.batches[producer.count++] = batch;
  reorder(newest_, id, before, batch.last_offset);
}

void ProducerStates::appended(const BatchHeader& header, const Bytes& batch, Offset base_offset, Timestamp now) {
  const ProducerBatch noted{header.base_sequence, header.last_sequence(), base_offset,
                            Offset(base_offset.value + header.last_offset_delta), header.max_timestamp};
  if (!header.is_control()) {
    if (header.is_transactional()) transactions_.note_batch(header.producer_id, base_offset);
    return appended(header.producer_id, header.producer_epoch, noted, now);
  }
  if (const auto marker = decode_marker(batch)) transactions_.note_marker(header.producer_id, base_offset, *marker);
  // A marker that begins an epoch stands there with sequence -1, so that the next batch has to be the first.
  const auto known = producers_.find(header.producer_id);
  if (known == producers_.end() || known->second.epoch < header.producer_epoch)
    appended(header.producer_id, header.producer_epoch, noted, now);
}

void ProducerStates::truncate(Offset end) {
  transactions_.truncate(end);
  while (!newest_.empty() && newest_.rbegin()->first >= std::max(end, Offset(0))) {
    const auto [before, id] = *newest_.rbegin();
    Producer& producer = producers_.at(id);
    --producer.count;
    reorder(newest_, id, before, newest_offset(producer));
  }
}

std::size_t ProducerStates::expire(Timestamp now, std::int64_t idle_ms, std::size_t most) {
  std::size_t done = 0;
  for (; done < most && !uses_.empty() && uses_.begin()->first.value < 0; ++done) {
    const ProducerId id = uses_.begin()->second;
    set_last_used(id, producers_.at(id), now);
  }
  for (auto use = uses_.begin(); done < most && use != uses_.end() && now.value - use->first.value > idle_ms;) {
    if (transactions_.open_from(use->second)) {
      ++use;
    } else {
      use = forget(use);
      ++done;
    }
  }
  return done;
}

void ProducerStates::keep_at_most(std::size_t count) {
  if (producers_.size() <= count) return;
  // Some more than need be, so that those with open transactions are not passed for every batch.
  const std::size_t kept = producers_.size() - std::min(producers_.size() - count + count / 8, kSlice);
  // Who is forgotten within a transaction cannot go on with it, so others go first. But of the older half only: one
  // that has just written may yet send its batch again.
  auto use = uses_.begin();
  for (std::size_t older = producers_.size() / 2; older > 0 && producers_.size() > kept; --older)
    use = transactions_.open_from(use->second) ? std::next(use) : forget(use);
  while (producers_.size() > kept) forget(uses_.begin());
}

}  // namespace braid
