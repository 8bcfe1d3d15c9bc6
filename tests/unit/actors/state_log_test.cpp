// Braid, Apache-2.0.
//
// A table that is kept in a state log, against a plain map: random changes while snapshots are written slice by slice,
// on a disk that fails now and then, and the node's end at any moment. What comes back is what was acknowledged, or
// what came later and was on its way.
#include <catch2/catch.hpp>
#include <map>
#include <set>

#include "actors/log/partition/host.hpp"
#include "actors/log/state_log.hpp"
#include "model/internal_topics.hpp"
#include "runtime/pinned.hpp"
#include "runtime/simulation/sim_disk.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "support/seed.hpp"

using namespace braid;

namespace {

constexpr PartitionId kPartition(1);
using Table = std::map<std::string, std::string>;

/// Applies changes when they are durable, or at once, as the keepers of groups and of queues do.
class Owner : public Pinned<caf::event_based_actor> {
 public:
  Owner(caf::actor_config& config, Loop& at, Services& services, bool at_once)
      : Pinned(config, at),
        at_once_(at_once),
        log_(services.partitions, kPartition, {.snapshot_at_least_bytes = 300'000, .snapshot_factor = 1}) {}

  Table table;
  bool ready = false;
  std::size_t snapshots = 0, slices = 0;

  void set_durability(Durability durability) { log_.set_durability(durability); }
  void put(const std::string& key, std::optional<std::string> value, std::function<void(Errc)> finished) {
    std::vector<StateChange> changes{{Bytes::copy(key), value ? std::optional(Bytes::copy(*value)) : std::nullopt}};
    if (at_once_) apply(key, value);
    log_.put(this, std::move(changes), loop().wall_clock(), [this, key, value, finished](Errc error) {
      if (!at_once_ && error == Errc::none) apply(key, value);
      finished(error);
      if (!log_.snapshot_due()) return;
      ++snapshots;
      log_.snapshot(this, [this, last = std::string()](StateSlice& slice) mutable {
        ++slices;
        for (auto at = table.upper_bound(last); at != table.end(); ++at) {
          if (slice.is_full()) return true;
          slice.add({Bytes::copy(at->first), Bytes::copy(at->second)});
          last = at->first;
        }
        return false;
      });
    });
  }

 protected:
  caf::behavior make_behavior() override {
    log_.recover(
        this,
        [this](const Bytes& key, const std::optional<Bytes>& value) {
          apply(key.str(), value ? std::optional(value->str()) : std::nullopt);
        },
        [](const DamagedRange&) { FAIL("nothing was damaged"); },
        [this](Errc error) {
          REQUIRE(error == Errc::none);
          ready = true;
        });
    return {[](const Wake&) {}};
  }

 private:
  void apply(const std::string& key, const std::optional<std::string>& value) {
    if (value)
      table[key] = *value;
    else
      table.erase(key);
  }

  const bool at_once_;
  StateLog log_;
};

class StateLogLife {
 public:
  StateLogLife(std::uint64_t seed, bool at_once)
      : world({.seed = seed}), machine(world.add_node("broker")), at_once_(at_once) {
    start();
  }
  ~StateLogLife() {
    machine.crash();
    end();
  }

  void run() {
    for (int round = 0; round < 4; ++round) {
      // An owner that applies at once would have to take back what the disk refuses, which is not the log's business.
      if (!at_once_ && below(2) == 0) machine.disk().fail_by_chance(SimDisk::Operation::write, 30'000);
      for (std::uint64_t i = 0, changes = 100 + below(300); i < changes; ++i) {
        change();
        if (below(4) == 0) world.run_for(static_cast<std::int64_t>(below(10)));
      }
      snapshots += owner().snapshots;
      slices += owner().slices;
      if (below(2) == 0)
        machine.crash();
      else
        machine.kill();
      machine.disk().heal();
      end();
      world.run_for(100);
      machine.restart();
      start();
      compare();
    }
  }

  /// The second slice is to have "c" alone, whose change is on its way behind the first.
  void change_beside_last_slice(bool fails) {
    for (const char* key : {"c", "a", "a", "b"}) {
      world.run_for(100);
      change(key, std::string(*key == 'c' ? 1 : 110'000, 'v'));
    }
    REQUIRE(world.run_until([&] { return owner().slices == 1; }, 1000));
    const auto writes = journal_->statistics().writes;
    REQUIRE(world.run_until([&] { return journal_->statistics().writes > writes; }, 1000));
    if (fails) machine.disk().fail(SimDisk::Operation::write);
    change("c", "beside");
    world.run_for(3000);
    if (!fails) CHECK(journal_->state(kPartition).log_start > Offset(0));
    change("d", "behind");
    world.run_for(3000);
    machine.kill();
    end();
    machine.restart();
    start();
    compare();
  }

  /// The power goes while the journal writes again what the failed sync has left in doubt.
  void fail_sync_of_snapshot() {
    change("old", "synced");
    world.run_for(1000);
    owner().set_durability(Durability::os);
    machine.disk().fail(SimDisk::Operation::sync);
    for (int i = 0; i < 3; ++i) change("a", std::string(110'000, 'v'));
    world.run_until([&] { return journal_->statistics().failed_syncs > 0; }, 1000);
    world.run_for(static_cast<std::int64_t>(below(20)));
    machine.crash();
    machine.disk().heal();
    end();
    machine.restart();
    start();
    CHECK(owner().table.contains("old"));
  }

  std::size_t snapshots = 0, slices = 0;

 private:
  using Value = std::optional<std::string>;
  using Possible = std::map<int, Value>;  ///< by the number of the change; 0: what was there before

  std::uint64_t below(std::uint64_t limit) { return world.random() % limit; }
  Owner& owner() { return *static_cast<Owner*>(caf::actor_cast<caf::abstract_actor*>(owner_)); }

  void change() {
    Value value;
    if (below(4) != 0) value = std::to_string(next_) + std::string(below(20'000), 'v');
    change("key " + std::to_string(below(60)), value);
  }
  void change(const std::string& key, const Value& value) {
    const int number = next_++;
    possible_.try_emplace(key, Possible{{0, std::nullopt}}).first->second.emplace(number, value);
    world.on(machine.loop(), [&] {
      owner().enter([&] {
        owner().put(key, value, [this, key, number](Errc error) {
          // What was there before it cannot come back.
          if (error == Errc::none) possible_[key].erase(possible_[key].begin(), possible_[key].find(number));
        });
      });
    });
  }
  void compare() {
    for (auto& [key, possible] : possible_) {
      const auto found = owner().table.find(key);
      const Value is = found == owner().table.end() ? std::nullopt : std::optional(found->second);
      INFO(key << " is " << (is ? is->substr(0, 8) : "not there"));
      REQUIRE(std::any_of(possible.begin(), possible.end(), [&](const auto& one) { return one.second == is; }));
      possible = {{0, is}};
    }
    for (const auto& [key, value] : owner().table) REQUIRE(possible_.contains(key));
  }

  void start() {
    auto topic = std::make_shared<Topic>();
    topic->id.bytes[0] = 1;
    topic->name = kRetainedTopic;
    topic->internal = true;
    topic->partitions.push_back({kPartition, ShardId(0), LeaderEpoch(0)});
    CatalogChange everything;
    everything.upserts.push_back(topic);
    services_ = std::make_unique<Services>(machine.loop(), 1, settings_, routes_, budget_);
    services_->directory.apply(everything);
    auto journal = Journal::open(machine.loop().disk(), {.directory = "data", .file_bytes = 1 << 20});
    REQUIRE(journal);
    journal_ = std::move(*journal);
    services_->open_shards({journal_.get()}, {{0, journal_.get()}});
    services_->hosts = {spawn_on<PartitionHostActor>(machine.loop(), *services_)};
    owner_ = spawn_on<Owner>(machine.loop(), *services_, at_once_);
    REQUIRE(world.run_until([&] { return owner().ready; }, 60'000));
  }
  void end() {
    owner_ = {};
    services_.reset();
    journal_.reset();
  }

  SimWorld world;
  SimNode& machine;
  const bool at_once_;
  Settings settings_;
  RouteTable routes_{settings_.routes};
  MemoryBudget budget_{1ull << 30};
  std::unique_ptr<Journal> journal_;
  std::unique_ptr<Services> services_;
  caf::actor owner_;
  std::map<std::string, Possible> possible_;  ///< the last that is known to be durable, and what came later
  int next_ = 1;
};

}  // namespace

TEST_CASE("a table comes back as it was acknowledged, whatever changed while its snapshots were written") {
  const auto first = test_seed();
  std::size_t snapshots = 0, slices = 0;
  for (std::uint64_t seed = first; seed < first + 30; ++seed) {
    CAPTURE(seed);
    StateLogLife life(seed, seed % 2 == 0);
    life.run();
    snapshots += life.snapshots;
    slices += life.slices;
  }
  CHECK(snapshots > 30);
  CHECK(slices > 2 * snapshots);
}

TEST_CASE("a snapshot does not end before the changes for which its last slice has left keys out") {
  const auto first = test_seed();
  for (std::uint64_t seed = first; seed < first + 50; ++seed) {
    CAPTURE(seed);
    StateLogLife(seed, false).change_beside_last_slice(seed % 2 == 0);
  }
}

TEST_CASE("what was synced outlasts a snapshot whose sync fails, though changes wait for none") {
  const auto first = test_seed();
  for (std::uint64_t seed = first; seed < first + 100; ++seed) {
    CAPTURE(seed);
    StateLogLife(seed, false).fail_sync_of_snapshot();
  }
}
