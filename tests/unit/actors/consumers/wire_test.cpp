// Braid, Apache-2.0.
//
// Groups of KIP-848 through a whole node: their errors, their times, and what a restart leaves of them.
#include "actors/node/node.hpp"
#include "codecs/kafka/messages/consumer_protocol.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "unit/actors/kafka_group_support.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

namespace {

struct WireConsumer {
  WireConsumer(KafkaClient& its_client, const std::string& id) : client(&its_client) {
    request.group_id = Text("g");
    request.member_id = Text(id);
    request.rebalance_timeout_ms = 20000;
    request.subscribed_topic_names = {Text("t")};
    request.topic_partitions.emplace();
  }
  /// It has what it is told at once, and says so with the next one.
  ErrorCode beat() {
    const auto response = client->call<ConsumerGroupHeartbeatResponse>(request, 1);
    if (response.error_code != ErrorCode::none) return response.error_code;
    request.member_epoch = response.member_epoch;
    request.topic_partitions->clear();
    for (const auto& topic :
         response.assignment.value_or(ConsumerGroupHeartbeatResponse::Assignment{}).topic_partitions)
      request.topic_partitions->push_back({topic.topic_id, topic.partitions});
    return ErrorCode::none;
  }
  std::size_t beat_and_count() {
    REQUIRE(beat() == ErrorCode::none);
    return request.topic_partitions->empty() ? 0 : request.topic_partitions->front().partitions.size();
  }
  ErrorCode commit(KafkaWorld& world, std::int32_t epoch, std::int16_t version = 9, std::int32_t partition = 0) {
    const auto offsets = commit_request(world, "g", "t", {{partition, 5}}, request.member_id.str(), epoch);
    return client->call<OffsetCommitResponse>(offsets, version).topics.at(0).partitions.at(0).error_code;
  }

  KafkaClient* client;
  ConsumerGroupHeartbeatRequest request;
};

KafkaClient& loaded_client(KafkaWorld& world) {
  world.world().run_for(500);
  return world.client();
}

ConsumerGroupDescribeResponse::Group describe_consumers(KafkaClient& client) {
  return client.call<ConsumerGroupDescribeResponse>(ConsumerGroupDescribeRequest{{Text("g")}}, 1).groups.at(0);
}

}  // namespace

TEST_CASE("a partition goes to a new consumer when the old one has given it up, also over a restart") {
  KafkaWorld world;
  world.create_topic("t", 4);
  WireConsumer first(loaded_client(world), "first"), second(world.client(), "second");
  CHECK(first.beat_and_count() == 4);
  const std::int32_t alone_in = first.request.member_epoch;
  CHECK(second.beat_and_count() == 0);
  CHECK(first.beat_and_count() == 2);
  world.restart();
  first.client = second.client = &loaded_client(world);
  CHECK(second.beat_and_count() == 0);
  CHECK(describe_consumers(*first.client).group_state == "Reconciling");
  CHECK(first.commit(world, alone_in) == ErrorCode::none);
  CHECK(first.beat_and_count() == 2);
  CHECK(second.beat_and_count() == 2);
  CHECK(describe_consumers(*first.client).group_state == "Stable");
  const auto one_of = [](const WireConsumer& consumer) {
    return consumer.request.topic_partitions->at(0).partitions.at(0);
  };
  CHECK(first.commit(world, alone_in, 9, one_of(first)) == ErrorCode::none);
  CHECK(first.commit(world, alone_in, 9, one_of(second)) == ErrorCode::stale_member_epoch);
  CHECK(first.commit(world, first.request.member_epoch, 8) == ErrorCode::unsupported_version);
  CHECK(commit(world, *first.client, "g", 1) == ErrorCode::unknown_member_id);
  ++first.request.member_epoch;
  CHECK(first.beat() == ErrorCode::fenced_member_epoch);
}

TEST_CASE("a consumer is out when it is silent for its session, or keeps what it is to give up") {
  const bool is_silent = GENERATE(false, true);
  KafkaWorld world;
  world.create_topic("t", 2);
  WireConsumer first(loaded_client(world), "first"), second(world.client(), "second");
  REQUIRE(first.beat_and_count() == 2);
  for (int second_of = 0; second_of < (is_silent ? 44 : 19); ++second_of) {
    REQUIRE(second.beat_and_count() == 0);
    if (!is_silent) WireConsumer(first).beat();
    world.world().run_for(950);
  }
  world.world().run_for(4000);
  CHECK(second.beat_and_count() == 2);
  CHECK(first.beat() == ErrorCode::unknown_member_id);
}

