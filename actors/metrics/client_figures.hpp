// Braid, Apache-2.0.
//
// What Kafka's clients have told of themselves (client_telemetry.hpp), as /metrics shows it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace braid {

/// The last push of one client. A sample is its labels in braces, a blank and its value.
struct ClientSamples {
  std::vector<std::string> gauges, counters;
};

struct ClientFigures {
  std::vector<std::shared_ptr<const ClientSamples>> clients;
  std::uint64_t dropped = 0;  ///< samples for which there was no room
};

}  // namespace braid
