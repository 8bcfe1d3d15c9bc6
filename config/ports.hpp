// Braid, Apache-2.0.
//
// Which ports a listener opens follows from four settings; who checks, binds or describes them asks here.
#pragma once

#include <cstdint>
#include <vector>

#include "config/settings.hpp"

namespace braid {

struct ListenerPort {
  std::uint16_t number = 0;  ///< 0: any free one
  bool encrypted = false;
};

inline std::vector<ListenerPort> ports_of(const ListenerSettings& listener, const TlsSettings& tls) {
  std::vector<ListenerPort> ports;
  if (!listener.enabled) return ports;
  if (listener.port != kPortOff) ports.push_back({static_cast<std::uint16_t>(listener.port), false});
  if (listener.tls_port != kPortOff && tls.is_set())
    ports.push_back({static_cast<std::uint16_t>(listener.tls_port), true});
  return ports;
}

}  // namespace braid
