// Braid, Apache-2.0.
//
// `braid bench`: one publisher and one reader, to see in seconds what a broker does from here. Each message begins with
// the time at which it was made. The loads that are compared with other brokers are in bench/.
#include <atomic>
#include <cstring>
#include <thread>

#include "apps/braid/commands.hpp"
#include "apps/braid/protocols/kafka_client.hpp"
#include "clients/amqp_client.hpp"
#include "clients/mqtt_client.hpp"
#include "security/crypto.hpp"

namespace braid::cli {
namespace {

struct BenchClients {
  Record model;
  std::function<void(const Records&)> publish;
  std::function<void(std::int64_t wait_ms, const TakeRecord&)> receive;
};

BenchClients connect_for_bench(Call& call, const std::string& name) {
  const std::string& protocol = call.operands[0];
  const Endpoint endpoint = find_endpoint(call, protocol);
  if (protocol == "mqtt") {
    const auto writer = std::make_shared<clients::MqttClient>(endpoint),
               reader = std::make_shared<clients::MqttClient>(endpoint);
    reader->subscribe({&name, 1}, 1);
    return {{name},
            [writer](const Records& records) { check_sent(writer->publish(records, 1, false)); },
            [reader](std::int64_t wait_ms, const TakeRecord& take) {
              reader->receive(wait_ms, take), reader->acknowledge();
            }};
  }
  if (protocol == "amqp") {
    const auto writer = std::make_shared<clients::AmqpClient>(endpoint, "/"),
               reader = std::make_shared<clients::AmqpClient>(endpoint, "/");
    reader->consume(name);
    return {{"", name},
            [writer](const Records& records) { check_sent(writer->publish(records)); },
            [reader](std::int64_t wait_ms, const TakeRecord& take) {
              reader->receive(wait_ms, take), reader->acknowledge();
            }};
  }
  const auto writer = std::make_shared<KafkaClient>(endpoint), reader = std::make_shared<KafkaClient>(endpoint);
  writer->open_topic(name, false);
  reader->open_topic(name, false);
  const auto next = std::make_shared<KafkaClient::Offsets>(reader->offsets_at(KafkaClient::latest));
  return {{name},
          [writer](const Records& records) { writer->produce(records); },
          [reader, next](std::int64_t wait_ms, const TakeRecord& take) { reader->fetch(*next, wait_ms, take); }};
}

Json measure(BenchClients clients, std::int64_t messages, std::int64_t bytes, std::int64_t in_flight) {
  constexpr std::int64_t most_behind = 50000;  // less than a subscriber's queue holds
  constexpr std::int64_t most_silent_us = 30'000'000;
  std::vector<std::int64_t> latencies_us;
  std::optional<Failure> unread;
  std::atomic<std::int64_t> delivered = 0, last_us = 0;
  const std::int64_t began_us = monotonic_us(), behind = std::min(most_behind, (32 << 20) / bytes);
  std::jthread reading([&](const std::stop_token& stop) {
    try {
      for (last_us = began_us; delivered < messages && !stop.stop_requested();) {
        clients.receive(100, [&](const Record& record) {
          std::int64_t made_us = 0;
          record.value.value_or("").copy(reinterpret_cast<char*>(&made_us), sizeof made_us);
          latencies_us.push_back((last_us = monotonic_us()) - made_us);
          return ++delivered < messages;
        });
        if (monotonic_us() - last_us > most_silent_us) fail("only " + std::to_string(delivered) + " have arrived");
      }
    } catch (const Failure& failure) {
      unread = failure;
      delivered = INT64_MAX;
    }
  });
  clients.model.value = std::string(static_cast<std::size_t>(bytes), 'x');
  for (std::int64_t sent = 0; sent < messages && delivered != INT64_MAX; sent += in_flight) {
    while (sent - delivered > behind) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    const std::int64_t now_us = monotonic_us();
    std::memcpy(clients.model.value->data(), &now_us, sizeof now_us);
    clients.publish(Records(static_cast<std::size_t>(std::min(in_flight, messages - sent)), clients.model));
  }
  reading.join();
  if (unread) throw *unread;
  std::sort(latencies_us.begin(), latencies_us.end());
  const std::int64_t took_us = std::max<std::int64_t>(last_us - began_us, 1), rate = messages * 1'000'000 / took_us;
  const auto percentile = [&](std::size_t part) { return latencies_us[(latencies_us.size() - 1) * part / 100]; };
  return Json::Object{{"messages", std::int64_t{delivered}}, {"took_ms", took_us / 1000},
                      {"messages_per_second", rate},         {"bytes_per_second", rate * bytes},
                      {"median_us", percentile(50)},         {"p99_us", percentile(99)},
                      {"slowest_us", percentile(100)}};
}

}  // namespace

void bench(Call& call) {
  const std::int64_t messages = call.number("count", 100000, 1, 100'000'000),
                     bytes = call.number("size", 100, 8, 1 << 20);
  const std::int64_t in_flight = call.number("in-flight", 1000, 1, 65535);
  const std::string name = "braid-bench-" + security::random_word().substr(0, 8);
  const bool has_queue = call.operands[0] == "amqp";
  const std::string path = (has_queue ? "/api/queues/%2F/" : "/api/v1/topics/") + name;
  if (has_queue)
    call.ask("PUT", path, Json::Object{{"durable", true}});
  else
    call.ask("POST", "/api/v1/topics", Json::Object{{"name", name}, {"partitions", 1}});
  Json result;
  try {
    result = measure(connect_for_bench(call, name), messages, bytes, in_flight);
  } catch (const Failure&) {
    AdminClient(call.place()).exchange("DELETE", path);
    throw;
  }
  AdminClient(call.place()).ask("DELETE", path);
  call.show(result, [&] {
    const auto time = [&](const char* member) { return std::to_string(number_of(result, member)) + " us"; };
    print_table(call.out, {{"delivered", counted(messages, "message") + " in " + text_of(result, "took_ms") + " ms"},
                           {"each second", text_of(result, "messages_per_second") + ", " +
                                               rounded_size(number_of(result, "bytes_per_second"))},
                           {"until delivery", "median " + time("median_us") + ", 99% " + time("p99_us") + ", slowest " +
                                                  time("slowest_us")}});
  });
}

}  // namespace braid::cli
