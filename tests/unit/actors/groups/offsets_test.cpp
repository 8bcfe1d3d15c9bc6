// Braid, Apache-2.0.
//
// Committed offsets over the wire, in every version: who may commit them, and how long they stay.
#include "runtime/simulation/sim_faults.hpp"
#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {

using namespace kafka;

TEST_CASE("offsets are committed and fetched in every version") {
  KafkaWorld world;
  world.create_topic("t", 2);
  auto& client = world.client();
  const TopicId id = world.topic_id("t");
  for (std::int16_t version = 1; version <= 10; ++version) {
    INFO("OffsetCommit " << version);
    const std::string group = "g" + std::to_string(version);
    const auto response =
        client.call<OffsetCommitResponse>(commit_request(world, group, "t", {{0, 100 + version}, {7, 1}}), version);
    CHECK(response.topics.at(0).partitions.at(0).error_code == ErrorCode::none);
    CHECK(response.topics.at(0).partitions.at(1).error_code == ErrorCode::unknown_topic_or_partition);
  }
  for (std::int16_t version = 1; version <= 7; ++version) {
    INFO("OffsetFetch " << version);
    OffsetFetchRequest request;
    request.group_id = Text("g5");
    request.topics->push_back({Text("t"), {0, 1}});
    const auto response = client.call<OffsetFetchResponse>(request, version);
    CHECK(response.error_code == ErrorCode::none);
    const auto& partitions = response.topics.at(0).partitions;
    CHECK(partitions.at(0).committed_offset == 105);
    CHECK(partitions.at(0).metadata == Text("note"));
    CHECK(partitions.at(1).committed_offset == -1);
    CHECK(partitions.at(1).error_code == ErrorCode::none);
    if (version < 2) continue;
    request.topics.reset();
    const auto all = client.call<OffsetFetchResponse>(request, version);
    REQUIRE(all.topics.size() == 1);
    CHECK(all.topics[0].partitions.size() == 1);
  }
  for (std::int16_t version = 8; version <= 10; ++version) {
    INFO("OffsetFetch " << version);
    OffsetFetchRequest request;
    request.groups.resize(3);
    request.groups[0].group_id = Text("g8");
    request.groups[0].topics->push_back({Text("t"), id, {0, 1}});
    TopicId unknown;
    unknown.bytes.fill(1);
    if (version >= 10) request.groups[0].topics->push_back({Text(), unknown, {0}});
    request.groups[1].group_id = Text("g9");
    request.groups[1].topics.reset();
    request.groups[2].group_id = Text("nobody");
    request.groups[2].topics.reset();
    const auto response = client.call<OffsetFetchResponse>(request, version);
    REQUIRE(response.groups.size() == 3);
    for (const auto& group : response.groups) CHECK(group.error_code == ErrorCode::none);
    bool known = false;
    for (const auto& topic : response.groups[0].topics) {
      if (topic.topic_id == unknown) CHECK(topic.partitions.at(0).error_code == ErrorCode::unknown_topic_id);
      if (topic.name == Text("t") || topic.topic_id == id) {
        known = true;
        CHECK(topic.partitions.at(0).committed_offset == 108);
        CHECK(topic.partitions.at(1).committed_offset == -1);
      }
    }
    CHECK(known);
    REQUIRE(response.groups[1].topics.size() == 1);
    if (version >= 10) CHECK(response.groups[1].topics[0].topic_id == id);
    CHECK(response.groups[2].topics.empty());
  }
}

TEST_CASE("thousands of offsets of a group are committed and fetched") {
  KafkaWorld world;
  constexpr int partitions = 4500;
  for (const char* topic : {"s", "t"}) world.create_topic(topic, partitions);
  auto& client = world.client();
  std::vector<std::pair<std::int32_t, std::int64_t>> offsets;
  for (int i = 0; i < partitions; ++i) offsets.emplace_back(i, 100 + i);
  auto commit = commit_request(world, "g", "t", offsets);
  commit.topics.push_back(commit_request(world, "g", "s", offsets).topics[0]);
  const auto committed = client.send(commit, 7);
  const auto later = client.send(commit_request(world, "g", "t", {{partitions - 1, 7}}), 7);  // in its order
  REQUIRE(client.wait(later));
  for (const auto& topic : client.read<OffsetCommitResponse>(committed, 7).topics)
    for (const auto& partition : topic.partitions) REQUIRE(partition.error_code == ErrorCode::none);

  OffsetFetchRequest all, some;
  all.group_id = some.group_id = Text("g");
  all.topics.reset();
  for (const char* topic : {"s", "t"}) {
    some.topics->push_back({Text(topic), {}});
    for (int i = 0; i < partitions; ++i) some.topics->back().partition_indexes.push_back(i);
  }
  for (const OffsetFetchRequest& request : {all, some}) {
    const auto response = client.call<OffsetFetchResponse>(request, 5);
    REQUIRE(response.topics.size() == 2);
    for (const auto& topic : response.topics) {
      REQUIRE(topic.partitions.size() == partitions);
      for (int i = 0; i < partitions - 1; ++i) REQUIRE(topic.partitions[i].committed_offset == 100 + i);
    }
    CHECK(response.topics[1].partitions.back().committed_offset == 7);
  }
}

