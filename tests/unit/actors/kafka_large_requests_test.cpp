// Braid, Apache-2.0.
//
// Requests about thousands of partitions: they are worked on in slices or on another thread, and nobody can tell by the
// answers.
#include "actors/node/node.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "unit/actors/kafka_log.hpp"

namespace braid::test {

using namespace kafka;

namespace {

constexpr std::int32_t kMany = 2500;  ///< partitions: more than two slices

}  // namespace

TEST_CASE("requests about very many partitions have a whole answer, and take effect in their order") {
  KafkaWorld world([](Settings& settings) { settings.kafka_protocol.max_fetch_bytes = 64 << 20; });
  world.create_topic("many", kMany);
  KafkaClient& client = world.client();
  const Bytes batch = make_batch({"first"});

  ProduceRequest everywhere = produce_to("many", 0, Bytes::copy(batch.view()));
  for (std::int32_t index = 1; index < kMany; ++index)
    everywhere.topic_data[0].partition_data.push_back({index, Records(Bytes::copy(batch.view()))});
  // Behind it, in the same read, one for the partition that comes last.
  const std::int32_t large = client.send(everywhere, 9),
                     small = client.send(produce_to("many", kMany - 1, make_batch({"second"})), 9);
  REQUIRE(client.wait(small));
  const auto produced = client.read<ProduceResponse>(large, 9).responses.at(0).partition_responses;
  REQUIRE(produced.size() == std::size_t{kMany});
  for (const auto& partition : produced) {
    CHECK(partition.error_code == ErrorCode::none);
    CHECK(partition.base_offset == 0);
  }
  CHECK(client.read<ProduceResponse>(small, 9).responses.at(0).partition_responses.at(0).base_offset == 1);

  ListOffsetsRequest ends;
  ends.replica_id = -1;
  ends.topics.resize(1);
  ends.topics[0].name = Text("many");
  std::vector<std::pair<std::int32_t, std::int64_t>> from;
  for (std::int32_t index = 0; index < kMany; ++index) {
    ends.topics[0].partitions.push_back({index, -1, -1});
    from.emplace_back(index, 0);
  }
  const auto listed = client.call<ListOffsetsResponse>(ends, 7).topics.at(0).partitions;
  REQUIRE(listed.size() == std::size_t{kMany});
  for (std::int32_t index = 0; index < kMany; ++index)
    CHECK(listed[static_cast<std::size_t>(index)].offset == (index == kMany - 1 ? 2 : 1));

  const auto fetched = client.call<FetchResponse>(fetch_from("many", from), 12).responses.at(0).partitions;
  REQUIRE(fetched.size() == std::size_t{kMany});
  for (const auto& partition : fetched) CHECK_FALSE(values_of(partition).empty());

  MetadataRequest all;
  all.topics.reset();
  std::map<std::string, std::size_t> sizes;
  for (const auto& topic : client.call<MetadataResponse>(all, 12).topics)
    sizes[topic.name->str()] = topic.partitions.size();
  CHECK(sizes.at("many") == std::size_t{kMany});
}

TEST_CASE("a fetch of very many partitions is answered early when memory is short") {
  for (const bool scarce : {false, true}) {
    INFO(scarce);
    KafkaWorld world([&](Settings& settings) { settings.limits.memory_budget_bytes = scarce ? 2 << 20 : 1 << 30; });
    world.create_topic("many", kMany);
    KafkaClient& client = world.client();
    std::vector<std::pair<std::int32_t, std::int64_t>> from;
    for (std::int32_t index = 0; index < kMany; ++index) from.emplace_back(index, 0);
    const std::int32_t waits = client.send(fetch_from("many", from, 3600'000), 12);
    CHECK(client.wait(waits, 10'000) == scarce);
  }
}

TEST_CASE("large requests that come at once begin one after the other, and all are answered") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 64 << 20; });
  std::vector<std::pair<std::int32_t, std::int64_t>> from;
  for (std::int32_t index = 0; index < 20'000; ++index) from.emplace_back(index, 0);
  std::vector<std::pair<KafkaClient*, std::int32_t>> fetches;
  for (int i = 0; i < 20; ++i) {
    KafkaClient& client = world.client();
    fetches.emplace_back(&client, client.send(fetch_from("unknown", from), 12));
  }
  std::uint64_t most_used = 0;
  const auto all_answered = [&] {
    most_used = std::max(most_used, world.node().services(0).budget.used_bytes());
    return std::all_of(fetches.begin(), fetches.end(),
                       [](const auto& fetch) { return fetch.first->answered(fetch.second); });
  };
  CHECK(world.world().run_until(all_answered, 60'000));
  CHECK(most_used < 64 << 20);
}

TEST_CASE("very many topics are created and described by one request each") {
  KafkaWorld world;
  KafkaClient& client = world.client();
  constexpr int kTopics = 1200;
  CreateTopicsRequest create;
  DescribeConfigsRequest describe;
  for (int i = 0; i < kTopics; ++i) {
    const std::string name = "t" + std::to_string(i);
    CreateTopicsRequest::Topic topic;
    topic.name = Text(name);
    topic.num_partitions = topic.replication_factor = 1;
    create.topics.push_back(std::move(topic));
    describe.resources.push_back({2, Text(name), std::nullopt});
  }
  create.topics.push_back(create.topics.front());
  const auto created = client.call<CreateTopicsResponse>(create, 7).topics;
  REQUIRE(created.size() == std::size_t{kTopics} + 1);
  for (std::size_t i = 0; i < created.size(); ++i) {
    const bool twice = i == 0 || i == kTopics;
    CHECK(created[i].error_code == (twice ? ErrorCode::invalid_request : ErrorCode::none));
    if (!twice) CHECK(created[i].configs->size() > 30);
  }
  const auto described = client.call<DescribeConfigsResponse>(describe, 4).results;
  REQUIRE(described.size() == std::size_t{kTopics});
  for (std::size_t i = 1; i < described.size(); ++i) CHECK(described[i].configs.size() > 30);
  CHECK(described[0].error_code == ErrorCode::unknown_topic_or_partition);
}

TEST_CASE("look-ups of offsets that wait for the disk hold their client back, though they are answered") {
  constexpr std::uint64_t kRequests = 1000;
  const std::int32_t timeout_ms = GENERATE(0, 1);
  KafkaWorld world([](Settings& settings) { settings.storage.tail_cache_bytes = 0; });
  world.create_topic("t");
  auto& client = world.client();
  client.call<ProduceResponse>(produce_to("t", 0, make_batch({std::string(100'000, 'x')})), 7);
  world.world().run_for(1000);
  const auto begun = [&world] {
    return world.node().services(0).metrics.kafka_requests + world.node().services(1).metrics.kafka_requests;
  };
  const std::uint64_t before = begun();
  ListOffsetsRequest earliest;
  earliest.topics.push_back({Text("t"), {{0, -1, -2}}});
  earliest.timeout_ms = timeout_ms;
  hang_disk(world.machine(), true);
  std::int32_t last = 0;
  for (std::uint64_t i = 0; i < kRequests; ++i) last = client.send(earliest, 10);
  world.world().run_for(1000);
  CHECK(begun() - before < kRequests / 2);
  hang_disk(world.machine(), false);
  CHECK(client.wait(last));
}

}  // namespace braid::test
