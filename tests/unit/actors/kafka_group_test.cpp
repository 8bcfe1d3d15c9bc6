// Braid, Apache-2.0.
//
// Groups over the wire, in every version, and over a restart of the node.
#include "actors/groups/coordinator_of.hpp"
#include "actors/node/node.hpp"
#include "model/internal_topics.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {

using namespace kafka;

TEST_CASE("a group's coordinator is this node, in every version") {
  KafkaWorld world;
  auto& client = world.client();
  FindCoordinatorRequest request;
  request.key = Text("g");
  for (std::int16_t version = 0; version <= 3; ++version) {
    const auto found = client.call<FindCoordinatorResponse>(request, version);
    CHECK(found.error_code == ErrorCode::none);
    CHECK(found.node_id == world.settings().node_id);
    CHECK(found.port == world.settings().kafka.port);
  }
  request.key = Text();
  request.coordinator_keys = {Text("g"), Text("h")};
  for (std::int16_t version = 4; version <= 6; ++version) {
    const auto found = client.call<FindCoordinatorResponse>(request, version);
    REQUIRE(found.coordinators.size() == 2);
    CHECK(found.coordinators[1].key == Text("h"));
    CHECK(found.coordinators[1].host.view() == "broker");
  }
  request.key_type = 2;
  CHECK(client.call<FindCoordinatorResponse>(request, 6).coordinators.at(0).error_code == ErrorCode::invalid_request);
}

TEST_CASE("a member joins, syncs, beats and leaves in every version") {
  KafkaWorld world;
  auto& client = world.client();
  for (std::int16_t version = 0; version <= 9; ++version) {
    INFO("JoinGroup " << version);
    const std::string group = "g" + std::to_string(version);
    auto joined = client.call<JoinGroupResponse>(join_request(group), version);
    if (version >= 4) {
      CHECK(joined.error_code == ErrorCode::member_id_required);
      CHECK(joined.member_id.view().substr(0, 12) == "test-client-");
      joined = client.call<JoinGroupResponse>(join_request(group, joined.member_id.str()), version);
    }
    CHECK(joined.error_code == ErrorCode::none);
    CHECK(joined.generation_id == 1);
    CHECK(joined.leader == joined.member_id);
    CHECK(joined.protocol_name == Text("range"));
    REQUIRE(joined.members.size() == 1);
    CHECK(joined.members[0].metadata.view() == "topics");

    SyncGroupRequest sync;
    sync.group_id = Text(group);
    sync.generation_id = 1;
    sync.member_id = joined.member_id;
    sync.assignments.push_back({joined.member_id, Bytes::copy("everything")});
    if (version >= 5)
      CHECK(client.call<SyncGroupResponse>(sync, 5).error_code == ErrorCode::inconsistent_group_protocol);
    sync.protocol_type = Text("consumer");
    sync.protocol_name = Text("range");
    const auto synced = client.call<SyncGroupResponse>(sync, std::min<std::int16_t>(version, 5));
    CHECK(synced.error_code == ErrorCode::none);
    CHECK(synced.assignment.view() == "everything");
    if (version >= 5) CHECK(synced.protocol_name == Text("range"));

    HeartbeatRequest beat;
    beat.group_id = Text(group);
    beat.generation_id = 1;
    beat.member_id = joined.member_id;
    CHECK(client.call<HeartbeatResponse>(beat, std::min<std::int16_t>(version, 4)).error_code == ErrorCode::none);
    beat.generation_id = 2;
    CHECK(client.call<HeartbeatResponse>(beat, 0).error_code == ErrorCode::illegal_generation);

    LeaveGroupRequest leave;
    leave.group_id = Text(group);
    const std::int16_t leave_version = std::min<std::int16_t>(version, 5);
    if (leave_version < 3)
      leave.member_id = joined.member_id;
    else
      leave.members = {{joined.member_id, {}, {}}, {Text("stranger"), {}, {}}};
    const auto left = client.call<LeaveGroupResponse>(leave, leave_version);
    CHECK(left.error_code == ErrorCode::none);
    if (leave_version >= 3) {
      CHECK(left.members.at(0).error_code == ErrorCode::none);
      CHECK(left.members.at(1).error_code == ErrorCode::unknown_member_id);
    } else {
      CHECK(client.call<LeaveGroupResponse>(leave, leave_version).error_code == ErrorCode::unknown_member_id);
    }
  }
}

