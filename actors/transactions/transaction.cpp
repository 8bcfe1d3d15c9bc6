// Braid, Apache-2.0.
#include "actors/transactions/transaction.hpp"

#include <cassert>
#include <utility>

namespace braid {

using kafka::ErrorCode;

std::string_view to_string(TransactionState state) {
  constexpr std::string_view names[] = {"Empty",        "Ongoing",        "PrepareCommit",
                                        "PrepareAbort", "CompleteCommit", "CompleteAbort"};
  return names[static_cast<std::size_t>(state)];
}

Transaction::Transaction(TransactionRecord record) : record_(std::move(record)) {
  for (const auto& [topic, partitions] : record_.partitions) partition_count_ += partitions.size();
}

ErrorCode Transaction::init(ProducerIdentity was, std::int32_t timeout_ms, Timestamp now) {
  assert(!ending() && !wants_fresh_id());
  const bool is_known = knows_producer();
  const bool comes_again = was.is_set() && was == record_.previous;
  if (is_known && was.is_set() && was != record_.producer && !comes_again) return ErrorCode::producer_fenced;
  if (is_ongoing()) {
    fence(was, now);
    return ErrorCode::concurrent_transactions;
  }
  if (!is_known || is_exhausted())
    take_fresh_id();
  else if (!comes_again)
    next_epoch();
  record_.previous = was;
  record_.timeout_ms = timeout_ms;
  record_.started = Timestamp{-1};
  move_to(TransactionState::empty, now);
  return ErrorCode::none;
}

ErrorCode Transaction::check(ProducerIdentity producer) const {
  assert(!ending());
  if (is_disowned_) return ErrorCode::invalid_producer_id_mapping;
  if (!producer.is_set() || producer.id != record_.producer.id)
    return producer.is_set() && producer.id == record_.previous.id ? ErrorCode::producer_fenced
                                                                   : ErrorCode::invalid_producer_id_mapping;
  // Nobody was given the last epoch, whoever claims it.
  const bool is_current = producer.epoch == record_.producer.epoch && producer.epoch.value != INT16_MAX;
  return is_current ? ErrorCode::none : ErrorCode::producer_fenced;
}

ErrorCode Transaction::verify(ProducerIdentity producer, std::string_view topic, std::int32_t partition) const {
  if (const ErrorCode error = check(producer); error != ErrorCode::none) return error;
  const auto enrolled = record_.partitions.find(topic);
  const bool is_enrolled = enrolled != record_.partitions.end() && enrolled->second.contains(partition);
  return is_enrolled ? ErrorCode::none : ErrorCode::transaction_abortable;
}

ErrorCode Transaction::enrol(ProducerIdentity producer, std::string_view topic, std::int32_t partition,
                             bool ends_epochs, std::size_t most_partitions, Timestamp now) {
  if (const ErrorCode error = verify(producer, topic, partition); error != ErrorCode::transaction_abortable)
    return error;
  if (partition_count_ >= most_partitions) return ErrorCode::policy_violation;
  if (!is_ongoing()) record_.started = now;
  record_.partitions[std::string(topic)].insert(partition);
  ++partition_count_;
  record_.previous = {};
  record_.ends_epochs = ends_epochs;
  move_to(TransactionState::ongoing, now);
  return ErrorCode::none;
}

ErrorCode Transaction::end(ProducerIdentity producer, Marker marker, bool ends_epoch, Timestamp now) {
  assert(!wants_fresh_id());
  using enum TransactionState;
  const bool commits = marker == Marker::commit;
  const bool has_ended_so = record_.state == (commits ? complete_commit : complete_abort);
  if (ends_epoch && producer.is_set() && producer == record_.previous && record_.state != empty) {
    if (has_ended_so) return ErrorCode::none;
    // Who commits what is aborted has made no mistake, but was too late.
    return commits ? ErrorCode::producer_fenced : ErrorCode::invalid_txn_state;
  }
  if (const ErrorCode error = check(producer); error != ErrorCode::none) return error;
  if (!is_ongoing() && !ends_epoch) return has_ended_so ? ErrorCode::none : ErrorCode::invalid_txn_state;
  // A producer of the second generation that is not sure whether anything was enrolled aborts all the same.
  if (!is_ongoing() && commits) return ErrorCode::invalid_txn_state;
  if (ends_epoch) {
    record_.previous = producer;
    if (is_exhausted()) record_.next_id = std::exchange(fresh_id_, ProducerId{-1});
    next_epoch();
  }
  if (!is_ongoing()) record_.started = now;
  move_to(commits ? prepare_commit : prepare_abort, now);
  return ErrorCode::none;
}

void Transaction::time_out(Timestamp now) {
  // Nobody has taken its place: it may ask for the new epoch and go on (KIP-588).
  fence(is_exhausted() ? ProducerIdentity{} : record_.producer, now);
}

void Transaction::disown_producer(Timestamp now) {
  is_disowned_ = true;
  if (is_ongoing()) fence({}, now);
}

void Transaction::fence(ProducerIdentity previous, Timestamp now) {
  assert(is_ongoing());
  record_.previous = previous;
  next_epoch();
  move_to(TransactionState::prepare_abort, now);
}

void Transaction::complete(Timestamp now) {
  assert(ending());
  record_.producer = next_identity();
  record_.next_id = ProducerId{-1};
  record_.partitions.clear();
  partition_count_ = 0;
  move_to(ending() == Marker::commit ? TransactionState::complete_commit : TransactionState::complete_abort, now);
}

ProducerIdentity Transaction::next_identity() const {
  return record_.next_id.value >= 0 ? ProducerIdentity{record_.next_id, ProducerEpoch{0}} : record_.producer;
}

std::optional<Marker> Transaction::ending() const {
  if (record_.state == TransactionState::prepare_commit) return Marker::commit;
  if (record_.state == TransactionState::prepare_abort) return Marker::abort;
  return std::nullopt;
}

void Transaction::next_epoch() {
  assert(record_.producer.epoch.value < INT16_MAX);
  ++record_.producer.epoch.value;
}

void Transaction::take_fresh_id() {
  is_disowned_ = false;
  record_.producer = {std::exchange(fresh_id_, ProducerId{-1}), ProducerEpoch{0}};
}

void Transaction::move_to(TransactionState state, Timestamp now) {
  record_.state = state;
  record_.changed = now;
  ++version_;
}

}  // namespace braid
