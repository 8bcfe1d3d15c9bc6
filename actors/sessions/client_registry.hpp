// Braid, Apache-2.0.
//
// The actor behind clients.hpp.
//
//   clients.cpp           claims of client identifiers, how connections leave them, wills
//   clients_lasting.cpp   sessions that outlive their connection: what changes in them, and when they are due
//   clients_ending.cpp    their end
//   clients_restore.cpp   all that in the log: loading, and snapshots
//   clients_shards.cpp    how a shard comes and goes
//   clients_start.cpp     when the node lets clients in
//   clients_owners.cpp    whose they are, and what they count as
//   clients_remote.cpp    connections that an earlier leader has granted
//   clients_facts.cpp     what an operator sees of them
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/log/state_log.hpp"
#include "actors/sessions/clients.hpp"
#include "actors/sessions/due_queue.hpp"
#include "actors/sessions/publisher.hpp"
#include "actors/sessions/services.hpp"
#include "actors/sessions/session_log.hpp"
#include "actors/sessions/session_state.hpp"
#include "actors/sessions/session_usage.hpp"
#include "runtime/pinned.hpp"
#include "runtime/start_gate.hpp"

namespace braid::mqtt {

class Registry : public Pinned<ClientRegistry::base> {
 public:
  Registry(caf::actor_config& config, Loop& loop, SessionServices& services);
  const char* name() const override { return "mqtt-clients"; }

 protected:
  behavior_type make_behavior() override;
  void on_exit() override;

 private:
  static constexpr std::int64_t kTickMs = 1000;

