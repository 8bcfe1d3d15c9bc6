// Braid, Apache-2.0.
//
// What a data node sends an entrance for one connection. However it is cut, the client gets the same and the entrance
// knows the same, within its limit.
#include <algorithm>
#include <cstdlib>
#include <tuple>

#include "actors/relay/briefings.hpp"
#include "support/tape.hpp"

using namespace braid;

namespace {

auto outcome_of(std::span<const std::uint8_t> rest, std::size_t piece_bytes) {
  std::string got;
  test::Tape client(got);
  relay::BriefingReader reader;
  ReceiveBuffer received;
  bool is_sound = true;
  while (is_sound && !rest.empty()) {
    const std::size_t bytes = std::min(piece_bytes, rest.size());
    std::copy_n(rest.begin(), bytes, received.writable(bytes).begin());
    received.commit(bytes);
    rest = rest.subspan(bytes);
    is_sound = reader.read(received, client);
    if (reader.memory_bytes() > relay::BriefingReader::most_bytes) std::abort();
    if (reader.briefing().empty() != (reader.memory_bytes() == 0)) std::abort();
  }
  return std::tuple(is_sound, got, reader.briefing(), reader.is_complete());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (outcome_of({data, size}, SIZE_MAX) != outcome_of({data, size}, 1 + size % 7)) std::abort();
  return 0;
}
