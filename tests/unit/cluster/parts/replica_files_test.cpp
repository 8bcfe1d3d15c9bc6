// Braid, Apache-2.0.
//
// A forgotten vote seldom makes two leaders, so the files are asked directly.
#include "cluster/storage/replica_files.hpp"

#include <catch2/catch.hpp>

#include "persistence/testing/sim_disk.hpp"
#include "support/seed.hpp"

namespace braid::cluster {

TEST_CASE("votes and entries that were synced are there, from whichever operation on the disk has failed", "[nodes]") {
  const auto seed = test_seed();
  bool has_failed = true;
  for (std::uint64_t nth = 1; has_failed; ++nth) {
    CAPTURE(nth);
    SimDisk platter(seed + nth);
    const StartOrder order{NodeId{1}, "n1:7000", {}, 7, Charter{"ours", 1, 4}};
    const auto vote_in = [](std::uint64_t term) { return raft::Vote{Term{term}, ReplicaId{NodeId{2}, term}}; };
    std::uint64_t voted = 0, written = 0;
    {
      const auto disk = platter.attach({}, {});
      ReplicaFiles files(*disk, "/data", {});
      platter.fail_any(nth, UINT64_MAX);
      has_failed = !files.recover(order);
      for (std::uint64_t term = 2; term < 5 && !has_failed; ++term) {
        if (files.save_vote(vote_in(term), {})) voted = term;
        // Each takes the place of the one before.
        if (voted == term && files.write_log(nullptr, {{{Term{term}, RaftIndex{2}}}}, {})) written = term;
        has_failed = written != term;
      }
      platter.crash();
    }
    platter.heal();

    const auto disk = platter.attach({}, {});
    const auto found = ReplicaFiles(*disk, "/data", {}).recover(order);
    INFO((found ? found->refusal : found.error().what));
    REQUIRE((found && found->refusal.empty() && !found->lost_log));
    if (voted > 0) CHECK((found->votes.vote == vote_in(voted) || found->votes.vote == vote_in(voted + 1)));
    if (written > 0) CHECK((found->log.entries.size() == 1 && found->log.entries[0].position.term >= Term{written}));
  }
}

}  // namespace braid::cluster
