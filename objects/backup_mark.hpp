// Braid, Apache-2.0.
#pragma once

#include <string>
#include <string_view>

namespace braid::objects {

/// A file in a data directory that is a copy: the objects that its manifests name are not its own.
inline constexpr std::string_view kBackupMark = "from-backup";

/// Puts that file into a data directory that was copied file by file since the last call, and returns true then. It
/// blocks. It finds nothing on a file system that does not record when a file was created.
bool mark_if_copied(const std::string& directory);

}  // namespace braid::objects
