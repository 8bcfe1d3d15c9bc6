// Braid, Apache-2.0.
//
// Delivers what is published to the subscribers of one loop. A published batch is walked once; each record is matched
// once; what several subscribers get is made once and shared; and each session gets one message per batch, however many
// of the batch's records it wants. Overlapping subscriptions of a session make one delivery, with the highest quality
// of service and all subscription identifiers [MQTT-3.3.4-2] [MQTT-3.3.4-3]; a shared subscription makes one of its
// own.
//
// What a session with an expiry gets goes to its queue, whether its client is connected or not (router_sessions.cpp).
//
// A few bytes of a client can mean work for seconds: small messages to many subscribers, or to thousands of filters. So
// the router does so much work and no more while its loop waits (a step is a tenth of a microsecond or two). The rest
// waits in a queue and goes on in the loop's next turns, one publisher's after another's, so that a small message does
// not wait for a large read of somebody else. Who published it is told, and takes nothing more from its client
// meanwhile. Nor do others wait while a batch is inflated on another thread. What is done at once, which is nearly all,
// never sees the queue.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "actors/routing/filter_watch.hpp"
#include "actors/routing/interface.hpp"
#include "actors/routing/services.hpp"
#include "actors/routing/shared_groups.hpp"
#include "actors/routing/subscription_index.hpp"
#include "model/batch_walker.hpp"
#include "model/portion.hpp"
#include "model/tenant.hpp"
#include "runtime/pinned.hpp"

namespace braid {

class Router : public Pinned<RouterActor::base> {
 public:
  Router(caf::actor_config& config, Loop& loop, RoutingServices& services);
  static constexpr std::size_t steps_per_turn = 8192;
  const char* name() const override { return "router"; }
  void set_filter_watcher(FilterWatcher watcher);
  caf::resumable::resume_result resume(caf::execution_unit* unit, std::size_t throughput) override {
    steps_ = portion(steps_per_turn, 8);
    return Pinned::resume(unit, throughput);
  }

 protected:
  behavior_type make_behavior() override;

 private:
  struct Subscriber {
    std::uint64_t session = 0;
    std::uint64_t client = 0;
    SubscriberActor actor;
    std::uint32_t subscriptions = 0;
    bool connected = true;
    bool busy = false;
    bool is_remote = false;
    NodeId node{-1};  ///< As in MemberBusy.
    std::uint32_t tenant = 0;
    Timestamp since{-1};            ///< It gets no mirrored record from before this time.
    std::uint32_t usual = 0;        ///< deliveries of the last batch
    std::vector<Delivery> pending;  ///< of the batch that is being walked
    std::uint64_t last_record = 0;  ///< record whose delivery is the last of `pending`

    /// Whether it is to get what can wait in a stored session. One without its own is spared while it is busy, since
    /// new messages need its room, and while it leaves.
    bool takes_over() const { return is_lasting(session) || (connected && !busy); }
    bool is_foreign(const Bytes& name) const {
      return tenant != 0 && tenant != tenant_number_of_mqtt_name(name.view());
    }
  };

  // router.cpp
  void spend(std::size_t steps) { steps_ -= std::min(steps_, steps); }
  /// Goes on with something and says whether it is done, or sets `stalls_` when it waits for another thread.
  using Work = std::function<bool()>;
  struct Waiting {
    Work work;
    bool is_batch = false;
    std::size_t flow = 0;      ///< batches of one flow keep their order: those of a topic, live ones of a client
    std::uint64_t source = 0;  ///< the actor that published the batch
    bool retained = false;     ///< the batch has retained messages
    bool is_awaited = true;    ///< by the changes behind it
  };
  void enqueue(Waiting waiting);
  /// Lets others go first, as far as the order allows.
  void step_back();
  /// Takes out those behind the changes that need not wait for them, but for the batches of `flow`.
  std::list<Waiting> take_passing(std::list<Waiting>::iterator changes, std::size_t flow);
  void work_off();
  void go_on();

