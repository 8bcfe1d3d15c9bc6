// Braid, Apache-2.0.
//
// The queues of one loop. One actor has them all, because a publish concerns several at once (it is one entry in the
// journal) and because an actor per queue would buy nothing: they share the loop's thread and its journal anyway. A
// queue that is used is a Queue (persistence/queue/queue.hpp), driven from here; one that rests is a row.
//
// What is acknowledged is gathered and written to the state log of the queue's shard every few milliseconds, in one
// batch for all queues; nobody waits for that but SyncSettlements and the ordered end. The acknowledged front of a log
// goes a little later, by moving its log start.
//
//   host.cpp           start, definitions, life of queues
//   host_shards.cpp    shards that attach and detach
//   host_end.cpp       their end
//   host_publish.cpp   messages in
//   host_sessions.cpp  the same for queues of sessions, which nobody declares
//   host_fan_out.cpp   the pace of both, where each shard gets a copy
//   host_consume.cpp   messages out
//   host_peek.cpp      messages that an operator looks at, and takes out of the middle
//   host_state.cpp     what survives
//   host_failover.cpp  what other nodes tell a new leader
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "actors/log/state_log.hpp"
#include "actors/queues/interface.hpp"
#include "actors/queues/local_journal.hpp"
#include "actors/queues/row_table.hpp"
#include "actors/queues/services.hpp"
#include "actors/queues/state_codec.hpp"
#include "model/fifo.hpp"
#include "persistence/journal/shard_log.hpp"
#include "persistence/queue/queue.hpp"
#include "runtime/pinned.hpp"
#include "runtime/request_gate.hpp"

namespace braid {

class QueueHostActor : public Pinned<QueueHost::base> {
 public:
  /// With `is_local` it has the node's local queues, and none of a shard.
  QueueHostActor(caf::actor_config& config, Loop& loop, QueueServices& services, bool is_local = false);
  const char* name() const override { return "queue-host"; }
  /// Sessions and listeners have a handle of this actor and it has theirs: none of them would ever be destroyed.
  void on_exit() override;
  /// For the node's stop: further dead letters stay in their queues, and replicated queues deliver no more. Returns
  /// whether dead letters are still on their way.
  bool stop_routing();

 protected:
  behavior_type make_behavior() override;

 private:
  /// A queue that goes when it was unused for a year is looked at now and then, for no timer is that long.
  static constexpr std::int64_t kLongestTimerMs = 3'600'000;
  static constexpr std::int64_t kNever = INT64_MIN / 2;
  /// What is acknowledged of messages in memory is let go when there are so many more, and not a second later.
  static constexpr std::uint64_t kTrimBytes = 256u << 10;

  /// A shard that is attached: where its queues' messages and their state lie.
  struct Shard {
    enum class Stage : std::uint8_t { reading, restoring, correcting, serving };
    ShardId id;
    ShardEpochRef epoch;  ///< It is null for the local queues.
    Stage stage = Stage::reading;
    /// A new leader neither delivers nor trims until the other nodes have said what they hold.
    bool awaits_consumers = false;
    bool is_draining = false;
    std::size_t open_corrections = 0;
    std::size_t dead_outputs = 0, unstored_tombstones = 0;
    std::set<std::uint64_t> open_puts;
    std::optional<std::int64_t> clients_came_ms;  ///< No queue was unused before anybody could use it.
    Journal* journal = nullptr;                   ///< for what goes to queues of several shards
    ShardLog* logs = nullptr;
    PartitionId partition;
    std::unique_ptr<StateLog> log;
    std::uint64_t next_queue = 1;
    std::uint64_t next_session = 1;  ///< number of a session's queue
    std::set<QueueId> rows;          ///< its queues that have one, those of sessions last
    std::set<QueueId> found;         ///< at the start: queues whose sessions have not been named yet
    /// While the state is being read: by queue, in the order of the numbers.
    struct Read {
      std::optional<StoredQueue> definition;
      struct Priority {
        Bytes position;
        std::map<std::uint64_t, Bytes> pages;
      };
      std::map<std::uint8_t, Priority> priorities;
    };
    std::map<std::uint64_t, Read> read;
    std::uint64_t strange_records = 0;  ///< in the state, and not understood
    bool damaged = false;               ///< some of the state could not be read
    bool has_read_names = false;
    Timer retry;

