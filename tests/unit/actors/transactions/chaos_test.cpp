// Braid, Apache-2.0.
//
// Producers of both generations write transactions with records and offsets, while the power goes at any step, the disk
// refuses or is full, producers die and time runs out. Afterwards each transaction is there whole and once, or not at
// all; one that was acknowledged is there; one that nobody asked to commit is not; and a consumer that read along has
// seen just that.
#include <deque>

#include "actors/node/node.hpp"
#include "actors/transactions/dispatcher.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"
#include "support/tiny_portions.hpp"
#include "unit/actors/transactions/producer.hpp"

namespace braid::test {

namespace {

constexpr std::int32_t kChaosPartitions = 3;

struct Attempt {
  std::vector<std::string> values;
  bool asked_to_commit = false, acknowledged = false;
};

/// Has one request under way, and tries it again as clients do.
class ChaosProducer {
 public:
  ChaosProducer(KafkaWorld& world, int number)
      : world_(world), requests_{"p" + std::to_string(number), number % 2 == 1, 3000} {}

  const std::string& id() const { return requests_.id; }
  const std::vector<Attempt>& attempts() const { return attempts_; }

  /// What it has sent may still arrive.
  void die() {
    client_ = nullptr;
    steps_ = {{Kind::init}};
  }
  void step() {
    if (!client_ || client_->is_closed()) client_ = &world_.client(), asked_ = 0;
    if (steps_.empty()) plan();
    if (asked_ == 0) return send(steps_.front());
    if (!client_->answered(asked_)) return;
    using enum ErrorCode;
    const ErrorCode error = take_answer(steps_.front());
    asked_ = 0;
    if (error == none) return steps_.pop_front();
    if (error == producer_fenced || error == invalid_producer_epoch || error == invalid_txn_state) return die();
    INFO(to_string(error));
    REQUIRE((error == coordinator_load_in_progress || error == coordinator_not_available || error == not_coordinator ||
             error == request_timed_out || error == concurrent_transactions || error == not_enough_replicas ||
             error == kafka_storage_error));
  }

 private:
  enum class Kind { init, add, produce, add_offsets, offsets, commit, abort };
  struct Step {
    Kind kind;
    std::int32_t partition = 0;
    std::string value = {};
  };

  void plan() {
    Attempt& attempt = attempts_.emplace_back();
    for (std::uint64_t left = 1 + world_.world().random() % 4; left > 0; --left) {
      const auto partition = static_cast<std::int32_t>(world_.world().random() % kChaosPartitions);
      attempt.values.push_back(id() + "-" + std::to_string(attempts_.size()) + "-" + std::to_string(left) +
                               std::string(1500, '.'));
      if (!requests_.second_generation) steps_.push_back({Kind::add, partition});
      steps_.push_back({Kind::produce, partition, attempt.values.back()});
    }
    if (!requests_.second_generation) steps_.push_back({Kind::add_offsets});
    steps_.push_back({Kind::offsets});
    steps_.push_back({world_.world().random() % 4 == 0 ? Kind::abort : Kind::commit});
  }
  void send(const Step& step) {
    if (step.kind == Kind::commit) attempts_.back().asked_to_commit = true;
    const auto number = static_cast<std::int64_t>(attempts_.size());
    KafkaClient& client = *client_;
    switch (step.kind) {
      case Kind::init:
        return void(asked_ = client.send(requests_.init_request(), 5));
      case Kind::add:
        return void(asked_ = client.send(requests_.add_request("t", {step.partition}), 3));
      case Kind::produce:
        return void(asked_ = client.send(requests_.produce_request("t", step.partition, "k", step.value),
                                         requests_.produce_version()));
      case Kind::add_offsets:
        return void(asked_ = client.send(requests_.add_offsets_request(id()), 4));
      case Kind::offsets:
        return void(asked_ = client.send(requests_.offsets_request(id(), number), requests_.commit_version()));
      case Kind::commit:
      case Kind::abort:
        asked_ = client.send(requests_.end_request(step.kind == Kind::commit ? Marker::commit : Marker::abort),
                             requests_.end_version());
    }
  }
  ErrorCode take_answer(const Step& step) {
    KafkaClient& client = *client_;
    if (step.kind == Kind::init) return requests_.take_identity(client.read<InitProducerIdResponse>(asked_, 5));
    if (step.kind == Kind::add)
      return client.read<AddPartitionsToTxnResponse>(asked_, 3)
          .results_by_topic_v3_and_below[0]
          .results_by_partition[0]
          .partition_error_code;
    if (step.kind == Kind::add_offsets) return client.read<AddOffsetsToTxnResponse>(asked_, 4).error_code;
    if (step.kind == Kind::offsets)
      return client.read<TxnOffsetCommitResponse>(asked_, requests_.commit_version())
          .topics[0]
          .partitions[0]
          .error_code;
    if (step.kind == Kind::produce) {
      const ErrorCode error = client.read<ProduceResponse>(asked_, requests_.produce_version())
                                  .responses[0]
                                  .partition_responses[0]
                                  .error_code;
      if (error == ErrorCode::none) requests_.produced("t", step.partition);
      return error;
    }
    const ErrorCode error = requests_.take_identity(client.read<EndTxnResponse>(asked_, requests_.end_version()));
    attempts_.back().acknowledged = error == ErrorCode::none && step.kind == Kind::commit;
    return error;
  }

