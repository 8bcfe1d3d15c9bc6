// Braid, Apache-2.0.
#include "cluster/wire/greeting.hpp"

#include <fmt/core.h>

#include "cluster/nodes/traits.hpp"
#include "cluster/wire/wire_checksum.h"
#include "model/byte_io.hpp"

namespace braid::cluster {
namespace {

constexpr std::string_view greeting_magic = "BRDN";
constexpr std::size_t bytes_before_checksum = 8;

}  // namespace

Greeting own_greeting() {
  return {protocol_version(), BRAID_WIRE_CHECKSUM};
}

Bytes encode_greeting(Greeting greeting) {
  ByteWriter out(greeting_bytes);
  out.raw(greeting_magic);
  out.u16(greeting.version);
  out.u16(greeting.version);
  out.u32(greeting.wire_checksum);
  return out.finish();
}

std::optional<Greeting> decode_greeting(const Bytes& received) {
  if (received.size() < bytes_before_checksum) return std::nullopt;
  ByteReader in(received);
  if (in.take_view(greeting_magic.size()) != greeting_magic) return Greeting{};
  (void)in.u16();
  const std::uint16_t version = in.u16();
  if (version != protocol_version()) return Greeting{version};
  if (received.size() < greeting_bytes) return std::nullopt;
  return Greeting{version, in.u32()};
}

std::string greeting_problem(Greeting theirs) {
  const Greeting ours = own_greeting();
  if (theirs == ours) return {};
  if (theirs.version == 0) return "it does not speak the protocol of Braid's nodes";
  if (theirs.version != ours.version)
    return fmt::format(
        "it speaks version {} of the cluster protocol, and this node speaks version {}: all nodes must run the same "
        "release",
        theirs.version, ours.version);
  return fmt::format(
      "it is another build of Braid, whose messages differ (checksum {:08x}, here {:08x}): all nodes must run the same "
      "build",
      theirs.wire_checksum, ours.wire_checksum);
}

}  // namespace braid::cluster