    bool is_lost() const { return epoch && epoch->is_over(); }
  };
  /// What a queue that is used has beside its row.
  struct Active {
    explicit Active(const QueueSettings& settings) : queue(settings) {}
    Queue queue;
    std::uint64_t serial = 0;  ///< no other Active had or will have it
    std::set<ConsumerKey> consumers;
    std::optional<std::uint64_t> filter;    ///< theirs
    std::weak_ptr<const void> reservation;  ///< of a PeekQueue
    std::vector<Offset> trimmed;            ///< by priority: log starts as the journal has them
    std::vector<Offset> settled;            ///< by priority: what they could have been at the last tick
    std::int64_t used_ms = 0;
    std::uint64_t loaded_bytes = 0;
    bool pumping = false, dirty = false, compact = false;
    bool rewrite = false;          ///< the state log may lack something: write all of it
    std::set<std::uint64_t> gets;  ///< tokens that wait for an answer
    std::optional<Timestamp> wake_at;
    Timer wake;
    /// Batches that the log has to keep (PublishToQueues::retention), oldest first.
    struct Retained {
      std::weak_ptr<const void> retention;
      std::uint8_t priority = 0;
      Offset offset;
    };
    Fifo<Retained> retained;
  };
  struct Row {
    QueueId id;
    Shard* shard = nullptr;
    std::unique_ptr<Active> active;
    StoredQueue queue;
    std::uint64_t exclusive_to = 0;
    std::vector<Queue::Change> saved;          ///< of a queue at rest
    std::uint64_t ready = 0, bytes = 0;        ///< likewise
    std::uint64_t unstored_bytes = 0;          ///< of its log, in memory and nowhere else, about
    std::uint64_t trim_at_bytes = kTrimBytes;  ///< when there are so many, what was acknowledged of them goes
    std::uint64_t amended_bytes = 0;           ///< as they are counted
    std::unique_ptr<QueueTraffic> traffic;     ///< Null until an AMQP queue has had some.
    bool had_consumers = false;
    std::int64_t used_ms = 0;          ///< for QueueSettings::expires_ms
    std::int64_t renewed_ms = kNever;  ///< by a declaration since its last consumer has started
    Timer expiry;
    std::vector<Promise<QueueDeclared>> creating;  ///< waiting until the definition is on the disk

    bool is_stored() const { return queue.settings.durable && exclusive_to == 0; }
    bool has_letters_leaving() const { return active && active->queue.has_letters_leaving(); }
    /// That is not acknowledged; of priority 0.
    bool has_any_before(Offset offset) const {
      if (!active) return offset.value > 0 && ready > 0;
      return active->queue.ready() + active->queue.held() > 0 && active->queue.first(0).value_or(offset) < offset;
    }
    std::uint64_t defined_bytes() const { return sizeof(Row) + queue.name.size() + queue.definition.size(); }
  };
  struct Session {
    QueueConsumer handle;
    std::set<std::pair<QueueId, std::uint64_t>> consumers;  ///< that are subscribed, or hold something
    std::set<QueueId> exclusive;
  };
  /// A session that is no more, and what it had that is not taken back yet.
  struct EndedSession {
    std::uint64_t id = 0;
    std::shared_ptr<Session> left;
    bool is_lost = false;  ///< Its node was fenced, some time after it had failed.
  };
  struct Get {
    ConsumerKey key;
    Promise<MessageGot> promise;
  };
  /// A message for sessions that the journal has taken and that is not as durable as asked.
  struct Arriving {
    std::vector<QueueId> queues;  ///< ascending
    std::vector<Offset> offsets;  ///< of the first message, by queue
  };
  /// What says in the state that a queue is deleted.
  struct Tombstone {
    QueueGone of;
    std::uint8_t max_priority = 0;
    std::shared_ptr<std::set<ConsumerKey>> consumers = {};  ///< null: it was at rest
  };
  /// A queue whose end waits for its dead letters, or for its consumer. It goes on as before meanwhile.
  struct Ending {
    std::vector<std::function<void()>> waiting;
    Timer patience;
    Offset consumed_to{0};
    bool waits_for(const Row& row) const { return row.has_letters_leaving() || row.has_any_before(consumed_to); }
  };
  struct PublishJob;
  struct SessionBatch;
  struct StoreJob;
  struct PublishPart {
    QueueId queue;
    std::uint64_t serial = 0;
    std::uint8_t priority = 0;
    bool awaits_commit = false;  ///< Its queue gets the batch only then.
  };
  struct BatchSearch;

