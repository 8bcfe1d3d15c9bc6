// Braid, Apache-2.0.
//
// Wrong passwords cost time. Each one closes the door for a while to its user and to its address, the longer the more
// there were; meanwhile nobody of them learns a verdict, good or bad, so a thousand connections guess no faster than
// one. Right passwords cost nothing, and who came in from an address before is not held up there by what others try.
//
// The tables have a fixed size: two that share a place only wait for each other. From any thread.
#pragma once

#include <atomic>
#include <mutex>
#include <vector>

#include "security/address_range.hpp"
#include "security/crypto.hpp"

namespace braid::security {

class Throttle {
 public:
  /// `longest_ms`: for a user. An address, behind which a whole fleet may be, gets a twentieth. 0: nobody waits.
  explicit Throttle(std::int64_t longest_ms) : longest_ms_(longest_ms) {}

  void set_longest(std::int64_t longest_ms) { longest_ms_ = longest_ms; }

  struct Keys {
    std::uint64_t user = 0, address = 0, both = 0;
  };
  Keys keys_of(std::string_view user, const AddressRange& from) const;

  /// 0: a verdict may be given now.
  std::int64_t wait_ms(const Keys& keys, std::int64_t now_ms);
  /// Returns for how long the user's door is closed.
  std::int64_t failed(const Keys& keys, std::int64_t now_ms);
  void succeeded(const Keys& keys);
  /// The user came in from there, and nothing has been tried in vain since.
  bool is_familiar(const Keys& keys);
  void doubt(const Keys& keys);

 private:
  struct Place {
    std::int64_t closed_until_ms = INT64_MIN / 2;
    std::int64_t delay_ms = 0;
    std::uint64_t came_in = 0;  ///< Keys::both
  };
  Place& place(std::uint64_t key);

  std::atomic<std::int64_t> longest_ms_;
  const std::string secret_ = random_bytes(32);  ///< so that nobody chooses whom to share a place with
  std::mutex mutex_;
  std::vector<Place> places_;  ///< empty until somebody logs in
};

}  // namespace braid::security