  /// Who published a batch, or gave messages on, waits until sessions have stored what they get of it.
  struct Storing {
    StoreReceipt receipt = {};
    Promise<Redispatched> given_on = {};
    bool can_wait = false;  ///< given on out of a stored session: a full queue is an error, and drops nothing
    std::size_t left = 1;   ///< parts, and the routing itself
    Errc error = Errc::none;
    OnceNames once = {};                          ///< those that are in `being_stored_` for it
    std::uint64_t round = 0;                      ///< of `watch_storing`, in which they came there
    std::shared_ptr<const ShardSet> shards = {};  ///< These two are as in its batch.
    delivery::AdmissionRef admission = {};
    bool has_moved = false;  ///< As in StoredForSessions.
    std::vector<std::shared_ptr<Storing>> resent = {};
  };
  using StoringRef = std::shared_ptr<Storing>;

  // router_delivery.cpp
  /// A batch on its way to the subscribers of this loop, as far as it has come.
  struct Routing {
    explicit Routing(const PublishBatch& published) : batch(&published) {}
    const PublishBatch* batch;
    std::unique_ptr<const PublishBatch> kept;  ///< what `batch` points to, when it outlives its message
    std::optional<BatchWalker> walker;
    enum class Records : std::uint8_t { unopened, open, too_large, elsewhere, none } state = Records::unopened;
    std::size_t records = 0;  ///< read so far
    // The last of them:
    RecordView record;
    std::uint64_t number = 0;
    Bytes topic;
    std::uint8_t flags = 0;
    bool matching = false;              ///< not everybody who wants it is known yet
    std::uint64_t memory_bytes = 0;     ///< as counted while it waits
    std::uint64_t inflated_bytes = 0;   ///< on another thread
    std::uint64_t name = 0;             ///< of a message that may come only once
    std::optional<bool> is_first_copy;  ///< Of such a message, for clean sessions. It is found out when one wants it.
    ShardSet being_stored;              ///< An earlier copy of such a message is on its way into these shards.
    std::shared_ptr<const Publication> publication;
    StoringRef storing;
  };
  void publish(const PublishBatch& batch);
  /// True when all subscribers have it.
  bool route(Routing& routing);
  void open(Routing& routing);
  void have_records(Routing& routing, const BatchHeader& header, Result<Bytes, BatchError> records);
  bool next_record(Routing& routing);
  /// False when the turn is over. True when the record is done, or goes on behind a flush that is due.
  bool match(Routing& routing);
  void deliver(Routing& routing, std::span<const routing::Posting> postings);
  /// Whether the posting belongs to the audience, and has not had the message.
  bool is_addressed(Routing& routing, const routing::Posting& posting);
  void deliver_retained(const DeliverRetained& message);
  void flush_all();
  void keep_for_later(Routing routing);
  void count_memory(Routing& routing, std::uint64_t bytes);
  /// Hands a message to the member of a group whose turn it is, `besides` one; false when there is none for it.
  bool to_member(std::uint32_t group, const std::shared_ptr<const Publication>& publication, std::uint32_t besides,
                 const Routing* routing, bool can_wait = false);
  SharedStrategy strategy_of(std::uint32_t group) const;
  /// The place of the member that an extension wants, if one does.
  std::optional<std::uint64_t> ask_extensions(std::uint32_t group, const Publication& publication);
  routing::Turn turn_for(SharedStrategy strategy, const Publication& publication);
  routing::Standing standing_of(const routing::Posting& member, const Publication& publication, SharedStrategy strategy,
                                NodeId origin) const;
  SubscribersFound find_subscribers(const FindSubscribers& request);
  SubscribersListed list_subscribers(const ListSubscribers& request);
  void redispatch(const Redispatch& request, Promise<Redispatched> promise);
  /// The subscriber's deliveries of this batch, as yet none or some.
  std::vector<Delivery>& pending_of(std::uint32_t slot);
  /// Sends them; false when there was more than is done in a turn.
  bool flush();

  // router_inflation.cpp
  bool has_room_to_inflate() const;
  void inflate_if_room();
  void inflate_next();

