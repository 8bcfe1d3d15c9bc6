// Braid, Apache-2.0.
#include "actors/lua/library.hpp"

// Not <lua.hpp>: it declares C linkage, and Debian 13's C++ build of Lua has C++ linkage.
#include <lauxlib.h>
#include <lua.h>

#include <algorithm>
#include <cstdint>

#include "actors/lua/sandbox.hpp"

namespace braid::lua {
namespace {

/// Moving or repeating this many items counts as one instruction.
constexpr double kItemsOfInstruction = 8;

/// The count is a double, so that no arithmetic on a script's integers can overflow.
int charge_and_call_original(lua_State* state, double items) {
  Sandbox::charge(state, static_cast<std::int64_t>(std::clamp(items / kItemsOfInstruction, 0.0, 1e12)));
  return lua_tocfunction(state, lua_upvalueindex(1))(state);
}

double integer_at(lua_State* state, int place) {
  return static_cast<double>(luaL_checkinteger(state, place));
}

/// The number of items from the position in the second argument to the end of the list.
double count_items_behind(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  return static_cast<double>(luaL_len(state, 1)) - std::max(integer_at(state, 2), 1.0);
}

int repeat_text(lua_State* state) {
  return charge_and_call_original(state, integer_at(state, 2));
}

int insert_item(lua_State* state) {
  return charge_and_call_original(state, lua_gettop(state) == 3 ? count_items_behind(state) : 0);
}

int remove_item(lua_State* state) {
  return charge_and_call_original(state, lua_isnoneornil(state, 2) ? 0 : count_items_behind(state));
}

int move_items(lua_State* state) {
  const lua_Integer first = luaL_checkinteger(state, 2), last = luaL_checkinteger(state, 3);
  const lua_Unsigned count = static_cast<lua_Unsigned>(last) - static_cast<lua_Unsigned>(first);
  return charge_and_call_original(state, last < first ? 0 : static_cast<double>(count));
}

/// Its upvalue is the script's comparison, or nil.
int compare_items(lua_State* state) {
  Sandbox::charge(state, 1);
  if (lua_isnil(state, lua_upvalueindex(1))) {
    lua_pushboolean(state, lua_compare(state, 1, 2, LUA_OPLT));
    return 1;
  }
  lua_pushvalue(state, lua_upvalueindex(1));
  lua_insert(state, 1);
  lua_call(state, 2, 1);
  return 1;
}

int sort_items(lua_State* state) {
  if (!lua_isnoneornil(state, 2)) luaL_checktype(state, 2, LUA_TFUNCTION);
  lua_settop(state, 2);
  lua_pushcclosure(state, compare_items, 1);
  return charge_and_call_original(state, 0);
}

/// Without arguments Lua would take the clock and an address, and a simulation would not repeat.
int seed_random(lua_State* state) {
  if (lua_isnone(state, 1)) return 0;
  lua_pushvalue(state, lua_upvalueindex(1));
  lua_insert(state, 1);
  lua_call(state, lua_gettop(state) - 1, LUA_MULTRET);
  return lua_gettop(state);
}

/// The stack has the function and its arguments from `first` on. They are replaced by the results, or by the error.
bool call_protected(lua_State* state, int first) {
  Sandbox::charge(state, 1);
  const bool has_returned = lua_pcall(state, lua_gettop(state) - first, LUA_MULTRET, 0) == LUA_OK;
  // A call that is over its limits ends here again, so no script can go on by catching that error.
  Sandbox::charge(state, 1);
  luaL_checkstack(state, 2, nullptr);
  return has_returned;
}

int protected_call(lua_State* state) {
  luaL_checkany(state, 1);
  lua_pushboolean(state, call_protected(state, 1) ? 1 : 0);
  lua_insert(state, 1);
  return lua_gettop(state);
}

/// The handler runs after the error has unwound. Lua's own xpcall could run it where no instruction is counted.
int protected_call_with_handler(lua_State* state) {
  luaL_checktype(state, 2, LUA_TFUNCTION);
  lua_pushvalue(state, 1);
  lua_copy(state, 2, 1);
  lua_replace(state, 2);
  const bool has_returned = call_protected(state, 2);
  if (has_returned) {
    lua_remove(state, 1);
  } else {
    call_protected(state, 1);
    lua_settop(state, 1);
  }
  lua_pushboolean(state, has_returned ? 1 : 0);
  lua_insert(state, 1);
  return lua_gettop(state);
}

/// The original becomes the upvalue of its replacement.
void replace(lua_State* state, const char* table, const char* name, lua_CFunction replacement) {
  lua_getglobal(state, table);
  lua_getfield(state, -1, name);
  lua_pushcclosure(state, replacement, 1);
  lua_setfield(state, -2, name);
  lua_pop(state, 1);
}

}  // namespace

void replace_unbounded_functions(lua_State* state) {
  replace(state, "string", "rep", repeat_text);
  replace(state, "table", "insert", insert_item);
  replace(state, "table", "remove", remove_item);
  replace(state, "table", "move", move_items);
  replace(state, "table", "sort", sort_items);
  replace(state, "math", "randomseed", seed_random);
  replace(state, "_G", "pcall", protected_call);
  replace(state, "_G", "xpcall", protected_call_with_handler);
}

}  // namespace braid::lua
