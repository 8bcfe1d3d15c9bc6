// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include <cmath>
#include <string>
#include <vector>

#include "actors/admin/history/node_rates.hpp"
#include "actors/admin/history/ranking.hpp"
#include "actors/admin/history/store.hpp"

namespace braid::history {
namespace {

constexpr std::int64_t kIntervalMs = 10'000, kMidnightMs = 20'000 * kDayMs;

std::vector<Item> read_topics(const Store& store, std::int64_t now_ms, std::int64_t range_ms) {
  Query query = query_until(now_ms, range_ms, kIntervalMs);
  query.scope = Scope::topics;
  query.limit = kMaxItems;
  return store.read(query, now_ms);
}

void record_rate(Store& store, std::int64_t from_ms, std::int64_t to_ms, float rate, const std::string& name = "a") {
  store.record(Scope::topics, from_ms, to_ms, {{{name, ""}, {rate, 0, 0}}});
}

}  // namespace

TEST_CASE("the history keeps an hour in detail and a day in averages", "[history]") {
  Store store(kIntervalMs);
  std::int64_t now_ms = kMidnightMs;
  for (; now_ms < kMidnightMs + 2 * kDayMs; now_ms += kIntervalMs)
    record_rate(store, now_ms - kIntervalMs, now_ms, now_ms / kIntervalMs % 2 == 0 ? 10 : 30);
  now_ms -= kIntervalMs;
  CHECK(read_topics(store, now_ms, 30'000).at(0).series[0] == std::vector<std::int64_t>{30'000, 10'000, 30'000});
  CHECK(read_topics(store, now_ms, 3'600'000).at(0).series[0].front() == 10'000);
  CHECK(read_topics(store, now_ms, kDayMs).at(0).series[0] == std::vector<std::int64_t>(kMaxPoints, 20'000));
  CHECK(read_topics(store, now_ms + kDayMs + 240'000, kDayMs).empty());
}

TEST_CASE("a late sample fills the slots that it spans, and a gap stays unknown", "[history]") {
  Store store(kIntervalMs);
  record_rate(store, kMidnightMs, kMidnightMs, 1);
  record_rate(store, kMidnightMs, kMidnightMs + 20'000, 2);
  record_rate(store, kMidnightMs + 40'000, kMidnightMs + 40'000, 3);
  CHECK(read_topics(store, kMidnightMs + 40'000, 50'000).at(0).series[0] ==
        std::vector<std::int64_t>{1000, 2000, 2000, -1, 3000});
}

TEST_CASE("the history goes on when the clock is set back", "[history]") {
  Store store(kIntervalMs);
  record_rate(store, kMidnightMs, kMidnightMs + 40'000, 1);
  record_rate(store, kMidnightMs + 40'000, kMidnightMs + 20'000, 5);
  CHECK(read_topics(store, kMidnightMs + 40'000, 40'000).at(0).series[0] ==
        std::vector<std::int64_t>{1000, 5000, -1, -1});
}

TEST_CASE("a full scope drops the item that has been idle for longest", "[history]") {
  Store store(kIntervalMs);
  for (std::int64_t i = 0; i < 300; ++i) {
    record_rate(store, kMidnightMs + i, kMidnightMs + i, 1, "steady");
    record_rate(store, kMidnightMs + i, kMidnightMs + i, 1, std::to_string(1000 + i));
  }
  const std::vector<Key> keys = store.keys(Scope::topics);
  CHECK(keys.size() == kMaxItems);
  CHECK(keys.front().first == "1101");
  CHECK(keys.back().first == "steady");
}

TEST_CASE("the ranking finds the busiest of many, and keeps sampling the tracked", "[history]") {
  Ranking ranking(Scope::topics);
  std::vector<Sample> samples;
  for (const std::uint64_t round : {1U, 2U}) {
    ranking.begin(static_cast<std::int64_t>(round) * 2000, {{"3", ""}});
    for (std::uint64_t i = 0; i < 10'000; ++i)
      ranking.offer({std::to_string(i), ""}, i == 9999 ? round : 0, {round * i});
    samples = ranking.finish();
  }
  REQUIRE(samples.size() == kBusiest + 1);
  // The item 9999 has changed its layout, so it has no rate.
  CHECK(samples.front().key.first == "9998");
  CHECK(samples.front().values[0] == Approx(4999));
  CHECK(samples.back().key.first == "3");
  CHECK_FALSE(samples.back().is_busy);
}

TEST_CASE("a node that has restarted has no rates, and the cluster sums the others", "[history]") {
  const auto measured = [](std::int64_t uptime_ms, std::uint64_t published) {
    calls::NodeMeasured node{.uptime_ms = uptime_ms};
    node.counted.mqtt_published = published;
    return node;
  };
  NodeRates rates;
  rates.advance({{NodeId{1}, measured(5000, 0)}, {NodeId{2}, measured(5000, 0)}, {NodeId{3}, measured(5000, 0)}});
  const NodeRates::Samples samples = rates.advance(
      {{NodeId{1}, measured(7000, 100)}, {NodeId{2}, measured(7000, 20)}, {NodeId{3}, measured(900, 500)}});
  CHECK(samples.cluster.values[0] == Approx(60));
  CHECK(std::isnan(samples.nodes[2].values[0]));
}

}  // namespace braid::history
