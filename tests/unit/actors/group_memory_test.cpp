// Braid, Apache-2.0.
//
// What members make a group keep: counted, given back when they go, and taken from who keeps most when memory is short.
#include "actors/node/node.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "unit/actors/group_harness.hpp"
#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {

namespace {

constexpr std::size_t kLarge = 1 << 20;

JoinGroupRequest large_join(const std::string& group, const std::string& member = "") {
  auto request = join_request(group, member);
  request.session_timeout_ms = request.rebalance_timeout_ms = 30 * 60 * 1000;
  request.protocols[0].metadata = Bytes::copy(std::string(kLarge, 'm'));
  return request;
}

}  // namespace

TEST_CASE("a group counts what its members say of themselves and are told") {
  GroupHarness harness;
  CHECK(harness.group.bytes() == 0);
  const GroupTicket ticket = harness.join({.member = "", .protocols = {{"range", std::string(kLarge, 'm')}}});
  CHECK(harness.group.bytes() > kLarge);
  const std::string member = harness.joined(ticket).member;
  harness.sync(member, 1, {{member, std::string(kLarge, 'a')}});
  CHECK(harness.group.bytes() > 2 * kLarge);
  harness.leave(member);
  CHECK(harness.group.bytes() == 0);
}

TEST_CASE("a group counts the names that its members give themselves") {
  GroupHarness harness;
  const std::string member = harness.joined(harness.join({.member = "", .instance = std::string(30'000, 'i')})).member;
  CHECK(harness.group.bytes() > 60'000);
  harness.leave(member);
  CHECK(harness.group.bytes() == 0);
}

TEST_CASE("a join that nobody waits for any more takes its member along, unless that was in a generation") {
  GroupHarness harness;
  const auto ids = harness.stable_group(2);
  const std::string newcomer = harness.joined(harness.join({.member = "", .requires_known_member = true})).member;
  const GroupTicket fresh = harness.join({.member = newcomer});
  const GroupTicket known = harness.join({.member = ids[0], .session_timeout_ms = 10000});
  CHECK(harness.group.members() == 3);
  harness.abandon(newcomer, fresh);
  CHECK(harness.group.members() == 2);
  harness.abandon(ids[0], known);
  CHECK(harness.group.members() == 2);
  harness.join({.member = ids[1]});
  harness.pass(9000);
  CHECK(harness.group.members() == 2);
  harness.pass(2000);  // it does not wait for us, so it had to say something
  CHECK(harness.group.members() == 1);
  CHECK(harness.group.state() == GroupState::completing_rebalance);
}

TEST_CASE("a group that has to shrink puts out who keeps most") {
  GroupHarness harness;
  std::vector<GroupTicket> tickets;
  const std::string first = harness.stable_group(1)[0];
  for (const std::size_t size : {10000u, 500u, 50000u, 800u})
    tickets.push_back(harness.join({.member = "", .protocols = {{"range", std::string(size, 'm')}}}));
  harness.shrink(20000);
  CHECK(harness.joined(tickets[2]).error == ErrorCode::group_max_size_reached);
  CHECK(harness.group.members() == 4);
  harness.join({.member = first});
  CHECK(harness.joined(tickets[0]).error == ErrorCode::none);
}

TEST_CASE("members whose connection ends while they join leave nothing behind") {
  KafkaWorld world;
  auto& stays = world.client();
  const std::string member = alone(stays, "g");
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  const std::uint64_t before = kept();
  std::vector<KafkaClient*> joining;
  for (int i = 0; i < 10; ++i) {
    joining.push_back(&world.client());
    joining.back()->send(large_join("g"), 3);
  }
  world.world().run_for(1000);
  CHECK(kept() > before + 10 * kLarge);
  for (KafkaClient* client : joining) client->close();
  world.world().run_for(1000);
  CHECK(kept() < before + kLarge);
  CHECK(stays.call<JoinGroupResponse>(join_request("g", member), 3).members.size() == 1);
}

TEST_CASE("assignments of earlier generations count while their answers wait for the disk") {
  constexpr std::size_t assigned_bytes = 15'000;
  KafkaWorld world;
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  world.create_topic("t");
  fetch(world.client(), "g");  // its coordinator is ready
  const std::string member = alone(world.client(), "g");
  const std::uint64_t before = kept();
  hang_disk(world.machine(), true);
  for (int i = 0; i < 20; ++i) {
    auto& client = world.client();
    SyncGroupRequest sync;
    sync.group_id = Text("g");
    sync.generation_id = client.call<JoinGroupResponse>(join_request("g", member), 3).generation_id;
    sync.member_id = Text(member);
    sync.assignments.push_back({Text(member), Bytes::copy(std::string(assigned_bytes, 'a'))});
    client.send(sync, 3);
    world.world().run_for(100);
  }
  CHECK(kept() > before + 15 * assigned_bytes);
  hang_disk(world.machine(), false);
  world.world().run_for(1000);
  CHECK(kept() < before + 5 * assigned_bytes);
}

TEST_CASE("commits of short connections leave little more for the disk than the memory budget") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 4u << 20; });
  world.create_topic("t");
  auto& stays = world.client();
  fetch(stays, "g");  // its coordinator is ready
  REQUIRE(commit(world, stays, "g", 1) == ErrorCode::none);
  const std::vector<std::pair<std::int32_t, std::int64_t>> offsets(170, {0, 2});  // just under 4 KiB
  const OffsetCommitRequest request = commit_request(world, "g", "t", offsets);
  hang_disk(world.machine(), true);
  int refused = 0;
  for (int i = 0; i < 150; ++i) {  // the budget has room for 70
    auto& client = world.client();
    if (const auto id = client.send(request, 7); client.wait(id, 100))
      refused += client.read<OffsetCommitResponse>(id, 7).topics.at(0).partitions.at(0).error_code ==
                 ErrorCode::coordinator_load_in_progress;
    client.close();
  }
  const MemoryBudget& budget = world.node().services(0).budget;
  CHECK(budget.used_bytes() < 6u << 20);
  CHECK(refused > 0);
  hang_disk(world.machine(), false);
  REQUIRE(world.world().run_until([&] { return budget.has_room_for(budget.limit_bytes()); }, 60'000));
  CHECK(commit(world, stays, "g", 3) == ErrorCode::none);
}

TEST_CASE("when memory is short the group that keeps most is refused, and others are not") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 16 << 20; });
  world.create_topic("t");
  auto& canary = world.client();
  const std::string member = alone(canary, "small");
  std::vector<std::pair<KafkaClient*, std::int32_t>> joins;
  alone(world.client(), "large");
  for (int i = 0; i < 30; ++i) {
    auto& client = world.client();
    joins.emplace_back(&client, client.send(large_join("large"), 3));
    world.world().run_for(100);
    CHECK(world.node().services(0).budget.kept_bytes() < (12u << 20));
  }
  int refused = 0;
  for (const auto& [client, id] : joins)
    if (client->answered(id))
      refused += client->read<JoinGroupResponse>(id, 3).error_code == ErrorCode::group_max_size_reached ? 1 : 0;
  CHECK(refused >= 20);
  CHECK(commit(world, canary, "small", 1, member, 1) == ErrorCode::none);
}

TEST_CASE("while memory is short clients add next to nothing to their offsets, and commit all the same") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 16 << 20; });
  world.create_topic("t");
  auto& client = world.client();
  auto request = commit_request(world, "g", "t", {{0, 1}});
  const auto commit_with = [&](std::size_t metadata) {
    request.topics[0].partitions[0].committed_metadata = Text(std::string(metadata, 'm'));
    return client.call<OffsetCommitResponse>(request, 7).topics.at(0).partitions.at(0).error_code;
  };
  CHECK(commit_with(3000) == ErrorCode::none);
  {
    BudgetShare others(world.node().services(0).budget);
    others.set(17 << 20);
    CHECK(commit_with(3000) == ErrorCode::offset_metadata_too_large);
    CHECK(commit_with(20) == ErrorCode::none);
  }
  CHECK(commit_with(3000) == ErrorCode::none);
}

