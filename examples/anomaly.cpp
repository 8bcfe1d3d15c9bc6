// Braid, Apache-2.0.
//
// A model in the stream: for each reading, a number under `sensors/NAME`, it publishes beside it under
// `sensors/NAME/score` how far that is from what the model expected, in its usual errors. Over 4 or so is an anomaly.
//
// The model predicts a sensor's next step from its last ones; anomaly_train.py has fitted it. What it remembers of each
// sensor is the shard's state, so the scores are the same whether or not the broker was restarted in between.
//
//   braid serve --extension anomaly.so
#include <algorithm>
#include <braid/extension.hpp>
#include <charconv>
#include <cmath>
#include <cstring>

#include "anomaly_model.hpp"

using namespace braid::ext;

namespace {

constexpr std::size_t kSteps = std::size(anomaly::kWeights);
/// Readings of a sensor before its usual error is known.
constexpr double kWarmUp = 30;

struct Sensor {
  double seen = 0, outliers = 0, usual_error = 0;
  double readings[kSteps + 1] = {};  ///< the newest first

  double expected() const {
    double next = readings[0];
    for (std::size_t i = 0; i < kSteps; ++i) next += anomaly::kWeights[i] * (readings[i] - readings[i + 1]);
    return next;
  }

  /// Nothing while it warms up.
  std::optional<double> score(double reading) {
    if (seen++ == 0) std::ranges::fill(readings, reading);
    const double error = std::abs(reading - expected()), result = error / std::max(usual_error, 1e-9);
    // One outlier must not spoil what is expected behind it; several in a row are how things are now.
    const bool is_outlier = seen > kWarmUp && result > 4 && ++outliers <= 3;
    if (result <= 4) outliers = 0;
    if (!is_outlier) usual_error += (1.25 * error - usual_error) / std::min(seen, kWarmUp);
    const double believed = is_outlier ? expected() : reading;
    std::shift_right(std::begin(readings), std::end(readings), 1);
    readings[0] = believed;
    return seen > kWarmUp ? std::optional(result) : std::nullopt;
  }
};

std::optional<double> reading_of(std::string_view text) {
  double reading = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), reading);
  return error == std::errc() && end == text.data() + text.size() && std::abs(reading) < 1e100 ? std::optional(reading)
                                                                                               : std::nullopt;
}

}  // namespace

BRAID_EXTENSION(anomaly, Definition& it) {
  it.describe("Scores sensor readings by a small model");
  const std::string topic = it.text("topic", "sensors", "Of the readings, and of their scores.");
  const std::int64_t shards = it.integer("shards", 2, 1, 256, "So many share the partitions out.");

  it.at_each_shard(static_cast<std::size_t>(shards), [topic](Shard& shard) {
    shard.follow(topic, [topic](const Record& record, Transaction& transaction) {
      const std::optional<double> reading = reading_of(record.value);
      if (!reading || record.key.ends_with("/score")) return;
      const std::string name(record.key);
      Sensor sensor;
      if (const auto kept = transaction.get(name); kept && kept->size() == sizeof sensor)
        std::memcpy(&sensor, kept->data(), sizeof sensor);
      if (const auto score = sensor.score(*reading))
        transaction.append({.topic = topic,
                            .key = name + "/score",
                            .value = std::to_string(*score),
                            .headers = {{"of_offset", std::to_string(record.offset)}}});
      transaction.put(name, std::string(reinterpret_cast<const char*>(&sensor), sizeof sensor));
    });
  });
}
