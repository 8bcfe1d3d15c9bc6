// Braid, Apache-2.0.
//
// Stories of entries, snapshots and changes of members. script.hpp has the language.
#include <catch2/catch.hpp>

#include "unit/cluster/raft/script.hpp"

using braid::raft::testing::play;

TEST_CASE("an entry of a former term is not committed by being on a majority (figure 8)", "[raft]") {
  play("abcde", R"(
    # Figure 8 of the paper is 3.7 in the dissertation. Entries travel one by one here.
    a wins bc      | bcde: t2 append 2.2
    a settles b
    e wins cd      | abcd: t3 append 3.2
    a restarts
    a wins bc      | bcde: t4 append 4.3
    b hears a      | a: t4 synced 3
    c hears a      | a: t4 rejected 2 try 1.1
    a hears bc     | c: t4 probe 1.1
    c hears a      | a: t4 synced 1
    a hears c      | c: t4 append 2.2
    c hears a      | a: t4 synced 2
    a hears c      | c: t4 append 4.3
    # a knows that three of five have 2.2, and does well not to count on it.
    a shows        | leader t4, last 4.3, commit 1, abcde
    e restarts
    e wins cd      | abcd: t5 append 5.3
    e settles abcd
    e ticks 1
    a hears e      | e: t5 here, applied 5.3
  )",
       {.append_bytes = 1, .window_bytes = 1});
}

TEST_CASE("appends are pipelined until the window is full", "[raft]") {
  play("ab", R"(
    a wins b
    a settles b
    a proposes x   | b: t2 append 2.3
    a proposes y   | b: t2 append 2.4
    a proposes z   |
    a proposes w   |
    b stalls
    b hears a      | applied 2.2
    # A slow disk is asked, and is sent nothing twice.
    a ticks 2
    b hears a
    a ticks 1      | b: t2 heartbeat 2, b: t2 probe 2.4
    b hears a      | a: t2 here, a: t2 synced 2 of 4
    a hears b      |
    b syncs        | a: t2 synced 4
    a hears b      | b: t2 append 2.5 2.6, applied 2.4
  )",
       {.window_bytes = 130});
}

TEST_CASE("a leader counts for a commit only with what it has synced", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a stalls
    a proposes x   | bc: t2 append 2.3
    a settles b
    a shows        | leader t2, last 2.3, commit 2, abc
    a syncs        | applied 2.3
  )");
}

TEST_CASE("a follower that is behind the tail is served from the journal", "[raft]") {
  play("abc", R"(
    a wins bc
    a proposes x
    a settles b
    a proposes y   | bc: t2 append 2.4
    c hears a      | a: t2 rejected 3 try 1.1
    a hears c      | c: t2 probe 1.1
    c hears a      | a: t2 synced 1
    a hears c      | c: t2 append 2.2 2.3, c: t2 append 2.4
    c hears a      | a: t2 synced 4, applied 2.3
  )");
}

TEST_CASE("a sole voter grows by a learner that gets a snapshot and is promoted", "[raft]") {
  play("a", R"(
    a campaigns    | applied 2.2, t2 began
    a removes a    | refused: wrong replica
    a adds b       | b: t2 append 2.3, applied 2.3
    b hears a      | a: t2 rejected 2 try 0.0
    a hears b      | b: t2 snapshot 2.3, b: t2 probe 2.3
    b stalls
    b hears a      | a: t2 synced 0 of 3
    a hears b      |
    a promotes b   | refused: learner behind
    b syncs        | a: t2 synced 3
    b ticks 20     |
    a hears b      |
    a promotes b   | b: t2 append 2.4
    a adds c       | refused: change pending
    b hears a      | a: t2 synced 4
    a hears b      | applied 2.4
  )");
}

TEST_CASE("a learner leads when it is handed the lead, and counts in no majority", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a adds d
    a settles bcd
    a transfers d
    d settles abc
    d shows        | leader t3, last 3.4, commit 4, abc+d
    d proposes x
    d settles a
    d shows        | leader t3, last 3.5, commit 4, abc+d
    d proposes y
    d settles ab
    d shows        | leader t3, last 3.6, commit 6, abc+d
  )");
}

TEST_CASE("a snapshot that was lost is sent again", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles b
    a compacts
    a proposes x
    c hears a      | a: t2 rejected 2 try 1.1
    a hears c      | c: t2 snapshot 2.2, c: t2 probe 2.2
    a settles b
    a ticks 3
    a settles bc
    c shows        | follower t2, last 2.3, commit 3, abc
  )");
}

TEST_CASE("a removed leader leads without counting until its removal is committed", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a removes a    | bc: t2 append 2.3
    a proposes x   | refused: handing over
    b hears a
    a hears b      |
    c hears a
    a hears c      | b: t2 timeout-now, applied 2.3, t2 ended
    a ticks 20     |
    b hears a      | c: t3 transfer-vote? 2.3
    b settles c
    b shows        | leader t3, last 3.4, commit 4, bc
  )");
}

TEST_CASE("a leader whose removal only it knows of stands again, since nobody else can win", "[raft]") {
  play("ab", R"(
    a wins b
    a settles b
    a removes a
    a settles
    a restarts
    b campaigns    | a: t2 pre-vote? 2.2
    a hears b      |
    a campaigns    | b: t2 pre-vote? 2.3
    a settles b
    b shows        | leader t4, last 4.5, commit 5, b
  )");
}

TEST_CASE("a change of members is rolled back with its entry", "[raft]") {
  play("abc", R"(
    a wins bc
    a settles bc
    a removes c    | b: t2 append 2.3
    a shows        | leader t2, last 2.3, commit 2, ab
    b wins c       | ac: t3 append 3.3
    a hears b      | t2 ended, b: t3 synced 3
    a shows        | follower t3, last 3.3, commit 2, abc
  )");
}

TEST_CASE("a new leader changes no members before its term has a commit", "[raft]") {
  play("abcd", R"(
    a wins bcd
    a settles bcd
    a removes d    | bc: t2 append 2.3
    b wins cd      | acd: t3 append 3.3
    # Else b and d would be a majority of bcd, while a and c are one of abc.
    b removes a    | refused: change pending
    b settles cd
    b removes a    | cd: t3 append 3.4
  )");
}
