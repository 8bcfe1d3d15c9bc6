// Braid, Apache-2.0.
//
// What a connection keeps of its sessions, links and transactions. Plain state; what happens to it is the connection's
// (connection.hpp).
#pragma once

#include <array>
#include <deque>
#include <list>
#include <map>
#include <memory>

#include "actors/amqp10/delivery_tag.hpp"
#include "actors/amqp10/ledger.hpp"
#include "actors/hooks/fate.hpp"
#include "actors/vhosts/stream_reader.hpp"
#include "actors/vhosts/traffic/publish_batches.hpp"
#include "actors/vhosts/traffic/unacknowledged.hpp"
#include "codecs/amqp10/address.hpp"
#include "codecs/amqp10/frames.hpp"
#include "codecs/amqp10/selection.hpp"

namespace braid::amqp10 {

/// Of a link, within its connection; never used again. Hosts of queues know a consumer by it.
using LinkNumber = std::uint64_t;

/// A delivery from the client, as its transfers describe it.
struct Arrival {
  std::uint32_t id = 0, format = 0;
  bool settled = false, is_resumed = false;
  std::optional<std::string> transaction = {};
  std::string tag = {};  ///< on a link with a ledger
};

/// Of a link on which the client sends.
struct Inbound {
  std::optional<Node> node;  ///< nothing: each message says it
  bool settles_second = false;
  std::unique_ptr<Ledger> ledger;  ///< of one that does, for messages
  bool is_stopped = false;         ///< it was told that it has no credit; `Link::credit` is what may be on its way

  std::optional<Arrival> unfinished;  ///< whose last transfer has not come
  std::string unfinished_bytes;

  /// A delivery that several batches bear is answered when all are stored.
  struct Parts {
    std::size_t left = 0;
    bool good = true;
  };
  std::map<std::uint64_t, Parts> in_parts;  ///< by Receipt::first
};

/// How far a link has looked through a queue whose messages it does not take as they come.
struct Scan {
  std::vector<Offset> next;  ///< by priority
  int priority = -1;         ///< that is looked through now; -1: all were
  bool is_asking = false;
  bool is_resting = false;                    ///< a browser that has seen all, and is on the list of those
  bool has_news = true, has_returns = false;  ///< since it began at the highest priority; behind `next`
};

/// Of a link on which the client receives.
struct Outbound {
  enum class Reads : std::uint8_t {
    queue,      ///< takes what comes, and drops what does not match: without a filter, or the queue is its own
    selection,  ///< looks through the queue, and claims what matches
    copies,     ///< looks through the queue, and leaves all in it
    stream,
  };
  Reads reads = Reads::queue;
  std::string queue_name;
  QueueId queue;
  std::uint32_t loop = 0;
  bool is_quorum = false;
  amqp::StreamReader stream;
  rules::Selector filter;
  Scan scan;

  std::shared_ptr<Gate> gate;
  bool waits_at_gate = false;

  bool sends_settled = false;
  bool is_resuming = false;  ///< what its host sends was claimed only to be settled
  std::string transaction;   ///< that acquires what is sent, while it lasts (4.4.3)
  Settlement default_outcome = Settlement::requeue_uncounted;
  std::uint64_t max_message_bytes = 0;
  std::int64_t timeout_ms = 0;  ///< for settling a delivery; 0: none

  std::uint32_t promised = 0;    ///< credit that the queue has, or has used for what is on its way here
  std::list<MessageRun> parked;  ///< has come, and waits for credit or the session's window
  std::uint32_t parked_count = 0;
  std::uint64_t parked_bytes = 0;
  std::uint64_t owed_bytes = 0;  ///< of the host's window
  std::uint64_t unsettled = 0;
  std::list<Bytes> replies;   ///< of a service
  std::string reply_address;  ///< of such a link: its target's

  enum class Drain : std::uint8_t { no, wanted, asked, exhausted };
  Drain drain = Drain::no;

  bool scans() const { return reads == Reads::selection || reads == Reads::copies; }
  /// Whether a host waits to hear what became of its messages.
  bool holds() const { return reads == Reads::queue || reads == Reads::selection; }
};

struct Session;

struct Link {
  /// What is at the broker's end.
  enum class Kind : std::uint8_t { nothing, messages, coordinator, management, tokens };

  Link(Session& its_session, LinkNumber its_number, const Attach& attach)
      : session(its_session),
        number(its_number),
        handle(attach.handle),
        name(attach.name),
        is_outbound(attach.is_receiver) {}

