// Braid, Apache-2.0.
//
// A node on a simulated disk that fills: producers are told to come again, and everybody else goes on; deleting makes
// room, so does somebody else, and a restart needs none.
#include "runtime/simulation/sim_disk.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_log.hpp"

namespace braid::test {

using namespace kafka;

namespace {

constexpr std::uint64_t kVolumeBytes = 32u << 20;

void small_volume(Settings& settings) {
  settings.limits.disk_free_bytes = 8u << 20;
  settings.storage.retention_check_interval_ms = 1000;
}

/// Produces until the disk is low; how many were acknowledged.
std::int64_t fill(KafkaWorld& world, const std::string& topic) {
  auto& client = world.client();
  for (std::int64_t i = 0;; ++i) {
    REQUIRE(i < 1000);
    const auto answer = client.call<ProduceResponse>(
        produce_to(topic, 0, make_batch({std::to_string(i) + std::string(100'000, 'x')})), 9);
    const auto& place = answer.responses.at(0).partition_responses.at(0);
    if (place.error_code == ErrorCode::none) continue;
    CHECK(place.error_code == ErrorCode::kafka_storage_error);
    // Else it would send the same again at once.
    CHECK(answer.throttle_time_ms > 0);
    return i;
  }
}

std::int64_t high_watermark(KafkaWorld& world, const std::string& topic) {
  return fetch_one(world.client(), fetch_from(topic, {{0, 0}})).high_watermark;
}

bool takes_records_again(KafkaWorld& world, const std::string& topic) {
  for (int second = 0; second < 120; ++second) {
    const auto place = produce_one(world.client(), produce_to(topic, 0, make_batch({"more"})));
    if (place.error_code == ErrorCode::none) return true;
    world.world().run_for(1000);
  }
  return false;
}

}  // namespace

TEST_CASE("on a full disk producers wait, readers go on, and a deleted topic makes room") {
  KafkaWorld world(small_volume, test_seed());
  world.machine().disk().limit_bytes(kVolumeBytes);
  world.create_topic("logs");
  world.create_topic("orders");
  REQUIRE(produce_one(world.client(), produce_to("orders", 0, make_batch({"first"}))).error_code == ErrorCode::none);
  const std::int64_t acknowledged = fill(world, "logs");
  CHECK(acknowledged > 100);
  CHECK(high_watermark(world, "logs") == acknowledged);
  CHECK(high_watermark(world, "orders") == 1);

  DeleteTopicsRequest request;
  request.topic_names.push_back(Text("logs"));
  CHECK(world.client().call<DeleteTopicsResponse>(request, 5).responses.at(0).error_code == ErrorCode::none);
  CHECK(takes_records_again(world, "orders"));
  CHECK(high_watermark(world, "orders") == 2);
}

TEST_CASE("on a full disk records can be deleted, and make room") {
  KafkaWorld world(small_volume, test_seed());
  world.machine().disk().limit_bytes(kVolumeBytes);
  world.create_topic("logs");
  const std::int64_t acknowledged = fill(world, "logs");
  DeleteRecordsRequest request;
  request.timeout_ms = 30'000;
  request.topics.push_back({Text("logs"), {{0, acknowledged - 1}}});
  const auto answer = world.client().call<DeleteRecordsResponse>(request, 1);
  CHECK(answer.topics.at(0).partitions.at(0).error_code == ErrorCode::none);
  CHECK(takes_records_again(world, "logs"));
}

TEST_CASE("on a full disk retention makes room") {
  KafkaWorld world(small_volume, test_seed());
  world.machine().disk().limit_bytes(kVolumeBytes);
  world.create_topic("logs", 1, {{"retention.ms", "60000"}});
  const std::int64_t acknowledged = fill(world, "logs");
  CHECK(takes_records_again(world, "logs"));
  CHECK(list_one(world.client(), "logs", -1).offset == acknowledged + 1);
  CHECK(list_one(world.client(), "logs", -2).offset > 0);
}

TEST_CASE("a node starts on a disk without a byte of room, and goes on when there is some") {
  KafkaWorld world(small_volume, test_seed());
  world.machine().disk().limit_bytes(kVolumeBytes);
  world.create_topic("logs");
  const std::int64_t acknowledged = fill(world, "logs");
  // Another program has taken the rest.
  world.machine().disk().limit_bytes(world.machine().disk().used_bytes());
  world.world().run_for(5000);
  world.restart();
  CHECK(high_watermark(world, "logs") == acknowledged);
  CHECK(produce_one(world.client(), produce_to("logs", 0, make_batch({"more"}))).error_code != ErrorCode::none);
  world.machine().disk().limit_bytes(2 * kVolumeBytes);
  CHECK(takes_records_again(world, "logs"));
  CHECK(high_watermark(world, "logs") == acknowledged + 1);
}

}  // namespace braid::test
