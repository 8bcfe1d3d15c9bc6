// Braid, Apache-2.0.
//
// What one loop has freed another cannot use, so while clients take turns at filling the budget the C library holds a
// third more than is in use (freed_memory.hpp). This watches the process from a thread of its own, and has all that is
// free given back while nearly the whole budget is resident. Below that it only looks, and below half of it seldom.
#pragma once

#include <cstdint>
#include <thread>

namespace braid {

/// Until the thread is destroyed.
[[nodiscard]] std::jthread watch_resident_memory(std::uint64_t budget_bytes);

}  // namespace braid
