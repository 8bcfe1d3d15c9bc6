// Braid, Apache-2.0.
//
// The extensions that every `braid` has. Each runs only when the settings name it: `extensions: [connect, rules]`.
#pragma once

#include <braid/extension.hpp>

namespace braid::connect {

void define_connect(ext::Definition& it);
void define_rules(ext::Definition& it);

/// Once, before settings are read.
void compile_in_extensions();

}  // namespace braid::connect
