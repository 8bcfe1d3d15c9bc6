// Braid, Apache-2.0.
#include "actors/lua/sandbox.hpp"

// Not <lua.hpp>: it declares C linkage, and Debian 13's C++ build of Lua has C++ linkage.
#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "actors/lua/library.hpp"
#include "config/json.hpp"

namespace braid::lua {
namespace {

constexpr int kCountedTogether = 20;
/// Of one wait for the processor only a part counts, so a busy machine ends no call that is short.
constexpr std::int64_t kLongestCallUs = 50'000, kMostCountedUs = 12'000;
/// Some milliseconds of work, in either direction.
constexpr std::int64_t kMostJsonBytes = 64 << 10;
constexpr int kDeepestJson = 32;

void remove_fields(lua_State* state, const char* table, std::initializer_list<const char*> names) {
  lua_getglobal(state, table);
  for (const char* name : names) {
    lua_pushnil(state);
    lua_setfield(state, -2, name);
  }
  lua_pop(state, 1);
}

void push_json(lua_State* state, const Json& json) {
  luaL_checkstack(state, 4, nullptr);
  if (const auto* flag = json.get<bool>()) return lua_pushboolean(state, *flag);
  if (const auto* whole = json.get<std::int64_t>()) return lua_pushinteger(state, *whole);
  if (const auto* real = json.get<double>()) return lua_pushnumber(state, *real);
  if (const auto* text = json.get<std::string>()) return push_text(state, *text);
  if (json.get<std::nullptr_t>()) return lua_pushlightuserdata(state, nullptr);
  lua_newtable(state);
  if (const auto* members = json.get<Json::Object>()) {
    for (const auto& [name, value] : *members) {
      push_text(state, name);
      push_json(state, value);
      lua_rawset(state, -3);
    }
    return;
  }
  luaL_setmetatable(state, "list");  // so that an empty one stays one
  for (lua_Integer place = 0; const Json& item : *json.get<Json::Array>()) {
    push_json(state, item);
    lua_rawseti(state, -2, ++place);
  }
}

/// Of the top of the stack. A table may have another a thousand times, so all is counted.
Json top_as_json(lua_State* state, int depth, std::int64_t& room_bytes) {
  luaL_checkstack(state, 4, nullptr);
  const int type = lua_type(state, -1);
  room_bytes -= 8 + (type == LUA_TSTRING ? std::ssize(text_at(state, -1)) : 0);
  if (depth > kDeepestJson || room_bytes < 0) luaL_error(state, "too large or too deep for JSON");
  if (type == LUA_TBOOLEAN) return lua_toboolean(state, -1) != 0;
  if (type == LUA_TSTRING) return text_at(state, -1);
  if (type == LUA_TNUMBER)
    return lua_isinteger(state, -1) ? Json(std::int64_t{lua_tointeger(state, -1)})
                                    : Json(Json::Value(lua_tonumber(state, -1)));
  if (type != LUA_TTABLE) return {};
  const bool was_list = lua_getmetatable(state, -1) != 0;
  if (was_list) lua_pop(state, 1);
  if (const lua_Unsigned count = lua_rawlen(state, -1); count != 0 || was_list) {
    Json::Array items;
    for (lua_Unsigned i = 1; i <= count; ++i, lua_pop(state, 1)) {
      lua_rawgeti(state, -1, static_cast<lua_Integer>(i));
      items.push_back(top_as_json(state, depth + 1, room_bytes));
    }
    return items;
  }
  std::vector<std::pair<std::string, Json>> members;
  for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) {
    if (lua_type(state, -2) != LUA_TSTRING) luaL_error(state, "a JSON key must be a string");
    room_bytes -= std::ssize(text_at(state, -2));
    members.emplace_back(text_at(state, -2), Json());
    members.back().second = top_as_json(state, depth + 1, room_bytes);
  }
  std::ranges::sort(members, {}, &Json::Member::first);  // Lua's order is another in each run
  return members;
}

int from_json(lua_State* state) {
  const std::string_view text = text_at(state, 1);
  if (std::ssize(text) > kMostJsonBytes) luaL_error(state, "too large for JSON");
  const auto json = parse_json(text, kDeepestJson);
  json ? push_json(state, *json) : lua_pushnil(state);
  return 1;
}

int write_json(lua_State* state) {
  lua_settop(state, 1);
  std::int64_t room_bytes = 8 * kMostJsonBytes;
  push_text(state, to_json(top_as_json(state, 0, room_bytes)));
  return 1;
}

/// In linear time, which string.find does not promise.
int find_text(lua_State* state) {
  const std::string_view text = text_at(state, 1), part = text_at(state, 2);
  const auto from =
      static_cast<std::size_t>(std::clamp<lua_Integer>(luaL_optinteger(state, 3, 1), 1, std::ssize(text) + 1) - 1);
  const void* found = ::memmem(text.data() + from, text.size() - from, part.data(), part.size());
  found ? lua_pushinteger(state, static_cast<const char*>(found) - text.data() + 1) : lua_pushnil(state);
  return 1;
}

}  // namespace