TEST_CASE("when committed offsets take too much memory no new ones are taken, and those that are there go on") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 16 << 20; });
  world.create_topic("t");
  auto& client = world.client();
  const auto commit_to = [&](int group, std::int64_t offset) {
    return commit(world, client, std::to_string(group) + std::string(30'000, 'g'), offset);
  };
  int groups = 0;
  while (commit_to(groups, 1) == ErrorCode::none) REQUIRE(++groups < 300);
  CHECK(groups > 100);
  CHECK(commit_to(groups, 1) == ErrorCode::invalid_commit_offset_size);
  CHECK(commit_to(0, 2) == ErrorCode::none);
  CHECK(world.node().services(0).budget.used_bytes() < 8 << 20);
}

TEST_CASE("the name that a client gives itself is counted as long as it is connected") {
  KafkaWorld world;
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  auto& client = world.client();
  const std::uint64_t before = kept();
  auto frame = encode_request(ApiVersionsRequest{}, 0, 1, Text(std::string(30'000, 'n')));
  REQUIRE(frame);
  client.write(std::move(*frame));
  REQUIRE(client.wait(1));
  CHECK(kept() >= before + 30'000);
  client.close();
  world.world().run_for(1000);
  CHECK(kept() == before);
}

}  // namespace braid::test
