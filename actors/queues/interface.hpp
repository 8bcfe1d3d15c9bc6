// Braid, Apache-2.0.
//
// What the queues of a loop can be asked. A queue lives on the loop of its shard's journal, with all others of that
// loop in one actor, the queue host: a publish that is routed to several queues is one message and one journal entry
// per loop, and a queue that nobody uses is a row in the host's table. Which loop: `queue_loop` below.
//
// Messages are named by (priority, offset). Offsets of one queue and priority grow; a protocol's own numbers (delivery
// tags, packet identifiers) are the session's business. Sessions send one message per read, not one per message.
//
// The way of a message: PublishToQueues -> journal -> DeliverMessages -> Settle, and beside it, when the journal has it
// as durable as promised, Published. On a single node a consumer may have a message before its publisher is told that
// it is safe; should that never come, it was not confirmed either. A replicated queue delivers after the commit.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/core/shard_epoch.hpp"
#include "actors/queues/traffic.hpp"
#include "model/bytes.hpp"
#include "model/ids.hpp"
#include "model/types.hpp"
#include "persistence/queue/batch_mark.hpp"
#include "persistence/queue/message_run.hpp"
#include "persistence/queue/types.hpp"
#include "runtime/spelling.hpp"

namespace braid {

struct QueueServices;

/// The loop whose host has (or will have) the queue of this name.
std::size_t queue_loop(const QueueServices&, std::string_view name);

enum class QueueErrc : std::uint8_t {
  none = 0,
  unknown_queue = 1,
  in_use = 2,           ///< an exclusive consumer is there, or one is wanted and others are; delete: has consumers
  not_empty = 3,        ///< delete with if_empty
  storage_failed = 4,   ///< nothing changed; trying again may succeed
  unknown_outcome = 5,  ///< it may or may not have happened
  overloaded = 6,       ///< a limit of the node was met
  invalid_batch = 7,
  shutting_down = 8,
  single_active = 9,  ///< a single get from a queue that has a single active consumer
};

/// Which protocol's objects a queue belongs to: who is told that it has gone, and who routes its dead letters.
/// `topics`: messages of MQTT and Kafka that wait for their delay.
enum class QueueOwner : std::uint8_t { amqp = 0, mqtt = 1, topics = 2 };

// -- messages as they are delivered -----------------------------------------------------------------------------------

/// To a consumer, as far as its credit goes.
struct DeliverMessages {
  QueueId queue;
  std::uint64_t consumer = 0;  ///< as it subscribed
  std::vector<MessageRun> runs;
  std::uint32_t messages = 0;
  std::uint64_t bytes = 0;  ///< to be given back with GrantCredit when they have left the session
  // To a consumer on demand, with messages or without:
  std::uint32_t unused = 0;  ///< credit that found nothing, and is the session's again
  bool wants = false;  ///< there is something for it: credit is welcome, and this is not said again until it comes
  // To one that drains or claims, `unused` too. To one that selects, `wants` for whatever has become ready, and:
  bool returned = false;  ///< some of that lies before what it has seen
  /// The answer to GrantCredit::revokes. Unlike `unused` it says nothing of what the queue has.
  std::uint32_t revoked = 0;
  std::uint64_t session = 0;  ///< Its actor's id, or its `proxied_as`.
};
/// The consumer is no more: its queue was deleted. Nothing it holds needs to be settled.
struct ConsumerCancelled {
  QueueId queue;
  std::uint64_t consumer = 0;
  std::uint64_t session = 0;  ///< As in DeliverMessages.
};
/// One actor may consume for many sessions, each with a number (`proxied_as`) that no actor has as its id. This ends
/// one of them, as the end of its actor ends any other session.
struct EndProxiedSession {
  std::uint64_t session = 0;
  bool is_lost = false;  ///< Its node has failed, so its client may come back.
};
/// What a session that consumes takes; part of its own interface.
using QueueConsumer = Interface<Takes<DeliverMessages>, Takes<ConsumerCancelled>>;

// -- queues -----------------------------------------------------------------------------------------------------------

/// A session anywhere in the cluster.
struct SessionAddress {
  NodeId node;
  std::uint64_t actor = 0;
};

/// Finds a queue or makes it. Whether one that is there is what was asked for is the protocol's question: it compares
/// `settings` and `definition` of the answer.
struct DeclareQueue {
  std::string name;      ///< whole, with the virtual host or what else makes it unique among all owners
  bool passive = false;  ///< only find it
  QueueOwner owner = QueueOwner::amqp;
  QueueSettings settings = {};
  Bytes definition = {};                    ///< the protocol's own, kept with the queue (arguments); opaque here
  QueueConsumer exclusive_to = {};          ///< the queue goes when this session does
  bool is_use = true;                       ///< it puts off the expiry of a queue that is there
  std::optional<SessionAddress> home = {};  ///< It is a local queue of this session's node, and exclusive to it.
  bool renews = false;  ///< A client would have created it, so it outlives consumers that turn out to be lost.
};
struct QueueDeclared {
  QueueErrc error = QueueErrc::none;
  QueueId queue;
  bool created = false;
  QueueOwner owner = QueueOwner::amqp;
  QueueSettings settings;
  Bytes definition;
  std::uint64_t exclusive_to = 0;  ///< actor id of the session; 0: not exclusive
  std::uint64_t ready = 0, consumers = 0;
};
/// New rules for a queue that is there (a policy changed); `durable` and `max_priority` stay as they are. In force at
/// once.
struct ChangeQueue {
  QueueId queue;
  QueueSettings settings;
};
struct QueueChanged {
  QueueErrc error = QueueErrc::none;
};
struct DeleteQueue {
  QueueId queue;
  bool if_unused = false;
  bool if_empty = false;
  /// Waits until what it has now is acknowledged; not_empty after five seconds. For a queue without priorities.
  bool once_consumed = false;
  /// It does not wait for dead letters, so the next SyncSettlements covers it. This is implied if it is sent as a
  /// message.
  bool at_once = false;
};
/// All whose names begin so, with their dead letters. They are gone for good behind the next SyncSettlements.
struct DeleteQueuesNamed {
  std::string prefix;
};
/// Answer to DeleteQueue, PurgeQueue and RemoveMessages.
struct QueueEmptied {
  QueueErrc error = QueueErrc::none;
  std::uint64_t messages = 0;  ///< ready ones that went
};
/// Removes what is ready; what consumers hold stays theirs. Answered when it is durable.
struct PurgeQueue {
  QueueId queue;
};

/// Empty: all queues of the loop, or of `shard`.
struct DescribeQueues {
  std::vector<QueueId> queues;
  bool only_depths = false;
  bool only_delays = false;  ///< Leaves out all queues but those of delays.hpp.
  std::optional<ShardId> shard = {};
};
struct QueueDescription {
  QueueId queue;
  std::string name;
  QueueOwner owner = QueueOwner::amqp;
  QueueSettings settings;
  Bytes definition;
  std::uint64_t exclusive_to = 0;
  std::uint64_t ready = 0, unacknowledged = 0, consumers = 0;
  std::uint64_t bytes = 0;  ///< of ready messages, approximately
  QueueTraffic::Figures traffic = {};
};
struct QueuesDescribed {
  std::vector<QueueDescription> queues;    ///< unknown ones are left out
  std::vector<std::uint64_t> depths = {};  ///< instead: ready and unacknowledged, of each that was asked for
  std::vector<QueueId> unknown = {};       ///< A host says this along with the depths.
};

// -- publishing -------------------------------------------------------------------------------------------------------

/// One record batch for a set of queues of this loop, all records for each of them. Records bear their time of arrival
/// (which a message's time to live counts from) and, when they expire on their own, the header `braid.expiration`
/// (milliseconds from then, decimal). The batch is uncompressed, its offsets are from 0, and it is not written to: the
/// same bytes may go to several loops.
struct PublishToQueues {
  Bytes batch;
  std::vector<QueueId> queues;  ///< without repetitions
  std::uint8_t priority = 0;    ///< of all its messages; cut to what each queue has
  bool persistent = true;       ///< a durable queue has synced it when Published comes
  /// Its sender keeps what a full queue refuses, so that neither drops its head nor makes dead letters for it.
  bool only_if_room = false;
  std::weak_ptr<const void> retention = {};  ///< While this lives the logs keep the batch, for FindBatches.
  /// Its sender finds out itself which shards have moved, and publishes there again. Otherwise that is an error.
  bool skips_lost_shards = false;
  /// Empty, or one for each record (actors/log/publish_names.hpp). A replicated queue skips the first records as far as
  /// it has stored them before.
  std::vector<std::uint64_t> names = {};
};
struct Published {
  QueueErrc error = QueueErrc::none;  ///< for the whole batch
  /// Records of the batch that a queue at its limit refused, from this one on.
  struct Refusal {
    QueueId queue;
    std::uint32_t from = 0;
  };
  std::vector<Refusal> refused;
  std::vector<QueueId> unknown;  ///< deleted meanwhile; the messages went to the others
};

/// To a consumer that only moves a queue's messages to a log: these have not entered the queue, and their publisher
/// waits for the answer.
struct PassMessages {
  std::uint64_t consumer = 0;
  MessageRun run;
  QueueId queue = {};
};
using QueueBypass = Interface<Answers<PassMessages, Published>>;

// -- queues of sessions (session_queue in persistence/queue/types.hpp) ------------------------------------------------

/// Messages for sessions whose queues are on this loop, whatever their shards. Answered when all have them as durable
/// as asked; not before, they are delivered. A queue that nobody reads is not woken.
struct StoreForSessions {
  /// All of the batch for each of the queues, which are without repetitions.
  struct Part {
    Bytes batch;
    std::vector<QueueId> queues;
    std::vector<std::uint64_t> names = {};  ///< of its messages that may come only once, for a partial note
  };
  std::vector<Part> parts;
  Durability durability = Durability::sync;
};
/// Of messages that may come only once (actors/log/publish_names.hpp), each with the shard that has the message.
using StoredNames = std::vector<std::pair<ShardId, std::uint64_t>>;
struct StoredForSessions {
  QueueErrc error = QueueErrc::none;
  std::uint64_t refused = 0;  ///< messages that found a queue at its limit, all together
  StoredNames names = {};     ///< the first thousands of those that the partial notes of what is stored stand for
  bool has_moved = false;     ///< Some queues lack the messages, because the leader epoch of their shard is over.
};
/// These are to be known for longer than partial notes.
struct NoteStored {
  StoredNames names;
  bool are_others_late = false;  ///< partial notes have to stand for those a while yet
};
/// At the start, from who knows the sessions of a shard, in as many parts as it likes: with the last of them the queues
/// of all others go.
struct KeepSessionQueues {
  ShardId shard;
  std::vector<QueueId> queues;
  bool last = true;
  bool complete = true;  ///< false: some are not known any more, so what is not named stays where it is
};
struct SessionQueuesKept {
  std::uint64_t next_number = 1;  ///< the first that no queue ever had
};
struct DropSessionQueue {
  QueueId queue;
};

// -- consuming --------------------------------------------------------------------------------------------------------

/// A consumer of a queue, named by its session's actor and a number of the session's choice (a channel's consumer).
struct StartConsuming {
  QueueId queue;
  QueueConsumer session;
  std::uint64_t consumer = 0;
  bool no_ack = false;                      ///< delivered is acknowledged
  bool exclusive = false;                   ///< nobody else may consume
  std::int32_t priority = 0;                ///< higher ones are served first while they have credit
  std::uint32_t prefetch = 0;               ///< messages it may hold; 0: no limit
  bool granted = false;                     ///< `prefetch` is what it begins with, and only GrantCredit adds to it
  bool on_demand = false;                   ///< gets what GrantCredit gives it, as soon as there is something for it
  std::uint64_t window_bytes = 1ull << 20;  ///< on their way to it and not given back with GrantCredit
  bool selects = false;  ///< is `granted` nothing: it looks (PeekQueue), and takes what it likes (ClaimMessages)
  /// It drops what the filter of this number passes over, so it is refused beside consumers that have named another.
  std::optional<std::uint64_t> filter = {};
  QueueBypass bypass = {};  ///< It gets what is published while the queue is empty, so that nothing is overtaken.
  bool was_active = false;  ///< It was the single active consumer under the former leader.
  /// Of a consumer on the host's loop that moves the messages elsewhere. While it returns false, publishes are refused.
  std::function<bool()> has_destination = {};
  std::uint64_t proxied_as = 0;  ///< See EndProxiedSession.
};
struct ConsumeStarted {
  QueueErrc error = QueueErrc::none;
  bool active = true;  ///< false: waits for the single active consumer to go
  std::vector<Offset> received =
      {};  ///< of a session's queue: what it received (Settlement::receive) and did not finish
};
/// No more deliveries after the answer. What the consumer holds stays with it until it is settled, or goes back to the
/// queue with `requeue` (counted or not, as said).
struct StopConsuming {
  QueueId queue;
  std::uint64_t session = 0;  ///< actor id
  std::uint64_t consumer = 0;
  bool requeue = false;
  bool counted = true;
};
struct ConsumeStopped {
  QueueErrc error = QueueErrc::none;
};
/// Room for more: bytes that have left the session, and messages for consumers whose credit is granted.
struct GrantCredit {
  QueueId queue;
  std::uint64_t session = 0;
  std::uint64_t consumer = 0;
  std::uint32_t messages = 0;
  std::uint64_t bytes = 0;
  bool drain = false;  ///< of the credit that it has now, what finds nothing comes back (DeliverMessages::unused)
  /// So much of its credit is no more, before anything that comes behind this can use it.
  std::uint32_t revokes = 0;
};
/// For a consumer that selects: those of the messages that are still ready are delivered to it, the others are
/// `unused`.
struct ClaimMessages {
  QueueId queue;
  std::uint64_t session = 0;
  std::uint64_t consumer = 0;
  std::vector<MessageRun> runs;  ///< as they were peeked at
};
/// One message, or none. It is held by `consumer`, which need not be subscribed, until settled.
struct GetMessage {
  QueueId queue;
  QueueConsumer session;
  std::uint64_t consumer = 0;
  bool no_ack = false;
  std::uint64_t proxied_as = 0;  ///< See EndProxiedSession.
};
struct MessageGot {
  QueueErrc error = QueueErrc::none;
  std::vector<MessageRun> runs;  ///< one message or nothing
  std::uint64_t ready = 0;       ///< that are left
};
/// What one read of a session settled, in the order in which it is to happen. Messages that the consumer does not hold
/// are passed over.
struct Settle {
  struct Range {
    QueueId queue;
    std::uint64_t consumer = 0;
    Offset first;
    std::uint32_t count = 1;
    std::uint8_t priority = 0;
    Settlement settlement = Settlement::acknowledge;
  };
  std::uint64_t session = 0;
  std::vector<Range> ranges;
  Bytes amendment = {};  ///< for all of them, as far as there is room (persistence/queue/amendments.hpp)
};
/// Answered when all that was settled before it is on the disk (transactions, an ordered end).
struct SyncSettlements {};
struct SettlementsSynced {
  QueueErrc error = QueueErrc::none;
};

// -- after a change of the leader -------------------------------------------------------------------------------------

/// What the former leader had delivered. It comes before ResumeDeliveries, until which a new leader delivers nothing.
struct RestoreDeliveries {
  QueueConsumer session;  ///< Its consumers hold the messages. If it is null, the ranges say how they were settled.
  std::vector<Settle::Range> ranges;
  std::uint64_t proxied_as = 0;  ///< See EndProxiedSession.
};
struct DeliveriesRestored {};
/// All nodes have restored their consumers in this epoch of a shard.
struct ResumeDeliveries {
  ShardEpochRef epoch;
  /// Says by its definition whether an auto-delete queue is not durable. It goes if its consumers have not returned.
  std::function<bool(const Bytes&)> is_transient;
};
struct DeliveriesResumed {};
/// Looks for batches whose publishers have had no answer.
struct FindBatches {
  std::vector<QueueId> queues = {};
  std::vector<std::string> names = {};       ///< Of further queues.
  std::vector<BatchMark> marks = {};         ///< They ascend.
  Timestamp since{INT64_MAX};                ///< No batch has an earlier time.
  std::weak_ptr<const void> retention = {};  ///< As in PublishToQueues.
};
struct BatchesFound {
  struct Copy {
    BatchMark mark = 0;
    QueueId queue;
    std::uint32_t messages = 0;  ///< A queue at its limit may have taken only the first ones.
  };
  std::vector<Copy> copies;
};

// -- for operators ----------------------------------------------------------------------------------------------------

/// Messages from a place on, which stay as they are. A queue is read by falling priorities, each by its offsets.
struct PeekQueue {
  QueueId queue;
  std::uint8_t priority = 0;
  Offset from{0};
  std::uint32_t most = 100;
  bool only_ready = true;  ///< else all that the log still has
  /// While this lives, and if anything is found, nothing is delivered or dies: the asker is about to remove them.
  std::weak_ptr<const void> reservation = {};
};
struct QueuePeeked {
  QueueErrc error = QueueErrc::none;
  std::vector<MessageRun> runs;  ///< of one message each; there may be none, and more behind them
  Offset next{0}, end{0};        ///< to go on from; behind the last of that priority
};
/// Those of the messages that are ready leave the queue, wherever they stand in it. Answered when that is durable.
struct RemoveMessages {
  QueueId queue;
  std::vector<MessageRun> runs;  ///< as they were peeked at
  bool are_rejected = false;     ///< They become dead letters, if the queue has a place for those.
};

// -- what a protocol does for its queues ------------------------------------------------------------------------------

/// Messages that left a queue with a dead-letter output. They stay in the log until the answer says that they are
/// stored elsewhere (or nowhere: then they are gone); after a restart they come again.
struct DeadLetters {
  QueueId queue;
  std::string name;
  Bytes definition;
  DeadReason reason = DeadReason::rejected;
  std::vector<MessageRun> runs;
  bool keep = false;        ///< what finds nobody who takes it is not gone (QueueSettings::keep_dead_letters)
  bool were_queued = true;  ///< Otherwise the queue has refused them, and their offsets mean nothing.

