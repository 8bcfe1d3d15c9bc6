// Braid, Apache-2.0.
//
// A compacted topic through librdkafka: somebody writes to the same keys all the time, somebody else reads along, and
// the broker is killed in the middle of it, again and again.
#include <algorithm>
#include <atomic>
#include <catch2/catch.hpp>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <map>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "e2e/support/broker.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/metrics.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"

using namespace braid::e2e;

namespace {

constexpr int kKeys = 500;

/// The newest value of each key. Values of a key only grow.
class Newest {
 public:
  void note(const std::string& key, int value) {
    const std::lock_guard lock(mutex_);
    int& newest = values_.try_emplace(key, -1).first->second;
    newest = std::max(newest, value);
    ++count_;
  }
  std::map<std::string, int> all() const {
    const std::lock_guard lock(mutex_);
    return values_;
  }
  std::size_t count() const {
    const std::lock_guard lock(mutex_);
    return count_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, int> values_;
  std::size_t count_ = 0;
};

/// What went wrong, or nothing. One producer for all of the deaths: it sends again what it has no answer for.
std::string write_keys(const Broker& broker, const std::atomic<bool>& stop, Newest& acknowledged) {
  KafkaProducer producer(broker.bootstrap(), {{"enable.idempotence", "true"},
                                              {"message.timeout.ms", "120000"},
                                              {"reconnect.backoff.max.ms", "100"},
                                              {"retry.backoff.ms", "20"}});
  std::size_t waiting = 0;
  for (int i = 0; !stop; ++i) {
    const std::string key = std::to_string(i * 7919LL % kKeys);
    ++waiting;
    producer.send("t", key, std::to_string(i) + std::string(200, ' '),
                  [&, key, i](const std::string& error, auto, auto) {
                    --waiting;
                    if (error.empty()) acknowledged.note(key, i);
                  });
    producer.poll(0);
    if (i % 100 == 0 || waiting > 2000) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  if (!producer.flush(60000)) return "some records never got an answer; " + producer.last_error();
  return producer.failed() == 0 ? "" : std::to_string(producer.failed()) + " failed: " + producer.last_error();
}

/// A consumer that is always somewhere in the middle: how often it met an older value behind a newer one.
int read_along(const Broker& broker, const std::atomic<bool>& stop) {
  KafkaConsumer consumer(broker.bootstrap(), "along", {"t"}, {{"auto.offset.reset", "earliest"}});
  std::map<std::string, int> newest;
  std::int64_t last_offset = -1;
  int older = 0;
  while (!stop) {
    const auto message = consumer.poll(100);
    if (!message) continue;
    if (message->offset <= last_offset) newest.clear();  // a death has set it back to what it had committed
    last_offset = message->offset;
    const int value = std::stoi(*message->value);
    const auto [known, is_new] = newest.try_emplace(*message->key, value);
    if (value < known->second) ++older;
    known->second = value;
  }
  return older;
}

/// The most that a process has had in memory.
std::size_t peak_resident_mib(int pid) {
  std::ifstream status("/proc/" + std::to_string(pid) + "/status");
  for (std::string word; status >> word;)
    if (std::size_t kib = 0; word == "VmHWM:" && status >> kib) return kib / 1024;
  return 0;
}

}  // namespace

TEST_CASE("a compacted topic has each key's newest value after sudden deaths, and readers on their way never go back",
          "[long][timed]") {
  const auto seed = braid::test_seed();
  INFO("BRAID_TEST_SEED=" << seed);
  std::mt19937_64 random(seed);
  Broker broker({"storage.file_bytes=2MiB", "topic_defaults.max_message_bytes=1MiB",
                 "storage.retention_check_interval=100ms", "storage.checkpoint_interval=1s"});
  broker.create_topic("t", 1, {"cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0.2"});
  Newest acknowledged;
  std::atomic<bool> stop{false};
  std::string trouble;
  int older = 0;
  std::thread writer([&] { trouble = write_keys(broker, stop, acknowledged); });
  std::thread reader([&] { older = read_along(broker, stop); });
  const int rounds = braid::how_many(5, 60);
  for (int round = 0; round < rounds; ++round) {
    INFO("round " << round);
    const std::size_t before = acknowledged.count();
    CHECK(eventually([&] { return acknowledged.count() > before + 5000; }, 20000));
    CHECK(eventually([&] { return metric(broker, "braid_records_superseded_total") > 0; }, 20000));
    std::this_thread::sleep_for(std::chrono::milliseconds(random() % 300));
    CHECK(long_handlers(broker) == "");
    broker.kill();
    broker.start();
  }
  stop = true;
  writer.join();
  reader.join();
  CHECK(trouble == "");
  CHECK(older == 0);

  std::map<std::string, int> found;
  std::size_t records = 0;
  // Once it is quiet hardly anything is left but one record of each key.
  CHECK(eventually(
      [&] {
        found.clear();
        records = 0;
        for (const auto& message : read_all(broker.bootstrap(), "t")) {
          found[*message.key] = std::stoi(*message.value);
          ++records;
        }
        return records < 2 * kKeys;
      },
      30000));
  CHECK(found == acknowledged.all());
}

TEST_CASE("a log of very many keys, each written twice, is compacted in little memory and without holding up anybody",
          "[long][timed]") {
  const int keys = braid::how_many(100'000, 10'000'000);
  Broker broker({"limits.memory_budget_bytes=256MiB", "storage.retention_check_interval=1s"});
  broker.create_topic("t", 1, {"cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0.01"});
  const auto began = std::chrono::steady_clock::now();
  const auto seconds = [&] { return std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count(); };
  {
    KafkaProducer producer(broker.bootstrap(), {{"enable.idempotence", "true"}});
    for (const char* value : {"older", "newer"})
      for (int key = 0; key < keys; ++key) {
        producer.send("t", std::to_string(key), value, {}, 0);
        if (key % 100 == 0) producer.poll(0);
      }
    REQUIRE(producer.flush(120'000));
    REQUIRE(producer.failed() == 0);
  }
  const double written_s = seconds();
  CHECK(eventually([&] { return metric(broker, "braid_records_superseded_total") >= keys; }, 1'200'000));
  const double compacted_s = seconds();

  std::vector<bool> found(static_cast<std::size_t>(keys));
  int records = 0, older = 0;
  KafkaConsumer consumer(broker.bootstrap(), "reader", {"t"});
  for (std::int64_t last = -1; last < 2LL * keys - 1;) {
    const auto message = consumer.poll(30'000);
    REQUIRE(message);
    last = message->offset;
    ++records;
    older += *message->value != "newer";
    found[std::stoul(*message->key)] = true;
  }
  CHECK(records == keys);
  CHECK(older == 0);
  CHECK(std::find(found.begin(), found.end(), false) == found.end());
  const std::size_t peak = peak_resident_mib(broker.pid());
  std::printf("%d keys: written twice in %.0f s, compacted %.0f s later; at most %zu MiB resident\n", keys, written_s,
              compacted_s - written_s, peak);
#ifndef __SANITIZE_ADDRESS__  // whose own memory would be measured
  CHECK(peak < 256 + 100);
#endif
  CHECK(long_handlers(broker) == "");
}
