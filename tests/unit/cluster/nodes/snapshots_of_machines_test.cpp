// Braid, Apache-2.0.
//
// A node is put back to a moment at which it ran, and only its shards have written since.
#include "cluster/replica/catalog_replica.hpp"
#include "cluster/rpc/loop_links.hpp"
#include "story.hpp"

namespace braid::cluster::test {
namespace {

struct NodesWithShards : ThreeNodes {
  /// Each start of a machine has another loop, which uses the data links too.
  using LinksByLoop = std::map<Loop*, LoopLinks>;

  NodesWithShards() {
    for (Machine& machine : machines)
      machine.options.data_loops = {[] { return std::size_t{1}; },
                                    [all = links, &machine](std::size_t, const std::function<void(LoopLinks&)>& work) {
                                      post_to_links(*all, machine, work);
                                    }};
  }
  static void post_to_links(LinksByLoop& all, Machine& machine, const std::function<void(LoopLinks&)>& work) {
    if (!machine.node.running()) return;
    Loop& loop = machine.node.loop();
    const auto send_control = [&machine](NodeId to, const Parcel& parcel) {
      if (const auto replica = machine.actors.carrier.lock()) replica->send(to, parcel);
    };
    LoopLinks& own = all.try_emplace(&loop, loop, 0, send_control, [](NodeId, const Parcel&) {}).first->second;
    loop.post([&own, work] { work(own); });
  }
  void tell(Machine& from, Machine& to, const raft::Payload& payload) {
    const Parcel parcel{1, {{ShardId{0}, 1, 1, RaftFrame{Term{1}, payload}}}};
    post_to_links(*links, from, [node = to.options.node, parcel](LoopLinks& own) { own.send(node, parcel); });
  }
  void acknowledge_for(std::int64_t ms, Machine& follower, Machine& leading) {
    for (; ms > 0; ms -= 50, run_for(50)) tell(follower, leading, raft::AppendAccepted{});
  }
  static std::uint64_t start_in_roster(const Machine& machine) {
    const NodeCard* card = machine.status.roster.card_of(machine.options.node);
    return card ? card->mark.start : 0;
  }
  static std::uint64_t syncs_of(Machine& machine) { return machine.node.disk().count(SimDisk::Operation::sync); }

  const std::shared_ptr<LinksByLoop> links = std::make_shared<LinksByLoop>();
};

}  // namespace

TEST_CASE_METHOD(NodesWithShards, "a node that has forgotten only messages makes no majority with one that lags",
                 "[nodes]") {
  const bool has_led = GENERATE(false, true), is_witness_restarted = GENERATE(false, true);
  Machine &forgetful = n1, &gone = n2, &witness = n3;
  form();
  run_for(5000);
  const auto former = forgetful.status.replica;
  const Files files = forgetful.copy_files();
  has_led ? acknowledge_for(50, gone, forgetful) : acknowledge_for(50, forgetful, gone);
  run_for(3000);
  crash(gone);
  put_files(forgetful, files);
  if (is_witness_restarted) crash(witness);
  start(forgetful);
  start(witness);
  require_says(forgetful, "it was restored from an old copy");
  run_for(5000);
  CHECK(!run_until([&] { return leader(); }, 10'000));
  form();
  CHECK(forgetful.status.replica != former);
  CHECK(!forgetful.says("may be lost"));
}

TEST_CASE_METHOD(NodesWithShards, "a node that was away notices a copy by what a witness has told it", "[nodes]") {
  const bool is_of_later_start = GENERATE(false, true), is_restarted = GENERATE(false, true);
  Machine &forgetful = n1, &witness = n2, &away = n3;
  form();
  crash(away);
  if (is_of_later_start) crash(forgetful);
  start(forgetful);
  run_for(10'000);
  const auto former = forgetful.status.replica;
  const Files files = forgetful.copy_files();
  acknowledge_for(50, forgetful, witness);
  run_for(3000);
  put_files(forgetful, files);
  start(away);
  run_for(3000);  // its shards may need hours to catch up
  crash(witness);
  if (is_restarted) crash(away);
  start(away);
  start(forgetful);
  require_says(forgetful, "it was restored from an old copy");
  run_for(5000);
  CHECK(!run_until([&] { return leader(); }, 10'000));
  form();
  CHECK(forgetful.status.replica != former);
  CHECK(!forgetful.says("may be lost"));
}

TEST_CASE_METHOD(NodesWithShards, "the witness of a copy that has found a majority stays apart until it is emptied",
                 "[nodes]") {
  Machine &forgetful = n1, &witness = n2, &unaware = n3;
  form();
  crash(unaware);
  REQUIRE(run_until([&] { return forgetful.status.leader && forgetful.status.leader->node != unaware.options.node; }));
  run_for(5000);  // until nothing of that is left to write
  const Files files = forgetful.copy_files();
  const std::uint64_t copied_start = start_in_roster(forgetful);
  acknowledge_for(50, forgetful, witness);
  run_for(3000);
  crash(witness);
  put_files(forgetful, files);
  start(forgetful);
  start(unaware);
  REQUIRE(run_until([&] { return start_in_roster(forgetful) > copied_start; }));
  run_for(3000);                // until the other node knows that this is committed, and has written it
  if (GENERATE(false, true)) {  // it is told of the copy's start first, and must not forget the original for that
    crash(forgetful);
    start(witness);
    run_for(3000);
  }
  start_all();
  for (Machine& machine : machines) require_says(machine, "keeps its own history");
  run_for(10'000);
  CHECK(witness.status.peers.empty());
  CHECK(!witness.status.leader);
  CHECK(await(create_topic(forgetful)) == Errc::none);
  put_files(witness, {});
  form();
  CHECK(run_until([&] { return !forgetful.says("may be lost"); }));
}

TEST_CASE_METHOD(NodesWithShards, "a power cut within the writing of a mark is not taken for a copy", "[nodes]") {
  form();
  const auto members = n1.status.members;
  for (std::uint64_t writes = 1; writes <= 12; ++writes) {
    run_for(3000);
    n1.writes_left = writes;
    for (int i = 0; i < 20 && n1.node.running(); ++i) acknowledge_for(1000, n1, n2);
    REQUIRE(!n1.node.running());
    form();
  }
  CHECK(n1.status.members == members);
}

TEST_CASE_METHOD(NodesWithShards, "marks are written once a second at most, and not for heartbeats", "[nodes]") {
  form();
  run_for(5000);
  const std::uint64_t before = syncs_of(n1);
  acknowledge_for(10'000, n1, n2);
  run_for(5000);
  const std::array rested{syncs_of(n1), syncs_of(n2), syncs_of(n3)};
  CHECK(rested[0] > before);
  CHECK(rested[0] <= before + 2 * 15);
  for (int i = 0; i < 100; ++i, run_for(250)) {
    tell(n2, n1, raft::Heartbeat{});
    tell(n1, n2, raft::HeartbeatReply{});
  }
  CHECK(rested == std::array{syncs_of(n1), syncs_of(n2), syncs_of(n3)});
}

TEST_CASE_METHOD(NodesWithShards, "the catalog keeps its leader while nothing but a mark waits for slow disks",
                 "[nodes]") {
  const auto [head, other, third] = form();
  run_for(5000);  // until nothing of the forming is left to write
  const Term term = head->status.term;
  for (auto& machine : machines) hang_disk(machine.node, true);
  acknowledge_for(8000, *other, *head);
  CHECK(head->leads());
  heal();
  require_whole();
  CHECK(third->status.term == term);
}

}  // namespace braid::cluster::test