TEST_CASE("only members of the present generation commit, and outsiders only to an empty group") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  CHECK(commit(world, client, "g", 2, "stranger", 3) == ErrorCode::illegal_generation);
  CHECK(commit(world, client, "g", 1) == ErrorCode::none);
  CHECK(commit(world, client, "g", 2, "stranger", 3) == ErrorCode::unknown_member_id);
  const std::string member = alone(client, "g");
  CHECK(commit(world, client, "g", 3) == ErrorCode::unknown_member_id);
  CHECK(commit(world, client, "g", 4, member, 1) == ErrorCode::none);
  CHECK(commit(world, client, "g", 5, member, 2) == ErrorCode::illegal_generation);
  CHECK(commit(world, client, "g", 6, "stranger", 1) == ErrorCode::unknown_member_id);
  CHECK(fetch(client, "g").committed_offset == 4);
}

TEST_CASE("metadata of an offset has a limit of its own") {
  KafkaWorld world;
  world.create_topic("t", 2);
  auto& client = world.client();
  auto request = commit_request(world, "g", "t", {{0, 1}, {1, 2}});
  request.topics[0].partitions[0].committed_metadata = Text(std::string(4097, 'x'));
  request.topics[0].partitions[1].committed_metadata = Text(std::string(4096, 'x'));
  const auto partitions = client.call<OffsetCommitResponse>(request, 7).topics.at(0).partitions;
  CHECK(partitions.at(0).error_code == ErrorCode::offset_metadata_too_large);
  CHECK(partitions.at(1).error_code == ErrorCode::none);
  CHECK(fetch(client, "g", 0).committed_offset == -1);
  CHECK(fetch(client, "g", 1).committed_offset == 2);
}

TEST_CASE("offsets go with their topic, and one of the same name begins without") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  CHECK(commit(world, client, "g", 7) == ErrorCode::none);
  DeleteTopicsRequest remove;
  remove.topic_names = {Text("t")};
  CHECK(client.call<DeleteTopicsResponse>(remove, 5).responses.at(0).error_code == ErrorCode::none);
  world.create_topic("t");
  CHECK(fetch(client, "g").committed_offset == -1);
  CHECK(commit(world, client, "g", 8) == ErrorCode::none);
  world.restart();
  CHECK(fetch(world.client(), "g").committed_offset == 8);
}

TEST_CASE("offsets of a group without members expire, those of a group with members do not") {
  KafkaWorld world([](Settings& settings) { settings.kafka_protocol.offsets_retention_ms = 60000; });
  world.create_topic("t");
  auto& client = world.client();
  CHECK(commit(world, client, "simple", 1) == ErrorCode::none);
  const std::string member = alone(client, "busy");
  CHECK(commit(world, client, "busy", 2, member, 1) == ErrorCode::none);
  HeartbeatRequest beat;
  beat.group_id = Text("busy");
  beat.generation_id = 1;
  beat.member_id = Text(member);
  for (int i = 0; i < 30; ++i) {
    world.world().run_for(5000);
    REQUIRE(client.call<HeartbeatResponse>(beat, 3).error_code == ErrorCode::none);
  }
  CHECK(fetch(client, "simple").committed_offset == -1);
  CHECK(fetch(client, "busy").committed_offset == 2);
  world.world().run_for(40000);  // silent: the session ends, and the time begins
  CHECK(fetch(client, "busy").committed_offset == 2);
  world.world().run_for(90000);
  CHECK(fetch(client, "busy").committed_offset == -1);
}

TEST_CASE("a commit stays though the offset before it expires while it is written") {
  KafkaWorld world([](Settings& settings) { settings.kafka_protocol.offsets_retention_ms = 60000; });
  world.create_topic("t");
  auto& client = world.client();
  REQUIRE(commit(world, client, "g", 1) == ErrorCode::none);
  world.world().run_for(58'000);
  hang_disk(world.machine(), true);
  const auto id = client.send(commit_request(world, "g", "t", {{0, 2}}), 7);
  world.world().run_for(18'000);
  hang_disk(world.machine(), false);
  REQUIRE(client.wait(id));
  REQUIRE(client.read<OffsetCommitResponse>(id, 7).topics.at(0).partitions.at(0).error_code == ErrorCode::none);
  world.world().run_for(1000);
  world.restart();
  CHECK(fetch(world.client(), "g").committed_offset == 2);
}

}  // namespace braid::test
