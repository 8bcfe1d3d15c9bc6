// Braid, Apache-2.0.
#include <catch2/catch.hpp>
#include <map>
#include <random>
#include <set>
#include <vector>

#include "actors/mirrors/batches.hpp"
#include "actors/mirrors/commit_gate.hpp"
#include "model/batch_builder.hpp"
#include "model/transaction_marker.hpp"

using namespace braid;
using namespace braid::mirrors;

namespace {

/// A source with transactional producers, and a copy behind a gate. Each batch takes one offset.
class GatedCopy {
 public:
  GatedCopy(std::uint64_t seed, bool has_epoch_for_each) : chance_(seed), has_epoch_for_each_(has_epoch_for_each) {}

  /// The source goes on between the answers for two partitions.
  void copy_once(std::size_t max_steps, std::optional<std::size_t> silent = {}) {
    std::vector<CommitGate::Answer> answers;
    for (std::size_t i = 0; i < logs_.size(); ++i) {
      for (std::size_t left = chance_() % (max_steps + 1); left > 0; --left) write_something();
      ByteWriter batches;
      for (std::size_t at = logs_[i].copied; at < logs_[i].batches.size(); ++at) batches.raw(logs_[i].batches[at]);
      answers.push_back({logs_[i].memory, silent != i, static_cast<std::int64_t>(logs_[i].copied),
                         std::ssize(logs_[i].batches), batches.finish()});
    }
    gate.pass(answers, now_ms += 10);
    for (std::size_t i = 0; i < logs_.size(); ++i) {
      if (silent == i) continue;
      logs_[i].memory.note_appended(answers[i].batches);
      for (BatchSequence each(answers[i].batches); each.next();) ++logs_[i].copied;
    }
  }

  /// Returns the number of transactions that a failover would leave committed in only some partitions.
  std::size_t count_split() const {
    std::size_t split = 0;
    for (const Transaction& each : transactions_) {
      std::size_t committed = 0;
      for (const auto& [partition, offset] : each.markers) committed += offset < logs_[partition].copied ? 1 : 0;
      split += each.commits && committed != 0 && committed != each.partitions.size() ? 1 : 0;
    }
    return split;
  }

  std::size_t lag() const {
    std::size_t sum = 0;
    for (const Log& each : logs_) sum += each.batches.size() - each.copied;
    return sum;
  }

  void end_transactions() {
    for (Producer& each : producers_)
      while (each.transaction) step(each);
  }

  CommitGate gate{false};
  std::int64_t now_ms = 0;

 private:
  struct Log {
    std::vector<Bytes> batches;
    std::size_t copied = 0;
    CommitGate::Memory memory;
  };
  struct Transaction {
    bool commits;
    std::set<std::size_t> partitions = {};
    std::map<std::size_t, std::size_t> markers = {};
    std::optional<Timestamp> decided = {};
  };
  struct Producer {
    std::int16_t epoch = 0;
    std::optional<std::size_t> transaction;
  };

  void write_something() {
    ++now_ms;
    step(producers_[chance_() % producers_.size()]);
  }

  void step(Producer& producer) {
    if (!producer.transaction) {
      producer.transaction = transactions_.size();
      transactions_.push_back({chance_() % 5 != 0});
    }
    Transaction& it = transactions_[*producer.transaction];
    const ProducerId id{&producer - producers_.data()};
    if (it.partitions.empty() || (!it.decided && chance_() % 3 != 0)) {
      BatchBuilder batch;
      batch.add(Timestamp(now_ms), std::nullopt, "record");
      const std::size_t partition = chance_() % logs_.size();
      it.partitions.insert(partition);
      append(partition, batch.finish(Compression::none, {id, ProducerEpoch(producer.epoch), 0, true}));
      return;
    }
    if (!it.decided && has_epoch_for_each_) ++producer.epoch;
    // With an epoch for each transaction, each leader may give its marker a time of its own.
    if (!it.decided || has_epoch_for_each_)
      it.decided = Timestamp(now_ms + (has_epoch_for_each_ ? 1000 * chance_() % 9000 : 0));
    const std::size_t partition = *std::next(it.partitions.begin(), std::ssize(it.markers));
    it.markers[partition] = logs_[partition].batches.size();
    append(partition, encode_marker({id, ProducerEpoch(producer.epoch)}, it.commits ? Marker::commit : Marker::abort, 0,
                                    *it.decided));
    if (it.markers.size() == it.partitions.size()) producer.transaction.reset();
  }

  void append(std::size_t partition, Bytes batch) {
    stamp_batch(batch, Offset(std::ssize(logs_[partition].batches)), LeaderEpoch(0));
    logs_[partition].batches.push_back(std::move(batch));
  }

  std::mt19937 chance_;
  const bool has_epoch_for_each_;
  std::vector<Log> logs_{4};
  std::vector<Producer> producers_{3};
  std::vector<Transaction> transactions_;
};

}  // namespace

TEST_CASE("a mirror's copy ends at whole transactions after every round, and keeps up") {
  const bool has_epoch_for_each = GENERATE(false, true);
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed, has_epoch_for_each);
    GatedCopy copy(seed, has_epoch_for_each);
    for (std::size_t round = 0; round < 100; ++round) {
      copy.copy_once(seed % 8 + 1, round % 20 >= 17 ? std::optional(round % 4) : std::nullopt);
      REQUIRE(copy.count_split() == 0);
      REQUIRE(!copy.gate.splits());
      REQUIRE(copy.lag() < 800);
    }
    copy.end_transactions();
    for (int round = 0; round < 3; ++round) copy.copy_once(0);
    CHECK(copy.lag() == 0);
  }
}

TEST_CASE("a partition that stays silent holds up a mirror's commits only for a while, and the mirror says so") {
  GatedCopy copy(1, false);
  for (int round = 0; round < 20; ++round) copy.copy_once(5, 0);
  CHECK(copy.count_split() == 0);
  copy.now_ms += 30'000;
  copy.copy_once(5, 0);
  CHECK(copy.gate.splits());
  CHECK(copy.count_split() != 0);
  copy.end_transactions();
  for (int round = 0; round < 3; ++round) copy.copy_once(0);
  CHECK(!copy.gate.splits());
  CHECK(copy.lag() == 0);
}