TEST_CASE("what consumers are told counts as kept while it waits for the disk") {
  KafkaWorld world;
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  world.create_topic("t", 4);
  WireConsumer first(loaded_client(world), "first"), second(world.client(), "second");
  REQUIRE(first.beat_and_count() == 4);
  const std::uint64_t before = kept();
  hang_disk(world.machine(), true);
  second.client->send(second.request, 1);
  world.world().run_for(100);
  for (int i = 0; i < 200; ++i) first.client->send(first.request, 1);
  world.world().run_for(1000);
  CHECK(kept() > before + 50'000);
  hang_disk(world.machine(), false);
  world.world().run_for(2000);
  CHECK(kept() < before + 20'000);
}

TEST_CASE("a static consumer finds its partitions again, and its instance is nobody else's meanwhile") {
  KafkaWorld world;
  world.create_topic("t", 2);
  WireConsumer before(loaded_client(world), "before"), after(world.client(), "after");
  before.request.instance_id = after.request.instance_id = Text("pod");
  REQUIRE(before.beat_and_count() == 2);
  CHECK(after.beat() == ErrorCode::unreleased_instance_id);
  const std::int32_t epoch = std::exchange(before.request.member_epoch, -2);
  CHECK(before.beat() == ErrorCode::none);
  CHECK(after.beat_and_count() == 2);
  CHECK(after.request.member_epoch == epoch);
  before.request.member_epoch = epoch;
  CHECK(before.beat() == ErrorCode::fenced_instance_id);
}

TEST_CASE("a heartbeat that cannot be served is told why") {
  KafkaWorld world;
  auto& client = loaded_client(world);
  const auto error_of = [&](auto change) {
    WireConsumer consumer(client, "m");
    change(consumer.request);
    return consumer.beat();
  };
  CHECK(error_of([](auto& request) { request.member_id = Text(); }) == ErrorCode::invalid_request);
  CHECK(error_of([](auto& request) { request.subscribed_topic_names.reset(); }) == ErrorCode::invalid_request);
  CHECK(error_of([](auto& request) { request.member_epoch = -2; }) == ErrorCode::invalid_request);
  CHECK(error_of([](auto& request) { request.member_epoch = 3; }) == ErrorCode::unknown_member_id);
  CHECK(error_of([](auto& request) { request.server_assignor = Text("fair"); }) == ErrorCode::unsupported_assignor);
  CHECK(error_of([](auto& request) { request.subscribed_topic_regex = Text("(a"); }) ==
        ErrorCode::invalid_regular_expression);
  CHECK(describe_consumers(client).error_code == ErrorCode::group_id_not_found);
  alone(client, "g");  // whose assignment is no consumer's
  CHECK(error_of([](auto&) {}) == ErrorCode::group_id_not_found);
}

TEST_CASE("a consumer is told nothing that the disk has refused") {
  KafkaWorld world;
  world.create_topic("t", 2);
  WireConsumer consumer(loaded_client(world), "m");
  world.machine().disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  for (int tries = 0; tries < 2; ++tries) CHECK(consumer.beat() == ErrorCode::coordinator_not_available);
  world.machine().disk().heal();
  world.world().run_for(2000);
  CHECK(consumer.beat_and_count() == 2);
  world.restart();
  consumer.client = &loaded_client(world);
  CHECK(consumer.beat_and_count() == 2);
}

TEST_CASE("an empty group keeps its kind and its offsets until it is deleted, or classic members come") {
  const bool is_deleted = GENERATE(false, true);
  KafkaWorld world;
  world.create_topic("t");
  WireConsumer consumer(loaded_client(world), "m");
  REQUIRE(consumer.beat_and_count() == 1);
  REQUIRE(consumer.commit(world, consumer.request.member_epoch) == ErrorCode::none);
  const DeleteGroupsRequest remove{{Text("g")}};
  CHECK(consumer.client->call<DeleteGroupsResponse>(remove, 2).results.at(0).error_code == ErrorCode::non_empty_group);
  consumer.request.member_epoch = -1;
  REQUIRE(consumer.beat() == ErrorCode::none);
  const auto kinds = [&] {
    world.restart();
    consumer.client = &loaded_client(world);
    std::string all;
    for (const auto& group : consumer.client->call<ListGroupsResponse>(ListGroupsRequest{}, 5).groups)
      all += group.group_type.str() + " " + group.group_state.str();
    return all;
  };
  CHECK(kinds() == "consumer Empty");
  CHECK(describe_consumers(*consumer.client).group_state == "Empty");
  if (is_deleted)
    CHECK(consumer.client->call<DeleteGroupsResponse>(remove, 2).results.at(0).error_code == ErrorCode::none);
  else
    alone(*consumer.client, "g");
  CHECK(kinds() == (is_deleted ? "" : "classic Stable"));
  CHECK(fetch(*consumer.client, "g").committed_offset == (is_deleted ? -1 : 5));
}

TEST_CASE("a classic member that leaves between two changes of protocol is not back after a restart") {
  KafkaWorld world;
  world.create_topic("t", 2);
  auto& client = loaded_client(world);
  WireConsumer first(client, "first"), second(client, "second");
  REQUIRE(first.beat_and_count() == 2);
  auto join = join_request("g");
  ConsumerProtocolSubscription subscription;
  subscription.topics = {Text("t")};
  join.protocols[0].metadata = encode_subscription(subscription, 0);
  join.member_id = client.call<JoinGroupResponse>(join, 3).member_id;
  first.request.member_epoch = -1;
  REQUIRE(first.beat() == ErrorCode::none);
  SyncGroupRequest sync;
  sync.group_id = Text("g");
  sync.member_id = join.member_id;
  sync.generation_id = client.call<JoinGroupResponse>(join, 3).generation_id;
  client.call<SyncGroupResponse>(sync, 3);
  REQUIRE(describe_consumers(client).error_code == ErrorCode::group_id_not_found);
  // While an id is handed out the rebalance goes on, and no classic generation is written.
  REQUIRE(client.call<JoinGroupResponse>(join_request("g"), 4).error_code == ErrorCode::member_id_required);
  LeaveGroupRequest leave;
  leave.group_id = Text("g");
  leave.member_id = join.member_id;
  REQUIRE(client.call<LeaveGroupResponse>(leave, 1).error_code == ErrorCode::none);
  REQUIRE(second.beat_and_count() == 2);
  world.restart();
  CHECK(describe_consumers(loaded_client(world)).members.size() == 1);
}

TEST_CASE("subscriptions that are made to be awkward are no long handler", "[timed]") {
  KafkaWorld world;
  world.create_topic("t", 500);
  auto& client = loaded_client(world);
  watch_turns(world.machine());
  for (int i = 0; i < 50; ++i) {
    WireConsumer consumer(client, std::to_string(i));
    if (i < 48) consumer.request.subscribed_topic_names = {Text("absent")};
    REQUIRE(consumer.beat() == ErrorCode::none);
  }
  for (const std::string piece : {"\\pL", "[^a]", "[\\x{0}-\\x{10ffff}]", "(a{30}){30}", "\\W"}) {
    std::string pattern = "(?i)";
    while (pattern.size() < 4000) pattern += piece;
    WireConsumer consumer(client, "pattern");
    consumer.request.subscribed_topic_regex = Text(pattern);
    consumer.beat();
  }
  check_turns(world.machine());
}

TEST_CASE("a thousand consumers of twenty thousand partitions are no long handler, at a restart neither", "[timed]") {
  KafkaWorld world;
  world.create_topic("t", 20000);
  auto* client = &loaded_client(world);
  std::vector<WireConsumer> consumers;
  for (int i = 0; i < 1000; ++i) consumers.emplace_back(*client, "member-" + std::to_string(i));
  watch_turns(world.machine());
  for (std::size_t i = 0; i < consumers.size(); i += 100) {
    std::int32_t last = 0;
    for (std::size_t j = i; j < i + 100; ++j) last = client->send(consumers[j].request, 1);
    REQUIRE(client->wait(last));
  }
  for (int round = 0; round < 4; ++round)
    for (WireConsumer& consumer : consumers) REQUIRE(consumer.beat() == ErrorCode::none);
  CHECK(describe_consumers(*client).group_state == "Stable");
  check_turns(world.machine());
  world.restart();
  watch_turns(world.machine());
  consumers.back().client = &loaded_client(world);
  CHECK(consumers.back().beat_and_count() == 20);
  check_turns(world.machine());
}

}  // namespace braid::test
