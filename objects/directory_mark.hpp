// Braid, Apache-2.0.
//
// The same path on two machines may be two directories, and then each leader has its own part of a topic, on one disk.
// So a directory has a file with a random number, which nodes compare.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace braid::objects {

/// Who comes first makes it. Blocks for a second at most. Nothing if the directory is not there, hangs, or has no mark
/// and takes none.
std::optional<std::uint32_t> mark_of_directory(const std::string& path);

}  // namespace braid::objects
