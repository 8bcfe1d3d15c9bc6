// Braid, Apache-2.0.
//
// Two protocols of one name. In both a sink waits for the other broker's word on each message, and a source gives its
// own only for what is durable here.
#include "clients/amqp10_link.hpp"
#include "clients/amqp_client.hpp"
#include "config/units.hpp"
#include "connect/amqp/presets.hpp"
#include "connect/peer/peer.hpp"

namespace braid::connect {
namespace over_amqp {
namespace {

using clients::Amqp10Link;
using clients::AmqpClient;
using clients::Endpoint;
using enum Option::Kind;

constexpr std::uint16_t kHeartbeatS = 60;

constexpr Option kOfSinks[] = {
    {"unroutable", choice, "dead_letter", "What happens to an unroutable message.", "dead_letter drop"},
    peer::kMaxSize};
constexpr Option kOfSources[] = {
    {"prefetch", integer, "2000", "The maximum number of unacknowledged messages.", {}, 1, 65535}, peer::kMaxSize};

// -- 0-9-1 ------------------------------------------------------------------------------------------------------------

constexpr Option kVhost{"vhost", text, "/", "The virtual host."};
constexpr Option kOfPublisher[] = {
    kVhost,
    {"exchange", text, "", "The exchange, which must exist. Empty: the routing key names a queue."},
    {"routing_key", pattern, "${topic}", "The routing key of each message."}};
constexpr Option kOfConsumer[] = {
    kVhost,
    {"queue", text, nullptr, "The queue to consume from. Several tasks share it, and then do not preserve order."},
    {"exchange", text, "",
     "If set, the queue is declared as durable and bound to this exchange. Empty: the queue must exist."},
    {"binding_keys", text, "#", "The routing keys of those bindings."}};

class Publisher final : public peer::RecordSink {
 public:
  explicit Publisher(const Task& task) : RecordSink(task), routing_key_(task.options.text("routing_key")) {
    drops_unroutable_ = task.options.text("unroutable") == "drop";
    reopen();
  }

 private:
  void open(const Endpoint& endpoint) override { client_.emplace(endpoint, task_.options.text("vhost")); }
  void check_usable() override { client_->check_usable(); }
  void address(const ItemView& item, clients::Record& record) override {
    record.topic = task_.options.text("exchange");
    record.key = routing_key_.text(item);
  }
  clients::Refusals send(const clients::Records& records) override { return client_->publish(records); }
  const clients::Sending& sending() const override { return client_->sending(); }

