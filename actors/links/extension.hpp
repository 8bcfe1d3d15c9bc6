// Braid, Apache-2.0.
//
// Links keep their state in a built-in extension, which gives them transactions and an owner for each shard.
#pragma once

namespace braid::links {

/// Call it once, before any node starts.
void compile_in_extension();

}  // namespace braid::links
