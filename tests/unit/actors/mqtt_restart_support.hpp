// Braid, Apache-2.0.
//
// What the tests of MQTT sessions over restarts have in common.
#pragma once

#include "mqtt_world.hpp"

namespace braid::test {

inline SimConnect kept(const std::string& client_id, std::uint32_t expiry_s = 1000, bool clean = false) {
  return {.client_id = client_id, .clean = clean, .expiry_s = expiry_s};
}

inline std::vector<std::string> count_up(int from, int to) {
  std::vector<std::string> all;
  for (int i = from; i < to; ++i) all.push_back(std::to_string(i));
  return all;
}

}  // namespace braid::test
