// Braid, Apache-2.0.
#include "actors/routing/link_mark.hpp"

#include "actors/core/record_headers.hpp"
#include "model/byte_io.hpp"

namespace braid {

std::string LinkMark::encode() const {
  ByteWriter out;
  for (const std::uint64_t each : {source, version, offer}) out.i64(static_cast<std::int64_t>(each));
  out.u8(qos);
  out.u8(is_withdrawal ? 1 : 0);
  for (const std::uint64_t each : via) out.i64(static_cast<std::int64_t>(each));
  return std::string(out.view());
}

std::optional<LinkMark> LinkMark::decode(std::string_view encoded) {
  constexpr std::size_t kMaxHops = 64;
  ByteReader in(Bytes::literal(encoded));
  const auto number = [&in] { return static_cast<std::uint64_t>(in.i64()); };
  LinkMark mark{number(), number(), number(), in.u8(), in.u8() != 0};
  while (!in.failed() && in.remaining() != 0) mark.via.push_back(number());
  if (in.failed() || mark.qos > 2 || mark.via.size() > kMaxHops) return std::nullopt;
  return mark;
}

std::string_view LinkMark::find_in(HeaderReader headers) {
  for (HeaderView each; headers.next(each);)
    if (each.key == header::link_mark) return each.value.value_or("");
  return {};
}

}  // namespace braid
