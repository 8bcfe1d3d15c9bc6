// Braid, Apache-2.0.
//
// What routers and retained messages are told. Whatever is published, over any protocol, travels as record batches:
// a record's key is its MQTT topic name, its headers are the user properties and the standard properties under their
// reserved names (docs/protocol-mapping.md). A batch is walked once per loop that has a matching subscriber.
#pragma once

#include <cstdint>
#include <cstring>
#include <memory>
#include <vector>

#include "actors/log/shard_set.hpp"
#include "cluster/directory.hpp"
#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "model/ids.hpp"
#include "model/usage/owner.hpp"
#include "persistence/catalog/topic.hpp"
#include "runtime/spelling.hpp"

namespace braid {

namespace delivery {
class Admission;
}

/// A byte per record of a published batch.
struct PublishFlags {
  static constexpr std::uint8_t qos_mask = 0x03;
  static constexpr std::uint8_t retain = 0x04;
  static constexpr std::uint8_t key_within_tenant = 0x08;  ///< see whole_name_of_key
};

/// To who published: a router has more of it than it can do in a turn, or has done it. Meanwhile nothing more is taken
/// from that client.
struct RoutingDelayed {
  bool over = false;
  bool is_by_shard = false;  ///< It is not a router that is behind, but the leader of one shard.
};
using PublishingActor = caf::typed_actor<caf::reacts_to<RoutingDelayed>>;

/// Names of the messages of a batch that may come only once (actors/log/publish_names.hpp).
struct OnceNames {
  Bytes names;         ///< eight bytes a record, 0 for none; empty: no record has one
  bool again = false;  ///< its records may have come before
  /// Nothing is stored. The answer is `offset_out_of_range` unless the partition has the message already.
  bool is_probe = false;

  std::uint64_t of(std::size_t record) const {
    std::uint64_t name = 0;
    if ((record + 1) * sizeof name <= names.size())
      std::memcpy(&name, names.data() + record * sizeof name, sizeof name);
    return name;
  }
};

/// To who published: some of a batch is as durable as it has to be, or will not be.
struct MessagesStored {
  std::uint64_t token = 0;
  Errc error = Errc::none;
};
/// Who is to be told so; nobody without a waiter.
struct StoreReceipt {
  std::uint64_t token = 0;
  caf::typed_actor<caf::reacts_to<MessagesStored>> waiter = {};
  usage::OwnerRef owner = {};  ///< Only for the keeper of retained messages: whom they are counted for.
};

/// In a cluster a batch may come to a node once for each kind of subscriber.
enum class Audience : std::uint8_t {
  all,
  connections,  ///< The subscriptions that end with this node: those of clean sessions, unless they are shared.
  sessions,     ///< Those that move with the shards: persistent sessions, shared subscriptions and bound queues.
};

/// To the router of a loop: deliver to that loop's subscribers. Sent by the partition once the batch is committed, or
/// by the publishing session when the name belongs to no topic (live traffic; `topic` is null).
struct PublishBatch {
  std::shared_ptr<const Topic> topic;
  Bytes batch;
  Bytes publish_flags;          ///< empty: QoS 1, not retained (records from Kafka)
  std::uint64_t publisher = 0;  ///< client that published (client_number), for No Local; 0 for none
  PublishingActor source = {};  ///< null: its messages cannot be held back
  std::int64_t arrived_us = 0;  ///< when it came to its partition, if it has one (turn_began_us)
  StoreReceipt stored = {};     ///< each router answers when the sessions that it keeps messages for have them
  OnceNames once = {};
  Audience audience = Audience::all;
  NodeId origin{-1};                            ///< The node of its publisher, unless that is this one.
  std::shared_ptr<const ShardSet> shards = {};  ///< In a cluster, the sessions are only those of these shards.
  std::shared_ptr<const delivery::Admission> admission = {};  ///< It is set with `shards`, and has all of them.

  /// A mirror has copied such a batch from another cluster, where its records may be old.
  bool is_mirrored() const { return topic && !topic->settings.mirror.empty(); }
};

/// A batch with retained messages, which are kept, on its way to all routers that it concerns: both in one step, so
/// that the keeper's messages to a router are in the order of what it keeps. A record with an empty value clears its
/// topic name [MQTT-3.3.1-6].
struct Retain {
  PublishBatch published;
  StoreReceipt receipt;      ///< for its retained messages; without a waiter it has none
  bool only_stores = false;  ///< Its origin routes it after the commit, or a link brings only the state.
};
struct Retained {
  std::uint32_t routers = 0;  ///< of loops that have subscribers near one of the names
};

/// As much as a partition knows of who takes what it has committed.
using BatchRouter = Interface<Takes<PublishBatch>>;
using BatchRetainer = Interface<Answers<Retain, Retained>>;

/// All nodes with subscribers have the batch. With an error, some session or queue has not stored its messages.
struct PublishRouted {
  Errc error = Errc::none;
  bool is_wanted = false;  ///< Somebody subscribes to one of its names, or to a name near one.
};
/// See actors/routing/origin/.
using PublishOrigin = Interface<Answers<Retain, PublishRouted>>;

/// Loop `loop` has (or no longer has) subscribers whose filters begin with these levels, or with a wildcard. Answered
/// when it is in force, so that a SUBACK can wait for it.
struct InterestChanged {
  LoopIndex loop;
  bool interested = false;
  bool wildcard_first = false;
  std::vector<Bytes> first_levels = {};
  bool empty() const { return !wildcard_first && first_levels.empty(); }
};
struct InterestNoted {};

}  // namespace braid

BRAID_MESSAGE(braid::RoutingDelayed)
BRAID_MESSAGE(braid::PublishBatch)
BRAID_MESSAGE(braid::MessagesStored)
BRAID_MESSAGE(braid::InterestChanged)
BRAID_MESSAGE(braid::InterestNoted)
BRAID_MESSAGE(braid::Retain)
BRAID_MESSAGE(braid::Retained)
BRAID_MESSAGE(braid::PublishRouted)