TEST_CASE("a group without a name is refused") {
  KafkaWorld world;
  auto& client = world.client();
  CHECK(client.call<JoinGroupResponse>(join_request(""), 7).error_code == ErrorCode::invalid_group_id);
  CHECK(client.call<SyncGroupResponse>(SyncGroupRequest{}, 3).error_code == ErrorCode::invalid_group_id);
  CHECK(client.call<HeartbeatResponse>(HeartbeatRequest{}, 3).error_code == ErrorCode::invalid_group_id);
  CHECK(client.call<LeaveGroupResponse>(LeaveGroupRequest{}, 3).error_code == ErrorCode::invalid_group_id);
}

TEST_CASE("two members share a group, and one that goes silent is out after its session") {
  KafkaWorld world;
  auto& one = world.client();
  auto& two = world.client();
  const std::string first = alone(one, "g");
  const auto waiting = two.send(join_request("g"), 3);
  world.world().run_for(1000);
  CHECK_FALSE(two.answered(waiting));
  HeartbeatRequest beat;
  beat.group_id = Text("g");
  beat.generation_id = 1;
  beat.member_id = Text(first);
  CHECK(one.call<HeartbeatResponse>(beat, 3).error_code == ErrorCode::rebalance_in_progress);
  const auto again = one.call<JoinGroupResponse>(join_request("g", first), 3);
  CHECK(again.generation_id == 2);
  CHECK(again.members.size() == 2);
  REQUIRE(two.wait(waiting));
  const auto second = two.read<JoinGroupResponse>(waiting, 3);
  CHECK(second.leader == Text(first));
  SyncGroupRequest sync;
  sync.group_id = Text("g");
  sync.generation_id = 2;
  sync.member_id = second.member_id;
  const auto follower = two.send(sync, 3);
  sync.member_id = Text(first);
  sync.assignments = {{Text(first), Bytes::copy("0")}, {second.member_id, Bytes::copy("1")}};
  CHECK(one.call<SyncGroupResponse>(sync, 3).assignment.view() == "0");
  REQUIRE(two.wait(follower));
  CHECK(two.read<SyncGroupResponse>(follower, 3).assignment.view() == "1");

  // The second one is silent from now on.
  beat.generation_id = 2;
  ErrorCode error = ErrorCode::none;
  for (int i = 0; i < 12 && error == ErrorCode::none; ++i) {
    world.world().run_for(1000);
    error = one.call<HeartbeatResponse>(beat, 3).error_code;
  }
  CHECK(error == ErrorCode::rebalance_in_progress);
  CHECK(one.call<JoinGroupResponse>(join_request("g", first), 3).members.size() == 1);
}

TEST_CASE("committed offsets and members survive a power failure") {
  KafkaWorld world;
  world.create_topic("t");
  std::string member;
  {
    auto& client = world.client();
    for (int i = 0; i < 20; ++i)
      CHECK(commit(world, client, "simple-" + std::to_string(i), 100 + i) == ErrorCode::none);
    member = alone(client, "g");
    CHECK(commit(world, client, "g", 42, member, 1) == ErrorCode::none);
  }
  world.restart();
  auto& client = world.client();
  for (int i = 0; i < 20; ++i) CHECK(fetch(client, "simple-" + std::to_string(i)).committed_offset == 100 + i);
  CHECK(fetch(client, "g").committed_offset == 42);
  HeartbeatRequest beat;
  beat.group_id = Text("g");
  beat.generation_id = 1;
  beat.member_id = Text(member);
  CHECK(client.call<HeartbeatResponse>(beat, 3).error_code == ErrorCode::none);
  CHECK(commit(world, client, "g", 43, member, 1) == ErrorCode::none);
  CHECK(commit(world, client, "g", 44, member, 2) == ErrorCode::illegal_generation);
  SyncGroupRequest sync;
  sync.group_id = Text("g");
  sync.generation_id = 1;
  sync.member_id = Text(member);
  CHECK(client.call<SyncGroupResponse>(sync, 3).assignment.view() == "all");
  CHECK(client.call<JoinGroupResponse>(join_request("g", member), 3).generation_id == 2);
}

