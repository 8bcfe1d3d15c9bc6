// Braid, Apache-2.0.
//
// One test for each rule of cluster/leases/README.md, and all of them together under random faults.
#include "support/seed.hpp"
#include "unit/cluster/leases/lease_world.hpp"

namespace braid::leases {
namespace {

/// Three voters that have joined, as a node sees them.
CatalogView three_joined_voters() {
  CatalogView view{{}, {1, {NodeId{1}, NodeId{2}, NodeId{3}}}, true};
  for (const NodeId node : view.voters.nodes) view.incarnations.apply(Join{{node, 0}}, view.voters);
  return view;
}
constexpr Incarnation kFirstVoter{NodeId{1}, 1}, kSecondVoter{NodeId{2}, 1}, kThirdVoter{NodeId{3}, 1};

TEST_CASE("a lease needs a majority, and counts from the sending of its request") {
  const CatalogView view = three_joined_voters();
  LeaseHolder holder({NodeId{1}}, 0);
  const LeaseRequest request = holder.tick({view, {}}, 1000).request.value();
  holder.take_grant(NodeId{1}, request, view.voters);
  holder.take_grant(NodeId{1}, request, view.voters);
  holder.take_grant(NodeId{9}, request, view.voters);
  CHECK_FALSE(holder.may_acknowledge(1001));
  holder.take_grant(NodeId{2}, request, view.voters);
  CHECK(holder.may_acknowledge(2499));
  CHECK_FALSE(holder.may_acknowledge(2500));
}

TEST_CASE("a silent node is fenced after two seconds and no sooner, even if its port refuses") {
  LeaseWorld world(3, 3);
  GENERATE(true, false) ? world.kill(3) : void(world.node(3).is_paused = true);
  const auto changed = world.change(1);
  world.run(kSilentForMs - kRenewEveryMs);
  CHECK_FALSE((world.is_fenced(3) || *changed));
  world.run(2 * kRenewEveryMs);
  CHECK((world.is_fenced(3) && *changed));
  CHECK((world.acknowledges(1) && world.acknowledges(2) && world.life_of(1) == 1 && world.life_of(2) == 1));
}

TEST_CASE("the death of the catalog's leader is no outage, and delays its fence by no grace") {
  LeaseWorld world(3, 3);
  world.kill(1);
  CHECK(world.run_until([&] { return world.is_fenced(1) || !world.acknowledges(2); }, 2500));
  CHECK(world.acknowledges(2));
}

TEST_CASE("a voter does not renew what it has reported, not even after its own restart") {
  CatalogView view = three_joined_voters();
  LeaseGrantor before;
  std::vector<Command> reports;
  std::int64_t now_ms = 0;
  for (; reports.empty(); now_ms += 100) reports = before.tick(view, kFirstVoter, now_ms);
  const LeaseRequest request{kThirdVoter, 1, now_ms};
  CHECK_FALSE(before.grant(request, view, now_ms));

  const bool is_committed_in_time = GENERATE(true, false);
  if (is_committed_in_time) view.incarnations.apply(reports.back(), view.voters);
  LeaseGrantor after;
  CHECK(after.tick(view, std::nullopt, now_ms).empty());
  CHECK_FALSE(after.grant(request, view, now_ms));
  view.incarnations.apply(Join{kFirstVoter}, view.voters);
  (void)after.tick(view, view.incarnations.current(NodeId{1}), now_ms);
  CHECK(after.grant(request, view, now_ms) == !is_committed_in_time);
  // A report that comes after the restart does not count.
  view.incarnations.apply(reports.back(), view.voters);
  view.incarnations.apply(Report{kSecondVoter, kThirdVoter, 1}, view.voters);
  CHECK(!view.incarnations.find_unfenced(kThirdVoter) == is_committed_in_time);
}

TEST_CASE("a voter renews again only when the withdrawal of its report is committed, and that voids late reports") {
  CatalogView view = three_joined_voters();
  LeaseGrantor grantor;
  std::vector<Command> reports;
  std::int64_t now_ms = 0;
  for (; reports.empty(); now_ms += kRenewEveryMs) reports = grantor.tick(view, kFirstVoter, now_ms);
  if (GENERATE(true, false)) view.incarnations.apply(reports.back(), view.voters);
  const LeaseRequest request{kThirdVoter, 1, now_ms};
  CHECK_FALSE(grantor.grant(request, view, now_ms));
  const Command withdrawal = grantor.tick(view, kFirstVoter, now_ms).back();
  REQUIRE(std::holds_alternative<Withdraw>(withdrawal));
  CHECK_FALSE(grantor.grant(request, view, now_ms));

  view.incarnations.apply(withdrawal, view.voters);
  CHECK(grantor.grant(request, view, now_ms));
  view.incarnations.apply(reports.back(), view.voters);
  view.incarnations.apply(Report{kSecondVoter, kThirdVoter, 1, 1}, view.voters);
  CHECK(view.incarnations.find_unfenced(kThirdVoter));
  // A repeated withdrawal does not take back a later report.
  view.incarnations.apply(Withdraw{NodeId{2}, kThirdVoter, 0}, view.voters);
  view.incarnations.apply(Report{kFirstVoter, kThirdVoter, 1, 1}, view.voters);
  CHECK(view.incarnations.is_over(kThirdVoter));
}

TEST_CASE("a link that was cut for a while costs no incarnation when another voter fails later") {
  LeaseWorld world(4, 3);
  world.cut(4, 2);
  world.run(3000);
  world.heal();
  world.run(1000);
  world.kill(3);
  CHECK_FALSE(world.run_until([&] { return !world.acknowledges(4); }, 10'000));
  CHECK(world.life_of(4) == 1);
}

TEST_CASE("grants and reports do not add up across a change of the voters") {
  CatalogView view = three_joined_voters();
  LeaseGrantor grantor;
  CHECK(grantor.tick(view, kFirstVoter, 0).empty());
  view.incarnations.apply(Report{kSecondVoter, kThirdVoter, 1}, view.voters);
  view.are_voters_changing = true;
  CHECK_FALSE(grantor.grant({kSecondVoter, 1}, view, 0));
  view.are_voters_changing = false;
  view.voters.version = 2;
  CHECK_FALSE(grantor.grant({kSecondVoter, 1}, view, 0));
  CHECK(grantor.grant({kSecondVoter, 2}, view, 0));
  view.incarnations.apply(Report{kFirstVoter, kThirdVoter, 2}, view.voters);
  CHECK(view.incarnations.find_unfenced(kThirdVoter));
}

TEST_CASE("a node that can get neither a lease nor a fence gives up its incarnation") {
  LeaseWorld world(4, 3);
  world.cut(4, 2);
  world.run(3000);
  CHECK(world.acknowledges(4));
  world.kill(3);
  world.run(kSilentForMs);
  CHECK_FALSE((world.acknowledges(4) || world.is_fenced(4)));
  CHECK(world.run_until([&] { return world.is_fenced(4); }, 7000));
  world.heal();
  CHECK(world.run_until([&] { return world.acknowledges(4); }, 2000));
  CHECK(world.life_of(4) == 2);
}

TEST_CASE("a node that stops in order fences itself, so that nobody waits") {
  LeaseWorld world(3, 3);
  const auto changed = world.change(1);
  world.stop(3);
  CHECK(world.run_until([&] { return *changed && world.is_fenced(3); }, 200));
}

TEST_CASE("a fenced node closes its connections before it rejoins, and backs off if that repeats") {
  LeaseWorld world(3, 3);
  std::vector<std::int64_t> waits_ms;
  for (int round = 1; round <= 3; ++round) {
    world.node(3).is_paused = true;
    world.run(3000);
    world.node(3).is_paused = false;
    CHECK_FALSE(world.acknowledges(3));
    const std::int64_t resumed_ms = world.now_ms;
    REQUIRE(world.run_until([&] { return !world.is_fenced(3); }, 10'000));
    waits_ms.push_back((world.now_ms - resumed_ms) / 1000 * 1000);
    CHECK(world.node(3).closings == round);
    CHECK(world.run_until([&] { return world.acknowledges(3); }, 500));
  }
  CHECK(waits_ms == std::vector<std::int64_t>{1000, 2000, 4000});
}

TEST_CASE("one cut link between two of three nodes hangs no change, and fences one of its ends until it is healed") {
  const int from = GENERATE(1, 2, 3), to = (from + GENERATE(0, 1)) % 3 + 1;
  const bool is_cut_both_ways = GENERATE(false, true);
  CAPTURE(from, to, is_cut_both_ways);
  LeaseWorld world(3, 3);
  world.cut(from, to);
  if (is_cut_both_ways) world.cut(to, from);
  const std::array changed{world.change(1), world.change(2), world.change(3)};
  world.run(6000);
  CHECK(world.is_fenced(from) != world.is_fenced(to));
  world.run(60'000);
  for (const int id : {1, 2, 3}) {
    CHECK(world.life_of(id) == 1);
    CHECK(world.acknowledges(id) == !world.is_fenced(id));
    CHECK((world.is_fenced(id) || *changed.at(static_cast<std::size_t>(id - 1))));
  }
  CHECK_FALSE(world.is_fenced(world.leader->value));
  world.heal();
  CHECK(world.run_until([&] { return world.acknowledges(from) && world.acknowledges(to); }, 2000));
}

TEST_CASE("The first node to miss a silent leader of shard 0 is condemned only if the voters do not fence that one") {
  const CatalogView view = three_joined_voters();
  const Incarnation needed = view.incarnations.current(NodeId{2}), other = view.incarnations.current(NodeId{3});
  FenceJudge judge(NodeId{1});
  REQUIRE_FALSE(judge.tick(view, 0, needed.node));
  judge.hear({other, needed, true, kSilentForMs + 500}, 10'000);
  CHECK_FALSE(judge.tick(view, 10'000, needed.node));
  judge.hear({other, needed, true, kSilentForMs + 1000}, 10'500);
  const auto condemned = judge.tick(view, 10'500, needed.node);
  REQUIRE(condemned);
  CHECK(condemned->incarnation == other);
}

TEST_CASE("a slow node gets ten seconds, and slow nodes are fenced one at a time") {
  LeaseWorld world(5, 5);
  world.node(4).is_slow = world.node(5).is_slow = true;
  const auto changed = world.change(2);
  world.run(kSlowForMs + kSilentForMs / 2);
  CHECK_FALSE((world.is_fenced(4) || world.is_fenced(5)));
  REQUIRE(world.run_until([&] { return world.is_fenced(4) || world.is_fenced(5); }, kSilentForMs));
  CHECK(world.acknowledges(4) != world.acknowledges(5));
  world.node(4).is_slow = world.node(5).is_slow = false;
  CHECK(world.run_until([&] { return *changed; }, kSilentForMs + 500));
}

TEST_CASE("the first voters to meet after an outage fence nobody for five seconds, and connections stay") {
  LeaseWorld world(5, 3);
  for (const int id : {1, 2, 3, 4, 5}) world.isolate(id);
  world.run(4000);
  CHECK_FALSE((world.acknowledges(1) || world.acknowledges(4)));
  world.heal();
  for (const int id : {3, 4, 5}) world.isolate(id);
  world.run(4500);
  CHECK(world.acknowledges(1));
  world.heal();
  world.isolate(5);
  world.run(1500);
  for (const int id : {1, 2, 3, 4})
    CHECK((world.acknowledges(id) && world.life_of(id) == 1 && world.node(id).closings == 0));
  CHECK(world.is_fenced(5));
}

TEST_CASE("a node without a majority closes its connections after ten seconds, unless that is turned off") {
  LeaseWorld world(3, 3);
  const bool is_off = GENERATE(false, true);
  if (is_off) {
    world.close_after_ms.reset();
    world.start(3);
    world.run(1000);
  }
  world.isolate(3);
  world.run(10'000);
  CHECK(world.node(3).closings == 0);
  world.run(2000);
  CHECK(world.node(3).closings == !is_off);
}

TEST_CASE("one confirmation from each unfenced node passes any number of changes") {
  CatalogView view = three_joined_voters();
  Barrier barrier;
  int passed = 0;
  for (std::uint64_t version = 1; version <= 100'000; ++version) barrier.wait(version, [&] { ++passed; });
  const auto confirm = [&](Incarnation from, std::uint64_t version) {
    barrier.confirm(from, version);
    barrier.tick(view.incarnations, 0);
    return passed;
  };
  CHECK(confirm(kFirstVoter, 100'000) == 0);
  CHECK(confirm(kSecondVoter, 100'000) == 0);
  CHECK(confirm({NodeId{3}, 7}, 100'000) == 0);
  CHECK(confirm(kThirdVoter, 60'000) == 60'000);
  // The node's next incarnation has to confirm again.
  view.incarnations.apply(Join{kThirdVoter}, view.voters);
  CHECK(confirm(kThirdVoter, 100'000) == 60'000);
  CHECK(confirm({NodeId{3}, 2}, 100'000) == 100'000);
}

TEST_CASE("a barrier that the leader has passed complains about nobody") {
  const CatalogView view = three_joined_voters();
  Barrier barrier;
  barrier.wait(5, [] {});
  barrier.tick(view.incarnations, 0);
  CHECK(barrier.complaints(kFirstVoter, {}, kSlowForMs).size() == 2);
  barrier.pass(5);
  CHECK(barrier.complaints(kFirstVoter, {}, kSlowForMs).empty());
}

void harm_leases_at_random(LeaseWorld& world, std::mt19937_64& random) {
  const auto any = [&] { return static_cast<int>(random() % 5) + 1; };
  const int id = any();
  LeaseWorld::Node& node = world.node(id);
  const std::vector<std::function<void()>> harms{[&] { world.kill(id); },
                                                 [&] { world.start(id); },
                                                 [&] { world.start(id); },
                                                 [&] { node.process && !node.is_paused ? world.stop(id) : void(); },
                                                 [&] { node.is_paused = !node.is_paused; },
                                                 [&] { world.cut(id, id % 5 + 1); },
                                                 [&] { world.isolate(id); },
                                                 [&] { world.heal(); },
                                                 [&] { world.toggle_voter(id); },
                                                 [&] { world.longest_delay_ms = random() % 2 == 0 ? 25 : 3000; },
                                                 [&] { node.process ? void(world.change(id)) : void(); }};
  harms[random() % harms.size()]();
}

TEST_CASE("no fenced node acknowledges under random faults, and all get their leases back afterwards") {
  std::mt19937_64 random(test_seed());
  for (int run = 0; run < 20; ++run) {
    LeaseWorld world(5, 3, random());
    for (int harm = 0; harm < 40; ++harm) {
      harm_leases_at_random(world, random);
      world.run(static_cast<std::int64_t>(random() % 3000));
    }
    world.heal();
    world.longest_delay_ms = 25;
    for (const int id : {1, 2, 3, 4, 5})
      world.node(id).process ? void(world.node(id).is_paused = false) : world.start(id);
    const auto all_acknowledge = [&] {
      return std::ranges::all_of(std::array{1, 2, 3, 4, 5}, [&](int id) { return world.acknowledges(id); });
    };
    REQUIRE(world.run_until(all_acknowledge, 90'000));
  }
}

}  // namespace
}  // namespace braid::leases
