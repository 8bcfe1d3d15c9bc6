// Braid, Apache-2.0.
//
// How a cluster forms, grows and shrinks, and whom it refuses.
#include "cluster/nodes/steering.hpp"
#include "persistence/catalog/disk_vfs.hpp"
#include "persistence/catalog/store.hpp"
#include "story.hpp"

namespace braid::cluster::test {
namespace {

/// A letter for each node, from node 0 on: its rack, a capital if it votes.
struct Seating {
  explicit Seating(std::string_view letters) {
    for (const char letter : letters) {
      const ReplicaId id{NodeId{static_cast<std::int32_t>(roster.rows.size())}, 1};
      roster.rows.push_back({{id, {}, {}, {.rack = std::string(1, static_cast<char>(std::tolower(letter)))}}});
      (std::isupper(letter) ? members.voters : members.learners).push_back(id);
    }
    leader = members.voters.front();
  }

  /// The letters behind each step, until there is none.
  std::string moves() {
    const auto is_alive = [&](ReplicaId id) { return !down.contains(id.node); };
    std::string all;
    while (all.size() < 200) {
      const auto steps = steps_of_catalog(roster, members, leader, drained, is_alive);
      if (steps.empty()) break;
      members = members.changed_by(steps.front().change, steps.front().replica).value();
      if (!all.empty()) all += ' ';
      for (const RosterRow& row : roster.rows) {
        const char rack = row.card.traits.rack.front();
        const ReplicaId id = row.card.replica;
        all += members.is_voter(id) ? static_cast<char>(std::toupper(rack)) : members.is_learner(id) ? rack : '-';
      }
    }
    return all;
  }