  Session& session;
  const LinkNumber number;
  const std::uint32_t handle;  ///< in both directions
  const std::string name;
  const bool is_outbound;
  Kind kind = Kind::nothing;
  bool is_detached = false;                                       ///< by the broker; the client has yet to agree
  bool is_suspended = false;                                      ///< The client has detached it without closing it.
  bool is_due = false, is_postponed = false, is_blocked = false;  ///< it is on the list of those
  bool is_incomplete = false;  ///< an unsettled map was: no new delivery until it is attached again (2.7.3)

  std::uint32_t delivery_count = 0, credit = 0;
  std::string own_queue;          ///< goes with the link
  bool own_queue_lasts = false;   ///< only when the link is closed, and nobody else reads it
  std::string exchange;           ///< to which it has bound its subscription
  std::string topic_marker;       ///< The queue that marks a receiver's temporary topic. It goes with the link too.
  std::uint64_t fixed_bytes = 0;  ///< what its attach makes us keep
  std::uint64_t kept_bytes = 0;   ///< what the connection has counted for it

  Inbound in;
  Outbound out;
};

/// A message of which the session's window has not let all transfers through.
struct Departure {
  LinkNumber link = 0;
  Transfer transfer;  ///< without what follows here
  DeliveryTag tag;
  std::string state;
  std::array<Bytes, 3> pieces;
};

struct Session {
  Session(std::uint16_t its_channel, std::uint64_t its_serial) : channel(its_channel), serial(its_serial) {}

  const std::uint16_t channel;  ///< in both directions
  const std::uint64_t serial;   ///< no other session of the connection had or will have it
  bool is_ending = false;       ///< by the broker; the client has yet to agree
  std::map<std::uint32_t, std::unique_ptr<Link>> links;

  // Transfers (2.5.6).
  std::uint32_t next_incoming_id = 0, received_since_flow = 0;
  std::uint32_t next_outgoing_id = 0, remote_window = 0;
  std::optional<Departure> unfinished;
  std::vector<LinkNumber> blocked;  ///< have something, and wait for the window

  /// Its lower half is the delivery-id. It never wraps, and every id of the past has its number.
  std::uint64_t next_delivery = std::uint64_t{1} << 32;
  amqp::Unacknowledged unsettled;
  /// Back in their queues since the broker has detached their link; until the client is known to have heard of that.
  amqp::Unacknowledged taken_back;
  /// Back in their queues since the client has detached their link without closing it. It may still settle them.
  amqp::Unacknowledged detached;
  /// Deliveries of links with a ledger that the client has not settled, by id.
  struct Remembered {
    LinkNumber link = 0;
    std::string tag;
    bool is_storing = false;
  };
  std::map<std::uint32_t, Remembered> remembered;
  std::uint64_t kept_bytes = 0;

  bool can_send() const { return remote_window > 0 && !unfinished; }
};

/// What a transaction has gathered (part 4).
struct Transaction {
  struct Retirement {
    std::uint16_t channel = 0;
    std::uint64_t session = 0;  ///< its serial
    amqp::Held held;
    Settlement settlement;
    Disposition disposition;  ///< as the client said it, without the transaction
    Bytes amendment = {};     ///< in a transaction
  };
  LinkNumber coordinator = 0;
  amqp::PublishBatches batches = amqp::PublishBatches::for_transaction();
  std::deque<Retirement> retirements;  ///< not vectors: there may be a million, which these would move at once
  std::deque<amqp::Held> acquired;     ///< that were sent unsettled
  std::uint64_t retired = 0;           ///< messages
  std::uint64_t amended_bytes = 0;
  std::uint64_t partial = 0;  ///< deliveries that are not whole; one that ends with its link never is
  bool is_doomed = false;     ///< a message of it was refused, or an outcome came too late

  std::uint64_t memory_bytes() const {
    constexpr std::size_t empty_deque_bytes = 600;  // its first block, and the map of blocks
    return sizeof *this + 2 * empty_deque_bytes + batches.bytes() + retirements.size() * sizeof(Retirement) +
           retired * sizeof(Offset) + amended_bytes + acquired.size() * sizeof(amqp::Held);
  }
};

/// The one that is under way; no frame is taken meanwhile.
struct Commit {
  Link& coordinator;
  Arrival discharge;
  Transaction transaction;                               ///< what is left of it
  std::vector<std::uint32_t> hosts = {};                 ///< that have been sent outcomes
  std::deque<Transaction::Retirement> unconfirmed = {};  ///< of those, what the client has not settled
};

}  // namespace braid::amqp10
