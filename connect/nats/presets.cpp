// Braid, Apache-2.0.
#include "connect/nats/presets.hpp"

#include "connect/nats/connection.hpp"

namespace braid::connect {

std::vector<Preset> nats_presets() {
  using namespace over_nats;
  const auto preset = [](std::string_view name, std::string_view about, const Driver* driver) {
    return Preset{name, about, driver, {}, {}, Preset::Tried::itself, "nats-server"};
  };
  return {preset("nats", "NATS subjects", sink(Kind::core)),
          preset("nats-source", "NATS subjects", source(Kind::core)),
          preset("nats-jetstream", "NATS JetStream streams", sink(Kind::stream)),
          preset("nats-jetstream-source", "A NATS JetStream stream", source(Kind::stream)),
          preset("nats-kv", "A NATS key-value bucket", sink(Kind::bucket)),
          preset("nats-kv-source", "A NATS key-value bucket", source(Kind::bucket))};
}

}  // namespace braid::connect