  /// The same each time that this message leaves its queue, under any leader.
  std::uint64_t name_of(const MessageRun& run, const RecordView& record) const;
};
struct DeadLettersRouted {
  bool done = true;                 ///< false: they go back to the queue and will be tried again
  std::vector<std::uint32_t> kept;  ///< these only, by their places among the messages, ascending
};
struct QueueGone {
  QueueId queue;
  std::string name;
  QueueOwner owner = QueueOwner::amqp;
};
/// One per owner and loop; registered at each start. Dead letters wait until there is one.
using QueueListener = Interface<Takes<QueueGone>, Answers<DeadLetters, DeadLettersRouted>>;
struct ListenToQueues {
  QueueOwner owner = QueueOwner::amqp;
  QueueListener listener;
};
/// An AMQP queue that a watcher wants has been declared, or its shard has been loaded.
struct QueueAppeared {
  QueueId queue;
  std::string name;
  ShardEpochRef epoch;
};
/// There is one watcher for each loop.
struct WatchQueues {
  Interface<Takes<QueueAppeared>> watcher;
  std::function<bool(std::string_view name, const Bytes& definition)> wants;
};
/// The answer comes when what is stored has been read: queues of the owner that survived.
using QueueHost = Interface<
    Answers<DeclareQueue, QueueDeclared>, Answers<ChangeQueue, QueueChanged>, Answers<DeleteQueue, QueueEmptied>,
    Answers<PurgeQueue, QueueEmptied>, Answers<DescribeQueues, QueuesDescribed>, Answers<PublishToQueues, Published>,
    Answers<StartConsuming, ConsumeStarted>, Answers<StopConsuming, ConsumeStopped>,
    Answers<StoreForSessions, StoredForSessions>, Answers<KeepSessionQueues, SessionQueuesKept>,
    Takes<DropSessionQueue>, Takes<GrantCredit>, Answers<GetMessage, MessageGot>, Takes<Settle>,
    Answers<SyncSettlements, SettlementsSynced>, Answers<ListenToQueues, QueuesDescribed>,
    Answers<PeekQueue, QueuePeeked>, Answers<RemoveMessages, QueueEmptied>, Takes<ClaimMessages>, Takes<NoteStored>,
    Takes<DeleteQueuesNamed>, Answers<RestoreDeliveries, DeliveriesRestored>, Answers<FindBatches, BatchesFound>,
    Answers<ResumeDeliveries, DeliveriesResumed>, Takes<WatchQueues>, Takes<EndProxiedSession>>;
/// The part of that which reaches a queue on any node.
using QueueAccess = Interface<Answers<DeclareQueue, QueueDeclared>, Answers<ChangeQueue, QueueChanged>,
                              Answers<DeleteQueue, QueueEmptied>, Answers<PurgeQueue, QueueEmptied>,
                              Answers<DescribeQueues, QueuesDescribed>, Answers<PublishToQueues, Published>,
                              Answers<StartConsuming, ConsumeStarted>, Answers<StopConsuming, ConsumeStopped>,
                              Takes<GrantCredit>, Answers<GetMessage, MessageGot>, Takes<Settle>,
                              Answers<SyncSettlements, SettlementsSynced>, Answers<PeekQueue, QueuePeeked>,
                              Answers<RemoveMessages, QueueEmptied>, Takes<ClaimMessages>, Takes<DeleteQueuesNamed>>;

}  // namespace braid

