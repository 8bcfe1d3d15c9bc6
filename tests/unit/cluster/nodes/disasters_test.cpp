// Braid, Apache-2.0.
//
// What chance would take too long to find, made on purpose.
#include "cluster/storage/vote_file.hpp"
#include "story.hpp"

namespace braid::cluster::test {

TEST_CASE_METHOD(ThreeNodes, "an entry that the leader's disk refused and one follower has stays one entry",
                 "[nodes]") {
  const auto [head, near, far] = form();
  run_for(5000);  // the entry's is the next write, and not one of sightings
  world.cut(head->node, far->node);
  head->node.disk().fail(GENERATE(SimDisk::Operation::write, SimDisk::Operation::sync));
  CHECK(await(create_topic(*head)) == Errc::unknown_outcome);
  CHECK(head->says("storage has failed"));
  CHECK(await(create_topic(*near)) == Errc::none);
  heal();
  require_whole();
}

TEST_CASE_METHOD(ThreeNodes, "an isolated leader answers nothing, and what it took takes effect once", "[nodes]") {
  const auto [head, other, third] = form();
  isolate(*head);
  std::vector<Pending> taken;
  for (int i = 0; i < 20; ++i) taken.push_back(allocate_producer_id(*head));
  run_for(50);
  head->node.pause(true);  // so that it still believes in its term when it is asked to read
  REQUIRE(await(create_topic(*other)) == Errc::none);
  taken.push_back(read(*head));
  head->node.pause(false);
  run_for(1000);
  for (const auto& answer : taken) CHECK(!answer->has_value());
  heal();
  for (const auto& answer : taken) CHECK(await(answer) == Errc::none);
  require_whole();
  CHECK(third->status.catalog.next_producer_id == 20);
}

TEST_CASE_METHOD(ThreeNodes, "a command that two leaders have appended takes effect once", "[nodes]") {
  const auto [head, asker, third] = form();
  for (auto* follower : {asker, third}) hang_disk(follower->node, true);
  const auto answer = allocate_producer_id(*asker);
  run_for(100);
  crash(*head);
  heal();
  CHECK(await(answer) == Errc::none);
  form();
  CHECK(third->status.catalog.next_producer_id == 1);
}

TEST_CASE_METHOD(ThreeNodes, "the power of all nodes fails within 85 elections", "[nodes]") {
  form();
  const auto members = n1.status.members;
  int torn = 0;
  for (int election = 0; election < 85 || (torn == 0 && election < 1000); ++election) {
    for (auto& machine : machines) {
      crash(machine);
      const auto votes = Bytes::copy(machine.node.disk().content(votes_path));
      torn += !unseal(votes) || !unseal(votes.slice(VoteFile::copy_bytes));
    }
    start_all();
    run_for(300);
    for (auto& machine : machines) machine.writes_left = 1 + world.random() % 5;
    REQUIRE(run_until([&] { return !n1.node.running() || !n2.node.running() || !n3.node.running(); }));
  }
  CHECK(torn > 0);
  heal();
  form();
  CHECK(n1.status.members == members);
}

TEST_CASE_METHOD(ThreeNodes, "with one node down and one that has forgotten, the cluster rather stands still",
                 "[nodes]") {
  const auto [head, forgetful, behind] = form();
  const auto former = forgetful->status.replica;
  Files files = forgetful->copy_files();  // while it runs: the count of starts alone would not show it
  for (int i = 0; i < 6; ++i, run_for(10'000)) create_topic(*head);
  crash(*behind);
  const Files before_last = forgetful->copy_files();
  REQUIRE(await(create_topic(*head)) == Errc::none);
  crash(*head);

  std::string words = "have lost what this node had acknowledged";
  SECTION("empty") {
    files.clear();
    words = "to accept this node as a new replica";
  }
  SECTION("a minute old") {
    words = "it was restored from an old copy";
  }
  SECTION("a bit flipped in the log's base, or in length or body of its last record") {
    files = forgetful->copy_files();
    const std::size_t last_record = before_last.at(log_path).size();
    files[log_path].at(std::array<std::size_t, 3>{5000, last_record + 1, last_record + 90}[GENERATE(0u, 1u, 2u)]) ^= 4;
  }
  SECTION("only the log is old") {
    files = forgetful->copy_files();
    files[log_path] = before_last.at(log_path);
  }
  put_files(*forgetful, files);
  for (int starts = 0; starts < 3; ++starts) {  // alone, to count past what the others know
    if (starts > 0 && words.starts_with("it was restored")) crash(*forgetful);
    start(*forgetful);
    run_for(500);
  }
  start(*behind);
  CHECK(!run_until([&] { return leader(); }, 30'000));
  require_says(*forgetful, words);
  form();
  CHECK(forgetful->status.replica != former);
}

TEST_CASE_METHOD(ThreeNodes, "a copy from the time when a node was alone does not go on alone", "[nodes]") {
  n1.options.seeds.clear();
  start(n1);
  require_whole();
  const Files files = n1.copy_files();
  form();
  put_files(n1, files);
  n1.options.seeds = n2.options.seeds;
  isolate(n1);
  start(n1);
  CHECK(await(create_topic(n1)) == Errc::timed_out);
  CHECK(n1.says("the cluster may have grown"));
  heal();
  require_whole();
}

TEST_CASE_METHOD(ThreeNodes, "the directory of a replica that was replaced does not bring it back", "[nodes]") {
  form();
  const auto former = n2.status.replica;
  const Files files = n2.copy_files();
  put_files(n2, {});
  form();
  put_files(n2, files);
  form();
  CHECK(n2.status.replica != former);
}

TEST_CASE_METHOD(ThreeNodes, "a node repairs SQLite's file and one copy of its votes, but not both copies", "[nodes]") {
  form();
  const auto replica = n2.status.replica;
  for (const std::size_t copy : {std::size_t{0}, VoteFile::copy_bytes}) {
    REQUIRE(await(close(n2)) == Errc::none);
    crash(n2);
    n2.node.disk().flip_bit(votes_path, copy + 50, 1);
    n2.node.disk().flip_bit(db_path, n2.node.disk().content(db_path).find(n1.status.catalog.cluster_id), 1);
    form();
    CHECK(n2.status.replica == replica);
  }
  crash(n2);
  for (const std::size_t copy : {std::size_t{0}, VoteFile::copy_bytes})
    n2.node.disk().flip_bit(votes_path, copy + 50, 1);
  start(n2);
  require_says(n2, "does not know how it has voted");
}

TEST_CASE_METHOD(ThreeNodes, "a learner is killed at each write of its snapshot while the leader compacts", "[nodes]") {
  for (auto& machine : machines) machine.options.compact_after_bytes = 2000;
  form();
  Machine& learner = add_machine();
  const bool is_new = GENERATE(true, false);
  if (!is_new) form();
  const auto churn = [&] {
    REQUIRE(await(create_topic(n1)) == Errc::none);
    REQUIRE(await(delete_topic(n2, history.created[history.doomed.size()])) == Errc::none);
  };
  for (std::uint64_t writes = 1; writes <= 20; ++writes) {
    crash(learner);
    if (is_new) put_files(learner, {});
    for (int i = 0; i < 10; ++i) churn();
    start(learner);
    learner.writes_left = writes;
    for (int i = 0; i < 50 && learner.node.running(); ++i, run_for(400)) churn();
    REQUIRE(!learner.node.running());
    form();
  }
  CHECK(decode_base(Bytes::copy(n1.node.disk().content(log_path)))->snapshot.last.index.value + 40 >
        n1.status.catalog.applied_index);
}

TEST_CASE_METHOD(ThreeNodes, "a leader whose disk hangs, or who is cut off one way, makes way and terms rest",
                 "[nodes]") {
  const auto [head, other, third] = form();
  hang_disk(head->node, true);
  const auto answer = create_topic(*other);
  REQUIRE(run_until([&, old = head] { return leader() && leader() != old && *answer == Errc::none; }, 2000));
  Term term = leader()->status.term;
  for (int i = 0; i < 30; ++i, run_for(1000)) CHECK(await(create_topic(*third)) == Errc::none);
  heal();
  require_whole();
  CHECK(leader()->status.term == term);

  Machine& deaf = *leader();
  for (auto& machine : machines) cut_one_way(machine.node, deaf.node);
  REQUIRE(await(create_topic(*head)) == Errc::none);
  CHECK(leader() != &deaf);
  term = leader()->status.term;
  run_for(30'000);
  heal();
  require_whole();
  CHECK(leader()->status.term == term);
}

}  // namespace braid::cluster::test
