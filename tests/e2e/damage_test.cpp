// Braid, Apache-2.0.
//
// Bits that flip in the broker's own state, and a file of it that vanishes, while the broker is down. What was there is
// lost, is named, and keeps nobody from the rest.
#include <algorithm>
#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include "e2e/support/amqp.hpp"
#include "e2e/support/broker.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/mqtt.hpp"
#include "e2e/support/raw.hpp"

using namespace braid::e2e;

namespace {

/// A member that the group remembers and that does not come back is out after its session.
const KafkaConfig kConsumer{{"auto.offset.reset", "earliest"}, {"session.timeout.ms", "6000"}};

std::vector<std::filesystem::path> journal_files(const Broker& broker) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(broker.directory() + "/data/journal"))
    if (entry.path().extension() == ".journal") files.push_back(entry.path());
  std::sort(files.begin(), files.end());
  return files;
}

/// Flips a bit in the `nth` place (from the end, 0 is the last) where the journals hold `text`. Says in how many it is
/// left.
std::size_t flip_bit_at(const Broker& broker, const std::string& text, std::size_t nth = 0) {
  std::vector<std::pair<std::filesystem::path, std::size_t>> places;
  for (const auto& path : journal_files(broker)) {
    std::ifstream file(path, std::ios::binary);
    const std::string content{std::istreambuf_iterator<char>(file), {}};
    for (std::size_t at = content.find(text); at != std::string::npos; at = content.find(text, at + 1))
      places.emplace_back(path, at);
  }
  INFO(text);
  REQUIRE(places.size() > nth);
  const auto& [path, at] = places[places.size() - 1 - nth];
  std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
  file.seekp(static_cast<std::streamoff>(at));
  file.put(static_cast<char>(text.front() ^ 4));
  REQUIRE(file.good());
  return places.size() - 1;
}

int status(const Broker& broker, const std::string& path) {
  RawConnection connection(broker.http());
  connection.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const std::string answer = connection.receive(12);
  return answer.size() < 12 ? 0 : std::stoi(answer.substr(9, 3));
}

std::set<std::string> retained(const Broker& broker, std::size_t expected) {
  MqttClient client(broker.mqtt());
  client.subscribe("#");
  client.wait_received(expected);
  std::set<std::string> payloads;
  for (const auto& message : client.received()) payloads.insert(message.payload);
  return payloads;
}

void commit(const Broker& broker, const std::string& group, std::size_t messages) {
  KafkaConsumer consumer(broker.bootstrap(), group, {"orders"}, kConsumer);
  REQUIRE(consumer.take(messages).size() == messages);
  REQUIRE(consumer.commit() == "");
  consumer.close();
}

std::int64_t next_offset(const Broker& broker, const std::string& group) {
  KafkaConsumer consumer(broker.bootstrap(), group, {"orders"}, kConsumer);
  const auto messages = consumer.take(1);
  REQUIRE(messages.size() == 1);
  return messages.front().offset;
}

CommandResult braid_command(const Broker& broker, const std::string& words) {
  return run(std::string(BRAID_BINARY) + " " + words + " --broker 127.0.0.1:" + std::to_string(broker.http()));
}

}  // namespace

TEST_CASE("a flipped bit in the broker's own state takes what was there, and no more") {
  Broker broker;
  broker.create_topic("orders");
  KafkaProducer producer(broker.bootstrap());
  for (int i = 0; i < 20; ++i) producer.send("orders", std::nullopt, "order " + std::to_string(i));
  REQUIRE(producer.flush());
  for (const std::string group : {"group-of-the-lucky", "group-of-the-unlucky"}) {
    commit(broker, group, 5);
    commit(broker, group, 5);
  }
  {
    MqttClient device(broker.mqtt());
    for (int i = 0; i < 10; ++i)
      REQUIRE(device.publish_and_wait("lamp/" + std::to_string(i), "is lit " + std::to_string(i), 1, true));
    AmqpClient worker(broker.amqp());
    REQUIRE(worker.confirm_select());
    for (const std::string queue : {"queue-of-invoices", "queue-of-letters"}) {
      REQUIRE(worker.declare(queue, {.durable = true}));
      worker.publish("", queue, "for " + queue, {.persistent = true});
    }
    REQUIRE(worker.wait_confirmed(2));
  }
  CHECK(status(broker, "/healthz") == 200);
  broker.kill();
  flip_bit_at(broker, "is lit 4");
  flip_bit_at(broker, "group-of-the-unlucky");
  // The definition that was written first; the other is as good.
  flip_bit_at(broker, "queue-of-invoices", 2);
  broker.start();

  CHECK(retained(broker, 9) == std::set<std::string>{"is lit 0", "is lit 1", "is lit 2", "is lit 3", "is lit 5",
                                                     "is lit 6", "is lit 7", "is lit 8", "is lit 9"});
  CHECK(next_offset(broker, "group-of-the-lucky") == 10);
  CHECK(next_offset(broker, "group-of-the-unlucky") <= 10);
  {
    AmqpClient worker(broker.amqp());
    for (const std::string queue : {"queue-of-invoices", "queue-of-letters"}) {
      const auto message = worker.get(queue);
      REQUIRE(message);
      CHECK(message->body == "for " + queue);
    }
  }

  // Somebody has to know, and nobody has to be restarted for it.
  CHECK(broker.logs("retained messages may be older than they were, or missing"));
  CHECK(broker.logs("committed offsets of consumer groups may be older than they were, or missing"));
  CHECK(broker.logs("queues may be missing"));
  CHECK(eventually([&] { return status(broker, "/healthz") == 503; }));
  CHECK(status(broker, "/livez") == 200);
  CHECK(status(broker, "/readyz?verbose") == 200);
  const auto unhealthy = braid_command(broker, "health");
  CHECK(unhealthy.exit_code == 3);
  CHECK_THAT(unhealthy.err, Catch::Contains("__retained"));

  CHECK(braid_command(broker, "health accept").out == "accepted 3 damages\n");
  CHECK(status(broker, "/healthz") == 200);
  // The same damage is met again, and was accepted.
  broker.kill();
  broker.start();
  CHECK(retained(broker, 9).size() == 9);
  CHECK(status(broker, "/healthz") == 200);
}

