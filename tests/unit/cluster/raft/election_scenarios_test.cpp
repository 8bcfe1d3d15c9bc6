// Braid, Apache-2.0.
//
// Stories of how leaders come and go. script.hpp has the language.
#include <catch2/catch.hpp>

#include "unit/cluster/raft/script.hpp"

using braid::raft::testing::play;

TEST_CASE("an election is a pre-vote, a vote and an empty entry", "[raft]") {
  play("abc", R"(
    a ticks 7      |
    a ticks 1      | bc: t1 pre-vote? 1.1
    b hears a      | a: t1 pre-vote!
    a hears b      | bc: t2 vote? 1.1
    b hears a      | a: t2 vote!
    a hears b      | bc: t2 append 2.2
    b hears a      | a: t2 synced 2
    a hears b      | applied 2.2, t2 began
    a ticks 1      | bc: t2 heartbeat 2
    b hears a      | a: t2 here, applied 2.2
  )");
}

TEST_CASE("a vote that is lost before its sync was never given", "[raft]") {
  play("abc", R"(
    a campaigns
    c campaigns
    b hears ac     | ac: t1 pre-vote!
    a hears b      | bc: t2 vote? 1.1
    c hears b      | ab: t2 vote? 1.1
    b stalls
    b hears a      |
    b restarts
    b hears c      |
    b syncs        | c: t2 vote!
    a hears b      |
    c hears b      | ab: t2 append 2.2
  )");
}

TEST_CASE("a synced vote binds a replica after its restart", "[raft]") {
  play("abc", R"(
    a campaigns
    c campaigns
    b hears ac
    a hears b      | bc: t2 vote? 1.1
    c hears b      | ab: t2 vote? 1.1
    b hears a      | a: t2 vote!
    b restarts
    b hears c      |
  )");
}

TEST_CASE("a replica that was cut off deposes nobody", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    c ticks 80
    c shows        | pre-candidate t2, last 2.2, commit 1, abc
    a hears c      |
    b hears c      |
    a ticks 1
    c hears a      | a: t2 here, applied 2.2
  )");
}

TEST_CASE("a leader that hears no majority steps down, and what it appended may still be committed", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a proposes x   | bc: t2 append 2.3
    a ticks 8
    b hears a
    a ticks 1      | t2 ended
    a proposes y   | refused: not leader
    b wins c       | ac: t3 append 3.4
    b settles c
    b shows        | leader t3, last 3.4, commit 4, abc
  )");
}

TEST_CASE("leadership is transferred once the successor has the whole log", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a proposes x
    a transfers d  | refused: wrong replica
    a transfers b  |
    a proposes y   | refused: handing over
    b hears a      | applied 2.2, a: t2 synced 3
    a hears b      | b: t2 timeout-now, applied 2.3
    b hears a      | ac: t3 transfer-vote? 2.3
    a hears b      | t2 ended, b: t3 transfer-vote!
    b hears a      | ac: t3 append 3.4
  )");
}

TEST_CASE("a transfer to a successor that does not answer is given up", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a transfers c  | c: t2 timeout-now
    a ticks 7
    a settles b
    a proposes x   | refused: handing over
    a ticks 1
    a proposes x   | bc: t2 append 2.3
  )");
}

TEST_CASE("a leader whose disk refuses gives up its term and keeps its entries", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a stalls
    a proposes x   | bc: t2 append 2.3
    a fails        | b: t2 timeout-now, t2 ended
    a ticks 20     |
    a shows        | follower t2, last 2.3, commit 2, abc
    b settles ac
    b shows        | leader t3, last 3.4, commit 4, abc
    a syncs
    a recovers
    a campaigns    | bc: t3 pre-vote? 3.4
  )");
}

TEST_CASE("a leader that was replaced without knowing serves no read from its own state", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    b wins c
    b proposes x
    b settles c
    a reads        | bc: t2 round 1?
    c hears a      | a: t3 here
    a hears c      | t2 ended
    b ticks 3
    b settles ac
    a ticks 1      | b: t3 read 1?
    b hears a      | ac: t3 round 1?
    c hears b      | b: t3 round 1!
    b hears c      | a: t3 read 1 at 4
    a hears b      | b: t3 round 1!, readable 1
  )");
}

TEST_CASE("a read waits for the first commit of the term and for a round that began after it", "[raft]") {
  play("abc", R"(
    a wins bc
    a reads        |
    b hears a
    a hears b      | bc: t2 round 1?, applied 2.2, t2 began
    b hears a      | a: t2 round 1!
    c hears a
    a reads        |
    a reads        |
    a hears b      | bc: t2 round 2?, readable 1
    a hears c      |
    b hears a      | a: t2 round 2!
    a hears b      | readable 3
  )");
}

TEST_CASE("a learner that has the best log and is taken for a voter leads until the voters have it", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a adds d
    a settles bcd
    a ticks 3
    a settles bcd
    a promotes d
    b wins c
    b settles d
    a restarts
    a shows        | follower t2, last 2.4, commit 1, abcd
    c shows        | follower t3, last 2.3, commit 3, abc+d
    d shows        | follower t3, last 3.4, commit 3, abc+d
    d ticks 20     |
    c campaigns
    c settles ad
    a campaigns
    a settles cd
    a shows        | pre-candidate t3, last 2.4, commit 1, abcd
    d ticks 1      | abc: t3 pre-vote? 3.4
    d settles ac
    a shows        | leader t5, last 5.6, commit 6, abc+d
    d ticks 20     |
  )");
}
