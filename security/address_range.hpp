// Braid, Apache-2.0.
//
// Where clients come from. IPv4 lies within IPv6 (RFC 4291, 2.5.5.2), so a rule holds however a listener is bound.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>

namespace braid::security {

struct AddressRange {
  std::array<std::uint8_t, 16> first = {};
  std::uint8_t bits = 0;  ///< that all its addresses share; 0: everywhere, 128: one address

  /// "*", "10.0.0.0/8", "10.1.2.3", "fd00::/8"
  static std::optional<AddressRange> parse(std::string_view text);
  std::string text() const;
  bool contains(const AddressRange& other) const {
    return bits == 0 || (bits <= other.bits && other.widened(bits) == *this);
  }
  bool is_loopback() const;
  /// What one machine can choose from: its address, or with IPv6 its network.
  AddressRange machine() const;
  friend auto operator<=>(const AddressRange&, const AddressRange&) = default;

 private:
  AddressRange widened(unsigned to_bits) const;
};

}  // namespace braid::security
