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

TEST_CASE("a directory of another protocol version is not written without leave", "[nodes]") {
  SimDisk platter;
  const auto disk = platter.attach({}, {});
  StartOrder order{NodeId{1}, "n1:7000", {}, 7, Charter{"ours", 1, 4}};
  VoteRecord record = ReplicaFiles(*disk, "/data", {}).recover(order)->votes;
  CHECK(record.version == protocol_versions().oldest);
  const auto contents = [&] {
    std::map<std::string, std::string> all;
    for (const std::string& path : platter.paths()) all[path] = platter.content(path);
    return all;
  };

  const bool is_newer = GENERATE(false, true);
  record.version = is_newer ? protocol_version() + 1 : 0;
  REQUIRE(VoteFile(*disk, "/data").rewrite(record));
  const auto before = contents();
  const auto found = ReplicaFiles(*disk, "/data", {}).recover(order);
  REQUIRE(found);
  CHECK(contents() == before);
  CHECK(found->awaits_upgrade == !is_newer);
  CHECK(found->update.has_value() == !is_newer);
  CHECK((found->refusal.find("newer release") != std::string::npos) == is_newer);

  order.may_upgrade = true;
  CHECK_FALSE(ReplicaFiles(*disk, "/data", {}).recover(order)->awaits_upgrade);
  CHECK((contents() == before) == is_newer);
  order.may_upgrade = false;
  CHECK_FALSE(ReplicaFiles(*disk, "/data", {}).recover(order)->awaits_upgrade);
}

}  // namespace braid::cluster
