// Braid, Apache-2.0.
//
// A bridge of the broker's own subscribes here before it reaches the other broker. What it was sent at QoS 0 meanwhile
// would be lost, and MQTT has no way to ask for nothing.
#pragma once

#include <string_view>

namespace braid::mqtt {

/// The user name of such a connection. It means nothing on one that has come through a listener.
inline constexpr std::string_view kOnlySubscribes = "$only-subscribes";

}  // namespace braid::mqtt
