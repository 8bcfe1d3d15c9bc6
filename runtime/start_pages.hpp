// Braid, Apache-2.0.
//
// A start touches a little of nearly every part of the program and of its libraries: symbols, relocations, tables that
// are set up once. The system maps 64 KiB around each such place, and all that would count as resident for good.
#pragma once

namespace braid {

/// Unmaps the pages of files that nobody can write to. They stay in the system's cache, where it may now take them
/// first, and those that are still needed come back from there.
void unmap_start_pages();

}  // namespace braid
