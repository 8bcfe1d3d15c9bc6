// Braid, Apache-2.0.
//
// A disk that refuses a write now and then, under load: the system lets no file grow beyond a size that the journal's
// files would pass. Clients are told, try again, and what they were promised is there.
#include <atomic>
#include <catch2/catch.hpp>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "e2e/support/broker.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/mqtt.hpp"

using namespace braid::e2e;

TEST_CASE("nothing acknowledged is missing when every file may grow to 8 MiB only") {
  Broker broker({"storage.file_bytes=64MiB"}, {.file_bytes = 8 << 20});
  broker.create_topic("kept", 4);
  const std::string padding(600, '.');
  std::mutex mutex;
  std::set<std::string> promised;
  std::map<std::string, std::pair<std::int32_t, std::int64_t>> places;

  std::vector<std::thread> devices;
  for (int device = 0; device < 3; ++device)
    devices.emplace_back([&, device] {
      MqttClient client(broker.mqtt());
      std::map<int, std::string> sent;
      for (int i = 0; i < 6000; ++i) {
        const std::string value = "m" + std::to_string(device) + "-" + std::to_string(i) + padding;
        sent[client.publish("kept/" + std::to_string(device), value)] = value;
      }
      // Answered in order, so all are when this one is.
      while (!client.publish_and_wait("kept/last", "last", 1, false, {}, 3000)) CHECK(client.connected());
      const std::lock_guard lock(mutex);
      for (const auto& [id, value] : sent)
        if (client.is_acknowledged(id)) promised.insert(value);
    });
  {
    KafkaProducer producer(broker.bootstrap(), {{"acks", "all"}, {"linger.ms", "1"}});
    for (int i = 0; i < 40000; ++i) {
      const std::string value = "k" + std::to_string(i) + padding;
      producer.send("kept", "kept/k" + std::to_string(i % 50), value,
                    [&, value](const std::string& error, std::int32_t partition, std::int64_t offset) {
                      if (!error.empty()) return;
                      const std::lock_guard lock(mutex);
                      promised.insert(value);
                      places[value] = {partition, offset};
                    });
      if (i % 100 == 0) producer.poll(1);
    }
    CHECK(producer.flush(60000));
    CHECK(producer.failed() == 0);
  }
  for (auto& device : devices) device.join();
  CHECK(broker.logs("disk error: writing"));

  for (const bool restarted : {false, true}) {
    CAPTURE(restarted);
    if (restarted) {
      broker.kill();
      broker.start();
    }
    std::set<std::string> found;
    std::size_t elsewhere = 0, missing = 0;
    for (const auto& message : read_all(broker.bootstrap(), "kept")) {
      found.insert(*message.value);
      const auto place = places.find(*message.value);
      // One that was sent again is there twice, and where it was promised too.
      if (place != places.end() && place->second == std::pair(message.partition, message.offset)) places.erase(place);
    }
    elsewhere = restarted ? 0 : places.size();
    for (const auto& value : promised) missing += found.contains(value) ? 0 : 1;
    CHECK(missing == 0);
    CHECK(elsewhere == 0);
  }
  CHECK(promised.size() > 50000);
}