TEST_CASE("damage whose records are known hides no other from the operator") {
  Broker broker({"node.loops=1"});
  {
    MqttClient device(broker.mqtt());
    for (const std::string word : {"precious", "later"}) REQUIRE(device.publish_and_wait("lamp", word, 1, true));
  }
  broker.kill();
  flip_bit_at(broker, "precious");
  std::fstream(journal_files(broker).front(), std::ios::binary | std::ios::in | std::ios::out).put('?');
  broker.start();
  REQUIRE(broker.logs("cannot be read"));
  CHECK_THAT(braid_command(broker, "health").err, Catch::Contains("the file header is damaged") &&
                                                      Catch::Contains("__retained") && !Catch::Contains("bytes"));
}

TEST_CASE("a session's log that is damaged loses what is damaged, says so, and keeps the rest") {
  const auto lasting = [](const char* id) {
    return MqttOptions{.client_id = id, .clean = false, .session_expiry_s = UINT32_MAX};
  };
  Broker broker({"node.loops=1"});
  for (const char* id : {"the-lucky-one", "the-unlucky-one"}) {
    MqttClient client(broker.mqtt(), lasting(id));
    client.subscribe("news/#", 1);
    if (id == std::string("the-lucky-one")) client.subscribe("lost-filter/#", 1);
    client.disconnect();
  }
  {
    MqttClient sender(broker.mqtt());
    for (int i = 0; i < 3; ++i) REQUIRE(sender.publish_and_wait("news/x", "number " + std::to_string(i)));
  }
  // Behind an end in order the start does not read the entries: the damage is met by who needs them.
  GENERATE(true, false) ? broker.kill() : static_cast<void>(broker.stop());
  for (const char* text : {"the-unlucky-one", "lost-filter", "number 1"})
    while (flip_bit_at(broker, text) > 0) continue;
  broker.start();

  MqttClient sender(broker.mqtt());
  REQUIRE(sender.publish_and_wait("lost-filter/x", "for nobody"));
  REQUIRE(sender.publish_and_wait("news/x", "number 3"));
  MqttClient lucky(broker.mqtt(), lasting("the-lucky-one"));
  CHECK(lucky.session_present());
  REQUIRE(lucky.wait_received(3));
  std::vector<std::string> payloads;
  for (const auto& message : lucky.received()) payloads.push_back(message.payload);
  CHECK(payloads == std::vector<std::string>{"number 0", "number 2", "number 3"});
  CHECK_FALSE(MqttClient(broker.mqtt(), lasting("the-unlucky-one")).session_present());
  CHECK(eventually([&] { return status(broker, "/healthz") == 503; }));
  CHECK_THAT(braid_command(broker, "health").err, Catch::Contains("sessions"));
  CHECK(status(broker, "/readyz") == 200);
}

TEST_CASE("a journal file that is missing takes the retained messages in it, and no more") {
  Broker broker({"storage.file_bytes=1MiB", "topic_defaults.max_message_bytes=500KiB", "node.loops=1"});
  const std::string filling(30'000, 'x');
  std::set<std::string> all;
  {
    MqttClient device(broker.mqtt());
    for (int i = 0; i < 150; ++i) {
      all.insert(std::to_string(i) + filling);
      REQUIRE(device.publish_and_wait("lamp/" + std::to_string(i), std::to_string(i) + filling, 1, true));
    }
  }
  broker.kill();
  const auto files = journal_files(broker);
  REQUIRE(files.size() >= 4);
  std::filesystem::remove(files[2]);
  broker.start();

  const auto left = retained(broker, 100);
  CHECK(left.size() >= 100);
  CHECK(left.size() < all.size());
  CHECK(std::includes(all.begin(), all.end(), left.begin(), left.end()));
  CHECK(eventually([&] { return status(broker, "/healthz") == 503; }));
  CHECK(status(broker, "/livez") == 200);
  CHECK(status(broker, "/readyz") == 200);
  MqttClient device(broker.mqtt());
  CHECK(device.publish_and_wait("lamp/new", "new", 1, true));
  MqttClient reader(broker.mqtt());
  reader.subscribe("lamp/new");
  CHECK(reader.wait_received(1));
}
