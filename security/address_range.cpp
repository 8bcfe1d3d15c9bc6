// Braid, Apache-2.0.
#include "security/address_range.hpp"

#include <arpa/inet.h>

#include "config/units.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {
constexpr AddressRange kIpv4{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF}, 96};
constexpr std::size_t kIpv4At = 12;
}  // namespace

std::optional<AddressRange> AddressRange::parse(std::string_view text) {
  if (text == "*") return AddressRange{};
  const bool has_bits = text.find('/') != std::string_view::npos;
  const std::string address(take_until(text, '/'));
  AddressRange range = kIpv4;
  if (::inet_pton(AF_INET, address.c_str(), &range.first[kIpv4At]) != 1) {
    if (::inet_pton(AF_INET6, address.c_str(), range.first.data()) != 1) return std::nullopt;
    range.bits = 0;
  }
  const std::int64_t most = 128 - range.bits, more = has_bits ? parse_integer(text).value_or(-1) : most;
  if (more < 0 || more > most) return std::nullopt;
  return range.widened(range.bits + static_cast<unsigned>(more));
}

std::string AddressRange::text() const {
  if (bits == 0) return "*";
  const bool v4 = kIpv4.contains(*this);
  char address[INET6_ADDRSTRLEN];
  ::inet_ntop(v4 ? AF_INET : AF_INET6, &first[v4 ? kIpv4At : 0], address, sizeof address);
  return bits == 128 ? address : address + ('/' + std::to_string(bits - (v4 ? kIpv4.bits : 0)));
}

bool AddressRange::is_loopback() const {
  return parse("127.0.0.0/8")->contains(*this) || parse("::1") == *this;
}

AddressRange AddressRange::machine() const {
  return kIpv4.contains(*this) ? *this : widened(64);
}

AddressRange AddressRange::widened(unsigned to_bits) const {
  AddressRange wide{first, static_cast<std::uint8_t>(to_bits)};
  for (std::uint8_t& byte : wide.first) {
    const unsigned kept = std::min(to_bits, 8u);
    byte &= static_cast<std::uint8_t>(0xFF00u >> kept);
    to_bits -= kept;
  }
  return wide;
}

}  // namespace braid::security
