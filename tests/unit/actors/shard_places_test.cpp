// Braid, Apache-2.0.
//
// Shards and loops have nothing to do with each other: a data directory starts with any number of loops, after an
// ordered end or without power, and everything that was acknowledged is there, in order.
#include "actors/log/shard_places.hpp"

#include <set>

#include "actors/node/node.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_group_support.hpp"
#include "unit/actors/kafka_log.hpp"

namespace braid::test {

using namespace kafka;

namespace {

using Places = std::vector<std::size_t>;

/// An idempotent producer to topics of many partitions, who commits offsets too, and knows what was acknowledged.
class Accounts {
 public:
  explicit Accounts(KafkaWorld& world) : world_(world) {
    InitProducerIdRequest init;
    init.transactional_id.reset();
    producer_ = ProducerId{world.client().call<InitProducerIdResponse>(init, 4).producer_id};
  }

  void create(const std::string& topic, std::int32_t partitions) {
    world_.create_topic(topic, partitions);
    written_[topic].resize(static_cast<std::size_t>(partitions));
  }
  void write(const std::string& topic) {
    auto& client = world_.client();
    auto& partitions = written_.at(topic);
    for (std::size_t i = 0; i < partitions.size(); ++i) {
      partitions[i].push_back(topic + std::to_string(++last_));
      REQUIRE(send_last(client, topic, i).error_code == ErrorCode::none);
    }
  }
  void commit_offset(const std::string& group) {
    committed_[group] = ++last_;
    ErrorCode error = ErrorCode::coordinator_load_in_progress;
    while (error == ErrorCode::coordinator_load_in_progress) error = commit(world_, world_.client(), group, last_);
    REQUIRE(error == ErrorCode::none);
  }
  void check() {
    auto& client = world_.client();
    for (const auto& [topic, partitions] : written_)
      for (std::size_t i = 0; i < partitions.size(); ++i) {
        INFO(topic << " " << i);
        const auto index = static_cast<std::int32_t>(i);
        if (!partitions[i].empty()) {  // who had no answer sends it again, and it is there once
          const auto again = send_last(client, topic, i);
          CHECK(again.error_code == ErrorCode::none);
          CHECK(again.base_offset == static_cast<std::int64_t>(partitions[i].size()) - 1);
        }
        CHECK(values_of(fetch_one(client, fetch_from(topic, {{index, 0}}))) == partitions[i]);
      }
    for (const auto& [group, offset] : committed_) CHECK(fetch(client, group).committed_offset == offset);
  }

 private:
  ProduceResponse::Partition send_last(KafkaClient& client, const std::string& topic, std::size_t partition) {
    const auto& written = written_.at(topic)[partition];
    const BatchProducer as{producer_, ProducerEpoch{0}, static_cast<std::int32_t>(written.size()) - 1, false};
    const Bytes batch = make_batch({written.back()}, Timestamp{1'700'000'000'000}, as);
    return produce_one(client, produce_to(topic, static_cast<std::int32_t>(partition), batch));
  }

  KafkaWorld& world_;
  ProducerId producer_;
  std::map<std::string, std::vector<std::vector<std::string>>> written_;
  std::map<std::string, std::int64_t> committed_;
  std::int64_t last_ = 0;
};

/// Loops that have partitions of the topic.
std::set<std::size_t> loops_of(KafkaWorld& world, const std::string& topic) {
  const Services& services = world.node().services(0);
  std::set<std::size_t> loops;
  for (const auto& placement : services.directory.find(topic)->partitions)
    loops.insert(services.loop_of(placement.id).value());
  return loops;
}

}  // namespace

TEST_CASE("shards live where their records are, and those without any where some are missing") {
  CHECK(place_shards({{}, {}, {}, {}}, 2) == Places{0, 1, 0, 1});
  CHECK(place_shards({0, {}, 0, {}, {}, {}}, 2) == Places{0, 1, 0, 1, 0, 1});
  CHECK(place_shards({3, {}, 1, {}}, 2) == Places{3, 0, 1, 0});
  CHECK(place_shards({0, 1, 2}, 1) == Places{0, 1, 2});
}

TEST_CASE("a node starts with any number of loops, again and again, and has everything in order") {
  const auto first = test_seed();
  for (std::uint64_t seed = first; seed < first + 10; ++seed) {
    CAPTURE(seed);
    KafkaWorld world({}, seed);
    Accounts accounts(world);
    accounts.create("t", 6);
    accounts.commit_offset("group");
    for (int round = 0; round < 6; ++round) {
      accounts.write("t");
      accounts.commit_offset("group" + std::to_string(world.world().random() % 5));
      const std::size_t loops = 1 + world.world().random() % KafkaWorld::most_loops;
      CAPTURE(round, loops);
      world.set_loops(loops);
      if (world.world().random() % 2 == 0) REQUIRE(world.stop());
      world.restart();
      accounts.check();
      const std::string another = "t" + std::to_string(round);
      accounts.create(another, static_cast<std::int32_t>(loops) * 2);
      accounts.write(another);
      CHECK(loops_of(world, another).size() > loops / 2);
    }
  }
}

TEST_CASE("what an older version has stored in a shard for each loop is taken over by any number of loops") {
  KafkaWorld world({}, 1, 2);
  Accounts accounts(world);
  accounts.create("t", 4);
  for (const std::size_t loops : {1, 5, 2}) {
    accounts.write("t");
    accounts.commit_offset("group");
    world.set_loops(loops);
    world.restart();
    accounts.check();
    CHECK(loops_of(world, "t").size() == std::min<std::size_t>(loops, 2));
  }
}

}  // namespace braid::test
