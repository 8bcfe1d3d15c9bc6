// Braid, Apache-2.0.
//
// kill -9 under load, again and again, with everything else that happens to a broker in between: a second death before
// anybody has noticed the first, files that the system lets not grow, a disk that is full for a while, journal files so
// small that many of them are full. Nothing that was acknowledged, over either protocol, may be missing; what an
// idempotent producer sent is there once; and the broker comes back by itself in seconds.
#include <atomic>
#include <catch2/catch.hpp>
#include <chrono>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>

#include "e2e/support/broker.hpp"
#include "e2e/support/command.hpp"
#include "e2e/support/kafka.hpp"
#include "e2e/support/mqtt.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"

using namespace braid::e2e;
using std::chrono::milliseconds;

namespace {

constexpr int kRounds = 10;  ///< that one data directory lives through
constexpr std::size_t kPromises = 200;

/// What clients were told is safe.
class Promises {
 public:
  void keep(const std::string& value) {
    const std::lock_guard lock(mutex_);
    values_.insert(value);
  }
  std::set<std::string> all() const {
    const std::lock_guard lock(mutex_);
    return values_;
  }
  std::size_t count() const {
    const std::lock_guard lock(mutex_);
    return values_.size();
  }
  bool grow(std::size_t by, int timeout_ms) const {
    const std::size_t before = count();
    return eventually([&] { return count() > before + by; }, timeout_ms);
  }

 private:
  mutable std::mutex mutex_;
  std::set<std::string> values_;
};

/// Publishes until it is told to stop, connecting anew when the broker has gone.
void publish(const Broker& broker, int device, const std::atomic<bool>& stop, Promises& promises) {
  const std::string topic = "kept/" + std::to_string(device);
  for (int life = 0; !stop; ++life) {
    try {
      MqttClient client(broker.mqtt());
      std::map<int, std::string> sent;
      const auto collect = [&] {
        for (auto at = sent.begin(); at != sent.end();) {
          if (client.is_acknowledged(at->first)) {
            promises.keep(at->second);
            at = sent.erase(at);
          } else {
            ++at;
          }
        }
      };
      // No packet identifier twice: the client would take the second for acknowledged.
      for (int i = 0; !stop && client.connected() && i < UINT16_MAX - 1; ++i) {
        const std::string value = "m-" + std::to_string(device) + "-" + std::to_string(life) + "-" + std::to_string(i);
        sent[client.publish(topic, value, 1 + i % 2)] = value;
        if (i % 50 != 49) continue;
        collect();
        std::this_thread::sleep_for(milliseconds(sent.size() > 2000 ? 20 : 1));
      }
      collect();
    } catch (const std::exception&) {
      // The broker went while the client connected or published: nothing was promised for that.
      std::this_thread::sleep_for(milliseconds(20));
    }
  }
}

/// One producer for all of the deaths, so that it sends again what it has no answer for. What went wrong, or nothing.
/// Only behind a batch of fewer than five messages does librdkafka send the next without waiting for the answer.
std::string produce(const Broker& broker, int batch_messages, const std::atomic<bool>& stop, Promises& promises) try {
  KafkaProducer producer(broker.bootstrap(), {{"enable.idempotence", "true"},
                                              {"batch.num.messages", std::to_string(batch_messages)},
                                              {"message.timeout.ms", "120000"},
                                              {"reconnect.backoff.max.ms", "100"},
                                              {"retry.backoff.ms", "20"}});
  std::size_t waiting = 0;
  for (int i = 0; !stop; ++i) {
    const std::string value = "k-" + std::to_string(i);
    ++waiting;
    producer.send("kept", "kept/k" + std::to_string(i % 7), value,
                  [&promises, &waiting, value](const std::string& error, auto, auto) {
                    --waiting;
                    if (error.empty()) promises.keep(value);
                  });
    producer.poll(0);
    if (i % 50 == 0 || waiting > 2000) std::this_thread::sleep_for(milliseconds(1));
  }
  if (!producer.flush(60000)) return "some messages never got an answer; " + producer.last_error();
  return producer.failed() == 0 ? "" : std::to_string(producer.failed()) + " failed: " + producer.last_error();
} catch (const std::exception& error) {
  return error.what();
}

int start_ms(Broker& broker) {
  const auto begin = std::chrono::steady_clock::now();
  broker.start();
  return static_cast<int>(std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - begin).count());
}

void check_log(const Broker& broker, const Promises& promises) {
  std::map<std::string, int> found;
  std::set<std::pair<std::int32_t, std::int64_t>> offsets;
  for (const auto& message : read_all(broker.bootstrap(), "kept")) {
    ++found[*message.value];
    CHECK(offsets.emplace(message.partition, message.offset).second);
  }
  std::size_t missing = 0, doubled = 0;
  for (const auto& value : promises.all())
    if (!found.contains(value) && ++missing <= 5) UNSCOPED_INFO("missing: " << value);
  for (const auto& [value, times] : found)
    if (value.front() == 'k' && times > 1 && ++doubled <= 5) UNSCOPED_INFO(times << " times: " << value);
  CHECK(missing == 0);
  CHECK(doubled == 0);
}

}  // namespace

TEST_CASE(
    "no acknowledged message is missing or doubled after sudden deaths under load, on a disk that has troubles too",
    "[long][timed]") {
  const auto seed = braid::test_seed();
  INFO("BRAID_TEST_SEED=" << seed);
  std::mt19937_64 random(seed);
  const auto one_in = [&](unsigned chances) { return random() % chances == 0; };
  const int lives = braid::how_many(2, 20);
  for (int life = 0; life < lives; ++life) {
    Broker broker({one_in(2) ? "storage.file_bytes=2MiB" : "storage.file_bytes=8MiB", "storage.checkpoint_interval=1s",
                   "topic_defaults.max_message_bytes=1MiB"},
                  {.volume_bytes = 512u << 20});
    broker.create_topic("kept", 6);
    Promises promises;
    std::atomic<bool> stop{false};
    std::vector<std::thread> load;
    for (int device = 0; device < 3; ++device)
      load.emplace_back([&, device] { publish(broker, device, stop, promises); });
    std::string trouble;
    load.emplace_back([&] { trouble = produce(broker, life % 2 == 0 ? 1 : 10000, stop, promises); });
    int slowest_ms = 0;
    for (int round = 0; round < kRounds; ++round) {
      INFO("life " << life << ", round " << round);
      CHECK(promises.grow(kPromises, 20000));
      if (one_in(4)) {
        broker.volume().fill();
        std::this_thread::sleep_for(milliseconds(random() % 300));
        broker.volume().clear();
        CHECK(promises.grow(kPromises, 20000));
      }
      std::this_thread::sleep_for(milliseconds(random() % 200));
      broker.kill();
      // Files a little below what the journal's want to grow to: writes fail where one would end.
      broker.limit_files(one_in(3) ? 1900u << 10 : 0);
      slowest_ms = std::max(slowest_ms, start_ms(broker));
      if (one_in(3)) {
        std::this_thread::sleep_for(milliseconds(random() % 50));
        broker.kill();
        slowest_ms = std::max(slowest_ms, start_ms(broker));
      }
    }
    stop = true;
    for (auto& one : load) one.join();
    CHECK(trouble == "");
    check_log(broker, promises);
    CHECK(slowest_ms < 5000);
  }
}