  // router_sessions.cpp
  /// The same messages for the queues of sessions on one loop.
  struct Gathered {
    std::size_t loop = 0;
    std::vector<Delivery> deliveries;
    std::vector<QueueId> queues;
  };
  /// The requests from one whole flush to the next, which may be turns apart. They have one outcome.
  struct Storage {
    std::size_t left = 1;  ///< answers, and the end of the flush
    Errc error = Errc::none;
    bool has_moved = false;
    std::uint64_t grown_bytes = 0;
    std::vector<StoringRef> waiting = {};
    StoredNames whole = {}, parts = {};  ///< what is stored without an error, and with one
  };
  /// What a session that outlives its connection gets is stored.
  void gather(Subscriber& subscriber);
  /// Whether somebody waits for what this one, which is no such session, gets (offer.hpp).
  bool is_awaited(const Subscriber& subscriber) const;
  /// Its answer is a part of the same outcome.
  void offer(const OfferTaker& taker, std::uint64_t session, std::vector<Delivery> deliveries);
  /// `all`: nothing of what was matched is left.
  void store_gathered(bool all);
  void count_refused(std::uint64_t messages, bool tells);
  void finish_one(Storage& storage);
  void finish_one(const StoringRef& storing, Errc error = Errc::none);
  /// For when the publish comes again, in this run or the next.
  void remember(const StoredNames& names);
  /// False when a message that may come only once was stored at `place` before the last start.
  bool is_wanted_once(const Routing& routing, std::uint64_t place, ShardId shard);
  /// Its shard has not all of it, and this session has.
  bool has_already(const Routing& routing, std::uint64_t session) const;
  bool was_stored(std::uint64_t name) const;

  // router_once.cpp
  /// All of the batch is routed, and perhaps not stored yet.
  void note_being_stored(const Routing& routing);
  void end_being_stored(const Storing& storing);
  /// True if it has come again meanwhile: it is not to be routed, and has the outcome of the first time.
  bool joins_original(const Routing& routing);
  /// The same in a cluster, for one record: it is routed only for the shards that the earlier copies are not for.
  void join_earlier_copies(Routing& routing);
  void watch_storing();

  // router_subscriptions.cpp
  /// Subscriptions on their way into force, and what came behind them: changes take effect in the order in which they
  /// came.
  struct Changes {
    std::size_t awaited = 0;      ///< answers of loops that were told of new interest, then that of the keeper
    bool wants_retained = false;  ///< the keeper is to be asked
    std::uint64_t as_of = 0;      ///< its answer
    bool in_queue = false;        ///< all is answered: they come into force behind the batches that came before
    bool waits_for_all = false;   ///< somebody goes on, and is owed what others published before
    bool may_be_passed = true;    ///< no member of a shared subscription leaves, who would be given what is for others
    std::vector<std::uint64_t> sessions = {};  ///< the actors that want them
    std::deque<std::function<void(std::uint64_t as_of)>> changes;
  };
  enum class Await : std::uint8_t { nothing, nodes, common_shard };
  caf::result<Subscribed> subscribe(const Subscribe& request);
  caf::result<Subscribed> restore(const RestoreSubscriptions& request);
  void announce(const Subscribe& request, InterestChanged& news);
  /// Adds to the newest changes, which come into force when all loops have the news.
  caf::result<Subscribed> put_when_known(std::shared_ptr<Changes> lot, const InterestChanged& news,
                                         std::function<Subscribed(std::uint64_t)> change, Await awaited);
  Subscribed put(const Subscribe& request, std::uint64_t as_of);
  /// Runs `change(request)` when all that came before it is in force.
  template <class Reply, class Request, class Change>
  caf::result<Reply> in_order(const Request& request, Change change, bool of_members = false);
  void forget(const ForgetSession& request);
  bool changes_at_once() const { return !changing_ && queue_.empty() && steps_ != 0; }
  void change_later(std::function<void()> change, bool waits_for_all, bool of_members);
  /// Those that what comes now belongs to.
  const std::shared_ptr<Changes>& newest_changes();
  void go_on_changing();
  bool change_subscriptions();
  bool put(std::string_view filter, const routing::Posting& posting);
  /// An exclusive filter that another subscriber has.
  bool is_taken(std::string_view filter, std::uint32_t slot) const;
  Unsubscribed unsubscribe(std::uint64_t session, const std::vector<Bytes>& filters);
  routing::SubscriptionIndex::Unsubscribed remove(std::string_view filter, std::uint32_t slot);
  Rebound rebind(const Rebind& request);
  void drop_shard_subscriptions(const std::function<void()>& done);
  /// What the answer has to wait for, so that the other nodes know of the subscriptions.
  Await awaited_for(const Subscribe& request) const;
  void when_announced(Await awaited, const std::function<void()>& then);
  /// The filter is whole, also if it is shared.
  void announce_to_nodes(const Subscriber& subscriber, std::string_view filter, bool is_added);
  void announce_subscriptions();
  void tell_filter_watcher(const Subscriber& subscriber, std::string_view filter, bool is_added) const;
  void each_subscription(const std::function<void(const Subscriber&, std::string_view filter)>& visit) const;
  void tell_interest(const InterestChanged& news, const std::function<void()>& noted);
  /// Nobody, when the session has no subscriptions here.
  std::uint32_t slot_of(std::uint64_t session) const { return slots_.find(high_half(session), low_half(session)); }
  std::uint32_t slot_for(const Subscribe& request);
  void release_if_unused(std::uint64_t session, std::uint32_t slot);

