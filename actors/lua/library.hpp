// Braid, Apache-2.0.
//
// Replaces the functions of Lua's library that could run for long without executing an instruction, or could catch the
// error that ends a call. The replacements count their work against the sandbox's limits.
#pragma once

struct lua_State;

namespace braid::lua {

/// string.find, match, gmatch and gsub.
void replace_pattern_functions(lua_State* state);
/// string.rep, table.insert, remove, move and sort, math.randomseed, pcall and xpcall.
void replace_unbounded_functions(lua_State* state);

}  // namespace braid::lua
