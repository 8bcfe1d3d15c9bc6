// Braid, Apache-2.0.
//
// A windowed aggregate. Each sensor is an actor that gathers the numbers on sensors/ID by their time. When a window has
// closed, it appends their count, minimum, maximum and mean to the topic `aggregates`. Each reading is in exactly one
// aggregate, and one that is no number becomes a dead letter. Readings that come too late make a further aggregate.
//
//   braid simulate --extension aggregate.so aggregate.yaml
#include <algorithm>
#include <braid/actor.hpp>
#include <cmath>
#include <sstream>

using namespace braid::ext;

namespace {

struct Summary {
  std::int64_t count = 0;
  double min = INFINITY, max = -INFINITY, sum = 0;
};
/// The open windows, by their first millisecond.
using Windows = std::map<std::int64_t, Summary>;

struct CloseWindow {
  std::int64_t from_ms = 0;
};

struct Sensor : Actor<Windows, Record, CloseWindow> {
  std::int64_t length_ms = 0, grace_ms = 0;

  void on(const Record& reading) {
    const double value = std::stod(std::string(reading.value));
    if (!std::isfinite(value)) throw std::invalid_argument("the reading is not finite");
    const std::int64_t from_ms = reading.time_ms - reading.time_ms % length_ms;
    Summary& window = state[from_ms];
    if (window.count == 0)
      after(std::max<std::int64_t>(from_ms + length_ms - time_ms(), 0) + grace_ms, CloseWindow{from_ms});
    window = {window.count + 1, std::min(window.min, value), std::max(window.max, value), window.sum + value};
  }

  void on(const CloseWindow& close) {
    const Summary window = state.extract(close.from_ms).mapped();
    std::ostringstream json;
    json << R"({"from": )" << close.from_ms << R"(, "count": )" << window.count << R"(, "min": )" << window.min
         << R"(, "max": )" << window.max << R"(, "mean": )" << window.sum / static_cast<double>(window.count) << '}';
    append({.topic = "aggregates", .key = std::string(key()), .value = json.str()});
    if (state.empty()) forget();
  }
};

}  // namespace

BRAID_EXTENSION(aggregate, Definition& it) {
  it.describe("Aggregates the readings of each sensor by window");
  Sensor sensor;
  sensor.length_ms = it.duration_ms("length", 60'000, 10, 86'400'000, "The length of a window.");
  sensor.grace_ms = it.duration_ms("grace", 1000, 0, 86'400'000, "How long a window waits for late readings.");
  add_actor(it, sensor).feed_from_filter("sensors/+").create_topic("aggregates", 1);
}