  struct Claim {
    ClaimClient request;
    Promise<ClientClaimed> granted;
    std::string other_user = {};  ///< as in ClientClaimed
    bool takes_over = false;
    bool pending() const { return granted.pending(); }
  };
  /// A session that outlives its connection. There may be a million, most without their client.
  struct Lasting {
    explicit Lasting(MemoryBudget& budget) : kept(budget) {}
    std::uint64_t number = 0;
    std::uint32_t expiry_s = 0;
    bool is_away = false;
    bool has_left_share = false;
    std::uint32_t storing = 0;                          ///< records on their way into the log
    std::uint32_t due_place = not_due;                  ///< in due_
    std::int64_t away_since_ms = 0, away_since_us = 0;  ///< wall clock, for the log; monotonic, for what is due
    std::uint64_t written = 0;                          ///< hash of the newest of them
    std::uint64_t holder = 0;                           ///< As in StoredSession.
    bool is_made_by_holder = false;                     ///< As in StoredSession.
    FilterSet filters;                                  ///< with SubscriptionNotes
    UnreleasedIds unreleased;
    std::shared_ptr<const WillMessage> will;  ///< of its connection, or waiting for its delay
    std::unique_ptr<Fifo<RetainedCursor>> retained;
    KeptMemory kept;
    std::unique_ptr<SessionUsage> usage;  ///< Null if it has neither a user nor a tenant.
    /// Messages of shared subscriptions may wait for it, which others are to get when it ends.
    bool was_member() const { return has_left_share || has_shared_filters(filters); }
    /// False behind a start, for a client that went when the broker did: its time begins when it can be back.
    bool has_time_begun() const { return away_since_ms != 0; }
    bool is_over(std::int64_t now_us) const {
      return is_away && has_time_begun() && expiry_s != never_expires &&
             away_since_us + std::int64_t{expiry_s} * 1'000'000 <= now_us;
    }
  };
  /// Of a session that is over, and has to be taken apart.
  using LastingRef = std::shared_ptr<const Lasting>;
  /// What a connection changed of a session; undone if it does not come to its CONNACK.
  struct Before {
    bool existed = false;
    std::uint32_t expiry_s = 0;
    std::int64_t away_since_ms = 0, away_since_us = 0;
    std::shared_ptr<const WillMessage> will;
  };
  /// In a cluster the log has the will of a connection without a lasting session too, for the next leader. Its
  /// record is that of a session which is long over, so a start needs to know nothing of it, nor an older version.
  struct LoneWill {
    std::uint64_t number = 0;
    std::shared_ptr<const WillMessage> will;
    std::uint64_t holder = 0;  ///< As in StoredSession.
  };
  /// A claim whose session or lone will is on its way into the log.
  struct Opening {
    Claim claim;
    std::size_t missing = 1;
    bool failed = false;
  };
  /// Who is connected, and who wants to be.
  struct Presence {
    std::uint64_t connection = 0;  ///< 0: nobody is connected
    TakeoverTarget owner;
    FencingToken token;
    std::shared_ptr<const RemoteHolder> holder;
    std::unique_ptr<usage::Charge> charge;  ///< Of the connection that is there or being opened, if it has a user.
    std::unique_ptr<Claim> next;            ///< waits for the connection to end
    std::unique_ptr<Opening> opening;
    std::unique_ptr<Before> before;  ///< of the connection that is there or being opened
    std::unique_ptr<LoneWill> lone;  ///< likewise, and until it is stored as a message
    std::size_t ending = 0;          ///< sessions that are over, which the log does not know yet
    /// Published, and not stored yet. Until it is the next connection waits, and the session's record may keep it.
    std::shared_ptr<const WillMessage> will_under_way;
    LastingRef ended;  ///< meanwhile: its end is noted behind the will, which may go to another log
    Timer will_retry;  ///< It runs while that will waits for its next attempt.
    std::uint8_t will_failures = 0;
    bool is_in_line = false;  ///< in waiting_
  };
  struct Client {
    std::unique_ptr<Presence> presence;  ///< null: the client is away
    std::unique_ptr<Lasting> session;
    bool is_connected() const { return presence && presence->connection != 0; }
    bool is_opening() const { return presence && presence->opening; }
    bool is_ending() const { return presence && presence->ending != 0; }
    bool has_will_under_way() const { return presence && presence->will_under_way; }
    /// One of QoS 0 is rather lost than brought twice.
    bool keeps_will_under_way() const {
      return has_will_under_way() && presence->will_under_way->qos != QoS::at_most_once;
    }
    bool has_lone_will() const { return presence && presence->lone; }
    bool waits() const { return presence && presence->next && presence->next->pending(); }
  };
  using Clients = std::unordered_map<std::string, Client>;
  using Entry = Clients::value_type;
  /// What the log said of a session so far.
  struct Loading {
    std::unique_ptr<Lasting> session;
    std::optional<StoredSession> record;
  };
  /// What a turn has put for one shard. An entry costs many times what a record does, on each node.
  struct Gathered {
    std::vector<StateChange> changes;
    std::vector<std::function<void(bool)>> waiting;
    std::uint64_t bytes = 0;  ///< of `storing_`
  };
  struct PlaceOfEntry {
    std::uint32_t& operator()(Entry* entry) const { return entry->second.session->due_place; }
  };
  /// It lives for one epoch. A callback that refers to it, or to one of its entries, needs `in_epoch`.
  struct Shard {
    ShardId id;
    PartitionId partition;
    ShardEpochRef epoch;
    Timestamp serving_since{0};
    std::int64_t opened_at_ms = 0;
    std::uint64_t loaded_sessions = 0;  ///< Unless they are part of `away_at_start_`.
    bool holds_up_start = false;        ///< The node lets no client in before this is open.

    // These become true in their order.
    bool is_loaded = false;  ///< Its log is read.
    bool is_subscribed = false;
    StartGate opened;  ///< It takes messages.
    /// Every node has attached its connections, or is fenced. Until then no claim is granted, and nothing is due.
    bool knows_all_connections = false;
    bool are_old_wills_out = false;

    std::shared_ptr<delivery::SubscriberShard> intake;  ///< It is null until the shard is open.
    std::vector<std::string> claimers;                  ///< These wait for one of the flags above.

    std::unique_ptr<StateLog> log;
    Gathered gathered;
    std::uint64_t storing_bytes = 0;  ///< Its part of `storing_`.
    std::uint64_t next_number = 1;
    Clients clients;
    DueQueue<Entry*, PlaceOfEntry> due;  ///< sessions that end, and wills that come
    /// What a snapshot says of sessions that are over, until others have their wills and what waited. By number.
    std::map<std::uint64_t, std::vector<StateChange>> draining;
    std::map<std::uint64_t, LastingRef> ended;                 ///< Those that the routers may still have. By number.
    std::vector<std::pair<Entry*, LastingRef>> unstored_ends;  ///< to be tried again
    std::size_t opening = 0, wills_under_way = 0;

