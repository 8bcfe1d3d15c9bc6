// Braid, Apache-2.0.
//
// Computes the figures that a scenario measures from its history, and compares them with what it expects.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/simulation/experiment.hpp"
#include "config/json.hpp"

namespace braid::simulation {

class Measures {
 public:
  /// The plans outlive it.
  explicit Measures(const std::vector<MeasurePlan>& plans);
  ~Measures();

  void see(const Event& event);
  /// Returns a sentence for each figure that is not as expected now.
  std::vector<std::string> find_unmet() const;
  /// A figure without samples is null.
  Json to_json() const;

 private:
  class Measure;
  std::vector<std::unique_ptr<Measure>> measures_;
  std::map<std::string, std::int64_t> first_sent_ms_;  ///< By value.
};

}  // namespace braid::simulation
