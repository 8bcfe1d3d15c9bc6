// Braid, Apache-2.0.
//
// What nodes send to each other and store. The input is sealed first, or the checksum would stop nearly all of it.
// Whatever is read can be written, is not much longer then, and reads the same again.
#include <cstdlib>

#include "cluster/shards/records.hpp"
#include "cluster/wire/frames.hpp"
#include "cluster/wire/greeting.hpp"
#include "cluster/wire/records.hpp"

using namespace braid;
using namespace braid::cluster;

namespace {

template <class Decode, class Encode>
void round_trip(const Bytes& input, Decode decode, Encode encode) {
  const auto value = decode(input);
  if (!value) return;
  const Bytes written = encode(*value);
  const auto again = decode(written);
  if (!again || encode(*again) != written || written.size() > 32 * input.size() + 256) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Bytes raw = Bytes::copy(std::span(data, size)), sealed = seal(raw.span());
  if (const auto greeting = decode_greeting(raw)) greeting_problem(*greeting);
  round_trip(raw, decode_frame, encode_frame);
  round_trip(sealed, decode_frame, encode_frame);
  round_trip(sealed, decode_proposal, encode_proposal);
  round_trip(sealed, decode_base, encode_base);
  round_trip(sealed, decode_log_record, encode_log_record);
  round_trip(sealed, decode_vote_record, encode_vote_record);
  round_trip(raw, decode_change, encode_change);
  round_trip(raw, decode_mark, encode_mark);
  if (const auto entry = from_journal({Term{1}, RaftIndex{1}, raw}); entry && !to_journal(*entry)) std::abort();
  return 0;
}
