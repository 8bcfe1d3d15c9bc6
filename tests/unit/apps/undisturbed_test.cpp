// Braid, Apache-2.0.
//
// The simulator's check "undisturbed", on histories that break it and on similar ones that do not.
#include "actors/simulation/undisturbed.hpp"

#include <catch2/catch.hpp>

namespace braid::simulation {
namespace {

Event node_event(Event::Kind kind, std::int32_t node, std::int64_t ms, const char* fault_name = "kill") {
  return {.kind = kind, .text = fault_name, .node = node, .ms = ms};
}

Event lost_connection(std::int32_t node, std::int64_t ms) {
  return {.kind = Event::Kind::disconnected, .is_by_node = true, .node = node, .client = "device", .ms = ms};
}

Event will_received(std::int64_t ms) {
  return {.kind = Event::Kind::received, .value = "will", .client = "watcher", .ms = ms};
}

/// Counts the violations in a history that follows this one: three nodes start, and a device connects to node 2.
int count_disturbances(const std::vector<Event>& history) {
  UndisturbedCheck check;
  for (const std::int32_t node : {1, 2, 3}) check.see(node_event(Event::Kind::started, node, 0), false);
  check.see({.kind = Event::Kind::sent, .value = "will", .client = "device"}, true);
  check.see({.kind = Event::Kind::connected, .node = 2, .client = "device"}, true);
  int count = 0;
  for (const Event& event : history) count += check.see(event, event.client == "device") ? 1 : 0;
  return count;
}

}  // namespace

TEST_CASE("a connection may end only by its client, or on a node that a fault has harmed", "[simulation]") {
  using enum Event::Kind;
  Event by_client = lost_connection(2, 100);
  by_client.is_by_node = false;
  const Event struck = node_event(fault, 2, 50), recovered = node_event(healed, 2, 60);

  CHECK(count_disturbances({lost_connection(2, 100)}) == 1);
  CHECK(count_disturbances({by_client}) == 0);
  CHECK(count_disturbances({node_event(fault, 1, 50), lost_connection(2, 100)}) == 1);
  CHECK(count_disturbances({node_event(fault, 2, 50, "move_leader"), lost_connection(2, 100)}) == 1);
  CHECK(count_disturbances({struck, lost_connection(2, 60'000)}) == 0);
  CHECK(count_disturbances({struck, recovered, lost_connection(2, 59 + UndisturbedCheck::kSettleMs)}) == 0);
  CHECK(count_disturbances({struck, recovered, lost_connection(2, 60 + UndisturbedCheck::kSettleMs)}) == 1);
  CHECK(count_disturbances({node_event(fault, 1, 50), node_event(affected, 3, 50), lost_connection(2, 60'000)}) == 0);
}

TEST_CASE("a will may be published only after its client has left, or its node was harmed", "[simulation]") {
  Event by_client = lost_connection(2, 100);
  by_client.is_by_node = false;

  CHECK(count_disturbances({will_received(200)}) == 1);
  CHECK(count_disturbances({lost_connection(2, 100), will_received(200)}) == 2);
  CHECK(count_disturbances({by_client, will_received(200)}) == 0);
  CHECK(count_disturbances({node_event(Event::Kind::fault, 2, 50), will_received(200)}) == 0);
  CHECK(count_disturbances({node_event(Event::Kind::fault, 1, 50), will_received(200)}) == 1);
}

}  // namespace braid::simulation
