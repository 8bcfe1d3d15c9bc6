// Braid, Apache-2.0.
//
// What is freed goes back to the system. The C library keeps it for the next allocation, and with every large block
// that is freed it learns to keep more, up to 64 MiB for each thread: one producer whose batches were inflated left 400
// MB behind with the threads that had done it. With fixed limits it keeps what ordinary requests need.
//
// What lies between blocks that are still used it gives back only when it is asked, and what one loop has freed another
// cannot use: while clients take turns at filling the budget, that is a third more than is in use. Asking takes
// milliseconds, and who allocates meanwhile may have to wait; so a thread of its own does it, when much was given up,
// when some was and then no more, when the process has grown and come to rest, and while nearly the whole budget is
// resident.
#pragma once

#include <cstdint>
#include <thread>

#include "model/bytes.hpp"

namespace braid {

class Loop;

/// For the whole process, once, before its threads start; until the thread is destroyed.
[[nodiscard]] std::jthread keep_little_freed_memory(std::uint64_t budget_bytes);
/// The free end of this thread's heap, up to 4 MiB, is then given back with the rest. Once is enough, and more costs
/// nothing.
void watch_heap_of_this_thread();
/// For `bytes` that are being freed and are not needed again; when they add up to much, all that is free is given back
/// soon. From any thread.
void return_freed_memory(std::uint64_t bytes);

/// The system takes a millisecond over each ten megabytes that it gets back.
inline constexpr std::size_t kSlowToFreeBytes = 32 << 20;
/// Lets go of `bytes`: on another thread if that frees a block of so many.
void let_go_of(Loop& loop, Bytes bytes);

}  // namespace braid
