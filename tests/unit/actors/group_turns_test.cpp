// Braid, Apache-2.0.
//
// A very large consumer group: joining, assigning, leaving and describing hold up nobody.
#include "actors/groups/coordinator_of.hpp"
#include "actors/node/node.hpp"
#include "runtime/pinned.hpp"
#include "turns.hpp"
#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {
namespace {

/// 10,000 take 5 to 7 ms on an idle machine. Processor time grows when others use the same caches, so there are fewer.
constexpr std::size_t kMembers = 6000;

/// Members without connections.
class Crowd : public Pinned<caf::event_based_actor> {
 public:
  struct Member {
    std::string id;
    std::int32_t generation = 0;
    std::string assignment;
  };
  struct State {
    std::vector<Member> members = std::vector<Member>(kMembers);
    std::size_t answers = 0, failures = 0;
  };
  Crowd(caf::actor_config& config, Loop& loop, GroupCoordinator coordinator, std::shared_ptr<State> state)
      : Pinned(config, loop), coordinator_(std::move(coordinator)), state_(std::move(state)) {}
  caf::behavior make_behavior() override {
    return {[](const GroupError&) {}};
  }
  void on_exit() override {
    coordinator_ = nullptr;  // it must not outlive its node
    Pinned::on_exit();
  }

  void join() {
    for (std::size_t i = 0; i < kMembers; ++i) {
      JoinGroup request;
      request.group = "g";
      request.member = state_->members[i].id;
      request.protocol_type = "consumer";
      request.client_id = "one of very many clients";
      request.session_timeout_ms = request.rebalance_timeout_ms = 60'000;
      request.protocols = {{"range", Bytes::copy(std::string(60, 't'))}, {"sticky", Bytes::copy("topics")}};
      ask<JoinedGroup>(std::move(request), [this, i](const JoinedGroup& joined) {
        state_->members[i].id = joined.member;
        state_->members[i].generation = joined.generation;
      });
    }
  }
  void sync() {
    for (std::size_t i = 0; i < kMembers; ++i)
      ask<SyncedGroup>(
          SyncGroup{"g", state_->members[i].id, {}, {}, {}, state_->members[i].generation, {}},
          [this, i](const SyncedGroup& synced) { state_->members[i].assignment = synced.assignment.view(); });
  }
  /// Members of KIP-848, of which nothing is noted.
  void consumers_join(std::size_t first, std::size_t count) {
    for (std::size_t i = first; i < first + count; ++i) {
      ConsumerHeartbeat request;
      request.group = "g";
      request.member = "one-of-very-many-members-" + std::to_string(i);
      request.client_id = "one of very many clients";
      request.rebalance_timeout_ms = 60'000;
      request.names = std::make_shared<const std::set<std::string>>(std::set<std::string>{"t"});
      request.owned = std::make_shared<const PartitionSet>();
      ask<ConsumerTold>(std::move(request), [](const ConsumerTold&) {});
    }
  }

 private:
  template <class Reply, class Request, class Done>
  void ask(Request request, Done then) {
    braid::ask(
        this, coordinator_, std::move(request),
        [this, then](const Reply& reply) {
          ++state_->answers;
          if (reply.error != kafka::ErrorCode::none) ++state_->failures;
          then(reply);
        },
        [this](const caf::error&) { ++state_->failures; });
  }

