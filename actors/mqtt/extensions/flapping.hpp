// Braid, Apache-2.0.
//
// Clients that connect again and again: two devices with one identifier, or one that fails right behind its CONNECT.
// One table for the node, asked from any loop. It has a fixed size, so no number of identifiers makes it grow and
// nothing has to be swept out; of two clients that want the same place the one that was there loses its count, unless
// it is being kept out.
#pragma once

#include <cstdint>
#include <mutex>
#include <vector>

#include "config/settings.hpp"

namespace braid::mqtt {

class FlappingClients {
 public:
  /// Counts nothing.
  bool keeps_out(std::uint64_t client, const MqttSettings& settings, std::int64_t now_ms) {
    if (settings.flapping_connects == 0) return false;
    const std::lock_guard lock(mutex_);
    const Place& place = place_of(client);
    return place.client == client && now_ms < place.until_ms && place.connects > settings.flapping_connects;
  }

  /// Counts a CONNECT of the client with that client_number. False when it is to be kept out.
  bool admit(std::uint64_t client, const MqttSettings& settings, std::int64_t now_ms) {
    if (settings.flapping_connects == 0) return true;
    const std::lock_guard lock(mutex_);
    Place& place = place_of(client);
    const bool is_current = now_ms < place.until_ms;
    if (is_current && place.connects > settings.flapping_connects) return place.client != client;
    if (!is_current || place.client != client) place = {client, now_ms + settings.flapping_window_ms, 0};
    if (++place.connects <= settings.flapping_connects) return true;
    place.until_ms = now_ms + settings.flapping_ban_ms;
    return false;
  }

 private:
  static constexpr std::size_t kPlaces = 1 << 16;

  struct Place {
    std::uint64_t client = 0;
    std::int64_t until_ms = INT64_MIN;  ///< the end of its window, or of its ban
    std::uint32_t connects = 0;
  };

  Place& place_of(std::uint64_t client) {
    places_.resize(kPlaces);
    return places_[(client >> 1) % kPlaces];
  }

  std::mutex mutex_;
  std::vector<Place> places_;  ///< empty until it is needed
};

}  // namespace braid::mqtt
