// Braid, Apache-2.0.
//
// A sink publishes in a clean session: what was not acknowledged is still in the log. A source has a lasting one, in
// which the other broker keeps what is not durable here.
#include <algorithm>

#include "clients/mqtt_client.hpp"
#include "connect/database/values.hpp"
#include "connect/mqtt/presets.hpp"
#include "connect/peer/peer.hpp"

namespace braid::connect {
namespace over_mqtt {
namespace {

using clients::MqttClient;
using enum Option::Kind;

constexpr Option kBoth[] = {
    {"version", choice, "5", "The MQTT version. Headers require 5.", "3.1.1 5"},
    {"client_id", text, "", "The client ID. Empty: braid-NAME. With several tasks, each appends its number."},
    {"qos", integer, "1", "The QoS. At 0, messages in flight are lost when a connection ends.", {}, 0, 2},
    {"keep_alive",
     duration,
     "60s",
     "The remote broker closes the connection after this long without traffic.",
     {},
     1000,
     65535000},
    {"in_flight", integer, "1000", "The maximum number of unacknowledged messages.", {}, 1, 65535},
    peer::kMaxSize};
constexpr Option kOfSink[] = {{"topic", pattern, "",
                               "The MQTT topic to publish to. Empty: the key if it is an MQTT topic below the Braid "
                               "topic, otherwise the Braid topic."},
                              {"retain", flag, "false", "Publishes each message as a retained message."}};
constexpr Option kOfSource[] = {
    {"topics", text, nullptr, "The filters to subscribe to. Several tasks share the subscriptions."},
    {"session_expiry",
     duration,
     "7d",
     "How long the remote broker keeps the session. With MQTT 3.1.1, the remote broker decides.",
     {},
     1000,
     std::int64_t{UINT32_MAX} * 1000}};

std::uint8_t qos_of(const Task& task) {
  return static_cast<std::uint8_t>(task.options.number("qos"));
}

clients::MqttSession clean_session(const Task& task) {
  const Options& options = task.options;
  clients::MqttSession session{options.text("client_id")};
  if (session.client_id.empty()) session.client_id = "braid-" + options.text("name");
  if (task.index > 0) session.client_id += '-' + std::to_string(task.index);
  session.level = options.text("version") == "5" ? mqtt::ProtocolLevel::v5 : mqtt::ProtocolLevel::v3_1_1;
  session.keep_alive_s = static_cast<std::uint16_t>(options.number("keep_alive") / 1000);
  session.in_flight = static_cast<std::uint16_t>(options.number("in_flight"));
  // Mosquitto cuts off who has more than this at QoS 2, and before 5 it cannot say so.
  if (session.level != mqtt::ProtocolLevel::v5 && qos_of(task) == 2)
    session.in_flight = std::min<std::uint16_t>(session.in_flight, 20);
  return session;
}

/// Under a name of its own: a probe must not take the session of the connector that runs.
void try_login(const clients::Endpoint& endpoint, const Task& task) {
  clients::MqttSession session = clean_session(task);
  session.client_id += "-probe";
  MqttClient(endpoint, session).disconnect();
}

class Publisher final : public peer::RecordSink {
 public:
  explicit Publisher(const Task& task) : RecordSink(task), topic_(peer::pattern_if_given(task.options, "topic")) {
    peer::open_any(task, [&](const clients::Endpoint& endpoint) { try_login(endpoint, task); });
  }

 private:
  void open(const clients::Endpoint& endpoint) override { client_.emplace(endpoint, clean_session(task_)); }
  void check_usable() override { client_->check_usable(); }

  void address(const ItemView& view, clients::Record& record) override {
    const Item& item = view.item();
    const bool has_name = item.key && item.key->starts_with(item.topic + '/') && mqtt::valid_topic_name(*item.key);
    if (topic_ && task_.options.flag("retain")) database::expect_own_key(*topic_, view);
    record.topic = topic_ ? topic_->text(view) : has_name ? *item.key : item.topic;
  }

  clients::Refusals send(const clients::Records& records) override {
    return client_->publish(records, qos_of(task_), task_.options.flag("retain"));
  }
  const clients::Sending& sending() const override { return client_->sending(); }

