// Braid, Apache-2.0.
#include "cluster/wire/greeting.hpp"

#include <fmt/core.h>

#include "model/byte_io.hpp"

namespace braid::cluster {
namespace {

constexpr std::string_view greeting_magic = "BRDN";

std::string describe_versions(Greeting versions) {
  return versions.oldest == versions.newest ? fmt::format("version {}", versions.newest)
                                            : fmt::format("versions {} to {}", versions.oldest, versions.newest);
}

}  // namespace

Bytes encode_greeting(Greeting greeting) {
  ByteWriter out(greeting_bytes);
  out.raw(greeting_magic);
  out.u16(greeting.oldest);
  out.u16(greeting.newest);
  return out.finish();
}

std::optional<Greeting> decode_greeting(const Bytes& received) {
  if (received.size() < greeting_bytes) return std::nullopt;
  ByteReader in(received);
  if (in.take_view(greeting_magic.size()) != greeting_magic) return Greeting{};
  return Greeting{in.u16(), in.u16()};
}

std::string greeting_problem(Greeting theirs) {
  const Greeting ours = protocol_versions();
  if (theirs.newest == 0) return "it does not speak the protocol of Braid's nodes";
  if (std::max(theirs.oldest, ours.oldest) <= std::min(theirs.newest, ours.newest)) return {};
  return fmt::format(
      "it speaks {} of the cluster protocol, and this node speaks {}: only neighbouring releases work together",
      describe_versions(theirs), describe_versions(ours));
}

}  // namespace braid::cluster