  const Pattern routing_key_;
  std::optional<AmqpClient> client_;
};

/// The position of a source that has been reading, but has no offset. Only the first task stores it, so that the
/// number of tasks can still be reduced.
constexpr std::string_view kHasRead = "reading";

/// In a stream queue its position is the next offset. Any other queue keeps the position itself, as long as it exists.
class Consumer final : public Source {
 public:
  Consumer(const Task& task, std::string_view position)
      : task_(task), options_(task.options), has_read_(!position.empty()), next_offset_(parse_integer(position)) {
    connect();
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override try {
    if (!std::exchange(consumes_, true)) consume();
    Fetched fetched{
        peer::fetch_records([&](std::int64_t wait_ms, const auto& take) { client_->receive(wait_ms, take); },
                            peer::Named::by_key, most_items, most_bytes)};
    for (const Item& item : fetched.items) follow_stream(item);
    if (task_.index == 0) fetched.position = next_offset_ ? std::to_string(*next_offset_) : std::string(kHasRead);
    return fetched;
  } catch (const peer::NotFound&) {
    if (has_read_ || is_consuming_) report_lost_queue();
    throw;
  }

  void acknowledge() override { client_->acknowledge(); }

 private:
  void connect() {
    peer::open_any(task_, [&](const Endpoint& at) { client_.emplace(at, options_.text("vhost"), kHeartbeatS); });
  }

  void report_lost_queue() const {
    task_.report_gap("the queue '" + options_.text("queue") +
                     "' was deleted or is down, so its messages may be missing");
  }

  void consume() {
    const std::string &queue = options_.text("queue"), &exchange = options_.text("exchange");
    const auto prefetch = static_cast<std::uint16_t>(options_.number("prefetch"));
    if (!exchange.empty() && has_read_) try {
        client_->expect_queue(queue);
      } catch (const peer::NotFound&) {
        report_lost_queue();
        connect();
      }
    if (!exchange.empty()) client_->declare_queue(queue, exchange, peer::list_in(options_.text("binding_keys")));
    try {
      client_->consume(queue, prefetch, next_offset_);
    } catch (const Unavailable& refusal) {
      // It is no stream: its messages only had that header from an earlier one.
      if (!next_offset_ || std::string_view(refusal.what()).find(clients::kStreamOffset) == std::string_view::npos)
        throw;
      next_offset_.reset();
      is_stream_ = false;
      connect();
      client_->consume(queue, prefetch);
    }
    is_consuming_ = true;
  }

  void follow_stream(const Item& item) {
    std::optional<std::int64_t> offset;
    for (const auto& [name, value] : item.headers)
      if (name == clients::kStreamOffset) offset = parse_integer(value);
    if (!is_stream_ || offset < 0 || offset == INT64_MAX) return;
    if (std::exchange(is_first_, false) && has_read_ && (next_offset_ ? offset > next_offset_ : offset > 0))
      task_.report_gap("the stream continues at offset " + std::to_string(*offset) +
                       ", so messages before that may be missing");
    next_offset_ = *offset + 1;
  }

  const Task& task_;
  const Options& options_;
  const bool has_read_;
  std::optional<std::int64_t> next_offset_;
  std::optional<AmqpClient> client_;
  bool consumes_ = false, is_consuming_ = false, is_first_ = true;
  bool is_stream_ = true;  ///< As far as is known.
};

// -- 1.0 --------------------------------------------------------------------------------------------------------------

constexpr Option kOfLinks[] = {
    {"address", text, nullptr, "The address of the queue or topic, in the remote broker's syntax."},
    {"capability", choice, "none", "The type of the address, for brokers that would otherwise guess.",
     "none queue topic"},
    {"hostname", text, "",
     "The host name sent when the connection opens. RabbitMQ accepts vhost:NAME. Empty: the server's name."}};
constexpr Option kOfSender[] = {{"subject", pattern, "", "The subject of each message. Empty: its key."}};

void open_link(std::optional<Amqp10Link>& link, const Endpoint& endpoint, const Task& task, std::int64_t prefetch) {
  const Options& options = task.options;
  const std::string &hostname = options.text("hostname"), &capability = options.text("capability");
  link.emplace(endpoint,
               clients::Amqp10Node{"braid-" + options.text("name") + '-' + std::to_string(task.index),
                                   hostname.empty() ? endpoint.address.host : hostname, options.text("address"),
                                   capability == "none" ? "" : capability, static_cast<std::uint32_t>(prefetch)});
}

class Sender final : public peer::RecordSink {
 public:
  explicit Sender(const Task& task) : RecordSink(task), subject_(peer::pattern_if_given(task.options, "subject")) {
    drops_unroutable_ = task.options.text("unroutable") == "drop";
    reopen();
  }

 private:
  void open(const Endpoint& endpoint) override { open_link(link_, endpoint, task_, 0); }
  void check_usable() override { link_->check_usable(); }
  void address(const ItemView& item, clients::Record& record) override {
    record.key = subject_ ? subject_->text(item) : item.item().key;
  }
  clients::Refusals send(const clients::Records& records) override { return link_->send(records); }
  const clients::Sending& sending() const override { return link_->sending(); }