std::string_view text_at(lua_State* state, int place) {
  std::size_t size = 0;
  const char* text = luaL_checklstring(state, place, &size);
  return {text, size};
}

void push_text(lua_State* state, std::string_view text) {
  lua_pushlstring(state, text.data(), text.size());
}

Sandbox::Sandbox(Limits limits, std::function<std::int64_t()> now_us)
    : limits_(limits), now_us_(std::move(now_us)), state_(lua_newstate(allocate, this)) {
  if (!state_) throw std::bad_alloc();
}

Sandbox::~Sandbox() {
  lua_close(state_);
}

void* Sandbox::allocate(void* self, void* block, std::size_t old_bytes, std::size_t new_bytes) {
  Sandbox& it = *static_cast<Sandbox*>(self);
  if (new_bytes > static_cast<std::size_t>(it.limits_.memory_bytes)) return nullptr;
  const auto growth = static_cast<std::int64_t>(new_bytes) - static_cast<std::int64_t>(block ? old_bytes : 0);
  if (growth > 0 && it.memory_bytes_ + growth > it.limits_.memory_bytes) return nullptr;
  void* const moved = new_bytes == 0 ? (std::free(block), nullptr) : std::realloc(block, new_bytes);
  if (moved || new_bytes == 0) it.memory_bytes_ += growth;
  return moved;
}

void Sandbox::count(lua_State* state, lua_Debug*) {
  charge(state, kCountedTogether);
}

void Sandbox::charge(lua_State* state, std::int64_t instructions) {
  void* self = nullptr;
  lua_getallocf(state, &self);
  Sandbox& it = *static_cast<Sandbox*>(self);
  const std::int64_t now_us = it.now_us_(), before_us = std::exchange(it.counted_at_us_, now_us);
  if (it.instructions_ != 0) it.taken_us_ += std::min(now_us - before_us, kMostCountedUs);
  if ((it.instructions_ += instructions) > it.limits_.instructions)
    luaL_error(state, "more instructions than lua_instructions");
  if (it.taken_us_ > kLongestCallUs) luaL_error(state, "it takes too long");
}

std::optional<std::string> Sandbox::protect(const std::function<void(lua_State*)>& work) {
  instructions_ = taken_us_ = 0;
  lua_sethook(state_, count, LUA_MASKCOUNT, kCountedTogether);
  lua_pushcfunction(state_, [](lua_State* state) {
    (*static_cast<const std::function<void(lua_State*)>*>(lua_touserdata(state, 1)))(state);
    return 0;
  });
  lua_pushlightuserdata(state_, const_cast<void*>(static_cast<const void*>(&work)));
  if (lua_pcall(state_, 1, 0, 0) == LUA_OK) return std::nullopt;
  std::string error(lua_type(state_, -1) == LUA_TSTRING ? text_at(state_, -1).substr(0, 500)
                                                        : "an error without a message");
  lua_settop(state_, 0);
  return error;
}

void Sandbox::open_library(lua_State* state, std::uint64_t random_seed) {
  for (const luaL_Reg& each : {luaL_Reg{LUA_GNAME, luaopen_base},
                               {"string", luaopen_string},
                               {"table", luaopen_table},
                               {"math", luaopen_math},
                               {"utf8", luaopen_utf8}}) {
    luaL_requiref(state, each.name, each.func, 1);
    lua_pop(state, 1);
  }
  remove_fields(state, LUA_GNAME,
                {"dofile", "loadfile", "load", "print", "warn", "collectgarbage", "getmetatable", "setmetatable"});
  remove_fields(state, "string", {"dump"});
  lua_getglobal(state, "math");
  lua_getfield(state, -1, "randomseed");
  lua_pushinteger(state, static_cast<lua_Integer>(random_seed));
  lua_call(state, 1, 0);
  lua_pop(state, 1);
  replace_pattern_functions(state);
  replace_unbounded_functions(state);
  luaL_newmetatable(state, "list");
  const luaL_Reg functions[] = {{"from_json", from_json}, {"to_json", write_json}, {"find", find_text}, {}};
  lua_newtable(state);
  luaL_setfuncs(state, functions, 0);
  lua_pushlightuserdata(state, nullptr);
  lua_setfield(state, -2, "null");
  lua_setglobal(state, "braid");
  lua_pop(state, 1);
}

}  // namespace braid::lua
