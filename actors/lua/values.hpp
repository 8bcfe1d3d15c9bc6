// Braid, Apache-2.0.
//
// How Lua's values are stored as the state and the messages of actors. Unlike JSON, this keeps binary strings, any
// keys, and the difference between integers and floats.
#pragma once

#include <string>
#include <string_view>

struct lua_State;

namespace braid::lua {

/// It raises an error for a function, and for a value that is too large or too deep.
void write_value(lua_State* state, int place, std::string& out);
/// It raises an error if the bytes are malformed. No bytes are nil.
void push_value(lua_State* state, std::string_view bytes);

}  // namespace braid::lua
