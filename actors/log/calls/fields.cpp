// Braid, Apache-2.0.
#include "actors/log/calls/fields.hpp"

namespace braid::calls {

std::size_t FieldWriter::begin_list() {
  out_.u8(0);
  return out_.size();
}

void FieldWriter::end_list(std::size_t start) {
  std::size_t length = out_.size() - start;
  if (const std::size_t more = varint_size(length) - 1; more > 0) {
    out_.grow(more);
    std::memmove(out_.data() + start + more, out_.data() + start, length);
  }
  std::uint8_t* at = out_.data() + start - 1;
  for (; length >= 0x80; length >>= 7) *at++ = static_cast<std::uint8_t>(length) | 0x80;
  *at = static_cast<std::uint8_t>(length);
}

void FieldWriter::write(const Bytes& payload) {
  out_.varint(payloads_.size());
  payloads_.push_back(payload);
}

bool FieldReader::is_whole() const {
  return is_sound() && in_.remaining() == 0 && (has_skipped_ || next_payload_ == payloads_.size());
}

std::size_t FieldReader::begin_list() {
  const std::size_t length = in_.varint32();
  if (length > in_.remaining()) in_.fail();
  return in_.failed() ? in_.position() : in_.position() + length;
}

void FieldReader::end_list(std::size_t end) {
  if (in_.position() > end) return in_.fail();
  has_skipped_ |= in_.position() < end;
  in_.skip(end - in_.position());
}

void FieldReader::read(Bytes& payload) {
  const std::uint64_t index = in_.varint();
  has_failed_ |= index >= payloads_.size() || (has_skipped_ ? index < next_payload_ : index != next_payload_);
  if (!is_sound()) return;
  payload = payloads_[index];
  next_payload_ = index + 1;
}

}  // namespace braid::calls
