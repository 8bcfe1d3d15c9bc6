// Braid, Apache-2.0.
//
// The built-in extension whose shard keeps and runs the mirrors.
#pragma once
#include "model/reserved_topics.hpp"

namespace braid::mirrors {

inline constexpr const char* kExtensionName = kMirrorsExtension.data();
/// No HTTP request has this method, so only the routes of /api/v1/mirrors reach the shard. The body of such a request
/// has `action`, `name` and `body`. The body of an error is a sentence.
inline constexpr const char* kInternalMethod = "MIRROR";

void compile_in_extension();

}  // namespace braid::mirrors
