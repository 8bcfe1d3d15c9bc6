// Braid, Apache-2.0.
//
// Lets the simulator see what extensions send, so that its checker does not take those messages for invented ones.
#pragma once

#include <functional>
#include <string_view>

namespace braid {

/// It is empty in a real broker. `topic` is a topic or an MQTT topic.
inline std::function<void(std::string_view topic, std::string_view value)> extension_output_tap;

}  // namespace braid
