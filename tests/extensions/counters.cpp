// Braid, Apache-2.0.
//
// A counter for each key of the topic `clicks`, for the tests of exact counts and for the benchmark.
#include <braid/actor.hpp>

using namespace braid::ext;

namespace {

struct Relayed {};
struct Alarm {};
struct Counts {
  std::int64_t clicks = 0, relayed = 0, alarms = 0;
};

struct Counter : Actor<Counts, Record, Relayed, Alarm> {
  std::int64_t alarm_ms = 0;
  bool relays = false;

  /// A click's value is the key of the counter that it is relayed to.
  void on(const Record& click) {
    if (click.value == "report") return report("reports");
    if (++state.clicks == 1 && alarm_ms != 0) after(alarm_ms, Alarm{});
    if (relays) send<Counter>(click.value, Relayed{});
  }
  void on(const Relayed&) { ++state.relayed; }
  void on(const Alarm&) {
    ++state.alarms;
    report("alarms");
  }

  void report(const char* topic) {
    append({.topic = topic,
            .key = std::string(key()),
            .value = std::to_string(state.clicks) + ' ' + std::to_string(state.relayed) + ' ' +
                     std::to_string(state.alarms)});
  }
};

}  // namespace

BRAID_EXTENSION(counters, Definition& it) {
  Counter counter;
  counter.alarm_ms = it.duration_ms("alarm", 0, 0, 3'600'000, "If it is not 0, the first click sets a timer.");
  counter.relays = it.flag("relays", false, "Whether each click is also sent to another counter.");
  it.go_on_when_slow();
  add_actor(it, counter).feed_from_topic("clicks").create_topic("alarms", 1).create_topic("reports", 1);
}
