// Braid, Apache-2.0.
//
// Very many sessions whose clients are away: the broker dies and starts again, a message for all of them comes, many
// come back at once. Each has what it is to have, and no handler holds up a loop meanwhile. `./dev bench sessions` has
// the figures of a million.
#include <algorithm>
#include <catch2/catch.hpp>
#include <string>

#include "e2e/support/broker.hpp"
#include "e2e/support/metrics.hpp"
#include "e2e/support/mqtt_crowd.hpp"
#include "support/long.hpp"

using namespace braid;
using namespace braid::e2e;

namespace {
std::string device(std::size_t number) {
  return "device-" + std::to_string(number);
}

bool each(const std::vector<CrowdClient*>& all, std::size_t CrowdClient::*count) {
  return std::all_of(all.begin(), all.end(), [&](const CrowdClient* one) { return one->*count != 0; });
}
}  // namespace

TEST_CASE("sessions of very many clients that are away are there after kill -9, and all come back at once",
          "[long][timed]") {
  const auto sessions = static_cast<std::size_t>(how_many(3000, 50000));
  const auto returning = static_cast<std::size_t>(how_many(1000, 15000));
  constexpr std::size_t at_once = 500;
  Broker broker;
  for (std::size_t first = 0; first < sessions; first += at_once) {
    Crowd crowd;
    for (std::size_t i = first; i < std::min(sessions, first + at_once); ++i) {
      crowd.push_back(std::make_unique<CrowdClient>(broker.mqtt()));
      crowd.back()->send(connect_packet(device(i), true) +
                         subscribe_packet(1, {"dev/" + std::to_string(i) + "/cmd", "all/cmd"}, 1));
    }
    const auto all = pointers(crowd);
    REQUIRE(serve(all, [&] { return each(all, &CrowdClient::subacks); }));
  }

  broker.kill();
  broker.start();
  const auto publisher = connected(broker, "publisher");
  publish_all(
      *publisher, 1, false, [](std::size_t) { return "all/cmd"; }, "for all");
  publish_all(
      *publisher, returning, false, [](std::size_t i) { return "dev/" + std::to_string(i) + "/cmd"; }, "for one");
  CHECK(long_handlers(broker) == "");

  Crowd crowd;
  for (std::size_t i = 0; i < returning; ++i) {
    crowd.push_back(std::make_unique<CrowdClient>(broker.mqtt()));
    crowd.back()->send(connect_packet(device(i), true));
  }
  const auto all = pointers(crowd);
  CHECK(serve(all, [&] {
    return std::all_of(all.begin(), all.end(), [](const CrowdClient* one) { return one->publishes == 2; });
  }));
  CHECK(each(all, &CrowdClient::resumed));
  CHECK(long_handlers(broker) == "");
}