  void count_traffic(Row& row, QueueTraffic::Event event, std::uint64_t messages) {
    if (row.queue.owner != QueueOwner::amqp) return;
    if (!row.traffic) row.traffic = std::make_unique<QueueTraffic>();
    row.traffic->add(event, messages, loop().now_ms());
  }
  void count_delivered(Row& row, const MessageRun& run) {
    count_traffic(row, QueueTraffic::Event::delivered, run.count);
    if (run.redelivered) count_traffic(row, QueueTraffic::Event::redelivered, run.count);
  }

  bool is_replicated() const { return !local_ && services_.is_replicated(); }
  bool is_paused(const Row& row) const {
    return (row.shard->awaits_consumers && row.queue.owner == QueueOwner::amqp) || hands_over(row);
  }
  /// Its consumers go on with the next leader, which is to know what they have not been sent.
  bool hands_over(const Row& row) const {
    return (!routes_ || row.shard->is_draining) && is_replicated() && row.queue.owner == QueueOwner::amqp;
  }

  // host_shards.cpp
  /// Attaches, drains or detaches the shard, as its life cycle says.
  void follow(ShardId id);
  /// A cluster stores every queue, so that it outlives a change of the leader. A single node stores only durable ones.
  void store_transient_queues();
  /// Returns null if the shard has no queues. Otherwise its state is to be loaded next.
  Shard* attach(ShardId id);
  void begin_serving(Shard& shard);
  void resume_deliveries(const ResumeDeliveries& request, Promise<DeliveriesResumed> promise);
  void watch(const WatchQueues& request);
  void tell_watcher(const Row& row);
  void begin_draining(Shard& shard);
  void write_true_position(Row& row);
  bool is_drained(Shard& shard);
  /// Forgets all of the shard, and writes nothing.
  void detach(Shard& shard);
  void stop_reading_if_done();

  // host.cpp
  void declare(const DeclareQueue& request, Promise<QueueDeclared> promise);
  void change(const ChangeQueue& request, Promise<QueueChanged> promise);
  void remove(const DeleteQueue& request, Promise<QueueEmptied> promise);
  void remove_now(const DeleteQueue& request, Promise<QueueEmptied> promise);
  void purge(const PurgeQueue& request, Promise<QueueEmptied> promise);
  /// Answers when it is durable that so many have left it.
  void emptied(Row& row, std::uint64_t messages, Promise<QueueEmptied> promise);
  void describe(const DescribeQueues& request, Promise<QueuesDescribed> promise);
  void listen(const ListenToQueues& request, Promise<QueuesDescribed> promise);
  /// Returns null if the name belongs to another loop, or the local journal cannot be opened.
  Shard* find_shard_for(std::string_view name);
  QueueId make_id(Shard& shard);
  Row* find(QueueId queue);
  Row& add_row(QueueId queue, Shard& shard, StoredQueue stored);
  QueueDeclared declared(const Row& row, bool created) const;
  QueueDescription describe(const Row& row) const;
  Active& activate(Row& row);
  void rest(Row& row);
  void used(Row& row);
  void watch_expiry(Row& row);
  struct ExpiryDue {
    QueueId queue;
    std::int64_t at_ms;  ///< it is judged as of then: later uses may still wait at the gate
  };
  void delete_if_unused(const ExpiryDue& due);
  template <class Request>
  static std::uint64_t session_of(const Request& it) {
    return it.proxied_as != 0 ? it.proxied_as : it.session.id();
  }
  Session& session(const QueueConsumer& handle, std::uint64_t number);
  /// A session's queue has one consumer. The former one may be of a lost node, whose end has not come here yet.
  void cancel_other_consumers(Row& row, const ConsumerKey& key);
  /// The queue has nothing to do with this consumer any more.
  void forget(QueueId queue, const ConsumerKey& key);
  void ended(const EndProxiedSession& end);
  void clean_up(const EndedSession& ended);
  /// Looks after the queues that are in use, from this one on, some each turn.
  void tick(QueueId from);