    // While it loads:
    std::unordered_map<std::uint64_t, Loading> loading;  ///< by number
    std::vector<std::uint64_t> names;                    ///< As in LinkShard.
    std::vector<Entry*> restoring;                       ///< The routers do not have their subscriptions yet.
    FilterSet::Walk restored_so_far = {};                ///< of the last of them
    std::uint64_t strange_records = 0;
    bool damaged = false;
    Timer retry;
  };
  using ShardRef = std::shared_ptr<Shard>;
  /// The start of a single node, or of the cluster's services.
  struct Start {
    LeaderEpoch epoch{-1};
    bool is_reading = false;  ///< The node is not ready.
    bool has_begun = false;
    std::size_t unread_names = 0;  ///< Shards of topics.
    std::vector<std::uint64_t> names = {};
    bool has_told_restored = false, has_told_wills_out = false;
    std::size_t registries_restored = 0, registries_with_wills_out = 0;
  };

  // clients.cpp
  void claim(const ClaimClient& request, Promise<ClientClaimed> promise);
  /// The connection that has the identifier claims it once more: with what its client's DISCONNECT leaves.
  void claim_again(Entry& entry, const ClaimClient& request, Promise<ClientClaimed> promise);
  void take_over(const Presence& presence, TakenOver by);
  void release(const ReleaseClient& told);
  /// Nobody is connected: serves who waits, or forgets the client identifier.
  void go_on(Entry& entry);
  /// As many as may come at once.
  void let_in();
  void open_with_lone_will(Entry& entry, Claim claim);
  void store_lone_will(Entry& entry, const ClaimClient& request, std::function<void(bool)> stored);
  void drop_lone_will(Presence& presence);
  void opened(Entry& entry);
  void grant(Entry& entry, Claim claim);
  void refuse(Claim& claim);
  /// The next connection of `kept_in` waits for it. If the log has it, a crash may bring it twice, and does not lose
  /// it.
  void publish(const std::shared_ptr<const WillMessage>& will, std::string_view client_id, Entry* kept_in);
  void will_stored(const std::vector<Acknowledger::Receipt>& receipts, ReasonCode reason);
  /// One that was not stored stays under way and is tried again, until its client is back.
  void end_attempt(Entry& entry, bool is_stored);
  void retry_will(Entry& entry);
  void end_will(Entry& entry);
  /// Of a session that ended with its connection: what others may get.
  void bury(std::shared_ptr<SessionState> state);
  void dispose(std::uint64_t session);
  void redispatch(std::uint64_t session, const Delivery& delivery);
  /// A number from 0 to `loops`, which stands for the link.
  std::size_t router_of(std::string_view filter) const;
  SubscriptionRouter router(std::size_t number) const;
  ClientsNamed name_clients(const NameClients& request) const;
  /// Returns null unless the shard is loaded.
  Shard* find_shard(ShardId id) const;
  Shard* shard_of_client(std::string_view client_id);
  Entry* find(std::string_view client_id);
  /// The client's session, if that is the one.
  Entry* find(std::string_view client_id, std::uint64_t session);

  // clients_lasting.cpp
  void open(Entry& entry, Claim claim);
  void depart(Entry& entry, const Departure* departure);
  void undo(Entry& entry);
  /// Says how many sessions of the whole node are without their client now.
  std::uint64_t count_away(int more);
  bool are_too_many_away(std::uint64_t away) const;
  void go_away(Entry& entry);
  void rebind(const Lasting& session, const SubscriberActor& subscriber, const std::function<void()>& rebound);
  void change(const ChangeSubscriptions& request, Promise<SubscriptionsChanged> promise);
  /// Only its router knows whether the session may have an exclusive filter, so it is stored behind the answer: no
  /// start finds two sessions with the same.
  struct Exclusive {
    std::size_t place;  ///< in the request to the router
    StateChange change;
    Bytes filter;
  };
  void settle_exclusives(Entry* entry, const std::vector<Exclusive>& exclusives, const Subscribed& reply,
                         std::function<void(bool)> stored);
  void tell_of_session(std::string_view event, const Entry& entry);
  void note(const NoteIds& request, Promise<IdsNoted> promise);
  void take_ids(Lasting& session, const UnreleasedIds& unreleased);
  void retained_sent(const RetainedSent& told);
  /// Of a client that is away; false if it has begun before.
  bool begin_time(Entry& entry);
  void schedule(Entry& entry);
  void unschedule(Entry& entry);
  /// Whether the shard may publish wills and end sessions.
  bool may_fire(const Shard& shard) const;
  void arm(const Shard& shard);
  void fire();
  /// Returns false if nothing is due.
  bool fire_one(Shard& shard, std::int64_t now_us);
  /// Of a client that is away, if its delay has passed.
  void publish_due_will(Entry& entry);