TEST_CASE("a heartbeat or a sync that comes before the coordinator has read its log is no failure") {
  KafkaWorld world;
  world.create_topic("t");
  HeartbeatRequest beat;
  beat.group_id = Text("g");
  beat.generation_id = 1;
  beat.member_id = Text(alone(world.client(), "g"));
  SyncGroupRequest sync;
  sync.group_id = beat.group_id;
  sync.generation_id = 1;
  sync.member_id = beat.member_id;
  // Megabytes, which take many reads.
  world.create_topic("wide", 250);
  std::vector<std::pair<std::int32_t, std::int64_t>> all;
  for (std::int32_t i = 0; i < 250; ++i) all.emplace_back(i, 0);
  auto large = commit_request(world, "g", "wide", all, beat.member_id.str(), 1);
  for (auto& partition : large.topics[0].partitions) partition.committed_metadata = Text(std::string(4000, 'x'));
  for (int i = 0; i < 8; ++i) world.client().call<OffsetCommitResponse>(large, 7);
  OffsetFetchRequest offsets;
  offsets.group_id = Text("g");
  // It was in that moment if the coordinator is still reading when it gets the request behind it.
  bool was_early = false;
  for (int starts = 0; starts < 200 && !was_early; ++starts) {
    world.restart();
    auto& client = world.client();
    const auto first = client.send(beat, 3), second = client.send(sync, 3);
    was_early = client.call<OffsetFetchResponse>(offsets, 5).error_code == ErrorCode::coordinator_load_in_progress;
    REQUIRE(client.read<HeartbeatResponse>(first, 3).error_code == ErrorCode::none);
    const ErrorCode synced = client.read<SyncGroupResponse>(second, 3).error_code;
    REQUIRE((synced == ErrorCode::rebalance_in_progress || (!was_early && synced == ErrorCode::none)));
  }
  CHECK(was_early);
}

TEST_CASE("members that do not come back after a restart are out after their session") {
  KafkaWorld world;
  world.create_topic("t");
  const std::string gone = alone(world.client(), "g");
  world.restart();
  auto& client = world.client();
  fetch(client, "g");  // the coordinator has read its partitions
  world.world().run_for(12000);
  HeartbeatRequest beat;
  beat.group_id = Text("g");
  beat.generation_id = 1;
  beat.member_id = Text(gone);
  CHECK(client.call<HeartbeatResponse>(beat, 3).error_code == ErrorCode::unknown_member_id);
  CHECK(commit(world, client, "g", 7) == ErrorCode::none);  // nobody is in the group
  world.restart();
  CHECK(commit(world, world.client(), "g", 8, gone, 1) != ErrorCode::none);
}

