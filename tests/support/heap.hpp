// Braid, Apache-2.0.
#pragma once

#include <malloc.h>

#include <cstddef>

namespace braid::test {

/// What all threads have allocated and not freed. It does not move under a sanitizer, which has a heap of its own.
inline std::size_t heap_bytes_in_use() {
  const auto info = ::mallinfo2();
  return info.uordblks + info.hblkhd;
}

}  // namespace braid::test