  KafkaWorld& world_;
  TransactionalRequests requests_;
  KafkaClient* client_ = nullptr;
  std::int32_t asked_ = 0;
  std::deque<Step> steps_{{Kind::init}};
  std::vector<Attempt> attempts_;
};

struct ChaosReader {
  std::int32_t partition;
  KafkaClient* client = nullptr;
  std::int32_t asked = 0;
  std::int64_t from = 0;
  std::vector<std::string> values = {};

  void step(KafkaWorld& world) {
    if (!client || client->is_closed()) client = &world.client(), asked = 0;
    if (asked == 0) return void(asked = client->send(fetch_committed("t", partition, from, 500), 12));
    if (!client->answered(asked)) return;
    const auto place = client->read<FetchResponse>(std::exchange(asked, 0), 12).responses.at(0).partitions.at(0);
    REQUIRE(place.error_code == ErrorCode::none);
    take_committed(place, from, values);
  }
};

void do_harm(KafkaWorld& world, std::vector<ChaosProducer>& producers) {
  SimDisk& disk = world.machine().disk();
  const std::uint64_t dice = world.world().random() % 1000;
  if (dice < 30) disk.heal(), disk.limit_bytes(UINT64_MAX);
  if (dice < 5) world.restart();
  if (dice < 1) world.world().run_for(static_cast<std::int64_t>(world.world().random() % 10)), world.restart();
  if (dice >= 30 && dice < 33) disk.fail_by_chance(SimDisk::Operation::write, 200'000);
  if (dice >= 33 && dice < 36) disk.fail_by_chance(SimDisk::Operation::sync, 200'000);
  if (dice == 36) disk.limit_bytes(disk.used_bytes() + 500);
  if (dice == 37) world.world().run_for(3500);
  if (dice >= 40 && dice < 48) producers[dice % producers.size()].die();
}

/// The number of transactions that were acknowledged as committed.
std::size_t run_transactions(std::uint64_t seed) {
  KafkaWorld world(
      [](Settings& settings) {
        settings.storage.file_bytes = 64 << 10;
        settings.storage.checkpoint_interval_ms = 300;
        settings.storage.idle_partition_timeout_ms = 1000;
      },
      seed);
  world.create_topic("t", kChaosPartitions);
  std::vector<ChaosProducer> producers;
  for (int i = 0; i < 4; ++i) producers.emplace_back(world, i);
  std::vector<ChaosReader> readers;
  for (std::int32_t i = 0; i < kChaosPartitions; ++i) readers.push_back({i});
  for (int round = 0; round < 1500; ++round) {
    for (ChaosProducer& producer : producers) producer.step();
    for (ChaosReader& reader : readers) reader.step(world);
    world.world().run_for(static_cast<std::int64_t>(world.world().random() % 3));
    do_harm(world, producers);
  }
  world.machine().disk().heal();
  world.machine().disk().limit_bytes(UINT64_MAX);
  if (seed % 2 == 0) world.restart();
  world.world().run_for(10000);

  auto& client = world.client();
  std::multiset<std::string> all;
  for (const ChaosReader& reader : readers) {
    const auto place = fetch_one(client, fetch_committed("t", reader.partition, 0));
    REQUIRE(place.last_stable_offset == place.high_watermark);
    const std::vector<std::string> values = read_committed(client, "t", reader.partition);
    REQUIRE(reader.values.size() <= values.size());
    REQUIRE(std::equal(reader.values.begin(), reader.values.end(), values.begin()));
    all.insert(values.begin(), values.end());
  }
  std::size_t acknowledged = 0;
  for (const ChaosProducer& producer : producers) {
    std::int64_t number = 0, last_committed = -1;
    for (const Attempt& attempt : producer.attempts()) {
      ++number;
      INFO(producer.id() << ", transaction " << number);
      const std::size_t times = all.count(attempt.values.front());
      REQUIRE(times >= (attempt.acknowledged ? 1 : 0));
      REQUIRE(times <= (attempt.asked_to_commit ? 1 : 0));
      for (const std::string& value : attempt.values) REQUIRE(all.count(value) == times);
      if (times == 1) last_committed = number;
      acknowledged += attempt.acknowledged;
    }
    const auto offset = fetch_stable(client, producer.id());
    REQUIRE(offset.error_code == ErrorCode::none);
    REQUIRE(offset.committed_offset == last_committed);
  }
  return acknowledged;
}

}  // namespace

TEST_CASE("transactions are whole or not at all, under every fault of a node", "[long]") {
  const std::uint64_t first = test_seed();
  const auto seeds = static_cast<std::uint64_t>(how_many(20, 1000));
  std::size_t acknowledged = 0;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    INFO("seed " << seed);
    acknowledged += run_transactions(seed);
  }
  std::fprintf(stderr, "%zu commits were acknowledged\n", acknowledged);
  CHECK(acknowledged > 20 * seeds);
}

TEST_CASE("an ordered stop waits two seconds for markers that hang, and the next start writes them") {
  constexpr std::int32_t partitions = 40;
  KafkaWorld world;
  world.create_topic("t", partitions);
  TransactionalClient producer(world, "id", true);
  for (std::int32_t i = 0; i < partitions; ++i)
    REQUIRE(produce_one(*producer.client, producer.produce_request("t", i, "key", "v"), producer.produce_version())
                .error_code == ErrorCode::none);
  {
    const TinyPortions two_partitions_at_once;
    REQUIRE(producer.end(Marker::commit) == ErrorCode::none);
    hang_disk(world.machine(), true);
    world.world().run_for(100);
  }
  const auto drained = std::make_shared<std::size_t>(0);
  const auto& coordinators = world.node().services(0).transaction_coordinators;
  for (std::size_t i = 0; i < coordinators.size(); ++i) {
    Loop& loop = world.machine().loop(i);
    world.world().on(loop, [&] { drain_transactions(loop, coordinators[i], [drained] { ++*drained; }); });
  }
  world.world().run_for(1900);
  CHECK(*drained == coordinators.size() - 1);
  world.world().run_for(200);
  CHECK(*drained == coordinators.size());
  world.restart();
  world.world().run_for(1000);
  KafkaClient& reader = world.client();
  for (std::int32_t i = 0; i < partitions; ++i) CHECK(read_committed(reader, "t", i) == std::vector<std::string>{"v"});
}

}  // namespace braid::test