TEST_CASE("the sessions of members do not run while a start keeps clients out") {
  KafkaWorld world;
  world.set_loops(1);
  world.restart();
  const std::string member = alone(world.client(), "g");
  // A coordinator that has read its groups long before the sessions of MQTT are back.
  Services& services = world.node().services(0);
  world.world().on(services.loop, [&] {
    services.shard_life.end_epoch();
    services.shard_life.begin_loading();
    ShardLife& life = services.shard_lives.of(*find_coordinator_shard(services, kOffsetsTopic, "g"));
    const Leadership leadership = *life.leadership();
    life.end_epoch();
    life.end_services();
    life.begin_loading(leadership);
  });
  world.world().run_for(20'000);
  world.world().on(services.loop, [&] { services.shard_life.begin_serving(); });
  HeartbeatRequest beat;
  beat.group_id = Text("g");
  beat.generation_id = 1;
  beat.member_id = Text(member);
  CHECK(world.client().call<HeartbeatResponse>(beat, 3).error_code == ErrorCode::none);
}

TEST_CASE("an assignment is handed out only when the generation would survive") {
  KafkaWorld world;
  for (int round = 0; round < 5; ++round) {
    const std::string group = "g" + std::to_string(round);
    auto& now = world.client();
    const auto joined = now.call<JoinGroupResponse>(join_request(group), 3);
    REQUIRE(joined.error_code == ErrorCode::none);
    SyncGroupRequest sync;
    sync.group_id = Text(group);
    sync.generation_id = joined.generation_id;
    sync.member_id = joined.member_id;
    sync.assignments.push_back({joined.member_id, Bytes::copy("kept")});
    REQUIRE(now.call<SyncGroupResponse>(sync, 3).error_code == ErrorCode::none);
    world.restart();
    auto& later = world.client();
    CHECK(fetch(later, group).committed_offset == -1);
    CHECK(later.call<SyncGroupResponse>(sync, 3).assignment.view() == "kept");
  }
}

TEST_CASE("an assignment is not handed out when the next rebalance has come before its turn to be written") {
  KafkaWorld world;
  const std::string member = alone(world.client(), "g");
  const auto rebalance = [&] { return world.client().call<JoinGroupResponse>(join_request("g", member), 3); };
  const auto assign = [&](KafkaClient& client) {
    SyncGroupRequest sync;
    sync.group_id = Text("g");
    sync.generation_id = rebalance().generation_id;
    sync.member_id = Text(member);
    sync.assignments.push_back({Text(member), Bytes::copy("all")});
    const auto id = client.send(sync, 3);
    world.world().run_for(100);
    return id;
  };
  hang_disk(world.machine(), true);
  assign(world.client());  // its write is under way
  auto& overtaken = world.client();
  const auto id = assign(overtaken);
  REQUIRE(rebalance().generation_id == 4);
  hang_disk(world.machine(), false);
  REQUIRE(overtaken.wait(id));
  CHECK(overtaken.read<SyncGroupResponse>(id, 3).error_code == ErrorCode::rebalance_in_progress);
}

TEST_CASE("an assignment that the disk has refused is handed out only when it has been written after all") {
  KafkaWorld world;
  auto& client = world.client();
  const auto joined = client.call<JoinGroupResponse>(join_request("g"), 3);
  REQUIRE(joined.error_code == ErrorCode::none);
  SyncGroupRequest sync;
  sync.group_id = Text("g");
  sync.generation_id = joined.generation_id;
  sync.member_id = joined.member_id;
  sync.assignments.push_back({joined.member_id, Bytes::copy("kept")});
  world.machine().disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  for (int tries = 0; tries < 2; ++tries)
    CHECK(client.call<SyncGroupResponse>(sync, 3).error_code == ErrorCode::coordinator_not_available);
  world.machine().disk().heal();
  world.world().run_for(2000);
  CHECK(client.call<SyncGroupResponse>(sync, 3).error_code == ErrorCode::none);
  world.restart();
  auto& later = world.client();
  CHECK(fetch(later, "g").committed_offset == -1);
  CHECK(later.call<SyncGroupResponse>(sync, 3).assignment.view() == "kept");
}

TEST_CASE("a group that has been empty for long costs no actor, and comes back when asked for") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  const std::string member = alone(client, "g");
  CHECK(commit(world, client, "g", 5, member, 1) == ErrorCode::none);
  LeaveGroupRequest leave;
  leave.group_id = Text("g");
  leave.member_id = Text(member);
  CHECK(client.call<LeaveGroupResponse>(leave, 1).error_code == ErrorCode::none);
  world.world().run_for(200000);
  HeartbeatRequest beat;
  beat.group_id = Text("g");
  beat.member_id = Text(member);
  CHECK(client.call<HeartbeatResponse>(beat, 3).error_code == ErrorCode::unknown_member_id);
  CHECK(fetch(client, "g").committed_offset == 5);
  alone(client, "g");
}

}  // namespace braid::test
