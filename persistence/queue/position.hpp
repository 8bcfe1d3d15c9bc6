// Braid, Apache-2.0.
//
// A delivery does not wait for the position that says so to be written. So the position of a queue that has consumers
// says that everything may have been delivered, whatever comes: after a crash `redelivered` is set too often, as with
// RabbitMQ, rather than too seldom. A leader that hands the queue over stops delivering first, and writes how far it
// has got.
#pragma once

#include "model/byte_io.hpp"

namespace braid {

/// Of a position as `Queue::changes` writes it: where the queue begins, how far it has delivered, and more.
inline Bytes with_all_delivered(const Bytes& position) {
  ByteReader in(position);
  ByteWriter out(position.size() + 10);
  out.varint(in.varint());
  in.varint();
  out.varint(INT64_MAX);
  out.raw(position.view().substr(position.size() - in.remaining()));
  return out.finish();
}

inline constexpr std::uint64_t kHandedOverBit = std::uint64_t{1} << 63;

/// The same position, but it also says that the queue has consumers. They are sent nothing more by this leader.
inline Bytes as_handed_over(const Bytes& position) {
  ByteReader in(position);
  ByteWriter out(position.size() + 10);
  out.varint(in.varint());
  out.varint(in.varint() | kHandedOverBit);
  out.raw(position.view().substr(position.size() - in.remaining()));
  return out.finish();
}

/// Whether the queue had consumers when this position was written.
inline bool shows_consumers(const Bytes& position) {
  ByteReader in(position);
  in.varint();
  return in.varint() >= static_cast<std::uint64_t>(INT64_MAX);
}

}  // namespace braid
