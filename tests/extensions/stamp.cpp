// Braid, Apache-2.0.
//
// A hook that adds the number of its node to each message, and appends a copy to the topic `copies`.
#include <braid/extension.hpp>

using namespace braid::ext;

BRAID_EXTENSION(stamp, Definition& it) {
  it.on_each_loop([](Host& host) {
    host.before_store([&host](Message& message) {
      const std::string stamped = std::string(message.value()) + '@' + std::to_string(host.node());
      message.set_value(stamped);
      host.append({.topic = "copies", .value = stamped}, message.hold());
      return Verdict::pass;
    });
  });
}
