// Braid, Apache-2.0.
//
// One replica, one input at a time: the orders of events that a story hardly reaches, and peers that talk nonsense.
#include <catch2/catch.hpp>
#include <random>

#include "support/long.hpp"
#include "support/seed.hpp"
#include "unit/cluster/raft/host.hpp"

namespace braid::raft::testing {
namespace {

/// Replica a in term 3, its log founded at 1.1.
struct Stepped : Replica {
  explicit Stepped(std::string_view voters = "abc", Limits limits = {})
      : Replica(named('a'), 7, {Term{3}}, StoredLog::founded_on({at(1, 1), voters_named(voters)}), limits) {}

  Receipt hears(char from, std::uint64_t in_term, Payload payload) {
    return step({named(from), named('a'), Term{in_term}, std::move(payload)});
  }
  std::string says() { return text_of(take_output().messages); }
  void syncs_vote() { vote_synced(take_output().vote.value()); }
  void syncs_log() { log_synced(take_output().write.value().number); }
};

Payload append_after(Position previous, std::initializer_list<Position> positions) {
  Append append{previous, RaftIndex{1}};
  for (const auto position : positions) append.entries.push_back({position});
  return append;
}

/// Numbers close to those of the log, which get past the first checks, and sometimes one that is about to overflow.
Message nonsense_for(const Replica& replica, std::mt19937_64& random) {
  const auto near = [&](std::uint64_t value) {
    return random() % 50 == 0 ? ~(random() % 2) : value + 1 - random() % 4;
  };
  const Position position = at(near(replica.log().last().term.value), near(replica.log().last().index.value));
  const RaftIndex index{near(position.index.value)};
  const auto members = voters_named(std::string_view("abcdd").substr(random() % 2, random() % 5));
  const auto ballot = static_cast<Ballot>(random() % 3);
  const ReadTicket ticket{near(1), near(2)};
  Append append{position, index, {{at(near(replica.term().value), position.index.value + 1)}}};
  if (random() % 4 == 0) append.entries[0].members = std::make_shared<const Membership>(members);
  const Payload payloads[] = {VoteRequest{ballot, position},
                              VoteGranted{ballot},
                              TimeoutNow{},
                              append,
                              AppendAccepted{position.index, index},
                              AppendRejected{index, position},
                              Snapshot{position, members},
                              Heartbeat{index},
                              HeartbeatReply{},
                              ReadRequest{ticket},
                              ReadIndex{ticket, index},
                              ConfirmLeader{near(2)},
                              LeaderConfirmed{near(2)}};
  static_assert(sizeof payloads / sizeof(Payload) == std::variant_size_v<Payload>);
  const Term term = random() % 8 == 0 ? Term{near(replica.term().value)} : replica.term();
  return {named("abbcd"[random() % 5]), named('a'), term, payloads[random() % std::size(payloads)]};
}

}  // namespace

TEST_CASE("the log knows the terms of entries whose bodies it has let go", "[raft]") {
  Log log({{at(1, 1), at(3, 4), at(6, 9)}, {at(6, 20), voters_named("a")}});
  CHECK(log.position_at(RaftIndex{8}) == at(3, 8));
  CHECK(log.last_within(at(5, 15)) == at(3, 8));
  log.forget_through(RaftIndex{5});
  CHECK(log.base() == at(3, 5));
  CHECK(log.last_within(at(2, 15)) == Position{});
}

TEST_CASE("a vote goes to a later last term rather than to a longer log", "[raft]") {
  Stepped a;
  a.hears('b', 3, append_after(at(1, 1), {at(2, 2), at(2, 3)}));
  a.hears('b', 4, VoteRequest{Ballot::transfer, at(1, 9)});
  a.hears('c', 4, VoteRequest{Ballot::transfer, at(2, 2)});
  a.hears('d', 4, VoteRequest{Ballot::transfer, at(3, 2)});
  a.syncs_vote();
  CHECK(a.says() == "d: t4 transfer-vote!");
}

TEST_CASE("the sync of a term does not release the vote that came after it", "[raft]") {
  Stepped a;
  a.hears('b', 4, HeartbeatReply{});
  const Vote term_only = a.take_output().vote.value();
  a.hears('c', 4, VoteRequest{Ballot::election, at(1, 1)});
  a.vote_synced(term_only);
  CHECK(a.says() == "");
}

TEST_CASE("a pre-vote is no vote, and neither is a stranger's or a second copy", "[raft]") {
  Stepped a("abcd");
  a.hears('b', 3, TimeoutNow{});
  a.syncs_vote();
  for (const char voter : {'b', 'b', 'e'}) a.hears(voter, 4, VoteGranted{Ballot::transfer});
  a.hears('c', 4, VoteGranted{Ballot::pre_vote});
  CHECK(a.role() == Role::candidate);
}

TEST_CASE("a new replica does not answer for its former incarnation, and does not vote", "[raft]") {
  const ReplicaId reborn{NodeId{0}, 2};
  Replica replica(reborn, 1, {}, {});
  const VoteRequest request{Ballot::election, at(1, 1)};
  CHECK(replica.step({named('b'), named('a'), Term{2}, request}) == Receipt::misaddressed);
  replica.step({named('b'), reborn, Term{2}, request});
  CHECK(replica.take_output().vote == Vote{Term{2}});
  CHECK_FALSE(voters_named("abc").changed_by(MemberChange::add_learner, reborn));
}

TEST_CASE("a voter becomes a learner in one change, unless it is the last", "[raft]") {
  CHECK(voters_named("abc").changed_by(MemberChange::demote, named('c')) ==
        Membership{{named('a'), named('b')}, {named('c')}});
  CHECK_FALSE(voters_named("a").changed_by(MemberChange::demote, named('a')));
  CHECK_FALSE(voters_named("ab").changed_by(MemberChange::demote, named('c')));
  CHECK_FALSE(voters_named("abc").changed_by(MemberChange::add_learner, named('c')));
}

TEST_CASE("the sync of a truncated entry does not acknowledge the one in its place", "[raft]") {
  Stepped a;
  a.hears('b', 3, append_after(at(1, 1), {at(3, 2), at(3, 3)}));
  const WriteNumber first = a.take_output().write.value().number;
  a.hears('c', 4, append_after(at(3, 2), {at(4, 3)}));
  a.syncs_vote();
  a.log_synced(first);
  CHECK(a.says() == "c: t4 synced 2 of 3");
}

TEST_CASE("a late append or snapshot takes nothing from the log", "[raft]") {
  Stepped a;
  a.hears('b', 3, append_after(at(1, 1), {at(3, 2), at(3, 3)}));
  a.hears('b', 3, append_after(at(1, 1), {at(3, 2)}));
  a.hears('c', 4, Snapshot{at(3, 2), voters_named("abc")});
  CHECK(a.log().last() == at(3, 3));
}

TEST_CASE("a heartbeat that overtakes the appends of its leader commits nothing of another's", "[raft]") {
  Stepped a;
  a.hears('b', 3, append_after(at(1, 1), {at(3, 2)}));
  a.hears('c', 4, Heartbeat{RaftIndex{2}});
  CHECK(a.log().commit().value == 1);
}

TEST_CASE("the answer to a read of a former life serves none of this one", "[raft]") {
  Stepped a;
  const ReadTicket ticket = a.request_read();
  a.hears('b', 3, ReadIndex{{ticket.node_start - 1, ticket.number}, RaftIndex{1}});
  CHECK_FALSE(a.take_output().readable);
  a.hears('b', 3, ReadIndex{ticket, RaftIndex{1}});
  CHECK(a.take_output().readable == ticket);
}

TEST_CASE("a leader takes proposals of its term, as many as its tail holds or one", "[raft]") {
  Stepped a("a", {.tail_bytes = 200});
  const Bytes large = Bytes::copy(std::string(500, 'x'));
  a.campaign();
  a.syncs_vote();
  CHECK(a.propose(Term{3}, large).error() == Refusal::not_leader);
  CHECK(a.propose(Term{4}, large).error() == Refusal::tail_full);
  a.syncs_log();
  CHECK(a.take_output().term_began == Term{4});
  CHECK(a.propose(Term{4}, large).value() == at(4, 3));
  CHECK(a.propose(Term{4}, Bytes::literal("x")).error() == Refusal::tail_full);
}

TEST_CASE("what waits for a follower's hanging disk is bounded", "[raft]") {
  Stepped a("abc", {.window_bytes = 100, .tail_bytes = 200});
  for (std::uint64_t index = 1; index < 1000; ++index) a.hears('b', 4, append_after(at(1, index), {at(1, index + 1)}));
  CHECK(a.log().tail_bytes() < 400);
  a.syncs_vote();
  CHECK(a.take_output().messages.size() < 100);
}

TEST_CASE("what no correct peer sends is called impossible", "[raft]") {
  Stepped a;
  a.hears('b', 3, append_after(at(1, 1), {at(2, 2)}));
  for (const auto next : {at(2, 4), at(1, 3), at(4, 3)})
    CHECK(a.hears('b', 3, append_after(at(2, 2), {next})) == Receipt::impossible);
  CHECK(a.hears('b', 3, append_after(at(1, 1), {at(3, 2)})) == Receipt::impossible);
  CHECK(a.hears('c', 3, Heartbeat{}) == Receipt::impossible);
  CHECK(a.log().last() == at(2, 2));
}

TEST_CASE("a member that has contradicted the log is remembered for as long as it is one", "[raft]") {
  Stepped a;
  a.hears('b', 3, append_after(at(1, 1), {at(2, 2)}));
  a.hears('d', 3, Heartbeat{});
  CHECK(!a.contradicted_by().has_value());
  a.hears('b', 3, append_after(at(1, 1), {at(3, 2)}));
  CHECK(a.hears('c', 4, Heartbeat{}) == Receipt::taken);
  CHECK((a.contradicted_by() == named('b')));
  a.hears('c', 4, Snapshot{at(4, 9), voters_named("ac")});
  CHECK(!a.contradicted_by().has_value());
}

TEST_CASE("a leader whose log cannot have what is applied here has contradicted it", "[raft]") {
  Stepped a;
  a.hears('b', 3, append_after(at(1, 1), {at(2, 2), at(2, 3)}));
  a.syncs_log();
  a.hears('b', 3, Heartbeat{RaftIndex{3}});
  a.says();
  REQUIRE(a.log().applied().last == at(2, 3));
  for (const auto possible : {at(1, 1), at(2, 2), at(2, 3), at(2, 4), at(4, 4)})
    a.hears('c', 4, append_after(possible, {}));
  CHECK(!a.contradicted_by().has_value());
  a.hears('c', 4, append_after(GENERATE(at(4, 2), at(4, 3), at(1, 3), at(1, 4)), {}));
  CHECK((a.contradicted_by() == named('c')));
}

TEST_CASE("nothing that a peer sends reaches an assertion", "[raft][long]") {
  std::mt19937_64 random(test_seed());
  int steps_as_leader = 0;
  for (int run = how_many(500, 20'000); run > 0; --run) {
    Host host;
    host.id = named('a');
    if (run % 8 != 0) host.disk = {{Term{1}}, {{at(1, 1), voters_named("abc")}}, at(1, 1), {}};
    for (int step = 0; step < 600; ++step) {
      if (step % 200 == 0) host.restart({});
      Replica& replica = *host.replica;
      replica.step(nonsense_for(replica, random));
      if (replica.propose(replica.term(), Bytes::literal("x"))) ++steps_as_leader;
      if (random() % 2) continue;
      replica.tick(random());
      replica.request_read();
      const Output output = replica.take_output();
      host.carry_out(output);
      for (const auto& entry : output.committed) host.apply(entry);
      if (random() % 20 == 0) host.compact(random() % 3);
      while (random() % 4 && (host.sync_vote() || host.sync_write() || host.answer_load() || host.end_stream()))
        continue;
    }
  }
  CHECK(steps_as_leader > 0);
}

}  // namespace braid::raft::testing
