// Braid, Apache-2.0.
#pragma once

#include "persistence/disk.hpp"

namespace braid::offline {

/// Turns the result of `File::read_now` into that of `File::read`, for which a short read is an error.
inline IoResult<Bytes> require_length(IoResult<Bytes> read, std::size_t length) {
  if (read && read->size() != length) return Unexpected{IoError{IoErrc::too_short, 0, "read past the end of a file"}};
  return read;
}

}  // namespace braid::offline
