// Braid, Apache-2.0.
//
// Messages from the client (2.6.12, 3.4): put together from their transfers, routed by the loop's copy of the virtual
// host, and gathered into batches per set of queues. `accepted` says that all its queues have a message as durable as
// they promise, `released` that none was there for it, `rejected` that it was wrong or a queue did not take it.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"
#include "actors/core/spans.hpp"
#include "codecs/amqp10/schedule.hpp"
#include "runtime/turn_time.hpp"

namespace braid::amqp10 {

namespace {

/// Enough that a publisher does not wait for credit while the disk syncs. Bytes have bounds of their own.
constexpr std::uint32_t kPublisherCredit = 8192, kRequestCredit = 16;
/// Half of the session's incoming window.
constexpr std::uint32_t kTransfersBetweenFlows = 32768;
/// What a message costs beside its bytes, so that empty ones count as well.
constexpr std::uint64_t kMessageOverheadBytes = 64;
/// Azure's message format: each data section is a message.
constexpr std::uint32_t kBatchFormat = 0x8001'3700;
constexpr std::size_t kMostBatchBytes = 1u << 20;

/// As a JMS client marks a message whose `to` is a topic, or a temporary one.
bool is_for_topic(const Message& message) {
  const Value kind = message.annotations.find("x-opt-jms-dest");
  return kind.is_integer() && (kind.as_integer() == 1 || kind.as_integer() == 3);
}

}  // namespace

/// A batch on its way to the hosts of its queues.
struct Connection::Flight {
  std::uint64_t bytes = 0;
  std::size_t left = 0;
  std::vector<amqp::Receipt> receipts;
  std::int64_t began_us = turn_began_us;
  std::uint32_t refused_from = UINT32_MAX;  ///< records from here on were not taken by all queues
};

void Connection::take_transfer(Link& link, const Transfer& transfer, std::string_view payload) {
  Session& session = link.session;
  ++session.next_incoming_id;
  if (++session.received_since_flow >= kTransfersBetweenFlows) write_flow(session);
  Inbound& in = link.in;
  State state;
  const bool is_understood = transfer.state.is_null() || decode(transfer.state, state);
  const bool joins = state.transaction && !(in.unfinished && in.unfinished->transaction);
  if (Transaction* transaction = joins ? find_transaction(*state.transaction) : nullptr) ++transaction->partial;
  if (link.is_detached) return;
  if (link.is_outbound) return fail(session, {condition::illegal_state, "a transfer from a receiver"});
  if (!is_understood) return fail(link, {condition::decode_error, "a transfer with a malformed state"});
  touch(link);
  if (!in.unfinished) {
    if (!transfer.delivery_id) return fail(link, {condition::invalid_field, "a first transfer without a delivery-id"});
    if (link.credit == 0) return fail(link, {condition::transfer_limit_exceeded, "a delivery without credit"});
    if (link.is_incomplete && !transfer.resume)
      return fail(link, {condition::illegal_state, "a new delivery, while the unsettled map is incomplete"});
    --link.credit;
    ++link.delivery_count;
    in.unfinished = Arrival{*transfer.delivery_id, transfer.format, false, transfer.resume};
    if (in.ledger) in.unfinished->tag = transfer.tag.substr(0, Ledgers::most_tag_bytes + 1);
  } else if (transfer.delivery_id.value_or(in.unfinished->id) != in.unfinished->id) {
    return fail(link, {condition::invalid_field, "a delivery begins before the last one has ended"});
  }
  in.unfinished->settled |= transfer.settled;
  if (joins) in.unfinished->transaction = state.transaction->substr(0, 32);
  if (in.is_stopped) overdrawn_bytes_ += payload.size();
  if (in.unfinished_bytes.size() + payload.size() > settings().max_message_bytes)
    return fail(link, {condition::message_size_exceeded, "a message that is larger than amqp.max_message_bytes"});
  if (transfer.more || !in.unfinished_bytes.empty()) in.unfinished_bytes += payload;
  if (transfer.more && !transfer.aborted) return;
  const Arrival arrival = *std::exchange(in.unfinished, std::nullopt);
  if (Transaction* transaction = arrival.transaction ? find_transaction(*arrival.transaction) : nullptr)
    --transaction->partial;
  std::string whole;
  whole.swap(in.unfinished_bytes);
  if (arrival.is_resumed) return take_resumed(link, arrival, transfer.aborted);
  if (transfer.aborted) return;
  if (in.ledger && !begin_storing(link, arrival))
    return fail(link, {condition::stolen, "the link was resumed elsewhere"});
  take_delivery(link, arrival, whole.empty() ? payload : whole);
}

void Connection::take_delivery(Link& link, const Arrival& arrival, std::string_view encoded) {
  if (link.kind == Link::Kind::messages) return publish(link, arrival, encoded, true);
  Message request;
  if (const auto error = decode_request(encoded, request)) return reject(link, arrival, *error);
  link.kind == Link::Kind::coordinator ? coordinate(link, arrival, request) : take_request(link, arrival, request);
}

void Connection::publish(Link& link, const Arrival& arrival, std::string_view encoded, bool may_declare) {
  has_published_ = true;
  Message message;
  if (const auto error = decode_message(encoded, message)) return reject(link, arrival, *error);
  if (arrival.format == kBatchFormat && link.in.node)
    return prepare_route(*link.in.node, message) ? publish_batch(link, arrival, message)
                                                 : publish_in_next_turn(link, arrival, encoded);
  if (arrival.format != 0) return reject(link, arrival, {condition::not_implemented, "an unknown message-format"});
  std::optional<Node> named;
  if (!link.in.node) {
    auto found = addressee(message);
    if (!found) return reject(link, arrival, found.error());
    named = *std::move(found);
  }
  const Node& node = named ? *named : *link.in.node;
  if (may_declare && is_missing_bare_queue(node))
    return define<amqp::QueueDefined>(
        queue_request(node.key), [this, &link, arrival, kept = Bytes::copy(encoded)](const amqp::QueueDefined& made) {
          made.refusal ? reject(link, arrival, error_of(*made.refusal)) : publish(link, arrival, kept.view(), false);
        });
  if (!prepare_route(node, message)) return publish_in_next_turn(link, arrival, encoded);
  if (services_.store_hooks) return publish_hooked(link, arrival, node, encoded, false);
  std::size_t parts = 0;
  auto error = store(link, arrival, node, message, parts);
  conclude(link, arrival, node, parts, std::move(error));
}

bool Connection::prepare_route(const Node& node, const Message& message) {
  amqp::Vhost& topology = vhost_->topology();
  const auto exchange = topology.may_match_long() ? topology.find_exchange(node.exchange) : std::nullopt;
  if (!exchange) return true;
  converter_.convert(message);
  return topology.prepare(*exchange, {node.key, converter_.properties()}, matching_);
}

void Connection::publish_in_next_turn(Link& link, const Arrival& arrival, std::string_view encoded) {
  ++waits_;
  loop().post(guard([this, number = link.number, arrival, kept = Bytes::copy(encoded)] {
    turn([&] {
      --waits_;
      if (Link* still = is_open() ? find(number) : nullptr) publish(*still, arrival, kept.view(), false);
    });
  }));
}

void Connection::publish_batch(Link& link, const Arrival& arrival, const Message& batch) {
  if (batch.body.size() > kMostBatchBytes)
    return reject(link, arrival, {condition::message_size_exceeded, "a batch must be at most 1 MiB"});
  if (services_.store_hooks) return publish_hooked(link, arrival, *link.in.node, batch.body, true);
  std::size_t parts = 0;
  std::optional<Error> error;
  for (std::string_view sections = batch.body; !sections.empty() && !error;) {
    Message message;
    error = decode_message(Value::take(sections).described().bytes(), message);
    if (!error) error = store(link, arrival, *link.in.node, message, parts);
  }
  conclude(link, arrival, *link.in.node, parts, std::move(error));
}

Result<Node, Error> Connection::addressee(const Message& message) const {
  const Value to = message.property(Property::to);
  if (to.is_text()) return node_at(to.text(), is_for_topic(message));
  return Unexpected{Error{condition::precondition_failed, "on a link without a target a message needs `to`"}};
}

std::optional<Error> Connection::store(Link& link, const Arrival& arrival, const Node& node, const Message& message,
                                       std::size_t& parts) {
  ++services_.metrics.amqp_published;
  Transaction* transaction = arrival.transaction ? find_transaction(*arrival.transaction) : nullptr;
  if (arrival.transaction && !transaction) return Error{condition::unknown_transaction, "no such transaction"};
  converter_.convert(message);
  const amqp::BasicProperties& properties = converter_.properties();
  if (!access_.allow_exchange(node.exchange, node.key, properties)) return error_of(access_.refusal());
  const auto exchange = vhost_->topology().publishable(node.exchange);
  if (!exchange) return error_of(exchange.error());
  if (auto missing = check_temporary_topic(node, false)) return missing;
  if (const auto refused = check_sender_selected(properties)) return error_of(*refused);
  if (const Value user = message.property(Property::user_id); !user.bytes().empty() && user.bytes() != user_)
    return Error{condition::unauthorized_access, fmt::format("user-id is not that of the user '{}'", user_)};
  const amqp::Routed routed = access_.route(*exchange, {node.key, properties});
  const amqp::PublishWays* ways = access_.publish({node.key, properties}, routed);
  if (!ways) return error_of(access_.refusal());
  ways_ = ways;
  if (services_.spans) [[unlikely]]
    services_.spans->note_amqp(SpanRecorder::Step::receive, node.exchange, node.key, converter_.encoded(), {id()});

  scratch_.truncate(0);
  encode_envelope(scratch_, message);
  const amqp::PublishBatches::Message record{
      {.exchange = node.exchange,
       .routing_key = node.key,
       .properties = converter_.encoded(),
       .expiration = properties.expiration,
       .body = {&message.payload, 1},
       .envelope = scratch_.view(),
       .own_stream = routed.left_out,
       .group = node.is_bare ? message.property(Property::group_id).text() : std::string_view()},
      message.header.durable,
      static_cast<std::uint8_t>(message.header.priority.value_or(Header::default_priority))};
  if (arrived_.value < 0) arrived_ = loop().wall_clock();
  const Timestamp arrived = transaction ? Timestamp(0) : arrived_;  // in a transaction: with its commit
  const amqp::Receipt receipt{link.session.channel, link.number, transaction ? 0 : arrival.id + std::uint64_t{1}, 1, 0};
  const amqp::Receipt* wanted = transaction || !arrival.settled ? &receipt : nullptr;
  amqp::PublishBatches& batches = transaction ? transaction->batches : batches_;
  const auto count = [&parts](bool fits) { return fits && ++parts; };
  const auto queues =
      access_.apply_subscription_filters(routed.queues, record.publish, {access_.connection(id()), container_});
  was_filtered_out_ = queues.empty() && !routed.queues.empty();
  const Schedule schedule = schedule_of(message, arrived_.value);
  bool fits =
      queues.empty() || count(schedule.delay_ms > 0 ? batches.add_scheduled(*vhost_, queues, schedule.delay_ms,
                                                                            schedule.ttl_ms, record, arrived, wanted)
                                                    : batches.add(*vhost_, queues, record, arrived, wanted));
  for (const amqp::ExchangeNumber waiting : routed.delayed)
    fits = fits && count(batches.add_delayed(vhost_->topology().exchange_name(waiting), delay_ms(properties), record,
                                             arrived, wanted));
  if (!fits) return Error{condition::message_size_exceeded, "the message is larger than a batch can be"};
  if (!transaction || batches.bytes() <= services_.settings.limits.max_inflight_bytes) return {};
  batches.clear();
  return Error{condition::resource_limit_exceeded, "a transaction larger than limits.max_inflight_bytes"};
}

void Connection::conclude(Link& link, const Arrival& arrival, const Node& node, std::size_t parts,
                          std::optional<Error> error) {
  const bool was_filtered = std::exchange(was_filtered_out_, false);
  const bool waits_for_queues = parts > 0 && !arrival.settled && !arrival.transaction;
  if (waits_for_queues && (parts > 1 || error)) link.in.in_parts[arrival.id + std::uint64_t{1}] = {parts, !error};
  if (waits_for_queues) return;
  if (error && link.in.node && error->condition == condition::not_found) {
    // The link's target is gone, so no later message can succeed either.
    reject(link, arrival, *error);
    return fail(link, *error);
  }
  if (error) return reject(link, arrival, *error);
  if (parts == 0 && !was_filtered) ++services_.metrics.amqp_unroutable;
  // A topic of JMS needs no subscribers.
  const bool is_taken = parts > 0 || was_filtered || (node.is_bare && !node.is_queue());
  answer(link, arrival, {is_taken ? Descriptor::accepted : Descriptor::released});
  if (is_taken || !link.in.node || !node.is_queue()) return;
  if (Transaction* transaction = arrival.transaction ? find_transaction(*arrival.transaction) : nullptr)
    transaction->is_doomed = true;
  fail(link, {condition::resource_deleted, "the queue is deleted"});
}

void Connection::answer(Link& link, const Arrival& arrival, State state) {
  end_storing(link, arrival.id, 1, false);  // what is stored is answered in `resolve`
  if (arrival.settled || link.is_detached) return;
  if (arrival.transaction && !state.transaction) state.transaction = *arrival.transaction;
  write(link.session.channel, Disposition{true, arrival.id, arrival.id, !link.in.settles_second, state});
}

/// Who has settled it already would not learn of it otherwise than by the link's end.
void Connection::reject(Link& link, const Arrival& arrival, const Error& error) {
  if (Transaction* transaction = arrival.transaction ? find_transaction(*arrival.transaction) : nullptr)
    transaction->is_doomed = true;
  arrival.settled ? fail(link, error) : answer(link, arrival, {.outcome = Descriptor::rejected, .error = &error});
}

// -- on their way -----------------------------------------------------------------------------------------------------

void Connection::send_batch(amqp::SealedBatch sealed) {
  ways_->prepare(sealed);
  const auto flight = std::make_shared<Flight>(Flight{sealed.batch.size() + sealed.count * kMessageOverheadBytes,
                                                      sealed.targets.size(), std::move(sealed.receipts)});
  ++flights_;
  in_flight_bytes_ += flight->bytes;
  const auto published = [this, flight](const Published& reply) {
    if (reply.error == QueueErrc::unknown_outcome || reply.error == QueueErrc::shutting_down)
      return give_no_answer("it is not known whether messages are stored");
    std::uint32_t refused_from = reply.error == QueueErrc::none ? UINT32_MAX : 0;
    for (const Published::Refusal& refusal : reply.refused) refused_from = std::min(refused_from, refusal.from);
    landed(*flight, refused_from);
  };
  if (sealed.delay_ms > 0)
    return inquire<Published>(
        ways_->delays(),
        DelayMessages{vhost_->name(), sealed.delayed_at, sealed.delay_ms, sealed.batch, sealed.persistent}, published);
  for (amqp::SealedBatch::Target& target : sealed.targets)
    inquire<Published>(ways_->queue_host(target.loop),
                       PublishToQueues{sealed.batch, std::move(target.queues), sealed.priority, sealed.persistent},
                       published);
}

std::function<void(bool)> Connection::expect_part(const Link& link, const Arrival& arrival) {
  const auto flight = std::make_shared<Flight>(Flight{0, 1, {}});
  if (arrival.transaction || !arrival.settled)
    flight->receipts.push_back(
        {link.session.channel, link.number, arrival.transaction ? 0 : arrival.id + std::uint64_t{1}, 1, 0});
  ++flights_;
  return [this, flight, name = arrival.transaction](bool is_good) {
    if (Transaction* transaction = name && !is_good ? find_transaction(*name) : nullptr) transaction->is_doomed = true;
    landed(*flight, is_good ? UINT32_MAX : 0);
  };
}

void Connection::landed(Flight& flight, std::uint32_t refused_from) {
  flight.refused_from = std::min(flight.refused_from, refused_from);
  if (--flight.left > 0) return;
  in_flight_bytes_ -= flight.bytes;
  services_.metrics.amqp_publish.add_us(turn_began_us - flight.began_us);
  for (const amqp::Receipt& receipt : flight.receipts) resolve(receipt, flight.refused_from);
  if (--flights_ > 0) return;
  if (after_publishes_) {
    --waits_;
    std::exchange(after_publishes_, nullptr)();
  }
  if (is_draining_) drain();
}

void Connection::resolve(const amqp::Receipt& receipt, std::uint32_t refused_from) {
  const std::uint32_t taken = std::min(receipt.count, refused_from - std::min(refused_from, receipt.record));
  if (receipt.first == 0) {  // of a transaction, which has a word for all of them
    commit_failed_ |= taken < receipt.count;
    return;
  }
  Link* link = find(receipt.serial);
  if (!link) return;
  const auto say = [&](std::uint32_t from, std::uint32_t count, bool good) {
    if (count == 0) return;
    static const Error refused{condition::resource_limit_exceeded, "a queue is full, or could not store the message"};
    const auto first = static_cast<std::uint32_t>(receipt.first - 1 + from);
    end_storing(*link, first, count, good);
    if (link->session.is_ending) return;
    write(receipt.channel,
          Disposition{true, first, first + count - 1, !link->in.settles_second,
                      good ? State{Descriptor::accepted} : State{.outcome = Descriptor::rejected, .error = &refused}});
  };
  auto& in_parts = link->in.in_parts;
  if (in_parts.empty()) {
    say(0, taken, true);
    return say(taken, receipt.count - taken, false);
  }
  for (std::uint32_t i = 0; i < receipt.count; ++i) {
    bool good = i < taken;
    if (const auto part = in_parts.find(receipt.first + i); part != in_parts.end()) {
      good = part->second.good &= good;
      if (--part->second.left > 0) continue;
      in_parts.erase(part);
    }
    say(i, 1, good);
  }
}

void Connection::after_publishes(std::function<void()> work) {
  send_what_waits();
  if (flights_ == 0) return work();
  ++waits_;
  after_publishes_ = std::move(work);
}

bool Connection::is_node_short() const {
  return access_.is_memory_short() || access_.is_disk_short();
}

/// While memory or disk is short publishers have none. The socket is still read, since settlements make room.
void Connection::grant_credit(Link& link) {
  const bool publishes = link.kind == Link::Kind::messages;
  const bool is_short = publishes && is_node_short();
  const bool has_changed = std::exchange(link.in.is_stopped, is_short) != is_short;
  const std::uint32_t full = publishes ? kPublisherCredit : kRequestCredit;
  if (is_short) postpone(link);
  if (!has_changed && (is_short || link.credit > full / 2)) return;
  if (!is_short) link.credit = full;
  write_flow(link.session, &link);
}

}  // namespace braid::amqp10
