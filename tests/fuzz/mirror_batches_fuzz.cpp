// Braid, Apache-2.0.
//
// Any answer of a mirror's source is refused, or becomes sound batches that continue the log without a gap.
#include <cstdint>
#include <cstdlib>
#include <span>

#include "actors/mirrors/batches.hpp"
#include "actors/mirrors/fetch_answer.hpp"
#include "model/record_batch.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) try {
  using namespace braid;
  if (size == 0) return 0;
  Bytes input = Bytes::copy(std::span(data + 1, size - 1));
  mirrors::decode_fetch_answer(input);
  // With right checksums, the mutations get past the first check. Small offsets keep the gaps short.
  for (BatchSequence batches(input); batches.next();) {
    BatchHeader header = batches.header();
    header.base_offset.value %= std::int64_t{1} << 36;
    write_batch_header(Bytes(batches.batch()).stamp(), header);
  }
  std::int64_t end = data[0] % 8;
  for (const mirrors::Run& run : mirrors::runs_of(input, end)) {
    if (run.first != end) std::abort();
    for (BatchSequence batches(run.batches); batches.next(); end = batches.header().next_offset().value)
      if (batches.header().base_offset.value != end || !validate_batch(batches.batch(), {.from_client = false}))
        std::abort();
    if (run.next != end) std::abort();
    mirrors::contradicts(input, run.batches);
  }
  return 0;
} catch (const braid::mirrors::Failure&) {
  return 0;
}
