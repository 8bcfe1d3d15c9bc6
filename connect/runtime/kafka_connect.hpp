// Braid, Apache-2.0.
//
// Kafka Connect's REST interface, for its tools, as another way to say what /v1 says. A preset is a `connector.class`,
// and a task that tries again is FAILED there, with its error as the trace, until it goes on by itself.
#pragma once

#include "connect/runtime/front.hpp"

namespace braid::connect {

void answer_as_kafka_connect(Front& front, const ext::Request& request, std::span<const std::string> path,
                             const Respond& respond);

}  // namespace braid::connect
