// Braid, Apache-2.0.
//
// One queue: who gets which message next, and what becomes of it. A state machine without clock, disk or actors: events
// go in, `pump` does what has become possible, and what somebody has to do comes out (QueueOutput). AMQP queues and
// MQTT sessions are this class with other settings.
//
// The messages lie in the log, one partition per priority. The queue knows where it stands in each (QueueCursor) and
// asks for reads as consumers have credit, so its memory does not depend on its length. The head is the first ready
// message of the highest priority; returned ones come before what was never delivered.
//
// The driver calls, all with the time of the loop: `arrived` when it gives a batch to the journal (and `failed` if that
// could not keep it), and `pump` once per turn in which anything happened.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <unordered_map>
#include <vector>

#include "model/errors.hpp"
#include "persistence/queue/amendments.hpp"
#include "persistence/queue/cursor.hpp"
#include "persistence/queue/message_reader.hpp"
#include "persistence/queue/message_run.hpp"
#include "persistence/queue/retry_schedule.hpp"
#include "persistence/queue/types.hpp"

namespace braid {

/// A consumer as the driver knows it: a session and a number of the session's choice.
struct ConsumerKey {
  std::uint64_t session = 0;
  std::uint64_t consumer = 0;
  friend bool operator==(const ConsumerKey&, const ConsumerKey&) = default;
  friend auto operator<=>(const ConsumerKey&, const ConsumerKey&) = default;
};

struct ConsumerSettings {
  bool no_ack = false;
  bool exclusive = false;
  bool granted = false;
  bool on_demand = false;  ///< has credit for what is there only, and is told when there is something (Delivery)
  std::int32_t priority = 0;
  std::uint32_t prefetch = 0;
  std::uint64_t window_bytes = 1ull << 20;
  bool selects = false;  ///< claims its messages, and is told whenever others have become ready
};

/// What the driver has to do for a queue.
struct QueueOutput {
  struct Delivery {
    ConsumerKey to;
    std::vector<MessageRun> runs;
    std::uint32_t messages = 0;
    std::uint64_t bytes = 0;
    std::uint32_t unused = 0;  ///< credit that found nothing, and is no more
    bool wants = false;        ///< there is something for it, and it has no credit
    bool returned = false;     ///< to one that selects: something has come back
  };
  struct Read {
    std::uint8_t priority = 0;
    std::uint8_t stream = 0;  ///< to be handed back with `loaded`
    Offset from;
    std::uint32_t max_bytes = 0;
  };
  struct Dead {
    std::uint64_t token = 0;  ///< for dead_done
    DeadReason reason = DeadReason::rejected;
    std::vector<MessageRun> runs;
  };
  struct Got {
    std::uint64_t token = 0;
    std::optional<MessageRun> run;
    std::uint64_t ready = 0;
  };
  std::vector<Delivery> deliveries;
  std::vector<Read> reads;
  std::vector<Dead> dead;
  std::vector<Got> got;
  std::optional<Timestamp> wake_at;  ///< pump then, if nothing happens before
  bool again = false;                ///< there is more to do: pump again when others had their turn
  bool changed = false;              ///< messages moved: there is something for `changes`
};

class Queue {
 public:
  explicit Queue(const QueueSettings& settings) : settings_(settings) { holders_.resize(kOwnHolders); }
  Queue(const Queue&) = delete;
  Queue& operator=(const Queue&) = delete;

  const QueueSettings& settings() const { return settings_; }
  void change(const QueueSettings& settings);
  /// Whether somebody takes dead letters now; without, they wait.
  void dead_letters_taken(bool taken) { dead_taken_ = taken; }
  /// Whether that one has very many already; then it gets the next output when it is done with the last.
  void dead_letters_crowded(bool crowded) { dead_crowded_ = crowded; }

  // -- what the log holds

  /// What is known at the start of one priority: from the state (empty: nothing) and from the log.
  struct Stored {
    Bytes position;
    std::vector<std::pair<std::uint64_t, Bytes>> pages;
    Offset log_start{0}, end{0};
    std::uint64_t bytes = 0;  ///< of batches in the log
    bool is_current = true;   ///< the position was written after the last append
  };
  /// False when the state was damaged, or speaks of messages that the log does not have (any more): what is not known
  /// to be acknowledged will be delivered again, and changes(true) must be written before the log is appended to, since
  /// new messages will bear the offsets of those that are gone.
  bool restore(std::uint8_t priority, const Stored& stored);

