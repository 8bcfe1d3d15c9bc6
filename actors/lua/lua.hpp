// Braid, Apache-2.0.
//
// Functions in Lua as an extension like any other: it knows the public interface, and nothing else of the broker.
#pragma once

#include <braid/extension.hpp>

namespace braid {

/// A function that fails costs its message what `fails_closed` says, and is called again for the next.
void define_lua(ext::Definition& it, const std::string& script, bool fails_closed);

}  // namespace braid
