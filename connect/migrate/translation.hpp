// Braid, Apache-2.0.
//
// Translates the configuration of a Kafka Connect connector into a connector's settings. `braid migrate kafka-connect`
// and the Connect REST API both use it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/runtime/plan.hpp"

namespace braid::connect::migrate {

enum class Outcome : std::uint8_t {
  carried,
  not_needed,
  differs,  ///< The same records arrive, but failures, batches, file names or new columns are handled differently.
  refused   ///< Records would change or go elsewhere, or the option is unknown.
};

/// It never quotes a secret.
struct Finding {
  std::string option;
  Outcome outcome;
  std::string detail;
};

struct Translation {
  Settings settings;
  std::vector<Finding> findings;  ///< Each given option has at least one.

  /// Returns the refused options. The settings are valid only if there are none.
  std::vector<Mistake> refusals() const;
};

struct JavaClass {
  std::string_view name;
  bool is_sink;
};
std::span<const JavaClass> java_classes();
/// As in Kafka Connect, the package and the word `Connector` may be left out. Returns null for another class.
const JavaClass* find_java_class(std::string_view name);

/// It may take milliseconds.
Translation translate(const Settings& config);

}  // namespace braid::connect::migrate