  Roster roster;
  raft::Membership members;
  ReplicaId leader;
  std::set<NodeId> down, drained;
};

}  // namespace

TEST_CASE("a vote is given in another rack before one is taken, until the racks are even", "[nodes]") {
  CHECK(Seating("AAAb").moves() == "AAAB AAaB");
  CHECK(Seating("AABc").moves() == "AABC AaBC");
  CHECK(Seating("AAAAAbbc").moves() == "AAAAABbc AAAAaBbc AAAAaBbC AAAaaBbC AAAaaBBC AAaaaBBC");
  CHECK(Seating("AAAabc").moves() == "AAAaBc AAAaBC");
  for (const char* even : {"AAAa", "AAAA", "AB", "Ab", "AABb", "ABCd", "AABBCc", "AAABC"})
    CHECK(Seating(even).moves() == "");
}

TEST_CASE("votes move between racks with regard to the leader, failures, drains, roles and removals", "[nodes]") {
  Seating it("AABc");
  const auto expect = [&](const char* moves) { CHECK(it.moves() == moves); };
  SECTION("the leader keeps its vote") {
    it.leader = it.members.voters[1];
    expect("AABC aABC");
  }
  SECTION("none begins while the learner or a voter is down") {
    it.down = {NodeId{GENERATE(1, 2, 3)}};
    expect("");
  }
  SECTION("one that has begun ends, at the cost of who is down or drained") {
    it = Seating("AAAB");
    (GENERATE(false, true) ? it.down : it.drained) = {NodeId{1}};
    expect("AaAB");
  }
  SECTION("none goes to a drained node") {
    it.drained = {NodeId{3}};
    expect("");
  }
  SECTION("nor to one without the role") {
    it.roster.rows[3].card.traits.is_meta = false;
    expect("");
  }
  SECTION("a voter that is removed is followed in its rack, by one that is not drained") {
    it = Seating("AABBCaccc");
    it.roster.rows[4].standing = Standing::removed;
    it.drained = {NodeId{6}};
    expect("AABBCacCc AABB-acCc");
  }
}

TEST_CASE("a rack is indispensable that has half of the voters, where there is another", "[nodes]") {
  const auto rack_of = [](const char* letters) {
    const Seating it(letters);
    return indispensable_rack(it.roster, it.members).value_or("none");
  };
  for (const char* letters : {"BAA", "AAAb", "BCAA", "AAABC"}) CHECK(rack_of(letters) == "a");
  for (const char* letters : {"AAA", "Ab", "ABC", "AABBC"}) CHECK(rack_of(letters) == "none");
}

TEST_CASE_METHOD(ThreeNodes, "nodes that start minutes apart say whom they wait for and form one cluster", "[nodes]") {
  std::array order{0u, 1u, 2u};
  for (int i = GENERATE(range(0, 6)); i > 0; --i) std::next_permutation(order.begin(), order.end());
  for (const auto early : {order[0], order[1]}) {
    start(machines[early]);
    run_for(120'000);
    CHECK(machines[early].status.phase == Phase::forming);
  }
  CHECK(machines[order[0]].says("waiting for " + machines[order[2]].options.address + ":"));
  CHECK(await(create_topic(machines[order[0]])) == Errc::timed_out);
  form();
}

TEST_CASE_METHOD(ThreeNodes, "nodes whose clocks differ say so until they agree", "[nodes]") {
  form();
  n3.node.jump_clock(120'000);
  require_says(n1, "the clock of node 3 is more than a minute ahead of this node's");
  require_says(n3, "the clock of node 1 is more than a minute behind this node's");
  require_whole();
  n3.node.jump_clock(-110'000);
  CHECK(run_until([&] { return !n1.says("clock") && !n2.says("clock") && !n3.says("clock"); }));
}

TEST_CASE_METHOD(ThreeNodes, "a new or emptied node whose clock is days off joins when that is set", "[nodes]") {
  const std::int64_t off_ms = GENERATE(-2, 2) * std::int64_t{86'400'000};
  const bool is_emptied = GENERATE(false, true);
  form();
  Machine& fresh = is_emptied ? n3 : add_machine();
  if (is_emptied) {
    crash(fresh);
    put_files(fresh, {});
  }
  fresh.node.jump_clock(off_ms);
  start(fresh);
  run_for(30'000);
  CHECK(fresh.status.phase == Phase::joining);
  CHECK(!n1.status.roster.is_enrolled(fresh.status.replica));
  CHECK(fresh.says(off_ms > 0 ? "more than a day behind this node's" : "more than a day ahead of this node's"));
  CHECK(await(create_topic(n1)) == Errc::none);
  fresh.node.jump_clock(-off_ms);
  CHECK(run_until([&] { return fresh.status.phase == Phase::member; }));
}

TEST_CASE_METHOD(ThreeNodes, "nodes with different seeds form nothing", "[nodes]") {
  n2.options.seeds.pop_back();
  start_all();
  run_for(10'000);
  CHECK(n1.says("n2:7000 to be given the same seeds"));
  CHECK(!leader());
}

TEST_CASE_METHOD(ThreeNodes, "two emptied nodes found no second cluster beside the third", "[nodes]") {
  form();
  crash(n3);
  for (auto* machine : {&n1, &n2}) put_files(*machine, {});
  for (auto* machine : {&n1, &n2}) start(*machine);
  run_for(30'000);
  CHECK(n1.says("waiting for n3:7000"));
  start(n3);
  run_for(30'000);
  CHECK(n1.says("waiting for a majority"));
  CHECK(!leader());
}

TEST_CASE_METHOD(ThreeNodes, "a node that ran alone grows into a cluster with all that it had", "[nodes]") {
  {
    const auto disk = n1.node.disk().attach({}, {});
    REQUIRE(disk->make_directories("/data"));
    DiskVfs vfs(*disk);
    auto store = CatalogStore::open({db_path, {}, vfs.name()});
    REQUIRE(store);
    // Large enough for a snapshot to wait for its connection.
    const auto old = CreateTopics{{{"old", TopicId{{1}}, 50'000, {}, false, {}}}};
    REQUIRE((*store)->apply(std::vector{encode(InitializeCatalog{"alone", 8}), encode(old)}));
    history.created.push_back("old");
  }
  start(n1);
  require_says(n1, "the catalog of a node that ran alone");
  crash(n1);
  n1.options.seeds.clear();
  n2.options.seeds = {n1.options.address};
  n3.options.seeds = {n2.options.address};  // not the leader
  for (auto& machine : machines) {
    start(machine);
    for (int i = 0; i < 30; ++i, run_for(50)) REQUIRE(await(create_topic(n1)) == Errc::none);
    require_whole();
    CHECK(n1.status.members.voters.size() == (&machine == &n3 ? 3 : 1));
  }
  CHECK(n1.status.term == Term{2});
  CHECK(n3.status.catalog.cluster_id == "alone");
  crash(n1);
  CHECK(await(create_topic(n3)) == Errc::none);
}

TEST_CASE_METHOD(ThreeNodes, "a change is answered when all in reach have it, and a hung disk delays only one",
                 "[nodes]") {
  const auto all = form();
  run_for(1000);
  for (int i = 0; i < 30; ++i) {
    REQUIRE(await(create_topic(*all[i % 3])) == Errc::none);
    for (const Machine* each : all) REQUIRE(each->directory->find(history.created.back()));
  }
  hang_disk(all[2]->node, true);
  const std::int64_t began_us = world.now_us();
  for (int i = 0; i < 10; ++i) REQUIRE(await(create_topic(*all[1])) == Errc::none);
  CHECK(world.now_us() - began_us < 2'000'000);
}

TEST_CASE_METHOD(ThreeNodes, "all nodes follow the catalog and three or five vote", "[nodes]") {
  form();
  for (const std::size_t voters : {3, 5, 5, 5}) {
    start(add_machine());
    require_whole();
    run_for(3000);
    CHECK(n1.status.members.voters.size() == voters);
  }
}

TEST_CASE_METHOD(ThreeNodes, "votes move into all racks, and the catalog outlives any of them", "[nodes]") {
  const std::string racks = GENERATE("aaabbcc", "aaabc");
  const bool are_named_later = GENERATE(false, true);
  while (machines.size() < racks.size()) add_machine();
  const auto rack_of = [&](const Machine& machine) { return racks.substr(machine.options.node.value - 1, 1); };
  // Of five that may vote all would.
  n3.options.traits.is_meta = racks.size() > 5;
  const auto all_vote_as = [&](std::string_view crowds) {
    std::map<char, char> votes;
    for (const ReplicaId id : n1.status.members.voters)
      ++votes.try_emplace(racks[id.node.value - 1], '0').first->second;
    std::string found;
    for (const auto& [rack, count] : votes) found += count;
    std::ranges::sort(found);
    return found == crowds;
  };
  for (auto& machine : machines)
    if (!are_named_later) machine.options.traits.rack = rack_of(machine);
  for (auto& machine : machines) {
    start(machine);
    run_for(1000);
  }
  const Term term = n1.status.term;
  for (auto& machine : machines) {
    if (!are_named_later) break;
    crash(machine);
    machine.options.traits.rack = rack_of(machine);
    start(machine);
    run_for(3000);
  }
  REQUIRE(run_until([&] { return all_vote_as(racks.size() > 5 ? "122" : "111"); }));
  if (!are_named_later) CHECK(n1.status.term == term);
  run_for(1000);
  const raft::Membership settled = n1.status.members;

  for (const std::string lost : {"a", "b", "c"}) {
    for (auto& machine : machines)
      if (rack_of(machine) == lost) crash(machine);
    run_for(3000);
    CHECK(await(create_topic(lost == "a" ? machines.back() : n1)) == Errc::none);
    start_all();
    run_for(2000);
    CHECK(n1.status.members == settled);
  }
}

TEST_CASE_METHOD(ThreeNodes, "a new node takes the place of one that is removed, dead or leading", "[nodes]") {
  const auto [old, other, third] = form();
  if (GENERATE(false, true)) crash(*old);
  Machine& fresh = add_machine();
  start(fresh);
  CHECK(await(remove_node(fresh, NodeId{9})) == Errc::invalid_setting);
  REQUIRE(await(remove_node(*other, old->options.node)) == Errc::none);
  run_for(5000);
  start(*old);
  require_says(*old, "was removed from the cluster");
  CHECK(await(create_topic(*old)) == Errc::shutting_down);
  crash(*old);
  require_whole();
  CHECK(third->status.members.is_voter(fresh.status.replica));
}

TEST_CASE_METHOD(ThreeNodes, "a removed node keeps its vote while the cluster cannot do without", "[nodes]") {
  const auto [head, leaving, dead] = form();
  crash(*dead);
  run_for(2000);
  REQUIRE(await(remove_node(*head, leaving->options.node)) == Errc::none);
  run_for(5000);
  CHECK(await(create_topic(*head)) == Errc::none);
  start(*dead);
  require_says(*leaving, "was removed from the cluster");
}

TEST_CASE_METHOD(ThreeNodes, "who does not belong is refused with a sentence and disturbs nobody", "[nodes]") {
  for (auto& machine : machines) machine.options.cluster_id = "ours";
  form();
  const ReplicaStatus before = n1.status;
  Machine& guest = add_machine();
  guest.is_stranger = true;
  const auto refused_with = [&](std::string_view words) {
    start(guest);
    require_says(guest, words);
    run_for(5000);
  };
  SECTION("a new node with another cluster id") {
    guest.options.cluster_id = "theirs";
    refused_with("belongs to cluster \"ours\", and n4:7000 to cluster \"theirs\"");
  }
  SECTION("a node of another cluster") {
    guest.options.seeds.clear();
    start(guest);
    run_for(1000);
    crash(guest);
    guest.options.seeds = n1.options.seeds;
    refused_with("two clusters that are both called \"ours\"");
    crash(guest);
    guest.options.cluster_id = "theirs";
    refused_with("/data belongs to cluster \"ours\", not to \"theirs\"");
  }
  SECTION("a copied directory") {
    put_files(guest, n2.copy_files());
    if (GENERATE(false, true)) guest.options.node = n2.options.node;
    refused_with("is the data directory of node 2 at n2:7000, or a copy of it");
  }
  SECTION("a copy of the whole machine, settings and all") {
    put_files(guest, n2.copy_files());
    guest.options.node = n2.options.node;
    guest.options.address = n2.options.address;
    refused_with("node 2 at n2:7000 is still connected");
  }
  SECTION("a new node with an id that is taken") {
    guest.options.node = n2.options.node;
    refused_with("have the same id or address");
  }
  crash(guest);
  require_whole();
  CHECK(n1.status.members == before.members);
  CHECK(n1.status.term == before.term);
}

TEST_CASE_METHOD(ThreeNodes, "a node that is closed finishes what it had taken and returns as itself", "[nodes]") {
  form();
  const auto replica = n2.status.replica;
  const auto creation = create_topic(n2);
  REQUIRE(await(close(n2)) == Errc::none);
  CHECK(*creation == Errc::none);
  CHECK(await(read(n2)) == Errc::shutting_down);
  CHECK(n2.node.disk().paths() == std::vector{db_path, log_path, votes_path});
  crash(n2);
  form();
  CHECK(n2.status.replica == replica);
}

}  // namespace braid::cluster::test
