// Braid, Apache-2.0.
//
// Three and five nodes under every fault at once. Each seed draws its own world, limits and mix of faults (a swarm),
// and has three storms: while the cluster forms, and twice after a disaster that a majority survives. After each storm
// everything is healed, and the cluster must be whole again in bounded time.
#include <catch2/catch.hpp>

#include "cluster/storage/vote_file.hpp"
#include "sim_cluster.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {
namespace {

using Tally = std::map<std::string, std::size_t>;

SimOptions draw_world(std::uint64_t seed) {
  Random random(~seed);
  return {.seed = seed,
          .delay_max_us = random.below(3) ? 2000 : 60'000,
          .break_per_million = random.below(3) ? 0u : 200u,
          .window_bytes = random.below(3) ? 256u << 10 : 8u << 10,
          .io_max_us = random.below(3) ? 3000 : 60'000};
}

class Chaos {
 public:
  Chaos(std::uint64_t seed, Tally& tally) : cluster_(draw_world(seed), seed % 2 ? 3 : 5), tally_(tally) {
    for (auto& machine : cluster_.machines) {
      auto& options = machine.options;
      options.request_timeout_ms = below(2) ? 10'000 : 1500;
      options.compact_after_bytes = 2000 << below(4);
      options.snapshot_piece_bytes = 4000 << below(5);
      if (below(2)) options.limits = {.append_bytes = 600, .window_bytes = 2000, .tail_bytes = 3000};
      options.defaults.retention_ms = 1000 + options.node.value;  // must not show in the catalog
    }
    seeds_ = cluster_.machines.front().options.seeds;
    if (below(4) == 0) cluster_.machines.front().options.seeds.clear();  // it grows from this one
  }

  /// What went wrong, or nothing.
  std::string run() {
    for (int storm = 0; storm < 3; ++storm) {
      if (storm > 0) strike_disaster();
      blow_storm();
      cluster_.heal();
      cluster_.start_all();
      if (!finish_removal() || !cluster_.settles() || !kept_identities())
        return "in storm " + std::to_string(storm) + "\n" + cluster_.describe();
      cluster_.machines.front().options.seeds = seeds_;
    }
    tally_["topics created"] += cluster_.history.created.size();
    tally_["terms"] += cluster_.leader()->status.term.value - 1;
    return {};
  }
  std::uint64_t trace() const { return cluster_.world.trace_hash(); }

 private:
  enum class Fault {
    cut,
    hold,
    one_way,
    isolation,
    pause,
    crash,
    torn_write,
    blackout,
    hung_disk,
    disk_error,
    full_disk,
    clock_jump,
    count
  };

  std::uint64_t below(std::uint64_t limit) { return cluster_.world.random() % limit; }
  Machine& anybody() { return cluster_.machines[below(cluster_.machines.size())]; }
  Machine& victim() { return cluster_.leader() && below(2) ? *cluster_.leader() : anybody(); }

  void blow_storm() {
    const std::uint64_t allowed = cluster_.world.random() | cluster_.world.random(), rarity = 3 + below(10);
    const std::uint64_t copy_at = below(60);
    for (std::uint64_t step = 0; step < 60; ++step) {
      if (const auto fault = below(static_cast<std::uint64_t>(Fault::count));
          below(rarity) == 0 && (allowed >> fault & 1))
        inflict(static_cast<Fault>(fault), victim());
      if (below(25) == 0) cluster_.heal();
      for (auto& machine : cluster_.machines)
        if (below(8) == 0) cluster_.start(machine);
      if (step == copy_at) {
        copied_ = &anybody();
        copy_ = copied_->copy_files();
      }
      for (auto requests = below(3); requests > 0; --requests) ask_something(anybody());
      cluster_.run_for(static_cast<std::int64_t>(below(below(3) ? 400 : 10)));
    }
  }

  void ask_something(Machine& at) {
    const History& history = cluster_.history;
    const auto choice = below(8);
    if (choice < 3)
      cluster_.read(at);
    else if (choice == 3)
      cluster_.allocate_producer_id(at);
    else if (choice == 4 && history.doomed.size() < history.created.size())
      cluster_.delete_topic(at, history.created[history.doomed.size()]);
    else
      cluster_.create_topic(at);
  }

  void inflict(Fault fault, Machine& machine) {
    SimNode& node = machine.node;
    switch (fault) {
      case Fault::cut:
        return cluster_.world.cut(node, anybody().node);
      case Fault::hold:
        return cluster_.world.hold(node, anybody().node);
      case Fault::one_way:
        return below(2) ? cut_one_way(node, anybody().node) : cut_one_way(anybody().node, node);
      case Fault::isolation:
        return cluster_.isolate(machine);
      case Fault::pause:
        return node.pause(true);
      case Fault::crash:
        return cluster_.crash(machine, below(2));
      case Fault::torn_write:
        machine.writes_left = 1 + below(below(2) ? 4 : 80);
        return;
      case Fault::blackout:
        for (auto& each : cluster_.machines) each.writes_left = 1 + below(6);
        return;
      case Fault::hung_disk:
        return hang_disk(node, true);
      case Fault::disk_error: {
        const auto operation = static_cast<SimDisk::Operation>(below(SimDisk::kOperations));
        const auto nth = 1 + below(20);
        node.disk().evict_lost_pages(below(2));
        return node.disk().fail(operation, nth, 1 + below(3));
      }
      case Fault::full_disk:
        return node.disk().limit_bytes(node.disk().used_bytes() + below(30'000));
      default:
        return node.jump_clock(static_cast<std::int64_t>(below(7'200'000)) - 3'600'000);
    }
  }

  void strike_disaster() {
    Machine& machine = victim();
    const auto choice = below(6);
    if (choice < 2 && would_notice_copy()) {
      lose_files(*copied_, copy_, "put back");
    } else if (choice <= 2) {
      lose_files(machine, {}, "emptied");
      if (cluster_.machines.size() >= 5 && below(2)) lose_files(anybody(), {}, "emptied");
    } else if (choice == 3) {
      cluster_.crash(machine);
      const auto path = std::array{log_path, votes_path, db_path}[below(3)];
      machine.node.disk().flip_bit(path, below(path == votes_path ? 400 : machine.node.disk().content(path).size() + 1),
                                   3);
      if (path == log_path) identities_.erase(machine.options.node);
      ++tally_["bits flipped"];
    } else if (choice == 4) {
      leaving_ = &machine;
      cluster_.remove_node(anybody(), machine.options.node);
    } else {
      cluster_.add_machine();
      ++tally_["added"];
    }
  }

  void lose_files(Machine& machine, const Files& left, const char* how) {
    cluster_.put_files(machine, left);
    identities_.erase(machine.options.node);
    ++tally_[how];
  }

  /// Nobody can tell a copy from a restart who has seen nothing later than the copy; so all must have.
  bool would_notice_copy() {
    const auto old = VoteFile::parse(Bytes::copy(copy_.contains(votes_path) ? copy_[votes_path] : ""));
    if (!old || old->identity.starts.empty()) return false;
    return std::all_of(cluster_.machines.begin(), cluster_.machines.end(), [&](Machine& other) {
      const auto seen = VoteFile::parse(Bytes::copy(other.node.disk().content(votes_path)))->sightings;
      return &other == copied_ || std::any_of(seen.begin(), seen.end(), [&](const Sighting& one) {
        const Mark& last = old->identity.starts.back();
        return one.replica == old->identity.replica &&
               std::tie(one.mark.start, one.mark.writes) > std::tie(last.start, last.writes);
      });
    });
  }

  /// The operator asks until it is gone, and brings it back as a new node.
  bool finish_removal() {
    Machine* machine = std::exchange(leaving_, nullptr);
    if (!machine) return true;
    const auto has_left = [&] { return machine->status.phase == Phase::stopped; };
    for (int tries = 0; tries < 10 && !cluster_.run_until(has_left, 2000); ++tries)
      cluster_.await(cluster_.remove_node(anybody(), machine->options.node));
    if (!has_left()) return false;
    lose_files(*machine, {}, "removed");
    if (copied_ == machine) copy_.clear();  // put back, it would rightly be told that it was removed, and stop
    if (!cluster_.settles()) return false;
    cluster_.start(*machine);
    return true;
  }

  /// Else a recovery that loses what it should keep would hide behind the cluster's healing.
  bool kept_identities() {
    for (const auto& machine : cluster_.machines) {
      const auto known = identities_.try_emplace(machine.options.node, machine.status.replica).first;
      cluster_.history.require(known->second == machine.status.replica, "a replica that lost nothing was replaced");
    }
    return cluster_.history.violations.empty();
  }

  SimCluster cluster_;
  Tally& tally_;
  std::vector<std::string> seeds_;
  std::map<NodeId, ReplicaId> identities_;
  Machine *copied_ = nullptr, *leaving_ = nullptr;
  Files copy_;
};

}  // namespace

TEST_CASE("three and five nodes keep one catalog under every fault and become whole again", "[nodes][long]") {
  const char* asked = std::getenv("BRAID_SEEDS");
  const int seeds = asked ? std::atoi(asked) : how_many(30, 5000);
  Tally tally;
  std::uint64_t seed = test_seed();
  for (int i = 0; i < seeds; ++i, ++seed) {
    INFO("BRAID_TEST_SEED=" << seed << " BRAID_SEEDS=1");  // first, so that a crash names it too
    const std::string wrong = Chaos(seed, tally).run();
    INFO(wrong);
    CHECK(wrong.empty());
  }
  if (seeds < 30) return;
  for (const char* what : {"put back", "emptied", "bits flipped", "removed", "added", "topics created", "terms"}) {
    std::printf("%s: %zu\n", what, tally[what]);
    CHECK(tally[what] > 0);
  }
}

TEST_CASE("damage that only an index of the catalog has gets into no log", "[nodes]") {
  Tally tally;
  CHECK(Chaos(4088, tally).run() == "");
}

TEST_CASE("a seed of the cluster replays", "[nodes]") {
  const auto trace_of = [](std::uint64_t seed) {
    Tally tally;
    Chaos chaos(seed, tally);
    chaos.run();
    return chaos.trace();
  };
  const auto seed = test_seed();
  CHECK(trace_of(seed) == trace_of(seed));
}

}  // namespace braid::cluster::test
