// Braid, Apache-2.0.
//
// What no test over the wire gets to: the end of a producer's epochs, and records that are damaged.
#include <catch2/catch.hpp>
#include <random>

#include "actors/transactions/records.hpp"
#include "support/seed.hpp"

namespace braid::test {

namespace {

constexpr Timestamp kSomeTime{1000};
constexpr ProducerIdentity kLastEpoch{ProducerId{1}, ProducerEpoch{INT16_MAX - 1}},
    kNextId{ProducerId{2}, ProducerEpoch{0}};

Transaction at_last_epoch() {
  TransactionRecord record;
  record.producer = kLastEpoch;
  record.timeout_ms = 1000;
  Transaction transaction(record);
  REQUIRE(transaction.wants_fresh_id());
  transaction.give_fresh_id(kNextId.id);
  REQUIRE(transaction.enrol(kLastEpoch, "t", 0, true, 1, kSomeTime) == kafka::ErrorCode::none);
  CHECK(transaction.enrol(kLastEpoch, "t", 1, true, 1, kSomeTime) == kafka::ErrorCode::policy_violation);
  return transaction;
}

}  // namespace

TEST_CASE("a producer whose epochs are used up ends its transaction under the old id, and goes on under a new one") {
  Transaction transaction = at_last_epoch();
  REQUIRE(transaction.end(kLastEpoch, Marker::commit, true, kSomeTime) == kafka::ErrorCode::none);
  CHECK(transaction.next_identity() == kNextId);
  transaction = Transaction(decode_transaction(encode_transaction(transaction.record())).value());
  CHECK(transaction.record().producer == ProducerIdentity{kLastEpoch.id, ProducerEpoch{INT16_MAX}});
  transaction.complete(kSomeTime);
  CHECK(transaction.end(kLastEpoch, Marker::commit, true, kSomeTime) == kafka::ErrorCode::none);
  CHECK(transaction.next_identity() == kNextId);
  CHECK(transaction.verify(kLastEpoch, "t", 0) == kafka::ErrorCode::producer_fenced);
}

TEST_CASE("who is fenced in its last epoch has no next one, and its successor gets a new id") {
  Transaction transaction = at_last_epoch();
  transaction.time_out(kSomeTime);
  transaction.complete(kSomeTime);
  CHECK(transaction.end(kLastEpoch, Marker::abort, true, kSomeTime) == kafka::ErrorCode::producer_fenced);
  CHECK(transaction.end(transaction.record().producer, Marker::abort, true, kSomeTime) ==
        kafka::ErrorCode::producer_fenced);
  CHECK(transaction.init({}, 1000, kSomeTime) == kafka::ErrorCode::none);
  CHECK(transaction.next_identity() == kNextId);
}

TEST_CASE("behind a restore what was decided holds, and no former producer writes or commits whatever its state") {
  using enum TransactionState;
  constexpr ProducerIdentity former{ProducerId{1}, ProducerEpoch{5}};
  const auto state = GENERATE(empty, ongoing, prepare_commit, prepare_abort, complete_commit, complete_abort);
  const bool ends_epochs = GENERATE(false, true);
  TransactionRecord record;
  record.producer = former;
  record.state = state;
  Transaction transaction(record);
  transaction.disown_producer(kSomeTime);
  CHECK(transaction.record().state == (state == ongoing ? prepare_abort : state));
  if (transaction.ending()) transaction.complete(kSomeTime);
  REQUIRE(transaction.wants_fresh_id());
  transaction.give_fresh_id(kNextId.id);
  // The epoch of the abort may have been given out, too.
  for (const ProducerIdentity producer : {former, transaction.record().producer}) {
    constexpr auto unknown = kafka::ErrorCode::invalid_producer_id_mapping;
    CHECK(transaction.enrol(producer, "t", 0, ends_epochs, 1, kSomeTime) == unknown);
    CHECK(transaction.end(producer, Marker::commit, ends_epochs, kSomeTime) == unknown);
  }
  REQUIRE(transaction.init(former, 1000, kSomeTime) == kafka::ErrorCode::none);
  CHECK(transaction.enrol(kNextId, "t", 0, ends_epochs, 1, kSomeTime) == kafka::ErrorCode::none);
  CHECK(transaction.verify(former, "t", 0) != kafka::ErrorCode::none);
}

TEST_CASE("a transaction's record is read as it was written, and one that is damaged does no harm") {
  const TransactionRecord record = at_last_epoch().record();
  const std::string whole = encode_transaction(record).str();
  CHECK(decode_transaction(Bytes::copy(whole)) == record);
  CHECK(decode_transaction_key(encode_transaction_key("id")) == "id");
  for (std::size_t size = 0; size < whole.size(); ++size)
    CHECK_FALSE(decode_transaction(Bytes::copy(whole.substr(0, size))));
  std::mt19937_64 random(test_seed());
  for (int i = 0; i < 20000; ++i) {
    std::string damaged = whole;
    for (int bytes = 0; bytes < 2; ++bytes) damaged[random() % damaged.size()] = static_cast<char>(random());
    const auto decoded = decode_transaction(Bytes::copy(damaged));
    if (!decoded) continue;
    Transaction transaction(*decoded);
    if (transaction.is_ongoing()) transaction.time_out(kSomeTime);
    if (transaction.ending()) transaction.complete(kSomeTime);
    REQUIRE(transaction.partition_count() == 0);
  }
}

}  // namespace braid::test
