// Braid, Apache-2.0.
//
// Tens of thousands of retained messages: their log is written anew while they change, and read at the next start, and
// no event loop stands still for it.
#include <catch2/catch.hpp>
#include <regex>
#include <set>

#include "e2e/support/broker.hpp"
#include "e2e/support/metrics.hpp"
#include "e2e/support/mqtt.hpp"
#include "support/long.hpp"

using namespace braid::e2e;

TEST_CASE("snapshots of many retained messages stop no event loop, and lose none", "[long][timed]") {
  // At its whole length more than any one append may have.
  const int lamps = braid::how_many(30'000, 300'000);
  Broker broker({"log.level=debug"});
  const std::string padding(static_cast<std::size_t>(braid::how_many(300, 1000)), '.');
  {
    MqttClient device(broker.mqtt());
    // At its whole length they change until a snapshot has all of them.
    const auto has_large_snapshot = [&] {
      return std::regex_search(broker.log(), std::regex(R"(a snapshot of [3-9]\d{8})"));
    };
    for (int sent = 0; sent < lamps || (lamps > 30'000 && !has_large_snapshot());) {
      REQUIRE(sent < 7 * lamps);
      for (const int until = sent + 30'000; sent < until; ++sent)
        device.publish("lamp/" + std::to_string(sent % lamps), std::to_string(sent % lamps) + padding, 1, true);
      REQUIRE(device.wait_acknowledged(static_cast<std::size_t>(sent)));
    }
  }
  CHECK(broker.logs("are replaced by a snapshot of"));
  CHECK(long_handlers(broker) == "");

  broker.kill();
  broker.start();
  MqttClient subscriber(broker.mqtt());
  subscriber.subscribe("lamp/#");
  REQUIRE(subscriber.wait_received(static_cast<std::size_t>(lamps), 60'000));
  std::set<std::string> there;
  for (const auto& message : subscriber.received()) {
    REQUIRE(message.payload == message.topic.substr(5) + padding);
    there.insert(message.topic);
  }
  CHECK(there.size() == static_cast<std::size_t>(lamps));
  CHECK(long_handlers(broker) == "");
}
