// Braid, Apache-2.0.
//
// A broker has small blocks put together as they are freed (runtime/freed_memory.cpp). Left to itself the C library
// saves that up, and one handler pays for a hundred thousand that others have freed.
#pragma once

#include <malloc.h>

namespace braid::test {

/// For the rest of the process.
inline void free_memory_as_a_broker_does() {
  ::mallopt(M_MXFAST, 0);
}

}  // namespace braid::test
