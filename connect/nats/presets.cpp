// Braid, Apache-2.0.
#include "connect/nats/presets.hpp"

#include "connect/nats/connection.hpp"

namespace braid::connect {

std::vector<Preset> nats_presets() {
  using namespace over_nats;
  const auto preset = [](std::string_view name, std::string_view about, const Driver* driver) {
    return Preset{name, about, driver, {}, {}, Preset::Tried::itself, "nats-server"};
  };
  return {preset("nats", "Subjects of NATS", sink(Kind::core)),
          preset("nats-source", "Subjects of NATS", source(Kind::core)),
          preset("nats-jetstream", "Streams of NATS JetStream", sink(Kind::stream)),
          preset("nats-jetstream-source", "A stream of NATS JetStream", source(Kind::stream)),
          preset("nats-kv", "A bucket of NATS", sink(Kind::bucket)),
          preset("nats-kv-source", "A bucket of NATS", source(Kind::bucket))};
}

}  // namespace braid::connect
