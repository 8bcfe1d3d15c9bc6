// Braid, Apache-2.0.
#pragma once

#include <string_view>

namespace braid::objects {

/// A file in a data directory that is a copy: the objects that its manifests name are not its own.
inline constexpr std::string_view kBackupMark = "from-backup";

}  // namespace braid::objects