  /// How many of the messages of a batch, from its front, the queue's limits let in now.
  std::uint32_t room(std::span<const std::uint32_t> sizes, bool may_drop = true) const;
  void arrived(std::uint8_t priority, const Bytes& batch, Offset base, std::uint32_t messages, std::uint64_t bytes);
  /// Messages that arrive only when they are committed count for the limits before that. Negative amounts take it back.
  void expect(std::int64_t messages, std::int64_t bytes) {
    expected_ += static_cast<std::uint64_t>(messages);
    expected_bytes_ += static_cast<std::uint64_t>(bytes);
  }
  std::uint64_t expected() const { return expected_; }
  std::uint64_t expected_bytes() const { return expected_bytes_; }
  /// The log lost something that had arrived. Who was given it has it; nobody else will find it.
  void failed(std::uint8_t priority);
  /// Answer to a read. Of what is damaged it is known where it ends.
  void loaded(const QueueOutput::Read&, Errc error, std::span<const Bytes> batches, std::span<const Offset> bases,
              Offset behind_damage = Offset(-1));
  /// It is asked once about each message that is about to be delivered, and returns true to drop it.
  using DropPolicy = std::function<bool(const MessageReader::Message&)>;
  void pump(Timestamp now, QueueOutput& out, const DropPolicy* drop_policy = nullptr);

  // -- consumers

  enum class Refusal : std::uint8_t { none = 0, in_use = 1, single_active = 2, too_many = 3 };
  Refusal consume(const ConsumerKey& key, const ConsumerSettings& settings);
  bool is_active(const ConsumerKey& key) const;
  /// Subscribed, or holds something, or waits for a single message.
  bool knows(const ConsumerKey& key) const { return by_key_.contains(key); }
  std::vector<ConsumerKey> all_known() const;
  /// No more deliveries. What it holds stays until it is settled, or is requeued at once; then its single gets end,
  /// too.
  void stop(const ConsumerKey& key, bool requeue, bool counted);
  void grant(const ConsumerKey& key, std::uint32_t messages, std::uint64_t bytes);
  /// What its credit does not find in the queue is given back (Delivery::unused).
  void drain(const ConsumerKey& key);
  /// Takes back up to so much of its credit, at once; returns how much.
  std::uint32_t revoke(const ConsumerKey& key, std::uint32_t messages);
  /// Adds to those of the messages that it holds, by `room` bytes of memory at most. False: not all of them have it.
  bool amend(const ConsumerKey& key, std::uint8_t priority, Offset first, std::uint32_t count, const Bytes& amendment,
             std::uint64_t room);
  /// One message for `key`, answered in an output with the token.
  Refusal get(const ConsumerKey& key, bool no_ack, std::uint64_t token);
  /// True when the queue does not know this consumer (any more): it is not subscribed, and that was the last it held.
  bool settle(const ConsumerKey& key, std::uint8_t priority, Offset first, std::uint32_t count, Settlement settlement);
  /// What was received and not finished, by whomever; ascending.
  std::vector<Offset> received(std::uint8_t priority);
  /// Dead letters are stored elsewhere, but for those of the run that are named in `kept`, by their places in it,
  /// ascending; or none is (`done` is false). What is not will be tried again after a while.
  void dead_done(std::uint64_t token, bool done, std::span<const std::uint32_t> kept = {});
  /// Drops what is ready; returns how many.
  std::uint64_t purge();

  // -- for who looks at the log itself

  /// At or behind `from`; the end of that priority when there is none.
  Offset first_ready(std::uint8_t priority, Offset from) const;
  /// Fills in whether a ready message was delivered before, how often it came back, and with what amendment.
  void tell_past(MessageRun& one) const;
  /// One that is ready leaves, as if it was acknowledged or rejected; `bytes` of its body. False when it is not ready.
  bool take_out(std::uint8_t priority, Offset offset, std::uint64_t bytes, bool is_rejected = false);
  /// One that is ready is held by a consumer that selects, and `one` says its past. False when it is not to be had.
  bool claim(const ConsumerKey& key, MessageRun& one);

