// Braid, Apache-2.0.
#include "security/login/throttle.hpp"

#include <algorithm>
#include <cstring>

namespace braid::security {

namespace {
constexpr std::size_t kPlaces = 1 << 16;
constexpr std::int64_t kFirstDelayMs = 100, kAddressShare = 20, kForgottenAfterMs = 600'000;
}  // namespace

Throttle::Keys Throttle::keys_of(std::string_view user, const AddressRange& from) const {
  const auto key = [this](const std::string& text) {
    std::uint64_t number = 0;
    std::memcpy(&number, hmac_of(Hash::sha256, secret_, text).data(), sizeof number);
    return number;
  };
  const std::string machine = from.machine().text();
  // Tokens name nobody before they are checked, and must not all wait for one that is bad.
  const std::uint64_t of_address = key("address " + machine),
                      of_user = user.empty() ? of_address : key("user " + std::string(user));
  return {of_user, of_address, of_user * 3 + of_address};
}

Throttle::Place& Throttle::place(std::uint64_t key) {
  places_.resize(kPlaces);
  return places_[key % kPlaces];
}

std::int64_t Throttle::wait_ms(const Keys& keys, std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (place(keys.both).came_in == keys.both) return 0;
  const Place &user = place(keys.user), &address = place(keys.address);
  // An address that guesses is the last through the user's door: else it would close it to all others, again and again.
  const std::int64_t behind_ms = keys.user == keys.address ? 0 : address.delay_ms / 2;
  return std::max({user.closed_until_ms + behind_ms, address.closed_until_ms, now_ms}) - now_ms;
}

std::int64_t Throttle::failed(const Keys& keys, std::int64_t now_ms) {
  doubt(keys);
  const std::lock_guard lock(mutex_);
  const auto close = [&](Place& door, std::int64_t share) {
    if (now_ms - door.closed_until_ms > kForgottenAfterMs) door.delay_ms = 0;
    door.delay_ms = std::min(std::max(2 * door.delay_ms, kFirstDelayMs), longest_ms_.load());
    door.closed_until_ms = std::max(door.closed_until_ms, now_ms + door.delay_ms / share);
    return door.delay_ms / share;
  };
  const std::int64_t of_address = close(place(keys.address), kAddressShare);
  return keys.user == keys.address ? of_address : close(place(keys.user), 1);
}

bool Throttle::is_familiar(const Keys& keys) {
  const std::lock_guard lock(mutex_);
  return place(keys.both).came_in == keys.both;
}

void Throttle::doubt(const Keys& keys) {
  const std::lock_guard lock(mutex_);
  if (place(keys.both).came_in == keys.both) place(keys.both).came_in = 0;
}

void Throttle::succeeded(const Keys& keys) {
  const std::lock_guard lock(mutex_);
  place(keys.both).came_in = keys.both;
}

}  // namespace braid::security
