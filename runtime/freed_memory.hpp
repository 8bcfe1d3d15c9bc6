// Braid, Apache-2.0.
//
// What is freed goes back to the system. The C library keeps it for the next allocation, and with every large block
// that is freed it learns to keep more, up to 64 MiB for each thread: one producer whose batches were inflated left 400
// MB behind with the threads that had done it. With fixed limits it keeps what ordinary requests need. What lies
// between blocks that are still used it gives back only when it is asked.
#pragma once

#include <cstdint>

namespace braid {

class Loop;

/// For the whole process, once, before its threads start.
void keep_little_freed_memory();
/// Gives all of it back, soon and on another thread: it takes milliseconds, and who allocates meanwhile may have to
/// wait. For `bytes` that were freed and are not needed again; it is done when they add up to much. From any thread.
void return_freed_memory(Loop& loop, std::uint64_t bytes);

}  // namespace braid