  // host_end.cpp
  /// `then` when its dead letters have left, mostly at once, and behind who waits for that already. The queue may have
  /// gone by then, or be in use again. What lies before `consumed_to` is waited for likewise.
  void behind_letters(QueueId queue, std::function<void()> then, Offset consumed_to = Offset(0));
  void remove_named(const DeleteQueuesNamed& request);
  void go_on_ending(const QueueId& queue);
  /// Takes the row out of all tables. Who waits for it is told that the queue is unknown.
  void remove_row(Row& row);
  /// The queue is gone at once; `done` when its definition is, too.
  void erase(Row& row, std::function<void(Errc)> done);
  void put_tombstone(Tombstone tombstone, std::function<void(Errc)> done);
  /// For what rests on a queue's absence: `stored` when none of those that have gone can come back, or with an error.
  void when_ends_are_stored(std::function<void(QueueErrc)> stored);
  void finish_end(const Tombstone& tombstone);
  void tell_owner(const QueueGone& gone);
  /// Each tick, and before anybody is told that a queue is gone or its name is another's.
  void retry_tombstones();
  void drop_logs(Shard& shard, QueueId queue, std::uint8_t max_priority);

  // host_publish.cpp
  void publish(const PublishToQueues& request, Promise<Published> promise);
  /// To the next of its queues; true when it has come to the last.
  bool publish_some(const std::shared_ptr<PublishJob>& job, const PublishToQueues& request);
  /// Returns false if the messages have to enter the queue.
  bool pass_by(const std::shared_ptr<PublishJob>& job, Row& row, const Bytes& batch, std::uint32_t count);
  void append(const std::shared_ptr<PublishJob>& job, Journal& journal, const std::vector<Row*>& rows,
              std::uint8_t priority, Durability durability, Bytes batch, std::uint32_t count);
  struct Appending;
  void appended(const std::shared_ptr<PublishJob>& job, const Appending& appending, Errc error);
  void take_batch(Row& row, std::uint8_t priority, const Bytes& batch, Offset base, std::uint32_t count,
                  std::uint64_t bytes);
  Durability durability_of(const Row& row, const PublishToQueues& request) const;
  void refuse(const std::shared_ptr<PublishJob>& job, Row& row, const PublishToQueues& request, std::uint32_t from);

  // host_once.cpp
  /// Returns true if the row is to get none of the batch now, because it has had some of it before.
  bool skip_known(const std::shared_ptr<PublishJob>& job, const Row& row, const PublishToQueues& request);
  /// Call it right before the append. After an error nothing is noted.
  Errc note_names(const PublishJob& job, const Appending& appending);
  void settle_names(const PublishJob& job, const Appending& appending, bool is_stored);

  // host_fan_out.cpp
  bool fans_out(const std::vector<QueueId>& queues) const { return queues.size() > 1 && is_replicated(); }
  /// As `RequestGate::go_on`, for a message that has further queues to go to.
  void go_on_appending(std::function<bool()> work);
  /// If so, the gate is held until enough of them are committed.
  bool waits_for_copies();
  /// As `LogServices::append_shared`. With `is_paced` the targets of a shard are side by side. Each shard has got a
  /// note of so many `names`.
  Errc append_copies(Journal& journal, const SharedAppendRequest& request, bool is_paced, std::size_t names,
                     AppendDone done);

  // host_sessions.cpp
  void store(const StoreForSessions& request, Promise<StoredForSessions> promise);
  /// As far as the turn allows; true when that was all.
  bool store_some(const std::shared_ptr<StoreJob>& job, const StoreForSessions& request);
  bool store_some(const std::shared_ptr<StoreJob>& job, const StoreForSessions& request,
                  const StoreForSessions::Part& part);
  void note_stored(const NoteStored& message);
  void append_for_sessions(const std::shared_ptr<StoreJob>& job, SessionBatch entry, Durability durability);
  std::uint32_t room_for_session(QueueId queue, const Shard& shard, std::uint32_t count);
  void keep_sessions(const KeepSessionQueues& request, Promise<SessionQueuesKept> promise);
  /// Queues whose sessions nobody named, as far as the turn allows; true when that was all.
  bool drop_found(Shard& shard);
  void drop_session(const DropSessionQueue& request);
  static StoredQueue session_definition();
  /// Makes the row of a session's queue if there is none.
  Row* session_row(QueueId queue);
  /// Of a session's queue at rest, when nothing is known of it that the log does not say.
  void forget_row(QueueId queue);
  /// Messages of a session's queue up to here are as durable as asked.
  Offset arrived_end(QueueId queue, Offset log_end) const;
  /// Removes the queues of the shards whose epoch is over, and returns whether there were any.
  static bool leave_out_moved(Arriving& arrived, const std::map<ShardId, ShardEpochRef>& epochs);
  bool is_committed(const Arriving& arrived) const;
  /// Returns null unless the shard is attached and loaded.
  Shard* find_shard(ShardId id);

