// Braid, Apache-2.0.
//
// What makes a scenario an experiment: the figures that it measures, what it expects of them, and the parameters that
// it sweeps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/simulation/event.hpp"

namespace braid {
struct YamlNode;
}

namespace braid::simulation {

struct Scenario;

struct MeasurePlan {
  enum class Take : std::uint8_t { count, distinct, sum, mean, min, max, p50, p99, last };

  std::string name;
  Event::Kind event = Event::Kind::received;
  std::string client = {};    ///< A '*' at its end matches any rest.
  std::string to = {};        ///< An MQTT filter, which may also be the name of a topic or a queue.
  std::string matching = {};  ///< A regular expression for the value. Its first group is the number.
  std::int64_t from_ms = 0, until_ms = INT64_MAX;
  bool is_of_delay = false;  ///< The number is the time since the message was first sent.
  Take take = Take::count;
  std::optional<double> at_least = {}, at_most = {};
};

/// One combination of the values that a scenario sweeps.
struct SweepPoint {
  std::size_t count = 1;  ///< The number of all combinations.
  std::vector<std::pair<std::string, std::string>> values = {};
};

/// Puts the values of that point in the place of each `$NAME`. The first parameter changes fastest.
SweepPoint apply_sweep(YamlNode& root, std::size_t point);
/// The name of a setting has a dot, and that of a placeholder has none.
inline bool is_swept_setting(const std::string& name) {
  return name.find('.') != std::string::npos;
}

/// `expectations` may be null. Both functions throw a ScenarioMistake.
std::vector<MeasurePlan> read_measures(const YamlNode& measures, const YamlNode* expectations,
                                       const Scenario& scenario);

bool matches_client(const MeasurePlan& plan, const std::string& client);

}  // namespace braid::simulation