  const std::optional<Pattern> topic_;
  std::optional<MqttClient> client_;
};

/// Its position is what the session is subscribed to: a filter in each line.
class Subscriber final : public Source {
 public:
  Subscriber(const Task& task, std::string_view position) : task_(task), subscribed_(position) {
    peer::open_any(task, [&](const clients::Endpoint& endpoint) { try_login(endpoint, task); });
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    if (!client_) resume();
    Fetched fetched{
        peer::fetch_records([&](std::int64_t wait_ms, const auto& take) { client_->receive(wait_ms, take); },
                            peer::Named::by_topic, most_items, most_bytes)};
    for (Item& item : fetched.items) item.key = item.topic;
    if (client_->granted_qos() == 0 && qos_of(task_) > 0)
      throw Unavailable("the broker grants only QoS 0, which can lose messages; set qos to 0 to accept that");
    if (client_->granted_qos()) fetched.position = wanted_;
    return fetched;
  }

  void acknowledge() override {
    if (client_) client_->acknowledge();
  }

  bool can_wait() const override { return qos_of(task_) != 0; }

 private:
  /// It subscribes each time: a session that is there may be one whose SUBSCRIBE never arrived.
  void resume() {
    clients::MqttSession session = clean_session(task_);
    session.expiry_s = static_cast<std::uint32_t>(task_.options.number("session_expiry") / 1000);
    peer::open_any(task_, [&](const clients::Endpoint& endpoint) { client_.emplace(endpoint, session); });
    if (!subscribed_.empty() && !client_->is_session_present())
      task_.report_gap(
          "the remote broker has dropped the session, so messages that were published meanwhile may be missing");
    else if (!subscribed_.empty() && qos_of(task_) == 0)
      task_.report_gap("at QoS 0, messages that were published while the source was disconnected may be missing");
    if (client_->session_expiry_s() < session.expiry_s)
      task_.warn("the remote broker keeps the session for only " + std::to_string(client_->session_expiry_s()) + " s");
    std::vector<std::string> filters = peer::list_in(task_.options.text("topics"));
    for (std::string& filter : filters) {
      if (task_.count > 1 && !mqtt::is_shared(filter))
        filter = "$share/braid-" + task_.options.text("name") + '/' + filter;
      wanted_ += filter + '\n';
    }
    std::vector<std::string> others;
    for (std::string& each : peer::list_in(subscribed_, '\n'))
      if (std::count(filters.begin(), filters.end(), each) == 0) others.push_back(std::move(each));
    client_->change_subscriptions(filters, qos_of(task_), others);
  }

  const Task& task_;
  const std::string subscribed_;
  std::string wanted_;
  std::optional<MqttClient> client_;
};

peer::Mistake check_source(const Options& options) {
  const auto filters = peer::list_in(options.text("topics"));
  if (filters.empty()) return {{"topics", "expected a filter, such as sensors/#"}};
  for (const std::string& filter : filters)
    if (const auto fault = mqtt::check_topic_filter(filter); fault != mqtt::TopicFault::none)
      return {{"topics", "'" + filter + "': " + std::string(mqtt::to_string(fault))}};
  return peer::check_reach(options);
}

const Driver* sink() {
  static const auto options = peer::options_with({kBoth, kOfSink});
  static const Driver driver{
      "MQTT",  "Publishes to an MQTT broker.",
      options, [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<Publisher>(task); },
      nullptr, peer::check_reach};
  return &driver;
}

const Driver* source() {
  static const auto options = peer::options_with({kBoth, kOfSource});
  static const Driver driver{"MQTT",
                             "Subscribes to an MQTT broker, with a persistent session.",
                             options,
                             nullptr,
                             [](const Task& task, std::string_view position) -> std::unique_ptr<Source> {
                               return std::make_unique<Subscriber>(task, position);
                             },
                             check_source};
  return &driver;
}

}  // namespace
}  // namespace over_mqtt

std::vector<Preset> mqtt_presets() {
  using enum Preset::Tried;
  const Driver *const sink = over_mqtt::sink(), *const source = over_mqtt::source();
  const decltype(Preset::usual) aws{{"tls.enabled", "true"}, {"max_size", "128KiB"}, {"in_flight", "100"}};
  return {{"mqtt", "Any MQTT broker", sink, {}, {}, itself, "Mosquitto"},
          {"mqtt-source", "Any MQTT broker", source, {}, {}, itself, "Mosquitto"},
          {"mosquitto", "Eclipse Mosquitto", sink, {}, {}, itself, "Mosquitto"},
          {"emqx", "EMQX", sink, {{"max_size", "1MiB"}}, {}, stand_in, "Mosquitto"},
          {"hivemq", "HiveMQ and HiveMQ Cloud", sink, {{"tls.enabled", "true"}}, {}, stand_in, "Mosquitto"},
          {"aws-iot-core", "AWS IoT Core, with a certificate", sink, aws, {}, stand_in, "Mosquitto"},
          {"aws-iot-core-source", "AWS IoT Core, with a certificate", source, aws, {}, stand_in, "Mosquitto"}};
}

}  // namespace braid::connect