  const std::optional<Pattern> subject_;
  std::optional<Amqp10Link> link_;
};

/// A queue keeps the position itself. A topic or a stream keeps none for a link that is detached.
class Receiver final : public Source {
 public:
  Receiver(const Task& task, std::string_view position) : task_(task), may_have_gap_(!position.empty()) {
    peer::open_any(task, [&](const Endpoint& at) { open_link(link_, at, task, task.options.number("prefetch")); });
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    Fetched fetched{peer::fetch_records([&](std::int64_t wait_ms, const auto& take) { link_->receive(wait_ms, take); },
                                        peer::Named::by_topic, most_items, most_bytes)};
    if (link_->is_subscription() && std::exchange(may_have_gap_, false))
      task_.report_gap(
          "the address is a topic or a stream, so messages that were sent while the source was disconnected may be "
          "missing");
    if (task_.index == 0) fetched.position = kHasRead;
    return fetched;
  }

  void acknowledge() override { link_->acknowledge(); }
  bool can_wait() const override { return !link_->is_subscription(); }

 private:
  const Task& task_;
  bool may_have_gap_;
  std::optional<Amqp10Link> link_;
};

template <class Kind>
const Driver* driver_of(std::string_view family, std::string_view about, const std::vector<Option>& given) {
  static const std::vector<Option> options = given;
  static const Driver driver = [&] {
    Driver made{family, about, options, nullptr, nullptr, peer::check_reach};
    if constexpr (std::is_base_of_v<Sink, Kind>)
      made.open_sink = [](const Task& task) { return std::unique_ptr<Sink>(new Kind(task)); };
    else
      made.open_source = [](const Task& task, std::string_view position) {
        return std::unique_ptr<Source>(new Kind(task, position));
      };
    return made;
  }();
  return &driver;
}

}  // namespace
}  // namespace over_amqp

std::vector<Preset> amqp_presets() {
  using namespace over_amqp;
  using enum Preset::Tried;
  using peer::options_with;
  const Driver* const publisher =
      driver_of<Publisher>("AMQP", "Publishes over AMQP 0-9-1, with confirms.", options_with({kOfPublisher, kOfSinks}));
  const Driver* const consumer =
      driver_of<Consumer>("AMQP", "Consumes from a queue over AMQP 0-9-1.", options_with({kOfConsumer, kOfSources}));
  const Driver* const sender =
      driver_of<Sender>("AMQP", "Sends over AMQP 1.0.", options_with({kOfLinks, kOfSender, kOfSinks}));
  const Driver* const receiver =
      driver_of<Receiver>("AMQP", "Receives over AMQP 1.0.", options_with({kOfLinks, kOfSources}));
  const decltype(Preset::usual) queue{{"capability", "queue"}}, bus{{"tls.enabled", "true"}, {"max_size", "250KiB"}},
      // It sends no heartbeats more often than each minute, and takes back what is not settled within one.
      from_bus{{"tls.enabled", "true"}, {"timeout", "2m"}, {"prefetch", "200"}};
  constexpr std::string_view rabbitmq = "RabbitMQ (long suite), else Braid";
  return {{"rabbitmq", "RabbitMQ, and any AMQP 0-9-1 broker", publisher, {}, {}, itself, rabbitmq},
          {"rabbitmq-source", "RabbitMQ, and any AMQP 0-9-1 broker", consumer, {}, {}, itself, rabbitmq},
          {"lavinmq", "LavinMQ", publisher, {}, {}, stand_in, rabbitmq},
          {"amqp10", "Any AMQP 1.0 broker", sender, {}, {}, itself, rabbitmq},
          {"amqp10-source", "Any AMQP 1.0 broker", receiver, {}, {}, itself, rabbitmq},
          {"artemis", "ActiveMQ Artemis", sender, queue, {}, stand_in, "Braid"},
          {"artemis-source", "ActiveMQ Artemis", receiver, queue, {}, stand_in, "Braid"},
          {"azure-service-bus", "Azure Service Bus, with a shared access key", sender, bus, {}, stand_in, "Braid"},
          {"azure-service-bus-source",
           "Azure Service Bus, with a shared access key",
           receiver,
           from_bus,
           {},
           stand_in,
           "Braid"}};
}

}  // namespace braid::connect
