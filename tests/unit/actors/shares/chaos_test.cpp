// Braid, Apache-2.0.
//
// Members of a share group accept and release while the power goes, the disk refuses or is full, members die and locks
// run out. A record whose acceptance was confirmed never comes again, and in the end each one has been accepted by
// somebody who had it.
#include "persistence/testing/sim_disk.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_log.hpp"
#include "unit/actors/shares/member.hpp"

namespace braid::test {

namespace {

constexpr std::int32_t kSharedPartitions = 3, kSharedRecords = 400;
using SharedRecord = std::pair<std::int32_t, std::int64_t>;

struct ShareHistory {
  std::set<SharedRecord> accepted;
  std::map<SharedRecord, int> confirmed_in;  ///< the round
  int round = 0;
};

struct ChaosWorker : ShareMember {
  using ShareMember::ShareMember;

  void die() {
    client->close();
    client = &world.client();
    asked = epoch = 0;
    held.clear();
  }
  void step(ShareHistory& history) {
    if (client->is_closed()) die();
    if (asked == 0) {
      accepting.clear();
      asked_in = history.round;
      const auto judge = [&](const Held& each) -> std::int8_t {
        if (world.world().random() % 4 == 0) return 2;
        history.accepted.insert(accepting.emplace_back(each.partition, each.offset));
        return 1;
      };
      asked = client->send(fetch_request(1 + static_cast<std::int32_t>(world.world().random() % 8), 20, judge), 2);
    }
    if (!client->answered(asked)) return;
    const auto response = client->read<ShareFetchResponse>(std::exchange(asked, 0), 2);
    for (const auto& topic : response.responses)
      for (const auto& place : topic.partitions)
        for (const SharedRecord& record : accepting)
          if (record.first == place.partition_index && place.acknowledge_error_code == ErrorCode::none)
            history.confirmed_in.emplace(record, history.round);
    take(response);
    for (const Held& each : held) {
      const auto confirmed = history.confirmed_in.find({each.partition, each.offset});
      REQUIRE((confirmed == history.confirmed_in.end() || confirmed->second >= asked_in));
    }
  }

  std::int32_t asked = 0;
  int asked_in = 0;
  std::vector<SharedRecord> accepting;
};

void run_shares(std::uint64_t seed) {
  KafkaWorld world(
      [](Settings& settings) {
        settings.storage.file_bytes = 64 << 10;
        settings.storage.idle_partition_timeout_ms = 1000;
        settings.kafka_protocol.share_record_lock_duration_ms = 300;
        settings.kafka_protocol.share_delivery_count_limit = 1000;
        settings.kafka_protocol.share_max_record_locks = 50;
      },
      seed);
  world.create_topic("t", kSharedPartitions);
  KafkaClient& producer = world.client();
  ShareMember::make_group(world, producer);
  for (std::int32_t i = 0; i < kSharedPartitions * kSharedRecords / 20; ++i)
    REQUIRE(produce_one(producer, produce_to("t", i % kSharedPartitions, make_batch(std::vector<std::string>(20, "v"))))
                .error_code == ErrorCode::none);
  std::vector<ChaosWorker> workers;
  for (int i = 0; i < 3; ++i) workers.emplace_back(world, "w" + std::to_string(i));
  ShareHistory history;
  SimDisk& disk = world.machine().disk();
  for (; history.accepted.size() < kSharedPartitions * kSharedRecords; ++history.round) {
    REQUIRE(history.round < 30000);
    for (ChaosWorker& worker : workers) worker.step(history);
    world.world().run_for(static_cast<std::int64_t>(world.world().random() % 3));
    const std::uint64_t dice = history.round < 2000 ? world.world().random() % 1000 : 20;
    if (dice < 30) disk.heal(), disk.limit_bytes(UINT64_MAX);
    if (dice < 6) world.restart();
    if (dice < 1) world.world().run_for(static_cast<std::int64_t>(world.world().random() % 10)), world.restart();
    if (dice >= 30 && dice < 33) disk.fail_by_chance(SimDisk::Operation::write, 200'000);
    if (dice >= 33 && dice < 36) disk.fail_by_chance(SimDisk::Operation::sync, 200'000);
    if (dice == 36) disk.limit_bytes(disk.used_bytes() + 500);
    if (dice >= 37 && dice < 40) world.world().run_for(400);
    if (dice >= 40 && dice < 48) workers[dice % workers.size()].die();
  }
  CHECK(history.confirmed_in.size() > history.accepted.size() / 2);
}

}  // namespace

TEST_CASE("a share group loses no record and brings none back, under every fault of a node", "[long]") {
  const std::uint64_t first = test_seed();
  for (std::uint64_t seed = first; seed < first + static_cast<std::uint64_t>(how_many(20, 1000)); ++seed) {
    INFO("seed " << seed);
    run_shares(seed);
  }
}

}  // namespace braid::test