  GroupCoordinator coordinator_;
  std::shared_ptr<State> state_;
};

struct LargeGroup {
  LargeGroup() : leader(world.client()), crowd(std::make_shared<Crowd::State>()) {
    leader_id = alone(leader, "g");
    actor =
        spawn_on<Crowd>(world.machine().loop(0),
                        *coordinator_of(world.node().services(0), world.node().services(0).coordinators, "g"), crowd);
  }
  void in_crowd(const std::function<void(Crowd&)>& work) {
    auto* self = static_cast<Crowd*>(caf::actor_cast<caf::abstract_actor*>(actor));
    crowd->answers = crowd->failures = 0;
    world.world().on(world.machine().loop(0), [&] { self->enter([&] { work(*self); }); });
  }
  bool wait_for(std::size_t answers) {
    return world.world().run_until([&] { return crowd->answers == answers; }, 600'000);
  }
  /// All join, then get assignments.
  void rebalance() {
    in_crowd([](Crowd& all) { all.join(); });
    world.world().run_for(100);
    watch_turns(world.machine());
    const auto joined = leader.call<JoinGroupResponse>(join_request("g", leader_id), 3);
    REQUIRE(joined.members.size() == kMembers + 1);
    REQUIRE(wait_for(kMembers));
    check_turns(world.machine());
    in_crowd([](Crowd& all) { all.sync(); });
    world.world().run_for(100);
    watch_turns(world.machine());
    SyncGroupRequest sync;
    sync.group_id = Text("g");
    sync.generation_id = joined.generation_id;
    sync.member_id = joined.member_id;
    for (const auto& member : joined.members)
      sync.assignments.push_back({member.member_id, Bytes::copy("part of " + member.member_id.str())});
    REQUIRE(leader.call<SyncGroupResponse>(sync, 3).error_code == ErrorCode::none);
    REQUIRE(wait_for(kMembers));
    CHECK(crowd->failures == 0);
    for (const Crowd::Member& member : crowd->members) REQUIRE(member.assignment == "part of " + member.id);
    check_turns(world.machine());
  }

  KafkaWorld world;
  KafkaClient& leader;
  std::string leader_id;
  std::shared_ptr<Crowd::State> crowd;
  caf::actor actor;
};

}  // namespace

TEST_CASE("thousands of members join, are assigned, described, and go, without holding up anybody", "[timed]") {
  LargeGroup group;
  auto& machine = group.world.machine();
  group.rebalance();
  DescribeGroupsRequest describe;
  describe.groups.push_back(Text("g"));
  const auto described = group.leader.call<DescribeGroupsResponse>(describe, 5);
  CHECK(described.groups.at(0).members.size() == kMembers + 1);
  check_turns(machine);
  SECTION("in order") {
    LeaveGroupRequest leave;
    leave.group_id = Text("g");
    for (const auto& member : group.crowd->members) leave.members.push_back({Text(member.id), {}, {}});
    CHECK(group.leader.call<LeaveGroupResponse>(leave, 4).members.size() == kMembers);
    check_turns(machine);
  }
  SECTION("without a word") {
    group.world.world().run_for(200'000);
    CHECK(group.leader.call<DescribeGroupsResponse>(describe, 5).groups.at(0).members.empty());
    check_turns(machine);
  }
  SECTION("or stay when the broker starts again") {
    group.world.restart();
    watch_turns(machine);
    auto& client = group.world.client();
    group.world.world().run_for(1000);
    CHECK(client.call<DescribeGroupsResponse>(describe, 5).groups.at(0).members.size() == kMembers + 1);
    check_turns(machine);
  }
}

TEST_CASE("ten thousand consumers are restored without holding up anybody", "[timed]") {
  constexpr std::size_t consumers = 10'000, at_once = 500;
  LargeGroup group;
  auto& machine = group.world.machine();
  group.world.create_topic("t", 100);
  LeaveGroupRequest leave;
  leave.group_id = Text("g");
  leave.member_id = Text(group.leader_id);
  REQUIRE(group.leader.call<LeaveGroupResponse>(leave, 1).error_code == ErrorCode::none);
  for (std::size_t first = 0; first < consumers; first += at_once) {
    group.in_crowd([&](Crowd& all) { all.consumers_join(first, at_once); });
    REQUIRE(group.wait_for(at_once));
    REQUIRE(group.crowd->failures == 0);
  }
  group.world.restart();
  watch_turns(machine);
  auto& client = group.world.client();
  group.world.world().run_for(1000);
  check_turns(machine);
  const auto described = client.call<ConsumerGroupDescribeResponse>(ConsumerGroupDescribeRequest{{Text("g")}}, 1);
  CHECK(described.groups.at(0).members.size() == consumers);
}

}  // namespace braid::test
