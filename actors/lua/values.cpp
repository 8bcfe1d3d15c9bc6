// Braid, Apache-2.0.
#include "actors/lua/values.hpp"

// Not <lua.hpp>: it declares C linkage, and Debian 13's C++ build of Lua has C++ linkage.
#include <lauxlib.h>
#include <lua.h>

#include <braid/encoding.hpp>
#include <cstdint>
#include <stdexcept>

#include "actors/lua/sandbox.hpp"

namespace braid::lua {
namespace {

constexpr std::size_t kMostValueBytes = 256 << 10;
constexpr int kDeepestValue = 32;

/// These are stored. A table has its keys and values in turn, and then `nil`.
enum class Tag : std::uint8_t {
  nil = 0,
  no = 1,
  yes = 2,
  integer = 3,
  real = 4,
  text = 5,
  table = 6,
  list = 7,
  null = 8
};

void write_tag(std::string& out, Tag tag) {
  out.push_back(static_cast<char>(tag));
}

void write_nested(lua_State* state, int place, std::string& out, int depth) {
  if (depth > kDeepestValue || out.size() > kMostValueBytes)
    luaL_error(state, "a state or a message is larger than 256 KiB, or deeper than 32 tables");
  switch (lua_type(state, place)) {
    case LUA_TNONE:
    case LUA_TNIL:
      return write_tag(out, Tag::nil);
    case LUA_TBOOLEAN:
      return write_tag(out, lua_toboolean(state, place) ? Tag::yes : Tag::no);
    case LUA_TLIGHTUSERDATA:
      return write_tag(out, Tag::null);
    case LUA_TNUMBER:
      write_tag(out, lua_isinteger(state, place) ? Tag::integer : Tag::real);
      return lua_isinteger(state, place) ? ext::encoding::write(out, lua_tointeger(state, place))
                                         : ext::encoding::write(out, lua_tonumber(state, place));
    case LUA_TSTRING:
      write_tag(out, Tag::text);
      return ext::encoding::write_text(out, text_at(state, place));
    case LUA_TTABLE:
      break;
    default:
      luaL_error(state, "a state or a message cannot hold a %s", luaL_typename(state, place));
  }
  luaL_checkstack(state, 3, nullptr);
  // The only metatable marks the lists that have come from JSON.
  const bool is_list = lua_getmetatable(state, place) != 0;
  if (is_list) lua_pop(state, 1);
  write_tag(out, is_list ? Tag::list : Tag::table);
  for (lua_pushnil(state); lua_next(state, place) != 0; lua_pop(state, 1)) {
    write_nested(state, lua_absindex(state, -2), out, depth + 1);
    write_nested(state, lua_absindex(state, -1), out, depth + 1);
  }
  write_tag(out, Tag::nil);
}

/// Returns false if it has pushed nil.
bool push_nested(lua_State* state, std::string_view& in, int depth) {
  const std::uint64_t number = ext::encoding::read_number(in);
  if (number > static_cast<std::uint64_t>(Tag::null) || depth > kDeepestValue + 1) ext::encoding::fail_as_malformed();
  luaL_checkstack(state, 3, nullptr);
  const auto tag = static_cast<Tag>(number);
  double real = 0;
  switch (tag) {
    case Tag::nil:
      lua_pushnil(state);
      return false;
    case Tag::no:
    case Tag::yes:
      lua_pushboolean(state, tag == Tag::yes ? 1 : 0);
      break;
    case Tag::null:
      lua_pushlightuserdata(state, nullptr);
      break;
    case Tag::integer:
      lua_pushinteger(state, ext::encoding::read_signed(in));
      break;
    case Tag::real:
      ext::encoding::read(in, real);
      lua_pushnumber(state, real);
      break;
    case Tag::text:
      push_text(state, ext::encoding::read_text(in));
      break;
    case Tag::table:
    case Tag::list:
      lua_newtable(state);
      if (tag == Tag::list) luaL_setmetatable(state, "list");
      while (push_nested(state, in, depth + 1)) {
        push_nested(state, in, depth + 1);
        lua_rawset(state, -3);
      }
      lua_pop(state, 1);
      break;
  }
  return true;
}

}  // namespace

void write_value(lua_State* state, int place, std::string& out) {
  write_nested(state, lua_absindex(state, place), out, 0);
}

void push_value(lua_State* state, std::string_view bytes) {
  if (bytes.empty()) return lua_pushnil(state);
  bool is_malformed = false;
  try {
    push_nested(state, bytes, 0);
  } catch (const std::runtime_error&) {
    is_malformed = true;
  }
  if (is_malformed) luaL_error(state, "the stored bytes are not a Lua value");
}

}  // namespace braid::lua