  // host_consume.cpp
  void start_consuming(const StartConsuming& request, Promise<ConsumeStarted> promise);
  void stop_consuming(const StopConsuming& request, Promise<ConsumeStopped> promise);
  void stopped(Row& row, const ConsumerKey& key);
  /// For consumers that are lost with their node. A client that has declared the queue since then was told that it is
  /// there, so it counts as one that has never had a consumer.
  void keep_if_renewed(Row& row);
  void delete_unless_renewed(const QueueId& queue);
  /// Deletes an auto-delete queue whose last consumer has gone.
  void delete_if_abandoned(const QueueId& queue);
  /// Tells them that their queue is gone, some each turn.
  void cancel_consumers(QueueId queue, const std::shared_ptr<std::set<ConsumerKey>>& consumers);
  void grant(const GrantCredit& grant);
  void get(const GetMessage& request, Promise<MessageGot> promise);
  /// Shared: it may have a million ranges, and the gate copies what waits.
  void settle(const std::shared_ptr<const Settle>& settle);
  /// Of what is left of a range, so many that are about to be settled.
  void amend(Row& row, const Settle& settle, const Settle::Range& part);
  void count_amendments(Row& row, std::uint64_t bytes);
  /// How far a Settle has been followed.
  struct SettlePlace {
    std::size_t range = 0;
    std::uint32_t messages = 0;  ///< of that range
  };
  /// From there on, as far as the turn allows; true when that was all.
  bool settle_some(const Settle& settle, SettlePlace& place);
  /// The consumer gets nothing more, and what it has goes back to the queue; `finished` is called when all of it has.
  void take_back(QueueId queue, const ConsumerKey& key, bool counted, std::function<void()> finished);
  void schedule_pump(Row& row);
  void pump_all();
  void pump(Row& row);
  void read(Row& row, const QueueOutput::Read& read);
  void route(Row& row, QueueOutput::Dead dead);

  // host_peek.cpp
  void peek(const PeekQueue& request, Promise<QueuePeeked> promise);
  QueuePeeked peeked(const PeekQueue& request, const ReadResult& read);
  void claim(const ClaimMessages& claim);
  void remove_messages(const RemoveMessages& request, Promise<QueueEmptied> promise);

  // host_failover.cpp
  void restore_deliveries(const RestoreDeliveries& request, Promise<DeliveriesRestored> promise);
  void find_batches(const FindBatches& request, Promise<BatchesFound> promise);
  void search_next_log(const std::shared_ptr<BatchSearch>& search);
  void search_from(const std::shared_ptr<BatchSearch>& search, Offset from);

  // host_state.cpp
  void load(Shard& shard);
  void loaded(Shard& shard, Errc error);
  void read_names(Shard& shard);
  /// Makes rows of what was read, some in a turn.
  void start();
  /// A log that the state does not speak of is of a queue that was deleted, or has lost its name.
  void adopt_log(PartitionId partition);
  /// Queues with something in them look at their heads once, in case they expire.
  void wake_some();
  void mark_dirty(Row& row);
  /// Writes what has changed; of very many queues some each turn.
  void flush();
  void answer_syncs();
  /// A sync is about to happen anyway: changes that wait for theirs go with it.
  void flush_along();
  void put(Shard& shard, std::vector<StateChange> changes, std::function<void(Errc)> done);
  /// A queue without its definition is a log without a name, so each stands in the state twice, in different batches.
  void put_definition(const Row& row, std::function<void(Errc)> done);
  void sync(const SyncSettlements& request, Promise<SettlementsSynced> promise);
  void when_synced(std::function<void(Errc)> done);
  /// The log lets go of what is settled; `a_tick_late`: of what was so at the last such call already.
  void trim(Row& row, bool a_tick_late = false);
  void snapshot_if_due(Shard& shard, bool disk_is_low = false);
  /// For a snapshot: two walks over the queues of a shard by their numbers, the first for definitions only.
  struct SnapshotPlace {
    bool only_definitions = true;
    QueueId next{0};
  };
  bool add_live(Shard& shard, SnapshotPlace& place, StateSlice& slice);
  void restore(Row& row, Queue& queue, bool& sound) const;

