// Braid, Apache-2.0.
//
// Share groups through a whole node: what no client library sends, what takes time, and what is large.
#include "actors/node/node.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/heap.hpp"
#include "unit/actors/kafka_log.hpp"
#include "unit/actors/shares/member.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

namespace {

struct ShareWorld : KafkaWorld {
  explicit ShareWorld(std::int32_t count = 1, const std::map<std::string, std::string>& config = {}) {
    create_topic("t", count, config);
    admin = &client();
    ShareMember::make_group(*this, *admin);
  }
  void add(std::int32_t partition, std::size_t records) {
    const auto request = produce_to("t", partition, make_batch(std::vector<std::string>(records, "v")));
    REQUIRE(produce_one(*admin, request).error_code == ErrorCode::none);
  }
  KafkaClient* admin;
};

}  // namespace

TEST_CASE("what a share fetch has gathered counts, and without room for more it leaves the rest to the next one") {
  constexpr std::int32_t partitions = 8;
  ShareWorld world(partitions);
  ShareMember member(world, "m");
  member.fetch();  // the group learns where it begins
  world.world().run_for(2000);
  for (std::int32_t p = 0; p < partitions; ++p) {
    const auto request = produce_to("t", p, make_batch({std::string(100'000, 'x')}));
    REQUIRE(produce_one(*world.admin, request).error_code == ErrorCode::none);
  }
  world.world().run_for(2000);
  MemoryBudget& budget = world.node().services(0).budget;
  BudgetShare others(budget);
  others.set(budget.limit_bytes() / 4 - 250'000);
  member.fetch();
  CHECK(member.held.size() == 3);
  others.set(0);
  member.fetch();
  CHECK(member.held.size() == 5);
  others.set(budget.limit_bytes() / 4 - 50'000);
  CHECK(world.world().run_until([&] { return budget.has_room_for(0); }, 10'000));  // none of it is counted still
}

TEST_CASE("a member of a share group that a failover has lost is told to join again") {
  ShareWorld world;
  const auto beat = [&](std::int32_t epoch) {
    const ShareGroupHeartbeatRequest request{Text("lost"), Text("m"), epoch, {}, {{Text("t")}}};
    return world.admin->call<ShareGroupHeartbeatResponse>(request, 1).error_code;
  };
  CHECK(beat(1) == ErrorCode::unknown_member_id);
  CHECK(beat(0) == ErrorCode::none);
}

TEST_CASE("a share session has its epochs, and verdicts are taken all or none") {
  ShareWorld world;
  world.add(0, 10);
  ShareMember member(world, "m");
  const auto acknowledge = [&](std::int32_t epoch, std::vector<ShareAcknowledgeRequest::AcknowledgementBatch> verdicts,
                               bool renews = false) {
    const ShareAcknowledgeRequest request{
        Text("g"), Text("m"), epoch, renews, {{world.topic_id("t"), {{0, std::move(verdicts)}}}}};
    const auto response = member.client->call<ShareAcknowledgeResponse>(request, 2);
    return response.error_code != ErrorCode::none ? response.error_code
                                                  : response.responses.at(0).partitions.at(0).error_code;
  };
  CHECK(acknowledge(1, {}) == ErrorCode::share_session_not_found);
  member.fetch(5);
  CHECK(member.held.size() == 5);
  CHECK(acknowledge(0, {}) == ErrorCode::invalid_share_session_epoch);
  CHECK(acknowledge(2, {}) == ErrorCode::invalid_share_session_epoch);
  std::int32_t epoch = 0;
  CHECK(acknowledge(++epoch, {{0, 1, {1}}, {1, 2, {1}}}) == ErrorCode::invalid_request);
  CHECK(acknowledge(++epoch, {{0, 2, {1, 1}}}) == ErrorCode::invalid_request);
  CHECK(acknowledge(++epoch, {{0, 0, {}}}) == ErrorCode::invalid_request);
  CHECK(acknowledge(++epoch, {{0, 0, {4}}}) == ErrorCode::invalid_request);
  CHECK(acknowledge(++epoch, {{0, 0, {5}}}, true) == ErrorCode::invalid_request);
  CHECK(acknowledge(++epoch, {{INT64_MIN, INT64_MAX, {1}}}) == ErrorCode::invalid_request);
  CHECK(acknowledge(++epoch, {{0, INT64_MAX - 1, {1}}}) == ErrorCode::invalid_request);
  CHECK(acknowledge(++epoch, {{0, 1, {1}}, {7, 7, {1}}}) == ErrorCode::invalid_record_state);
  CHECK(acknowledge(++epoch, {{0, 2, {1, 4, 3}}}, true) == ErrorCode::none);
  CHECK(acknowledge(-1, {{4, 4, {1}}}) == ErrorCode::none);
  CHECK(acknowledge(++epoch, {}) == ErrorCode::share_session_not_found);

  ShareMember next(world, "next");
  next.fetch(3);
  std::vector<std::pair<std::int64_t, int>> got;
  for (const auto& each : next.held) got.emplace_back(each.offset, each.delivery);
  CHECK(got == std::vector<std::pair<std::int64_t, int>>{{1, 2}, {3, 2}, {5, 1}});
}

TEST_CASE("share fetches that wait get records in turn, at once, and no partition starves") {
  ShareWorld world(3);
  ShareMember one(world, "one"), other(world, "other");
  const auto first = one.client->send(one.fetch_request(1, 20000, ShareMember::accept), 2);
  const auto second = other.client->send(other.fetch_request(1, 20000, ShareMember::accept), 2);
  world.world().run_for(1000);
  CHECK(!(one.client->answered(first) || other.client->answered(second)));
  world.add(1, 2);
  REQUIRE((one.client->wait(first, 50) && other.client->wait(second, 50)));
  one.take(one.client->read<ShareFetchResponse>(first, 2));
  for (std::int32_t p = 0; p < 3; ++p) world.add(p, 100);
  std::set<std::int32_t> served;
  for (int i = 0; i < 3; ++i) one.fetch(10), served.insert(one.held.at(0).partition);
  CHECK(served.size() == 3);
}

TEST_CASE("a share group takes what is written in the place of records that the power took") {
  ShareWorld world(1, {{"durability", "memory"}});
  world.add(0, 10);
  ShareMember before(world, "m");
  before.fetch();
  before.fetch(1, 0);
  world.restart();
  world.world().run_for(500);
  world.admin = &world.client();
  world.add(0, 20);
  ShareMember after(world, "m");
  after.fetch();
  CHECK(after.held.size() == 20);
}

TEST_CASE("a share group that begins at the end of a topic misses nothing of a partition that is added later") {
  ShareWorld world(2);
  IncrementalAlterConfigsRequest latest;
  latest.resources.push_back({32, Text("g"), {{Text("share.auto.offset.reset"), 0, Text("latest")}}});
  REQUIRE(world.admin->call<IncrementalAlterConfigsResponse>(latest, 1).responses.at(0).error_code == ErrorCode::none);
  for (const std::int32_t p : {0, 1}) world.add(p, 10);
  const auto read_first = [&] {
    ShareMember member(world, "m");
    ShareFetchRequest request = member.fetch_request(500, 500, ShareMember::accept);
    request.topics[0].partitions.resize(1);
    member.take(member.client->call<ShareFetchResponse>(request, 2));
    CHECK(member.held.empty());
  };
  const auto restart = [&] {
    world.restart();
    world.world().run_for(500);
    world.admin = &world.client();
  };
  const auto move_first = [&] {
    const ShareGroupHeartbeatRequest leave{Text("g"), Text("founder"), -1, {}, {}};
    world.admin->call<ShareGroupHeartbeatResponse>(leave, 1);
    AlterShareGroupOffsetsRequest alter;
    alter.group_id = Text("g");
    alter.topics.resize(1);
    alter.topics[0].topic_name = Text("t");
    alter.topics[0].partitions.push_back({0, 10});
    REQUIRE(world.admin->call<AlterShareGroupOffsetsResponse>(alter, 0).error_code == ErrorCode::none);
  };
  const auto grow = [&] {
    CreatePartitionsRequest request;
    request.topics.resize(1);
    request.topics[0].name = Text("t");
    request.topics[0].count = 3;
    request.topics[0].assignments.reset();
    request.timeout_ms = 10000;
    REQUIRE(world.admin->call<CreatePartitionsResponse>(request, 3).results.at(0).error_code == ErrorCode::none);
    world.add(2, 5);
  };
  SECTION("while it reads") {
    read_first();
    grow();
  }
  SECTION("after a restart") {
    read_first();
    world.world().run_for(1000);
    restart();
    grow();
  }
  SECTION("when it was only moved") {
    move_first();
    grow();
  }
  SECTION("when it is moved afterwards") {
    read_first();
    grow();
    move_first();
  }
  // The second partition was there when it began, though it has never read it.
  ShareMember member(world, "m");
  member.fetch();
  CHECK(member.held.size() == 5);
  for (const auto& each : member.held) CHECK(each.partition == 2);
  member.fetch();
  CHECK(member.held.empty());
}

TEST_CASE("a share group's own window, times and ban on renewals are in force") {
  ShareWorld world;
  world.add(0, 300);
  IncrementalAlterConfigsRequest own;
  own.resources.push_back({32,
                           Text("g"),
                           {{Text("share.partition.max.record.locks"), 0, Text("100")},
                            {Text("share.renew.acknowledge.enable"), 0, Text("false")},
                            {Text("share.heartbeat.interval.ms"), 0, Text("7000")},
                            {Text("share.session.timeout.ms"), 0, Text("60000")}}});
  REQUIRE(world.admin->call<IncrementalAlterConfigsResponse>(own, 1).responses.at(0).error_code == ErrorCode::none);
  ShareMember member(world, "m");
  member.fetch();
  CHECK(member.held.size() == 100);
  const ShareAcknowledgeRequest renew{Text("g"), Text("m"), 1, true, {{world.topic_id("t"), {{0, {{0, 0, {4}}}}}}}};
  CHECK(member.client->call<ShareAcknowledgeResponse>(renew, 2).responses.at(0).partitions.at(0).error_code ==
        ErrorCode::invalid_record_state);

  const ShareGroupHeartbeatRequest join{Text("g"), Text("m"), 0, {}, {{Text("t")}}};
  CHECK(member.client->call<ShareGroupHeartbeatResponse>(join, 1).heartbeat_interval_ms == 7000);
  const auto members_after = [&](std::int64_t ms) {
    world.world().run_for(ms);
    return world.admin->call<ShareGroupDescribeResponse>(ShareGroupDescribeRequest{{Text("g")}}, 1)
        .groups.at(0)
        .members.size();
  };
  CHECK(members_after(55000) == 1);  // the founder has had the broker's 45 s
  CHECK(members_after(10000) == 0);
}

TEST_CASE("a verdict that the disk refuses is not confirmed") {
  ShareWorld world;
  world.add(0, 1);
  ShareMember member(world, "m");
  member.fetch();
  world.machine().disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  CHECK(member.fetch().responses.at(0).partitions.at(0).acknowledge_error_code == ErrorCode::kafka_storage_error);
}

TEST_CASE("a share group that is made by moving it stays one, though the disk refused the first try") {
  ShareWorld world;
  world.add(0, 10);
  AlterShareGroupOffsetsRequest alter;
  alter.group_id = Text("new");
  alter.topics.resize(1);
  alter.topics[0].topic_name = Text("t");
  alter.topics[0].partitions.push_back({0, 3});
  world.machine().disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  CHECK(world.admin->call<AlterShareGroupOffsetsResponse>(alter, 0).error_code == ErrorCode::coordinator_not_available);
  world.machine().disk().heal();
  world.world().run_for(2000);
  REQUIRE(world.admin->call<AlterShareGroupOffsetsResponse>(alter, 0).error_code == ErrorCode::none);
  world.restart();
  world.world().run_for(500);
  const DescribeShareGroupOffsetsRequest all{{{Text("new"), std::nullopt}}};
  const auto described = world.client().call<DescribeShareGroupOffsetsResponse>(all, 1);
  REQUIRE(described.groups.at(0).topics.size() == 1);
  CHECK(described.groups[0].topics[0].partitions.at(0).start_offset == 3);
}

TEST_CASE("a share session outlives its topic, and goes on with one of the same name") {
  ShareWorld world;
  world.add(0, 1);
  ShareMember member(world, "m");
  member.fetch();
  member.fetch(1, 0);
  const auto waiting = member.client->send(member.fetch_request(1, 20000, ShareMember::accept), 2);
  DeleteTopicsRequest remove;
  remove.topic_names = {Text("t")};
  world.admin->call<DeleteTopicsResponse>(remove, 5);
  REQUIRE(member.client->wait(waiting, 100));
  CHECK(member.client->read<ShareFetchResponse>(waiting, 2).responses.at(0).partitions.at(0).error_code !=
        ErrorCode::none);
  world.create_topic("t");
  world.add(0, 1);
  member.epoch = 0;
  member.fetch();
  CHECK(member.held.size() == 1);
}

TEST_CASE("a share fetch that waits counts with the partitions that it names, and does not keep its request") {
  ShareWorld world;
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  ShareMember member(world, "m");
  ShareFetchRequest request = member.fetch_request(500, 100, ShareMember::accept);
  for (std::int32_t p = 1; p < 5000; ++p) request.topics[0].partitions.push_back({p, {}});
  REQUIRE(member.client->call<ShareFetchResponse>(request, 2).error_code == ErrorCode::none);
  request.share_session_epoch = 1;
  request.max_wait_ms = 3600'000;
  request.forgotten_topics_data.resize(200'000);
  const std::uint64_t before = kept(), heap_before = heap_bytes_in_use();
  const std::int32_t id = member.client->send(request, 2);
  world.world().run_for(5000);  // while it is received it counts anyway
  CHECK(kept() > before + 500'000);
  CHECK(heap_bytes_in_use() < heap_before + 6'000'000);
  CHECK_FALSE(member.client->answered(id));
  world.add(0, 1);
  REQUIRE(member.client->wait(id));
  CHECK(world.world().run_until([&] { return kept() < before + 100'000; }, 20'000));
}

TEST_CASE("what stands behind a share fetch goes with its connection, though the group still owes the answer") {
  ShareWorld world;
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  ShareMember member(world, "m");
  member.fetch();
  const std::uint64_t before = kept();
  KafkaClient& other = world.client();  // the session ends only with the connection that has opened it
  other.send(member.fetch_request(500, 3600'000, ShareMember::accept), 2);
  for (int i = 0; i < 1000; ++i) other.send(ApiVersionsRequest{}, 0);
  REQUIRE(world.world().run_until([&] { return kept() > before + 500'000; }, 20'000));
  other.close();
  CHECK(world.world().run_until([&] { return kept() < before + 100'000; }, 20'000));
}

TEST_CASE("answers behind a share fetch count no more when a mistake in the same read has ended their connection") {
  ShareWorld world;
  const auto used = [&] { return world.node().services(0).budget.used_bytes(); };
  std::vector<ShareMember> members;
  for (int i = 0; i < 20; ++i) members.emplace_back(world, std::to_string(i)).fetch();
  std::string frames;
  for (int i = 0; i < 500; ++i) frames.append("\0\0\0\x0a\0\x12\0\0\0\0\0\1\xff\xff", 14);  // ApiVersions
  frames.append(16, '\0');
  const std::uint64_t before = used();
  for (ShareMember& member : members) {
    KafkaClient& other = world.client();
    other.send(member.fetch_request(500, 3600'000, ShareMember::accept), 2);
    other.write(frames);
    REQUIRE(other.wait_closed());
  }
  CHECK(world.world().run_until([&] { return used() < before + 100'000; }, 20'000));
}

TEST_CASE("records count while their share fetch waits for its verdicts to be durable") {
  ShareWorld world(1, {{"durability", "memory"}});
  const MemoryBudget& budget = world.node().services(0).budget;
  world.add(0, 1);
  ShareMember member(world, "m");
  member.fetch();
  const auto large = produce_to("t", 0, make_batch(std::vector<std::string>(1, std::string(900'000, 'v'))));
  REQUIRE(produce_one(*world.admin, large).error_code == ErrorCode::none);
  world.world().run_for(5000);
  const std::uint64_t before = budget.used_bytes();
  hang_disk(world.machine(), true);
  const std::int32_t id = member.client->send(member.fetch_request(500, 500, ShareMember::accept), 2);
  CHECK(world.world().run_until([&] { return budget.used_bytes() > before + 500'000; }, 5000));
  CHECK_FALSE(member.client->answered(id));
  hang_disk(world.machine(), false);
  REQUIRE(member.client->wait(id));
  CHECK(world.world().run_until([&] { return budget.used_bytes() < before + 500'000; }, 20'000));
}

TEST_CASE("while too much is on its way, a share fetch gathers no records that would wait for the disk") {
  ShareWorld world;
  MemoryBudget& budget = world.node().services(0).budget;
  world.add(0, 1);
  ShareMember member(world, "m");
  member.fetch();
  world.add(0, 1);
  BudgetShare others(budget);
  others.set(budget.limit_bytes() / 3);
  CHECK(member.fetch(500, 3600'000).responses.at(0).partitions.at(0).acknowledge_error_code == ErrorCode::none);
  CHECK(member.held.empty());
  member.fetch();
  CHECK(member.held.size() == 1);
}

TEST_CASE("no handler is long for a share session of very many partitions and records", "[timed]") {
  ShareWorld world(5000);
  for (std::int32_t p = 0; p < 500; ++p) world.add(p, 100);
  ShareMember member(world, "m");
  watch_turns(world.machine());
  member.fetch();
  world.world().run_for(5000);
  member.fetch(INT32_MAX);
  CHECK(member.held.size() == 20000);
  member.fetch(INT32_MAX);
  member.client->close();
  world.world().run_for(100);
  const DescribeShareGroupOffsetsRequest all{{{Text("g"), std::nullopt}}};
  const auto described = world.admin->call<DescribeShareGroupOffsetsResponse>(all, 1);
  CHECK(described.groups.at(0).topics.at(0).partitions.size() == 5000);
  world.world().run_for(70000);
  check_turns(world.machine());
}

}  // namespace braid::test