  // clients_ending.cpp
  /// The session of `entry` is over. Whoever calls this goes on with the entry.
  void end(Entry& entry);
  /// In the log. Until that has it the client is not told that it has no session, and the session, which a crash would
  /// bring back, gets its messages as one that is away.
  void note_end(Entry& entry, const LastingRef& session);
  void store_end(Entry& entry, const LastingRef& session);
  /// It is no more: its subscriptions go, from there on, and then its queue.
  void forget(const LastingRef& session, FilterSet::Walk from = {});
  /// Messages that wait for a member of shared subscriptions, on their way to others.
  struct Draining;
  void drain(const std::shared_ptr<Draining>& draining);
  void drain_later(const std::shared_ptr<Draining>& draining);
  void give_on(const std::shared_ptr<Draining>& draining, const MessageRun& run);
  /// Of a session that has left the table. Only one with shared subscriptions needs it.
  void keep_until_drained(const std::string& client_id, const Lasting& session);
  /// Its record, and when that has gone its queue.
  void drop(std::uint64_t session);
  static std::uint64_t session_bytes(const Entry& entry);
  static bool may_keep(const Entry& entry, std::uint64_t bytes);
  void count_kept(Entry& entry);
  void end_for_memory(Entry& entry);

  // clients_shards.cpp
  void follow_shard(ShardId id);
  void attach_shard(ShardId id);
  void detach_shard(ShardId id);
  /// Takes some more sessions of a detached shard out of the router.
  void take_apart(const ShardRef& shard);
  void forget_own_filters(const Lasting& session);
  /// Its sessions are subscribed. Opens it, and later begins to grant claims, as the nodes attach their connections.
  void await_nodes(Shard& shard);
  calls::Reattachment::Progress progress_of(const Shard& shard);
  void report_members(Shard& shard);
  void open_shard(Shard& shard, const interest::ShardLoad& load);
  void know_all_connections(Shard& shard);
  void release_claimers(Shard& shard);
  /// `work` runs when all subscribers are there who may be given what a session of this shard leaves.
  void when_serving(Shard& shard, const std::function<void()>& work);
  /// The result calls `work` unless the shard's epoch has ended by then.
  template <class Work>
  static auto in_epoch(const Shard& shard, Work work) {
    return [epoch = shard.epoch, work = std::move(work)](const auto&... arguments) {
      if (!epoch->has_ended()) work(arguments...);
    };
  }

  // clients_start.cpp
  void follow_start();
  bool has_restored_all() const;
  void tell_restored();
  void restored(const SessionsRestored& told);
  void let_clients_come();
  /// Runs at the start and whenever a shard opens, because a takeover loads more sessions.
  void warn_if_sessions_exceed_budget();
  void note_old_wills(Shard& shard);
  void tell_if_wills_are_out();
  /// Of a leader that has failed. A device may be back under another identifier, and its will must not come behind
  /// what it says then.
  bool awaits_old_wills(const Shard& shard) const;

  // clients_owners.cpp
  /// The key of the user who has the session, else the connection, else the waiting claim. Empty if there is none.
  static std::string_view holder_of(const Client& client);
  /// Counts the connection of the waiting claim. False if a limit refuses it, which answers the claim.
  bool admit(Client& client);
  /// Without a user, the session is counted for the tenant of its client identifier.
  void set_owner(Entry& entry, usage::OwnerRef owner);
  void count_usage(Entry& entry);
  /// Measures the queues of some more sessions, in `turns` turns.
  void measure_disk(int turns);

  // clients_remote.cpp
  /// Only a next leader needs it. So a single node writes nothing when a client merely comes and goes.
  std::uint64_t holder_id(const ClaimClient& request) const {
    return request.holder && services_.is_replicated() ? request.holder->id : 0;
  }
  void attach(const AttachClient& request, Promise<ClientClaimed> promise);
  static bool may_attach(const Shard& shard, const Entry& entry, const AttachClient& request);
  void attach_clean_session(Entry& entry, const ClaimClient& claim);
  void settle(const SettleClient& request, Promise<ClientSettled> promise);

