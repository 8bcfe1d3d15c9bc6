// Braid, Apache-2.0.
//
// The coordinator of the transactional ids whose partitions of `__transaction_state` are in one shard, for one leader
// epoch.
//
// A request changes its transaction in memory at once, and is answered, or passed on to its partition, when that state
// is durable. So all that comes in a turn is one write, of however many producers and partitions. The state never goes
// back: when a write fails those who waited are told to ask again, and it is written again.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/log/services.hpp"
#include "actors/log/state_log.hpp"
#include "actors/transactions/interface.hpp"
#include "actors/transactions/marker_writer.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/pinned.hpp"

namespace braid {

class TransactionCoordinatorActor : public Pinned<TransactionCoordinator::base> {
 public:
  /// `groups`: the coordinators of all loops, by the time that anybody asks.
  TransactionCoordinatorActor(caf::actor_config& config, Loop& loop, LogServices& services, ShardId shard,
                              const std::vector<GroupCoordinator>& groups)
      : Pinned(config, loop),
        services_(services),
        life_(services.shard_lives.of(shard)),
        epoch_(life_.leadership()),
        markers_(*this, services, groups, epoch_),
        memory_(services.budget, MemoryOf::transactions) {}
  const char* name() const override { return "transaction-coordinator"; }
  /// For an ordered stop: no marker is begun any more. Whether some are still on their way.
  bool stop_marking();

 protected:
  behavior_type make_behavior() override;
  void on_exit() override {
    services_.metrics.kafka_open_transactions -= open_transactions_;
    Pinned::on_exit();
  }

 private:
  struct Entry;
  struct Listing;
  struct Marking;
  using EntryRef = std::shared_ptr<Entry>;

  /// A request. `change` is its part in the state machine; `then` gets what came of that when it is durable, or why it
  /// will not be, and who the producer was at that time.
  struct Step {
    std::function<kafka::ErrorCode(Transaction&)> change;
    std::function<void(kafka::ErrorCode, ProducerIdentity, Entry*)> then;
  };
  /// A step that waits until a version of the state is durable.
  struct Held {
    std::uint64_t version = 0;
    kafka::ErrorCode error = kafka::ErrorCode::none;
    ProducerIdentity identity;
    decltype(Step::then) then;
  };

  /// A partition of the topic.
  struct Shard {
    bool is_ready = false;
    PartitionPlacement placement;
    std::unique_ptr<StateLog> log;
    std::map<std::string, EntryRef, std::less<>> entries;
    std::deque<EntryRef> unwritten;
    bool is_write_posted = false;
    Timer write_later, load_again;
  };
  struct Entry : std::enable_shared_from_this<Entry> {
    Entry(std::string its_id, Shard& its_shard) : id(std::move(its_id)), shard(its_shard) {}
    bool is_idle() const {
      return waiting.empty() && held.empty() && passed_on == 0 && !is_taking_id && !transaction.is_ongoing() &&
             !transaction.ending() && durable_version == transaction.version();
    }
    void answer_commit() {
      patience.cancel();
      if (const auto answer = std::exchange(answer_to_commit, nullptr)) answer();
    }

    const std::string id;
    Shard& shard;
    Transaction transaction;
    std::uint64_t durable_version = 0;
    std::list<Step> waiting;      ///< for the end of a transaction, or for a producer id
    std::list<Held> held;         ///< in their order
    std::uint32_t passed_on = 0;  ///< batches and offsets that have no answer yet
    bool is_unwritten = false, is_taking_id = false, is_marking = false, is_counted_open = false;
    std::uint64_t bytes = 0;                 ///< as counted
    Timer timer;                             ///< until its time is up, or until markers are tried again
    std::function<void()> answer_to_commit;  ///< see `behind_subscribers`
    Timer patience;                          ///< of that
  };

  // coordinator.cpp: requests
  caf::result<TransactionAnswer> init(const InitTransactions& request);
  caf::result<TransactionAnswer> enrol(const EnrolInTransaction& request);
  caf::result<TransactionAnswer> end(const EndTransaction& request);
  caf::result<AppendedInTransaction> append(const AppendInTransaction& request);
  caf::result<CommittedInTransaction> commit(const CommitInTransaction& request);
  TransactionDescribed describe(const DescribeTransaction& request);
  void go_on_listing(const std::shared_ptr<Listing>& listing);
  caf::result<TransactionAnswer> answer_step(const std::string& id, decltype(Step::change) change,
                                             bool makes_id = false);
  /// Enrols the partition, or sees that it was.
  kafka::ErrorCode admit(Transaction& transaction, const TransactionalProducer& producer, std::string_view topic,
                         std::int32_t partition, bool enrols);
  std::int32_t partition_of_group(const std::string& group) const;
  /// Null, and why, when there is none to talk to.
  Shard* shard_of(std::string_view id, kafka::ErrorCode& error);
  void begin_step(const std::string& id, Step step, bool makes_id = false);
  void run_steps(Entry& entry);
  void take_fresh_id(Entry& entry);
  void refuse_waiting(Entry& entry, kafka::ErrorCode error);
  void note_change(Entry& entry);
  /// Its memory and its time, as its state has them now.
  void account(Entry& entry);
  void erase(Entry& entry);

  // coordinator_log.cpp: reading and writing the state
  void adopt_partitions();
  void load(Shard& shard);
  void resume(Shard& shard, const std::string& from);
  void add_unwritten(Entry& entry);
  void write_soon(Shard& shard);
  void write(Shard& shard);
  void written(Entry& entry, std::uint64_t version, Errc error);
  void snapshot(Shard& shard);
  void expire_ids(Shard& shard, const std::string& from);
  void expire_regularly();

  // coordinator_markers.cpp: the end of a transaction
  /// Who is told of a commit may unbind a queue next, or delete the topic. So `answer` waits a while for the markers of
  /// a transaction that has subscribers.
  void behind_subscribers(Entry& entry, std::function<void()> answer);
  void mark_if_ready(Entry& entry);
  void mark_some(const std::shared_ptr<Marking>& marking);
  void marked_all(const std::shared_ptr<Marking>& marking);

  LogServices& services_;
  ShardLife& life_;
  const ShardEpochRef epoch_;
  MarkerWriter markers_;
  std::map<std::int32_t, Shard> shards_;  ///< by index
  std::int32_t partitions_ = 0;           ///< of the whole topic
  DefinedMemory memory_;
  usage::NamedMetadata by_tenant_{services_.usage.get()};
  Timer next_expiry_;
  std::size_t markers_under_way_ = 0;
  std::uint64_t open_transactions_ = 0;
  bool is_stopping_ = false;
};

TransactionCoordinator spawn_transaction_coordinator(LogServices& services, ShardId shard,
                                                     const std::vector<GroupCoordinator>& groups);

}  // namespace braid