  QueueServices& services_;
  std::unique_ptr<LocalJournal> local_;  ///< Null unless this is the host of the local queues.
  std::map<ShardId, Shard> shards_;
  bool is_starting_ = false;
  bool is_reading_ = false;  ///< The node is not ready until its shards are loaded.
  /// On a single node it opens when all shards are loaded. In a cluster nothing is sent to a shard before that.
  RequestGate gate_;
  WatchQueues watching_;

  RowTable<Row> rows_;
  std::map<std::string_view, Row*> by_name_;  ///< keys lie in the rows; a tree, for a hash table grows all at once
  std::set<QueueId> active_;
  std::uint64_t next_serial_ = 1;
  std::unordered_map<std::uint64_t, Session> sessions_;
  std::array<QueueListener, 3> listeners_;
  struct Bypass {
    QueueBypass target;  ///< It may be null.
    std::uint64_t consumer = 0;
    std::function<bool()> has_destination;
  };
  std::map<QueueId, Bypass> bypasses_;
  bool routes_ = true;
  std::size_t dead_outputs_ = 0;  ///< lots of dead letters that a listener has not answered
  std::unordered_map<std::uint64_t, Get> gets_;
  std::uint64_t next_get_ = 1;

  std::vector<QueueId> pumping_, pumping_now_;
  bool pump_scheduled_ = false;
  std::deque<QueueId> waking_;
  std::vector<QueueId> dirty_;
  std::uint64_t flushed_queues_ = 0;  ///< that were ever taken out of `dirty_`
  Timer flush_timer_, tick_timer_;
  std::int64_t flushed_ms_ = 0, flush_pause_ms_ = 0;
  std::uint64_t puts_started_ = 0;
  std::set<std::uint64_t> open_puts_;
  struct Sync {
    static constexpr std::uint64_t unflushed = UINT64_MAX;
    std::uint64_t flushed;  ///< `put` is known when `flushed_queues_` is there: under load `dirty_` is never empty
    std::uint64_t put;      ///< done when this one and all before it have finished
    std::function<void(Errc)> done;
    Errc error = Errc::none;  ///< of one of them
  };
  std::deque<Sync> syncs_;
  std::map<QueueId, Ending> endings_;
  std::vector<Tombstone> failed_tombstones_;
  std::size_t unstored_tombstones_ = 0;  ///< those, and the ones under way
  BudgetShare loaded_memory_;
  /// Of all queues, in each way: read ahead for their consumers, and in memory and nowhere else.
  const std::uint64_t most_cached_bytes_;
  std::uint64_t loaded_bytes_ = 0;
  std::uint64_t unstored_bytes_ = 0;  ///< of all rows
  std::uint64_t amended_bytes_ = 0;   ///< likewise
  DefinedMemory defined_;             ///< the rows themselves, and their amendments
  bool is_fanning_out_ = false;       ///< that is what the gate is busy with
  std::uint64_t copied_bytes_ = 0;    ///< paced, and not yet committed
  std::vector<std::uint32_t> sizes_;  ///< of the messages that are being published
  std::list<Arriving> arriving_;
  std::unordered_set<std::uint64_t> arriving_names_;  ///< of dead letters that await their commit
};

QueueHost spawn_queue_host(QueueServices& services);
/// One per node, on the first loop.
QueueHost spawn_local_queue_host(QueueServices& services);
/// For the node's stop: calls `drained` on the loop when what was settled in its queues, or has left them as a dead
/// letter, is on the disk.
void drain_queues(QueueServices& services, std::function<void()> drained);
/// The shard that has, or will have, the queue of this name.
ShardId queue_shard(const QueueServices& services, std::string_view name);

}  // namespace braid