  static constexpr std::uint32_t nobody = routing::EdgeTable::none;
  static std::uint32_t high_half(std::uint64_t number) { return static_cast<std::uint32_t>(number >> 32); }
  static std::uint32_t low_half(std::uint64_t number) { return static_cast<std::uint32_t>(number); }

  RoutingServices& services_;
  routing::SubscriptionIndex index_;
  routing::SharedGroups groups_;
  std::vector<std::uint32_t> matched_groups_;  ///< of the record that is being matched
  routing::SlotPool<Subscriber> subscribers_;
  routing::EdgeTable slots_{0};          ///< by session: the halves of its number are a pair like any other
  std::vector<std::uint32_t> touched_;   ///< subscribers with pending deliveries
  std::size_t pending_ = 0;              ///< these, all together
  std::size_t pending_bytes_ = 0;        ///< of their messages, each once
  std::size_t pending_grown_bytes_ = 0;  ///< of those that came compressed
  bool is_flush_due_ = false;            ///< they are many or large, or those of one subscriber are many
  std::vector<StoringRef> storing_;      ///< of batches with some of these
  std::vector<Gathered> gathered_;
  std::shared_ptr<Storage> storage_;  ///< of the flush that is under way, once it has a request
  StoredNames names_;                 ///< to be noted behind what is pending and gathered
  std::vector<std::uint64_t> named_;  ///< by shard: the record that was named there last
  /// The newest of those that are stored, in two generations: a publish comes again when another part of it has failed.
  std::unordered_set<std::uint64_t> stored_names_, older_stored_names_;
  std::unordered_multimap<std::uint64_t, Storing*> being_stored_;  ///< by the names of its messages, for no place
  std::map<std::uint64_t, std::size_t> storing_by_round_;          ///< how many batches have them
  std::uint64_t storing_round_ = 0;
  Timer storing_watch_;
  std::uint64_t record_number_ = 0;
  Bytes whole_name_;                                ///< of the last record whose key was within a tenant
  routing::SubscriptionIndex::Match match_;         ///< of that record
  std::size_t steps_ = portion(steps_per_turn, 8);  ///< left in this turn
  std::list<Waiting> queue_;
  bool yields_ = false;                     ///< it is to let others go first when that record is done
  bool in_record_ = false;                  ///< what is in front stopped inside of a record: nothing may come between
  bool working_ = false, resumes_ = false;  ///< on the queue now; in the next turn
  bool stalls_ = false;                     ///< what was just tried waits for another thread
  std::deque<std::shared_ptr<Routing>> inflations_;        ///< one at a time, the first
  std::uint64_t waiting_bytes_ = 0;                        ///< of batches in the queue, inflated too, and for sessions
  std::uint64_t unrouted_bytes_ = 0, unstored_bytes_ = 0;  ///< of what came compressed
  bool is_inflating_ = false, has_routed_inflated_ = false;  ///< the second: since `next_look_` was set
  Timer next_look_;                                          ///< while inflations wait for room
  BudgetShare budget_;
  FilterWatcher filter_watcher_;
  std::shared_ptr<Changes> changing_;  ///< null: what comes is in force at once
  std::shared_ptr<Changes> waiting_;   ///< behind those
};

template <class Reply, class Request, class Change>
caf::result<Reply> Router::in_order(const Request& request, Change change, bool of_members) {
  if (changes_at_once()) return change(request);
  const auto promise = std::make_shared<Promise<Reply>>(this);
  const auto later = promise->later();
  change_later([promise, request, change] { promise->deliver(change(request)); }, true, of_members);
  return later;
}

RouterActor spawn_router(Loop& loop, RoutingServices& services);

}  // namespace braid
