// Braid, Apache-2.0.
//
// What is read as a whole has eight bytes in front that say what it is and in which version, and a CRC32C behind.
#pragma once

#include <optional>

#include "model/byte_io.hpp"
#include "model/crc32c.hpp"
#include "model/ids.hpp"

namespace braid::objects {

inline ByteWriter begin_envelope(std::string_view magic) {
  ByteWriter out;
  out.raw(magic);
  return out;
}
inline Bytes close_envelope(ByteWriter& out) {
  out.u32(crc32c(out.view()));
  return out.finish();
}
/// A reader of its content, which has failed if this is not such an envelope.
inline ByteReader open_envelope(const Bytes& bytes, std::string_view magic) {
  const std::size_t checked = bytes.size() - 4;
  const bool is_whole = bytes.size() >= magic.size() + 4 && bytes.view().starts_with(magic) &&
                        crc32c(bytes.view().substr(0, checked)) == load_big<std::uint32_t>(bytes.data() + checked);
  ByteReader in(is_whole ? bytes.slice(magic.size(), checked - magic.size()) : Bytes());
  if (!is_whole) in.fail();
  return in;
}

inline void write_id(ByteWriter& out, const TopicId& id) {
  out.raw(id.bytes.data(), id.bytes.size());
}
inline TopicId read_id(ByteReader& in) {
  TopicId id;
  for (std::uint8_t& byte : id.bytes) byte = in.u8();
  return id;
}

}  // namespace braid::objects