  // -- after a change of the leader

  /// A consumer has had these from the former leader. Those that are ready here become its own again.
  void hold_again(const ConsumerKey& key, std::uint8_t priority, Offset first, std::uint32_t count);
  /// The same for messages that it has acknowledged, rejected, received or finished, in any order.
  void settle_again(std::uint8_t priority, Offset first, std::uint32_t count, Settlement settlement);
  /// It was the single active consumer, and takes precedence over one that holds nothing.
  void activate_again(const ConsumerKey& key);

  std::uint64_t ready() const;
  std::uint64_t held() const;
  std::uint64_t bytes() const { return ready_bytes_; }
  std::size_t consumers() const { return subscribed_; }
  /// As many as it has had at once: when one ends, it may look through them all.
  std::size_t places_of_consumers() const { return holders_.size(); }
  /// Nothing is going on, and nothing will by itself.
  bool idle() const;
  /// Dead letters wait for their turn or are on their way; not those that nobody has wanted.
  bool has_letters_leaving() const {
    return dead_taken_ && (!dead_.empty() || !dead_sent_.empty() || !dead_put_off_.empty());
  }
  /// All that the log has is ready, and was never delivered: there is nothing to know beside the log.
  bool is_plain() const;

  // -- the durable form

  struct Change {
    std::uint8_t priority = 0;
    std::optional<std::uint64_t> page;  ///< nothing: the position
    std::optional<Bytes> value;         ///< nothing: it goes
  };
  /// What changed since the last call; `everything`: all there is.
  std::vector<Change> changes(bool everything = false);
  /// The next changes have the positions, whether or not they have moved.
  void touch_positions();
  /// Priorities that have or had messages, and behind the last message of one.
  std::size_t priorities() const { return levels_.size(); }
  Offset end(std::uint8_t priority) const;
  /// Before here everything of this priority is acknowledged.
  std::optional<Offset> first(std::uint8_t priority) const;
  std::uint64_t memory_bytes() const;
  /// Of that, batches that were read and not yet delivered.
  std::uint64_t loaded_bytes() const;
  /// Lets go of them; what is wanted will be read again.
  void unload();
  /// What amendments take; those of messages that have left go with `changes`.
  std::uint64_t amended_bytes() const;
  /// For a queue that has consumers and nothing to do.
  void compact();

 private:
  using Holder = QueueCursor::Holder;
  // What is on its way to the dead-letter output is held by the queue itself: by kDead, or when it has to be known
  // after a restart, by lasting holders, one for each DeadReason. The last one has what was received.
  static constexpr Holder kDead = 0, kLastDead = 4, kReceived = 5;
  /// It holds the messages that wait for a delayed retry. It is not lasting, so they are ready after a restart.
  static constexpr Holder kDelayed = QueueCursor::kLastLasting + 1, kOwnHolders = kDelayed + 1;
  static_assert(kReceived == QueueCursor::kLastLasting);
  /// Dead letters that nobody took are tried again so much later, and so many at first: while it is in vain it costs
  /// next to nothing, and when it is not they go out faster and faster.
  static constexpr std::int64_t kDeadRetryMs = 1000;
  static constexpr std::uint64_t kDeadRetries = 256;
  enum Stream : std::uint8_t { kFresh = 0, kReturned = 1, kDeadLetters = 2, kStreams = 3 };

  struct Level {
    std::uint8_t priority = 0;
    bool is_rough = false;  ///< `ready_bytes` may be wrong, until none is ready or a limit has them counted
    QueueCursor cursor;
    Amendments amendments;
    Offset delivered{0};  ///< messages before here were delivered before the restart, or may have been
    Offset kept_first{-1}, kept_next{-1}, kept_end{-1};  ///< as the durable form has them
    std::set<std::uint64_t> kept_pages;
    std::uint64_t ready_bytes = 0, held_bytes = 0;  ///< of bodies
    std::uint64_t received = 0;                     ///< messages
    /// The bytes of these have to be read from the log: they came behind the position, or the count was rough.
    Offset uncounted{0}, uncounted_end{0};
    Offset recounted_end{0};  ///< what the log lacks before here is not among the bytes
    std::array<MessageReader, kStreams> readers;
    std::array<bool, kStreams> reading{};
    Offset arrived_from{INT64_MAX};  ///< has arrived since the last pump

