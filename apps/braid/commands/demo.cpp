// Braid, Apache-2.0.
//
// `braid demo`: a broker that ends with its data, and a small plant at work in it over all three protocols, so that the
// page and the commands have something to show.
#include <cstdlib>
#include <thread>

#include "apps/braid/commands.hpp"
#include "apps/braid/protocols/kafka_client.hpp"
#include "clients/amqp_client.hpp"
#include "clients/mqtt_client.hpp"
#include "config/check.hpp"
#include "runtime/stream.hpp"

namespace braid::cli {
namespace {

constexpr auto kBeat = std::chrono::milliseconds(250);

constexpr std::string_view kDemoRule = R"(name: warm-rooms
about: Reports rooms that are warmer than 21 degrees
sql: SELECT topic, payload.celsius AS celsius FROM "sensors/+/temperature" WHERE payload.celsius > 21
actions:
  - publish: {name: alerts/warm}
)";
constexpr std::string_view kDemoConnector = R"(name: temperatures
type: sqlite
from: {names: [sensors/+/temperature]}
file: plant.db
table: temperatures
columns: sensor, celsius double
fields: {sensor: "${key}"}
batch: {time: 1s}
)";
constexpr std::string_view kDemoTable = R"(name: sensors
type: iceberg
from: {topics: [sensors]}
batch: {time: 5s}
)";

void build_plant(Call& call) {
  for (const char* topic : {"sensors", "orders"})
    call.ask("POST", "/api/v1/topics",
             Json::Object{{"name", topic}, {"partitions", 3}, {"config", Json::Object{{"retention.ms", 3'600'000}}}});
  const auto declare = [&](const std::string& queue, Json::Object arguments) {
    call.ask("PUT", "/api/queues/%2F/" + queue, Json::Object{{"arguments", std::move(arguments)}});
  };
  declare("invoices", {});
  declare("alarms.dead", {{"x-max-length", 100}});
  // Nobody reads it, so there are dead letters to redrive.
  declare("alarms",
          {{"x-message-ttl", 5000}, {"x-dead-letter-exchange", ""}, {"x-dead-letter-routing-key", "alarms.dead"}});
  call.ask("POST", "/api/bindings/%2F/e/amq.topic/q/alarms", Json::Object{{"routing_key", "sensors.*.alarm"}});
  call.ask("POST", "/api/v1/groups/billing/seek", Json::Object{{"to", "start"}, {"topic", "orders"}});
  // The settings may have disabled these.
  call.admin().exchange("POST", "/ext/rules/v1/apply", Json::Object{{"text", kDemoRule}});
  call.admin().exchange("POST", "/ext/connect/v1/apply", Json::Object{{"text", kDemoConnector}});
  call.admin().exchange("POST", "/ext/connect/v1/apply", Json::Object{{"text", kDemoTable}});
}

