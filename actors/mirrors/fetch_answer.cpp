// Braid, Apache-2.0.
#include "actors/mirrors/fetch_answer.hpp"

#include <cstdint>

#include "model/byte_io.hpp"

namespace braid::mirrors {

std::string encode_fetch_answer(std::span<const Fetched> answers, std::span<const std::vector<Bytes>> batches) {
  std::string text;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const Fetched& each = answers[i];
    std::size_t size = 0;
    for (const Bytes& slice : batches[i]) size += slice.size();
    ByteWriter head;
    head.u32(static_cast<std::uint32_t>(each.error.size()));
    head.raw(std::string_view(each.error));
    head.i32(each.leader_epoch);
    head.i64(each.start);
    head.i64(each.end);
    head.u32(static_cast<std::uint32_t>(size));
    text += head.view();
    for (const Bytes& slice : batches[i]) text += slice.view();
  }
  return text;
}

std::optional<std::vector<Fetched>> decode_fetch_answer(const Bytes& bytes) {
  std::vector<Fetched> answers;
  for (ByteReader reader(bytes); reader.remaining() > 0;) {
    Fetched& each = answers.emplace_back();
    each.error = reader.take_view(reader.u32()).substr(0, 500);
    each.leader_epoch = reader.i32();
    each.start = reader.i64();
    each.end = reader.i64();
    each.batches = reader.take(reader.u32());
    if (reader.failed() || answers.size() > kMaxPositions) return std::nullopt;
  }
  return answers;
}

}  // namespace braid::mirrors