    bool is_counting() const { return uncounted < uncounted_end; }
    bool is_counted(Offset offset) const { return offset < uncounted || offset >= uncounted_end; }
  };
  struct Consumer {
    ConsumerKey key;
    ConsumerSettings settings;
    Holder number = 0;
    bool used = false, subscribed = false, enlisted = false;
    std::list<Holder>::iterator in_line;  ///< while it is enlisted
    std::uint64_t held = 0;
    std::uint64_t credit = 0;                ///< when granted or on demand
    bool told = false;                       ///< on demand: that there is something, and has not answered with credit
    std::int64_t window = 0;                 ///< bytes that may be sent
    std::uint64_t order = 0;                 ///< of subscription
    std::size_t delivery = SIZE_MAX;         ///< in the output that is being made
    std::uint64_t readied = 0, returns = 0;  ///< one that selects: those of the queue when it was told last
  };
  struct Get {
    Holder holder;
    bool no_ack;
    std::uint64_t token;
  };
  struct DeadRange {
    std::uint8_t priority;
    DeadReason reason;
    Holder holder;
    Offset first;
    std::uint32_t count;

    DeadRange part(std::uint32_t from, std::uint32_t messages) const {
      return {priority, reason, holder, Offset(first.value + from), messages};
    }
  };
  /// When the message that was at the head last expires: it need not be looked at again.
  struct Watched {
    const Level* level = nullptr;
    Offset offset{-1};
    std::int64_t expires = 0;
  };
  struct Head {
    Level* level = nullptr;
    QueueCursor::Ready ready;
    MessageReader* reader = nullptr;
    MessageReader::Message message;
  };
  enum class Look : std::uint8_t { none, waiting, found };
  struct KeyHash {
    std::size_t operator()(const ConsumerKey& key) const { return key.session * 0x9e3779b97f4a7c15ull ^ key.consumer; }
  };

  Level& level(std::uint8_t priority);
  Level* find_level(std::uint8_t priority) { return priority < levels_.size() ? levels_[priority].get() : nullptr; }
  void read(Level& level, Stream stream, Offset from, QueueOutput& out);
  /// A limit must not go by a rough count: it might drop all there is.
  void count_anew_if_rough(Level& level);
  /// Calls `each(level, offset, bytes)` for those that are ready. Their sizes are estimates.
  template <class Each>
  void for_each_ready(std::uint8_t priority, Offset first, std::uint32_t count, Each each);
  /// False while some of its bytes are not counted yet.
  bool count_bytes(Level& level, QueueOutput& out);
  Look look(Head& head, QueueOutput& out);
  /// As `look`, for a head that the drop policy has let through.
  Look look_for_delivery(Head& head, QueueOutput& out);
  std::int64_t expires(const MessageReader::Message& message) const;
  bool is_expired(const Level& level, Offset offset, const MessageReader::Message& message) const;
  /// The head leaves the queue on the queue's own account.
  void remove(const Head& head, DeadReason reason);
  void lose(Level& level, const QueueCursor::Ready& ready, Offset until);
  bool over_limit() const;
  /// Before somebody begins to wait for a message.
  void note_excess();
  void drop_over_limit(QueueOutput& out);
  void watch_head(QueueOutput& out);
  void add_ready(Level& level, std::uint64_t bytes);
  void remove_ready(Level& level, std::uint64_t bytes);
  QueueCursor::Settled acknowledge(Level& level, Offset first, std::uint32_t count, Holder holder);
  void route_dead(QueueOutput& out);
  void send_dead(QueueOutput& out);
  /// Of a queue that has lost its dead-letter output. What it has dropped itself is ready again, for its new rules to
  /// judge. False: there is more.
  bool recall_dead();
  void serve_gets(QueueOutput& out);
  void serve_consumers(QueueOutput& out);
  using Lines = std::map<std::int32_t, std::list<Holder>, std::greater<>>;
  /// Returns the bytes that it has delivered.
  std::uint64_t serve_first_of(Lines::iterator line, Head& head, QueueOutput& out);
  /// Returns null if the group's messages have to wait for their consumer.
  Consumer* choose_for_group(std::uint16_t group);
  void tell_on_demand(QueueOutput& out);
  void tell_selecting(Consumer& consumer, QueueOutput& out);
  QueueOutput::Delivery& delivery_to(Consumer& consumer, QueueOutput& out);
  std::uint32_t share(const Consumer& consumer) const;
  MessageRun take(Head& head, std::uint32_t messages, std::uint64_t bytes, Holder holder, bool no_ack,
                  std::uint64_t& taken);
  Holder dead_holder(DeadReason reason) const;
  /// A message that the queue itself holds now.
  void add_dead(Level& level, Offset offset, DeadReason reason);
  static void append(std::list<DeadRange>& to, const DeadRange& range);
  void bury(const DeadRange& range);
  /// So many of those that nobody took go behind the others, and as many of those that were put off.
  void try_dead_again(std::uint64_t messages);
  bool has_dead_to_try_again() const { return !dead_refused_.empty() || !dead_put_off_.empty(); }
  void requeue(Consumer& consumer, Level& level, Offset offset, Settlement how);
  void release_retries(QueueOutput& out);
  void give_back(Level& level, Offset offset, bool counted);

