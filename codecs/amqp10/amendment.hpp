// Braid, Apache-2.0.
//
// The annotations of the outcome `modified` (3.4.5) are merged into those of the message. A stored message does not
// change, so they are kept beside it as an amendment, and merged whenever it is read: names and encoded values in turn,
// each behind its size as a varint.
#pragma once

#include "codecs/amqp10/value.hpp"
#include "model/byte_io.hpp"

namespace braid::amqp10 {

/// Of the annotations that begin with `x-` and are not the broker's to say. Empty when there is none.
Bytes amendment_of(const Value& annotations);

/// False: it would be larger than is allowed, or makes no sense, and what was written is of no use.
[[nodiscard]] bool amend_envelope(ByteWriter& out, std::string_view envelope, std::size_t payload_bytes,
                                  const Bytes& amendment);
/// The same for the properties of AMQP 0-9-1, where annotations are headers.
[[nodiscard]] bool amend_properties(ByteWriter& out, std::string_view properties, const Bytes& amendment);

}  // namespace braid::amqp10