void run_plant(Call& call, const std::stop_token& stop) {
  constexpr const char* kRooms[] = {"kitchen", "cellar", "hall"};
  clients::MqttClient sensor(find_endpoint(call, "mqtt"), {"sensor-0412"}),
      display(find_endpoint(call, "mqtt"), {"display-hall"});
  KafkaClient shop(find_endpoint(call, "kafka")), analyst(find_endpoint(call, "kafka"));
  clients::AmqpClient office(find_endpoint(call, "amqp"), "/"), printer(find_endpoint(call, "amqp"), "/");
  const std::string shown = "sensors/hall/#";
  display.subscribe({&shown, 1}, 1);
  shop.open_topic("orders", false);
  analyst.open_topic("sensors", false);
  auto read = analyst.offsets_at(KafkaClient::earliest);
  printer.consume("invoices");
  call.out << "\nSensors publish over MQTT, a shop produces over Kafka, and an office uses AMQP queues. Try:\n\n"
           << "  http://" << call.place().broker << "/\n  braid tail 'sensors/#'\n  braid consume sensors\n"
           << "  braid trace start\n  braid queue redrive alarms.dead\n  braid rule list\n  braid connect list\n"
           << "  braid table describe sensors\n\n"
           << "Ctrl-C ends it, and nothing is kept." << std::endl;
  const TakeRecord ignore = [](const Record&) { return true; };
  for (int beat = 0; !stop.stop_requested(); ++beat, std::this_thread::sleep_for(kBeat)) {
    const std::string room = std::string("sensors/") + kRooms[beat % 3], number = std::to_string(1000 + beat);
    const std::string celsius = std::to_string(17 + beat % 3 * 2 + beat / 40 % 3) + '.' + std::to_string(beat * 7 % 10);
    check_sent(
        sensor.publish({{room + "/temperature", {}, R"({"celsius":)" + celsius + "}", {{"unit", "C"}}}}, 1, true));
    if (beat % 20 == 0) check_sent(sensor.publish({{room + "/alarm", {}, R"({"door":"open"})"}}, 1, false));
    if (beat % 2 == 0)
      shop.produce({{"orders", "order-" + number, R"({"id":)" + number + R"(,"total":)" + celsius + "}"}});
    if (beat % 4 == 0) check_sent(office.publish({{"", "invoices", R"({"order":)" + number + "}"}}));
    // It catches up once a minute.
    if (beat % 240 == 239) call.ask("POST", "/api/v1/groups/billing/seek", Json::Object{{"to", "end"}});
    display.receive(0, ignore), display.acknowledge();
    printer.receive(0, ignore), printer.acknowledge();
    analyst.fetch(read, 0, ignore);
  }
}

}  // namespace

/// Another broker may have the port, and must get nothing of this.
bool is_own_broker_ready(Call& call, const Settings& settings) try {
  const Json answer = call.ask("GET", "/api/v1/node/settings");
  return call.admin().exchange("GET", "/readyz").status == 200 &&
         std::ranges::any_of(answer.items("settings"), [&](const Json& each) {
           return each.text("setting") == "storage.path" &&
                  each.text("value").find(settings.storage.path) != std::string::npos;
         });
} catch (const Failure&) {
  return false;
}

void demo(Call& call) {
  constexpr std::int32_t kRocketMqPort = 9876;
  Settings named = load_named_settings(call).settings;
  // A demo that avoids the usual ports may be running beside another broker, so it takes any free one.
  if (named.rocketmq.port == kPortOff && !call.has("edge"))
    named.rocketmq.port = named.mqtt.port == Settings().mqtt.port ? kRocketMqPort : 0;
  for (const ListenerSettings* listener : {&named.mqtt, &named.kafka, &named.amqp, &named.rocketmq, &named.http})
    if (!listener->enabled || !is_loopback(listener->bind) || named.http.port <= 0 || needs_login(named))
      fail_usage("a demo requires all listeners on loopback, a fixed listeners.http.port, and no authentication");
  call.options.emplace("broker", Address{named.http.bind, static_cast<std::uint16_t>(named.http.port)}.text());
  // Its clients are nobody, whoever the user is elsewhere.
  for (const char* name : {"BRAID_USER", "BRAID_TOKEN"}) ::unsetenv(name);
  if (call.has("edge")) return edge_demo(call, named);
  std::jthread plant;
  run_passing_broker(call, named, [&](const Settings& settings) {
    plant = std::jthread([&call, settings](const std::stop_token& stop) {
      while (!stop.stop_requested()) try {
          if (is_own_broker_ready(call, settings)) {
            build_plant(call);
            return run_plant(call, stop);
          }
          std::this_thread::sleep_for(kBeat / 5);
        } catch (const Failure& failure) {
          // Unless it is the broker's end.
          for (int beats = 0; beats < 20 && !stop.stop_requested(); ++beats) std::this_thread::sleep_for(kBeat);
          if (!stop.stop_requested()) call.err << "the demo traffic has stopped: " << failure.text << std::endl;
          return;
        }
    });
  });
}

}  // namespace braid::cli
