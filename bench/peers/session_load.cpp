// Braid, Apache-2.0.
//
// MQTT sessions whose clients are away: makes them, sends them something, and comes back as all of their clients at
// once. What the broker takes for it is the harness's to read (sessions.py).
//
//   bench_session_load --do make --count 1000000 --port 1883
//
//   --do make    `--count` clients connect, `--at-once` at a time, subscribe to a topic of their own (to `--topic`, if
//                that is given) and are gone without a word
//   --do send    publishes a message for each of them, QoS 1; with `--topic` one for all
//   --do return  all connect at once, and are done when each has what waited for it; they stay for `--stay` seconds
//   --do arrive  all connect at once, without a session, and are done when each has its CONNACK; they stay likewise
//   --first N    number of the first session
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdio>
#include <exception>

#include "mqtt_client.hpp"

namespace braid::bench {
namespace {

constexpr Keeping a_day{false, 86400};

/// A device: what it gets it acknowledges, and counts.
class Device : public MqttClient {
 public:
  using MqttClient::MqttClient;
  /// Gone as if it had lost its network, and without leaving its port in use for a minute.
  ~Device() override {
    const linger none{1, 0};
    ::setsockopt(socket(), SOL_SOCKET, SO_LINGER, &none, sizeof none);
  }
  std::size_t messages = 0;

 protected:
  void take_message(std::string_view, const char*, std::size_t, unsigned qos, const char* identifier) override {
    ++messages;
    if (qos != 0) answer(0x40, identifier);
  }
};

class SessionLoad {
 public:
  SessionLoad(const Plan& plan, Options& options)
      : plan_(plan),
        first_(options.number("first", 0)),
        count_(options.number("count", 1000)),
        at_once_(options.number("at-once", 1000)),
        topic_(options.text("topic", "")),
        stay_s_(options.real("stay", 0)) {}

  void make() {
    const auto begin = now_ns();
    for (std::size_t at = 0; at < count_; at += at_once_) {
      Load load(plan_);
      std::vector<Device*> devices;
      for (std::size_t i = at; i < std::min(count_, at + at_once_); ++i) {
        devices.push_back(&connect(load, i - at, first_ + i, a_day));
        devices.back()->subscribe({topic_of(first_ + i)});
      }
      wait(load, "SUBACK", devices, [](const Device& device) { return device.subacks != 0; });
    }
    done(begin, count_);
  }

  void send() {
    Load load(plan_);
    auto& publisher = static_cast<Publisher&>(load.add_publisher(
        std::make_unique<Publisher>(load, connect_to(plan_.host, plan_.port), shape_, "bench-sender")));
    load.serve("CONNACK", [&] { return publisher.connacks != 0; });
    const auto begin = now_ns();
    const std::size_t messages = topic_.empty() ? count_ : 1;
    load.serve(
        "PUBACK",
        [&] {
          for (; publisher.sent < messages && publisher.sent - publisher.acknowledged < plan_.window; ++publisher.sent)
            publisher.publish_to(topic_of(first_ + publisher.sent));
          return publisher.acknowledged == messages;
        },
        600);
    done(begin, messages);
  }

  void come(bool to_sessions) {
    Load load(plan_);
    std::vector<Device*> devices;
    const auto begin = now_ns();
    for (std::size_t i = 0; i < count_; ++i)
      devices.push_back(&connect(load, i, first_ + i, to_sessions ? a_day : Keeping{}));
    wait(load, "all to be there", devices,
         [&](const Device& device) { return (to_sessions ? device.messages : device.connacks) != 0; });
    done(begin, count_);
    const auto until = now_ns() + static_cast<std::uint64_t>(stay_s_ * 1e9);
    load.serve("the end", [&] { return now_ns() >= until; });
  }

 private:
  class Publisher : public MqttClient {
   public:
    using MqttClient::MqttClient;
    void publish_to(const std::string& topic) {
      const std::size_t id = sent % 60000 + 1;
      write(packet(0x32, text16(topic) + std::string{static_cast<char>(id >> 8), static_cast<char>(id)} +
                             std::string(load().plan().payload_bytes, 'x')));
    }
    std::size_t sent = 0, acknowledged = 0;

   protected:
    void take_acknowledgement() override { ++acknowledged; }
  };

  std::string topic_of(std::size_t number) const {
    return topic_.empty() ? "dev/" + std::to_string(number) + "/cmd" : topic_;
  }
  Device& connect(Load& load, std::size_t connection, std::size_t number, Keeping keeping) {
    return static_cast<Device&>(
        load.add(std::make_unique<Device>(load, connect_to(plan_.host, plan_.port, connection, false), shape_,
                                          "device-" + std::to_string(number), keeping)));
  }
  template <class Ready>
  static void wait(Load& load, const std::string& what, const std::vector<Device*>& devices, Ready ready) {
    std::size_t known = 0;
    load.serve(what, [&] {
      while (known < devices.size() && ready(*devices[known])) ++known;
      return known == devices.size();
    });
  }
  static void done(std::uint64_t begin, std::size_t count) {
    tell("result", "\"count\":" + std::to_string(count) +
                       ",\"seconds\":" + std::to_string(static_cast<double>(now_ns() - begin) / 1e9) +
                       ",\"client_cpu_s\":" + std::to_string(own_cpu_s()));
  }

  const Plan plan_;
  const Shape shape_{1, "exact", 0};
  const std::size_t first_, count_, at_once_;
  const std::string topic_;
  const double stay_s_;
};

}  // namespace
}  // namespace braid::bench

int main(int argc, char** argv) try {
  using namespace braid::bench;
  Options options(argc, argv);
  const Plan plan(options);
  SessionLoad load(plan, options);
  const std::string what = options.text("do", "make");
  options.finish();
  if (what == "make")
    load.make();
  else if (what == "send")
    load.send();
  else if (what == "return" || what == "arrive")
    load.come(what == "return");
  else
    throw std::runtime_error("it is make, send, return or arrive, not " + what);
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "bench_session_load: %s\n", error.what());
  return 1;
}
