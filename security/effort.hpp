// Braid, Apache-2.0.
//
// What a decision costs depends on the client's rules. Who asks for many in one turn bounds their sum by this count,
// which unlike a clock is the same in every run.
#pragma once

#include <cstdint>

namespace braid::security {

/// On this thread so far. A try takes a tenth of a microsecond at most.
inline thread_local std::uint64_t rules_tried = 0;

}  // namespace braid::security