BRAID_MESSAGE(braid::DeliverMessages)
BRAID_MESSAGE(braid::ConsumerCancelled)
BRAID_MESSAGE(braid::EndProxiedSession)
BRAID_MESSAGE(braid::DeclareQueue)
BRAID_MESSAGE(braid::QueueDeclared)
BRAID_MESSAGE(braid::ChangeQueue)
BRAID_MESSAGE(braid::QueueChanged)
BRAID_MESSAGE(braid::DeleteQueue)
BRAID_MESSAGE(braid::DeleteQueuesNamed)
BRAID_MESSAGE(braid::QueueEmptied)
BRAID_MESSAGE(braid::PurgeQueue)
BRAID_MESSAGE(braid::DescribeQueues)
BRAID_MESSAGE(braid::QueuesDescribed)
BRAID_MESSAGE(braid::PublishToQueues)
BRAID_MESSAGE(braid::PassMessages)
BRAID_MESSAGE(braid::Published)
BRAID_MESSAGE(braid::StoreForSessions)
BRAID_MESSAGE(braid::StoredForSessions)
BRAID_MESSAGE(braid::NoteStored)
BRAID_MESSAGE(braid::KeepSessionQueues)
BRAID_MESSAGE(braid::SessionQueuesKept)
BRAID_MESSAGE(braid::DropSessionQueue)
BRAID_MESSAGE(braid::StartConsuming)
BRAID_MESSAGE(braid::ConsumeStarted)
BRAID_MESSAGE(braid::StopConsuming)
BRAID_MESSAGE(braid::ConsumeStopped)
BRAID_MESSAGE(braid::GrantCredit)
BRAID_MESSAGE(braid::ClaimMessages)
BRAID_MESSAGE(braid::GetMessage)
BRAID_MESSAGE(braid::MessageGot)
BRAID_MESSAGE(braid::Settle)
BRAID_MESSAGE(braid::SyncSettlements)
BRAID_MESSAGE(braid::SettlementsSynced)
BRAID_MESSAGE(braid::PeekQueue)
BRAID_MESSAGE(braid::QueuePeeked)
BRAID_MESSAGE(braid::RemoveMessages)
BRAID_MESSAGE(braid::DeadLetters)
BRAID_MESSAGE(braid::DeadLettersRouted)
BRAID_MESSAGE(braid::QueueGone)
BRAID_MESSAGE(braid::ListenToQueues)
BRAID_MESSAGE(braid::RestoreDeliveries)
BRAID_MESSAGE(braid::DeliveriesRestored)
BRAID_MESSAGE(braid::ResumeDeliveries)
BRAID_MESSAGE(braid::DeliveriesResumed)
BRAID_MESSAGE(braid::QueueAppeared)
BRAID_MESSAGE(braid::WatchQueues)
BRAID_MESSAGE(braid::FindBatches)
BRAID_MESSAGE(braid::BatchesFound)
