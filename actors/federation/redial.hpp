// Braid, Apache-2.0.
//
// How a link, a mirror or a bridge tries again: at which address, after how long, and what it says meanwhile. All
// times are of a monotonic clock.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "clients/address_choice.hpp"
#include "runtime/backoff.hpp"

namespace braid::federation {

class Redial {
 public:
  explicit Redial(std::size_t addresses = 1, std::int64_t now_ms = 0)
      : choice_(addresses), due_ms_(now_ms), contact_ms_(now_ms) {}

  clients::AddressChoice& addresses() { return choice_; }
  std::size_t address() const { return choice_.index(); }
  /// It is empty since the last contact.
  const std::string& error() const { return error_; }
  std::int64_t wait_ms(std::int64_t now_ms) const { return due_ms_ > now_ms ? due_ms_ - now_ms : 0; }

  /// Returns true if the reason is not that of the last failure, and so is worth logging.
  bool note_failure(const std::string& reason, std::int64_t now_ms, std::uint64_t random) {
    due_ms_ = now_ms + backoff_.failed(now_ms, random);
    return std::exchange(error_, reason) != reason;
  }
  /// A connection that ends at once, again and again, is not reopened at once.
  void note_contact(std::int64_t now_ms) {
    constexpr std::int64_t kSteadyMs = 1000;
    if (now_ms - due_ms_ > kSteadyMs) backoff_.reset();
    contact_ms_ = now_ms;
    error_.clear();
  }
  /// Returns the rest of a sentence for the health report once there has been no contact for so long.
  std::string outage(std::int64_t now_ms, std::int64_t tolerated_ms) const {
    if (now_ms - contact_ms_ <= tolerated_ms) return {};
    return "has not been connected for " + std::to_string((now_ms - contact_ms_) / 1000) + " s: " + error_;
  }

 private:
  clients::AddressChoice choice_;
  Backoff backoff_{{.first_ms = 200, .longest_ms = 10'000}};
  std::int64_t due_ms_, contact_ms_;
  std::string error_;
};

}  // namespace braid::federation