  Consumer& consumer_for(const ConsumerKey& key);
  Consumer* find_consumer(const ConsumerKey& key);
  /// It may have a message, if it has credit where it needs that.
  bool is_open(const Consumer& consumer) const;
  bool can_take(const Consumer& consumer) const;
  void enlist(Consumer& consumer);
  void delist(Consumer& consumer);
  bool release(Consumer& consumer);
  void choose_active();
  Consumer* first_in_line();

  QueueSettings settings_;
  std::vector<std::unique_ptr<Level>> levels_;  ///< by priority; made when used
  std::uint64_t ready_bytes_ = 0;
  std::uint64_t expected_ = 0, expected_bytes_ = 0;
  /// What was over the limit when the first of those who wait came. It leaves at the head, like what has expired.
  std::uint64_t excess_ = 0, excess_bytes_ = 0;
  Timestamp now_{0};
  std::uint32_t work_ = 0;  ///< messages handled in this pump

  // Lists where others would take a deque: a queue has these, and most are empty most of the time.
  std::vector<Consumer> holders_;  ///< by Holder; the first ones are the queue itself
  std::vector<Holder> free_;
  std::unordered_map<ConsumerKey, Holder, KeyHash> by_key_;
  std::map<std::uint16_t, Holder> groups_;   ///< The consumer of each bucket of message groups.
  bool waits_for_group_ = false;             ///< The head belongs to a consumer that cannot take it now.
  Lines waiting_;                            ///< with credit, by priority, in turn
  std::vector<Holder> on_demand_;            ///< and those that select, or drain
  std::uint64_t readied_ = 1, returns_ = 1;  ///< grow when something becomes ready; when it does so again
  std::size_t subscribed_ = 0;
  std::uint64_t subscriptions_ = 0;
  Holder active_ = 0;      ///< the single active consumer
  bool yielding_ = false;  ///< it gets nothing more, and another one is active when it has settled what it holds
  Holder exclusive_ = 0;   ///< the one that is alone
  std::list<Get> gets_;
  std::vector<std::uint64_t> ended_gets_;  ///< tokens, to be answered with nothing
  std::vector<Holder> served_;             ///< have a delivery in the output that is being made

  bool dead_taken_ = false, dead_crowded_ = false;
  std::list<DeadRange> dead_;                     ///< to be handed out
  std::map<std::uint64_t, DeadRange> dead_sent_;  ///< by token
  std::list<DeadRange> dead_refused_;             ///< nobody took them: to be tried again
  /// Nobody was asked. They have their own line, since they may wait for just the others to arrive.
  std::list<DeadRange> dead_put_off_;
  std::optional<Timestamp> dead_retry_at_;
  std::uint64_t next_token_ = 1;
  std::uint64_t kept_dead_ = 0, kept_dead_bytes_ = 0;  ///< by lasting holders
  RetrySchedule retries_;

  const DropPolicy* drop_policy_ = nullptr;                      ///< It is valid during a pump.
  std::pair<const Level*, Offset> spared_{nullptr, Offset(-1)};  ///< The head that it has let through.

  Watched watched_;
  bool head_expires_ = false;  ///< there is a time at which something will happen by itself
};

}  // namespace braid
