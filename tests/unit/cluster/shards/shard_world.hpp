// Braid, Apache-2.0.
//
// Simulated machines with a journal and a lane each, between which parcels go as frames do: encoded, in their order, or
// not at all. The test stands for the catalog, and a machine does on its own what a node and its member would: it
// restarts when its lane has an ending.
// BRAID_TEST_LOG=1 shows what they say.
#pragma once

#include "cluster/shards/lane.hpp"
#include "cluster/wire/frames.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"

namespace braid::cluster::test {

inline constexpr std::uint32_t world_shards = 3;

struct Keeper {
  SimNode& node;
  NodeId id;
  std::unique_ptr<Journal> journal{};
  std::deque<ShardLog> logs{};
  std::unique_ptr<Lane> lane{};
  LaneStatus status{};
  std::uint64_t life = 0;
  std::set<NodeId> deaf_to{};
  std::int64_t hears_late_ms = 0;        ///< as behind a narrow link
  std::int64_t has_entries_late_ms = 0;  ///< on top of that, while heartbeats overtake them
  bool hears_catalog = true;
  std::int64_t ended_at_us = 0;

  bool serves() const {
    const auto is_served = [this](const ShardLog& log) { return lane->replica_of(log.shard()).serves(); };
    return node.running() && std::ranges::all_of(logs, is_served);
  }
};

/// A log as a reader finds it.
struct LogContent {
  Offset start, end;
  std::map<Offset, std::string> records{};
  std::map<ProducerId, std::int32_t> sequences{};
  std::set<Offset> aborted{};  ///< batches
  bool is_readable = true;
  friend bool operator==(const LogContent&, const LogContent&) = default;
};

class ShardWorld {
 public:
  /// The first has been alone, and serves.
  ShardWorld(SimOptions options, std::size_t machines, std::size_t history_bytes);
  ~ShardWorld();

  SimWorld world;
  std::deque<Keeper> keepers;
  LaneOrder order;  ///< `own` is filled in
  Loan assigned;    ///< of all shards
  std::uint32_t loss_per_million = 0;
  std::int64_t scrub_interval_ms = 0;  ///< from a machine's next start on
  std::map<std::string, std::size_t> tally;

  /// Each machine hears of `order` and `assigned` in its own time.
  void tell_order(std::int64_t within_ms = 0);
  /// Makes three of them keep the shards.
  bool form();
  void appoint(Keeper& leader, std::int64_t within_ms = 0);
  Keeper& appointed() { return keepers[static_cast<std::size_t>(assigned.leader.value - 1)]; }
  Loans loans() const { return {.generation = order.generation, .shards = std::vector(world_shards, assigned)}; }
  /// The first machine is to create the shards.
  void found(std::uint64_t generation);

  void start(Keeper& keeper);
  void crash(Keeper& keeper, bool loses_cache = true);
  void wipe(Keeper& keeper);
  void isolate(Keeper& keeper);
  /// Network, disks and pauses; who is down starts.
  void heal();
  /// Unless it is down.
  void on(Keeper& keeper, const std::function<void()>& work);

  bool run_until(const std::function<bool()>& condition, std::int64_t at_most_ms = 20'000);
  void run_for(std::int64_t ms);
  /// The appointed one serves, and all keepers vote and are in sync.
  bool is_whole();
  /// Nothing if the machine has started anew meanwhile.
  std::optional<LogContent> read(Keeper& keeper, PartitionId partition);
  std::string describe();

 private:
  void open(Keeper& keeper, bool is_alone);
  void tell_order(Keeper& keeper);
  void carry(Keeper& from, NodeId to, Parcel parcel);
  void carry_in_order(Keeper& from, Keeper& receiver, Channel channel, const Parcel& parcel);
  void attend(Keeper& keeper);

  const std::size_t history_bytes_;
  std::map<std::tuple<NodeId, NodeId, Channel>, Fifo<Bytes>> on_their_way_;
  SimNode& wire_;  ///< its loop has the parcels that are on their way
};

}  // namespace braid::cluster::test
