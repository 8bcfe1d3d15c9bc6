// Braid, Apache-2.0.
//
// The extensions that every `braid` has. They run by default, as <braid/built_in.hpp> describes.
#pragma once

#include <braid/extension.hpp>

namespace braid::connect {

void define_connect(ext::Definition& it);
void define_rules(ext::Definition& it);

/// Once, before settings are read.
void compile_in_extensions();

}  // namespace braid::connect
