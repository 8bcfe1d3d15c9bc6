// Braid, Apache-2.0.
//
// Owns the partitions of one loop: starts an actor on first use, lets it rest when it has been idle, restarts it after
// a failure, ends it when its topic is deleted; and sweeps through all of them, resting ones too, for retention and
// compaction. A million partitions thus cost rows in the journal's table, not mailboxes.
//
// An actor takes some kilobytes, so those that stay while they are idle have a sixteenth of the memory budget. Who is
// started beyond that is a guest, and rests at once when its work is done.
//
// Partitions end with their shard's tenure (cluster/shards/replica.hpp), and who comes for one that is on its way here
// waits.
//
// Going to rest takes one round: every loop forgets the handle, then the actor is told to end. Messages sent before a
// loop let go are in the actor's mailbox by then, so nothing is lost and nothing overtakes.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "actors/log/calls/remote_partitions.hpp"
#include "actors/log/calls/shard_calls.hpp"
#include "actors/log/partition/compactor.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/log/partition/parked_readers.hpp"
#include "actors/log/partition/producer_census.hpp"
#include "actors/log/services.hpp"
#include "persistence/journal/shard_log.hpp"
#include "runtime/pinned.hpp"

namespace braid {

class PartitionHostActor : public Pinned<PartitionHost::base> {
 public:
  PartitionHostActor(caf::actor_config& config, Loop& loop, LogServices& services);
  const char* name() const override { return "partition-host"; }
  /// Its partitions have a handle of this actor: none of them would ever be destroyed.
  void on_exit() override {
    active_.clear();
    by_actor_.clear();
    awaited_.clear();
    *resting_readers_ = {};
    Pinned::on_exit();
  }

 protected:
  behavior_type make_behavior() override;

 private:
  static constexpr std::uint64_t kActorBytes = 4096;  ///< of an idle partition, with the handles of it
  /// Of partitions that one handler tells or asks something.
  static constexpr std::size_t kToldAtOnce = 250;

  struct Opening {
    OpenPartition request;
    Promise<PartitionOpened> promise;
    std::int64_t until_ms = 0;  ///< it waits no longer for its shard
  };
  using OpeningRef = std::shared_ptr<Opening>;
  struct Entry {
    PartitionActor actor;
    ShardId shard;
    std::uint32_t tenure = 0;
    bool guest = false;
    bool resting = false;               ///< told to rest, or about to be
    std::vector<OpeningRef> waiting{};  ///< came while it rests: opened anew when it has ended
    /// Set when its topic was deleted: this shard forgets it when the actor has ended. Before, an append on its way
    /// would make the log anew, and nobody would ever look for it.
    ShardLog* drop_from = nullptr;
  };
  /// What retention took from a topic in one sweep.
  struct Removed {
    std::uint64_t partitions = 0, records = 0;
  };

  // host_opening.cpp
  void serve(PartitionClient& client, Reach reach);
  void ask_owner(PartitionClient& client, OpenPartition wish);
  void open(const OpeningRef& opening);
  /// False while its shard is on the way.
  bool try_to_open(const OpeningRef& opening);
  /// Returns false while the shard's notes of QoS 2 messages are being validated, which has to precede any append.
  bool has_read_names(ShardId shard);
  /// Whether a handle of Reach::any is still the right one.
  bool keeps_handle(PartitionId partition);
  PartitionOpened start(const PartitionPlace& place);
  /// Calls `is_done` now, and again and again until it is.
  void await(std::function<bool()> is_done);
  void watch_awaited();
  /// Returns whether any has finished.
  bool look_at_awaited();
  void tenure_changed(ShardId shard);
  /// Those from `first` on that are of another tenure.
  void end_old_partitions(PartitionId first);
  void clear_spills(ShardId shard);

  void forget(PartitionId partition);
  void rest(PartitionId partition);
  void rest_together(const std::vector<PartitionId>& partitions);
  void wake(const std::vector<ParkedReader>& readers);
  void wake_old_readers();
  LogsMeasured measure(const MeasureLogs& request) const;
  void ended(const caf::down_msg& down);
  void topics_changed(const DirectoryChange& change);
  /// Those from `first` on.
  void drain(PartitionId first, std::function<void()> drained);
  /// These call themselves again every so often. What `os` topics have written is synced.
  void count_memory_regularly();
  void sync_regularly();
  void checkpoint_regularly();
  void sweep_later();
  void sweep();
  void sweep_some();
  /// Applies the topic's limits to one partition; where its log is to begin later, that is added to `starts`.
  void retain(PartitionId partition, Timestamp now, std::map<ShardId, std::vector<LogStart>>& starts);
  void drop_if_deleted(const Journal& journal, PartitionId partition);
  void report_removed();

  LogServices& services_;
  BudgetShare journal_memory_;  ///< of this loop's: recent batches, those in memory alone, indexes; and of the actors
  /// What the logs know of transactions, as of the last sweep, and of the current one so far.
  DefinedMemory transactions_memory_{services_.budget, MemoryOf::transactions};
  std::uint64_t swept_transaction_bytes_ = 0;
  ProducerCensus producers_{services_.budget, services_.loops};
  // Trees: a hash table of a hundred thousand stops the loop when it grows.
  std::map<PartitionId, Entry> active_;
  std::map<caf::actor_id, PartitionId> by_actor_;
  std::size_t guests_ = 0;            ///< among them
  std::vector<PartitionId> to_rest_;  ///< have asked for it in this turn
  std::deque<std::function<bool()>> awaited_;
  struct NamesRead {
    std::uint32_t tenure = 0;
    bool is_done = false;
  };
  std::map<ShardId, NamesRead> names_read_;
  bool are_old_partitions_due_ = false;
  std::int64_t tenure_changed_at_ms_ = INT64_MIN;
  const std::shared_ptr<ReadersOfResting> resting_readers_ = std::make_shared<ReadersOfResting>();
  Timer awaited_timer_, readers_timer_, sweep_timer_, sync_timer_, memory_timer_, checkpoint_timer_;
  Compactor compactor_;
  calls::ShardCalls calls_{*this, services_};
  const std::shared_ptr<calls::RemotePartitions> remote_partitions_ =
      std::make_shared<calls::RemotePartitions>(services_);
  std::size_t sweeping_journal_ = 0;        ///< where the current sweep is
  std::uint32_t sweeping_cursor_ = 0;       ///< in that journal
  std::map<std::string, Removed> removed_;  ///< by topic, in the current sweep
  bool expiring_producers_ = false;         ///< the current sweep looks for idle producers too
  std::int64_t producers_expired_at_ms_ = 0;
};

}  // namespace braid