  // clients_facts.cpp
  struct Walk;
  void walk(const WalkSessions& request, Promise<SessionsWalked> promise);
  void walk_on(const std::shared_ptr<Walk>& walk);
  caf::result<SessionsDescribed> describe_sessions(const DescribeSessions& request);

  // clients_restore.cpp
  /// Writes the session's record, if it would say something new; else false, and `stored` is not called.
  bool store(Entry& entry, std::function<void(bool)> stored);
  /// At the end of the turn, in one batch with others.
  void put(Shard& shard, std::vector<StateChange> changes, std::function<void(bool)> stored);
  /// Whoever waits for a session's own record goes through its filters next, so a large one is the last of its batch.
  void put_record(const Lasting& session, StateChange record, std::function<void(bool)> stored);
  void append_gathered(Shard& shard);
  void count_storing(Shard& shard, std::int64_t more_bytes);
  Shard& shard_of_session(const Lasting& session) {
    return *shards_.at(shard_of(queue_of_session(session.number)).value);
  }
  StoredSession record_of(const Entry& entry) const;
  static StateChange record_of(const std::string& client_id, const LoneWill& lone);
  void load(Shard& shard);
  void apply(Shard& shard, const Bytes& key, const std::optional<Bytes>& value);
  void loaded(Shard& shard);
  void adopt_some(Shard& shard);
  void adopt(Shard& shard, Loading loading);
  /// Makes the cursors of the subscriptions whose retained messages have not all been sent.
  static void find_retained_to_come(Lasting& session);
  /// Of QoS 2 messages.
  void load_names(ShardId shard, const std::function<void(const std::vector<std::uint64_t>&)>& then);
  /// Gives the routers the subscriptions of some more sessions.
  void subscribe_some(Shard& shard);
  static braid::Subscribe subscription_of(const Entry& entry);
  void tick();
  void look_after_logs(bool disk_is_low);
  struct SnapshotPlace {
    std::size_t buckets = 0, bucket = 0;
    std::string client_id = {};  ///< the session whose subscriptions are being added
    FilterSet::Walk walk = {};
    std::uint64_t draining = 0;  ///< the last that was added
  };
  bool add_live(Shard& shard, SnapshotPlace& place, StateSlice& slice);
  bool add_live(const Entry& entry, SnapshotPlace& place, StateSlice& slice);

  SessionServices& services_;
  Publisher publisher_;
  BudgetShare publishing_;  ///< wills on their way, whose connections are gone
  BudgetShare storing_;     ///< what the logs have yet to take, and wills that are held until they are stored
  BudgetShare refused_{
      services_.budget};  ///< what sessions have given back to shared subscriptions, until the next try
  struct WillUnderWay {
    Entry* entry = nullptr;  ///< null while it is being published
    ShardEpochRef epoch = {};
    int parts = 0;
    bool has_failed = false;
  };
  Acknowledger will_receipts_;
  std::unordered_map<Acknowledger::Receipt, WillUnderWay> wills_;
  std::vector<ShardRef> shards_;  ///< by number; null unless it is attached
  std::set<ShardId> leaving_;     ///< The router still has sessions of their last epochs, so they cannot be attached.
  std::size_t opening_ = 0;       ///< sessions on their way into the log
  Fifo<std::string> waiting_;     ///< client identifiers whose sessions come behind those
  std::unordered_map<std::uint64_t, std::shared_ptr<DeliveryQueue>> buried_;  ///< queues of sessions that are over
  std::size_t fired_shard_ = 0;                                               ///< Where `fire` goes on.
  std::int64_t armed_us_ = INT64_MAX;
  std::int64_t next_portion_us_ = INT64_MIN;  ///< when more was due than `fire` takes: not before then
  Timer timer_, tick_, start_timer_;
  std::size_t measured_shard_ = 0, measured_bucket_ = 0;  ///< Where `measure_disk` goes on.

  Start start_;
  std::uint64_t away_at_start_ = 0;  ///< sessions, of all loops
  std::int64_t started_at_ms_ = 0;
  bool has_warned_of_budget_ = false;
  std::uint64_t last_token_ = 0;
};

}  // namespace braid::mqtt
