// Braid, Apache-2.0.
//
// What a link is attached to (3.5): a queue, an exchange, a stream, a node that is made for it, a subscription, or one
// of the broker's services. Each way ends in `accept_attach` or `refuse_attach`; no frame is taken until then.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"
#include "actors/vhosts/definitions/queue_arguments.hpp"
#include "actors/vhosts/traffic/reader_limits.hpp"
#include "actors/vhosts/traffic/settle_timeout.hpp"

namespace braid::amqp10 {

namespace {

bool is_topic(const Terminus& terminus) {
  return terminus.capabilities.has_text("topic") || terminus.capabilities.has_text("temporary-topic");
}

std::optional<amqp::StreamOffset> stream_offset_of(const Value& said, Timestamp now) {
  if (said.is_null()) return amqp::StreamOffset{};
  if (said.type() == Type::timestamp)
    return amqp::StreamOffset{amqp::StreamOffset::From::timestamp, std::max<std::int64_t>(said.as_integer(), 0)};
  if (said.type() == Type::unsigned_integer && said.as_integer() < 0)  // It is 2^63 or more.
    return parse_stream_offset(amqp::FieldValue::integer(INT64_MAX), now);
  return parse_stream_offset(
      said.is_integer() ? amqp::FieldValue::integer(said.as_integer()) : amqp::FieldValue::text(said.text()), now);
}

}  // namespace

void Connection::attach_terminus() {
  auto& [link, frame, attach, terminus, address, filters, is_alone, failure] = *attaching_;
  const Value& own = link.is_outbound ? attach.source : attach.target;
  if (own.is_null() && link.is_outbound) return find_subscription();
  if (!link.is_outbound && own.descriptor() == Descriptor::coordinator) return accept_attach(Link::Kind::coordinator);
  if (own.descriptor() != (link.is_outbound ? Descriptor::source : Descriptor::target) || !decode(own, terminus))
    return refuse_attach({condition::invalid_field, "the broker's end of the link is not a source or target"});
  if (terminus.address == "/management") return accept_attach(Link::Kind::management);
  if (terminus.address == "$cbs") return accept_attach(Link::Kind::tokens);
  auto parsed = parse_filters(terminus.filters);
  if (!parsed) return refuse_attach(parsed.error());
  filters = *std::move(parsed);
  if (terminus.is_dynamic) return attach_dynamic();
  if (!link.is_outbound && terminus.address.value_or("").empty()) return resume_sender();
  const auto node = node_at(terminus.address.value_or(""), is_topic(terminus));
  if (!node) return refuse_attach(node.error());
  const auto attach_node = [this, node = *node](const amqp::QueueDefined& declared) {
    if (declared.refusal) return refuse_attach(error_of(*declared.refusal));
    attaching_->link.is_outbound ? attach_source(node) : attach_target(node);
  };
  if (!is_missing_bare_queue(*node) || (link.is_outbound && access_.find_stream(node->key))) return attach_node({});
  define<amqp::QueueDefined>(queue_request(node->key), attach_node);
}

Result<Node, Error> Connection::node_at(std::string_view address, bool as_topic) const {
  auto node = parse_address(address, as_topic);
  if (node && (!node->is_bare || settings().bare_addresses)) return *std::move(node);
  return Unexpected{Error{condition::invalid_field,
                          fmt::format("'{}' is not /queues/QUEUE or /exchanges/EXCHANGE/KEY{}", address.substr(0, 100),
                                      node ? "; amqp.bare_addresses would allow it" : "")}};
}

bool Connection::is_missing_bare_queue(const Node& node) const {
  return node.is_bare && node.is_queue() && !vhost_->find_queue(node.key);
}

/// A durable one; without a name, one of this connection's own.
amqp::DefineQueue Connection::queue_request(std::string name) {
  const bool is_own = name.empty();
  return {.vhost = vhost_->name(),
          .name = std::move(name),
          .durable = !is_own,
          .exclusive = is_own,
          .session = as_consumer(),
          .owner = access_.owner_key()};
}

void Connection::attach_target(Node node) {
  if (!access_.allow_exchange(node.exchange, node.key, {})) return refuse_attach(error_of(access_.refusal()));
  const auto exchange = vhost_->topology().publishable(node.exchange);
  if (!exchange) return refuse_attach(error_of(exchange.error()));
  if (const auto missing = check_temporary_topic(node, false)) return refuse_attach(*missing);
  if (node.is_queue() && !vhost_->find_queue(node.key)) return refuse_attach(error_of(vhost_->no_queue(node.key)));
  attaching_->link.in.node = std::move(node);
  resume_sender();
}

void Connection::attach_source(const Node& node) {
  if (!node.is_queue()) return subscribe(node);
  // JMS clients do not check whether a filter is in force.
  if (attaching_->filters.no_local)
    return refuse_attach({condition::not_implemented, "no-local is supported only for subscriptions"});
  Outbound& out = attaching_->link.out;
  if (!attaching_->filters.condition.empty()) out.reads = Outbound::Reads::selection;
  if (attaching_->terminus.copies) out.reads = Outbound::Reads::copies;
  consume(node.key);
}

void Connection::attach_dynamic() {
  const auto made = [this](const Node& node) {
    attaching_->terminus.address = attaching_->address = node.is_bare ? node.key : address_of(node);
    if (attaching_->link.is_outbound) return attach_source(node);
    // The right to send to it is asked for with each message: who makes it often only wants to be answered there.
    attaching_->link.in.node = node;
    accept_attach(Link::Kind::messages);
  };
  define<amqp::QueueDefined>(queue_request({}), [this, made](const amqp::QueueDefined& declared) {
    if (declared.refusal) return refuse_attach(error_of(*declared.refusal));
    Link& link = attaching_->link;
    const bool makes_topic = is_topic(attaching_->terminus);
    // A receiver's own queue is going to be its subscription.
    (makes_topic && link.is_outbound ? link.topic_marker : link.own_queue) = declared.name;
    made(makes_topic ? temporary_topic_of(declared.name) : Node{{}, declared.name});
  });
}

// -- consumers --------------------------------------------------------------------------------------------------------

void Connection::consume(const std::string& queue) {
  const auto hosts = access_.consume(queue);
  if (!hosts) return refuse_attach(error_of(hosts.error()));
  hosts_ = *hosts;
  Link& link = attaching_->link;
  Outbound& out = link.out;
  out.queue_name = queue;
  const amqp::QueuePlace* place = vhost_->find_queue(queue);
  if (!place || place->type == amqp::QueueType::stream) return consume_stream(queue);
  if (const auto refused = vhost_->check_access(queue, *place, access_.connection(id())))
    return refuse_attach(error_of(*refused));
  if (!attaching_->filters.stream_offset.is_null())
    return refuse_attach(
        {condition::invalid_field, fmt::format("queue '{}' is not a stream, so it has no offsets", queue)});
  out.queue = place->queue;
  out.loop = place->loop;
  out.is_quorum = place->type == amqp::QueueType::quorum;
  if (out.scans()) out.scan.next.resize(place->max_priority + std::size_t{1}, Offset(0));
  if (out.reads == Outbound::Reads::copies) return accept_attach(Link::Kind::messages);
  out.timeout_ms = settle_timeout_ms(*place, settings());
  StartConsuming request{.queue = out.queue, .session = as_consumer(), .consumer = link.number, .granted = true};
  request.exclusive = attaching_->is_alone;
  request.selects = out.reads == Outbound::Reads::selection;
  if (!request.selects && attaching_->terminus.capabilities.has_text("shared"))
    request.filter = attaching_->filters.number;
  const char* const which = request.filter ? ", or none with another filter" : "";
  request.window_bytes = settings().delivery_window_bytes;
  if (const Value priority = attaching_->attach.properties.find("rabbitmq:priority"); priority.is_integer())
    request.priority = static_cast<std::int32_t>(std::clamp<std::int64_t>(priority.as_integer(), INT32_MIN, INT32_MAX));
  await<ConsumeStarted>((*hosts_)[out.loop], std::move(request), [this, queue, which](const ConsumeStarted& started) {
    if (started.error == QueueErrc::none) return resume_receiver();
    if (started.error == QueueErrc::unknown_queue) return refuse_attach(error_of(vhost_->no_queue(queue)));
    refuse_attach({started.error == QueueErrc::in_use ? condition::resource_locked : condition::resource_limit_exceeded,
                   fmt::format("queue '{}' accepts no more consumers{}", queue, which)});
  });
}

void Connection::consume_stream(const std::string& queue) {
  const TopicRef topic = access_.find_stream(queue);
  if (!topic) return refuse_attach(error_of(vhost_->no_queue(queue)));
  const auto begin = stream_offset_of(attaching_->filters.stream_offset, loop().wall_clock());
  if (!begin)
    return refuse_attach(
        {condition::invalid_field, "an offset must be first, last, next, a number, a time or an interval"});
  Link& link = attaching_->link;
  link.out.reads = Outbound::Reads::stream;
  link.out.stream = access_.read_stream(queue, {nullptr, *begin, as_consumer(), link.number, 0});
  if (!link.out.stream) return refuse_attach(error_of(access_.refusal()));
  link.fixed_bytes += topic->partitions.size() * amqp::kStreamPartitionBytes;
  attaching_->terminus.copies = true;
  await<amqp::StreamBegun>(link.out.stream, amqp::AwaitStream{},
                           [this](const amqp::StreamBegun&) { accept_attach(Link::Kind::messages); });
}

// -- the answer -------------------------------------------------------------------------------------------------------

void Connection::accept_attach(Link::Kind kind) {
  const std::unique_ptr<Attaching> answered = std::move(attaching_);
  auto& [link, frame, attach, terminus, address, filters, is_alone, failure] = *answered;
  link.kind = kind;
  link.in.settles_second = attach.receiver_settles_second;
  link.out.max_message_bytes = attach.max_message_bytes;
  link.out.sends_settled = attach.sender_settles == SenderSettles::settled || kind != Link::Kind::messages;
  if (State outcome; decode(terminus.default_outcome, outcome) && outcome.outcome != Descriptor::none)
    link.out.default_outcome = settlement_of(outcome);
  link.out.filter = std::move(filters.condition);
  link.fixed_bytes += link.out.filter.memory_bytes() + link.out.scan.next.size() * sizeof(Offset);
  if (link.is_outbound && kind == Link::Kind::messages) {
    has_consumed_ = true;
    ++consumers_;
    access_.announce_subscription(link.out.queue_name);
    ++services_.metrics.amqp_consumers;
    if (link.out.timeout_ms > 0 && !std::exchange(has_timeouts_, true)) watch();
  }
  if (Terminus target;
      link.is_outbound && kind != Link::Kind::messages && decode(attach.target, target) && target.address) {
    reply_links_[link.out.reply_address = *target.address] = link.number;
    link.fixed_bytes += 2 * target.address->size();
  }
  touch(link);

  ByteWriter own;
  Writer to(own);
  terminus.filters = filters.in_force.empty() ? Value() : Value::of(filters.in_force);
  if (kind == Link::Kind::coordinator) {
    constexpr std::string_view can[] = {"amqp:local-transactions", "amqp:multi-txns-per-ssn",
                                        "amqp:multi-ssns-per-txn"};
    const auto list = to.open_list(Descriptor::coordinator);
    to.symbols(can).close(list);
  } else {
    encode(to, link.is_outbound ? Descriptor::source : Descriptor::target, terminus);
  }
  (link.is_outbound ? attach.source : attach.target) = Value::of(own.view());
  attach.is_receiver = !link.is_outbound;
  attach.initial_delivery_count = 0;
  attach.max_message_bytes = link.is_outbound ? 0 : settings().max_message_bytes;
  attach.offered_capabilities = {};
  if (kind != Link::Kind::management) attach.properties = {};  // there they say that the links are a pair
  ByteWriter unsettled;
  tell_unsettled(link, attach, unsettled);
  write(link.session.channel, attach);
  if (failure) fail(link, *failure);
}

/// An attach without the broker's terminus, and a detach with the reason (2.6.3).
void Connection::refuse_attach(const Error& error) {
  const std::unique_ptr<Attaching> answered = std::move(attaching_);
  Link& link = answered->link;
  Attach attach;
  attach.name = link.name;
  attach.handle = link.handle;
  attach.is_receiver = !link.is_outbound;
  attach.sender_settles = answered->attach.sender_settles;
  link.is_outbound ? attach.target = answered->attach.target : attach.source = answered->attach.source;
  write(link.session.channel, attach);
  fail(link, error);
}

}  // namespace braid::amqp10
