// Braid, Apache-2.0.
// Not <lua.hpp>: it declares C linkage, and Debian 13's C++ build of Lua has C++ linkage.
#include <lauxlib.h>
#include <lua.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>

#include "actors/lua/library.hpp"
#include "actors/lua/pattern.hpp"
#include "actors/lua/sandbox.hpp"

namespace braid::lua {
namespace {

constexpr std::int64_t kPatternStepsOfInstruction = 16;

struct Match {
  std::size_t begin, end;
};

/// Finds the matches of one pattern in one text.
class Search {
 public:
  Search(lua_State* state, std::string_view text, std::string_view source, bool may_anchor)
      : state_(state),
        text_(text),
        is_anchored_(may_anchor && source.starts_with('^')),
        pattern_(source.substr(is_anchored_ ? 1 : 0),
                 [state](std::int64_t steps) { Sandbox::charge(state, steps / kPatternStepsOfInstruction); }) {}

  bool is_anchored() const { return is_anchored_; }

  /// An empty match at the end of the one before does not count.
  std::optional<Match> find(std::size_t from, std::optional<std::size_t> last_end = std::nullopt) {
    std::optional<Match> found;
    for (std::size_t at = from; !found && at <= (is_anchored_ ? from : text_.size()); ++at)
      if (const auto end = pattern_.match_at(text_, at); end && end != last_end) found = {at, *end};
    pattern_.settle();
    return found;
  }

  std::size_t count_captures() const { return pattern_.captures().size(); }
  /// A pattern without captures has the whole match as its first.
  void push_capture(const Match& match, std::size_t index) const {
    if (index == 0 && count_captures() == 0) return push_part(match.begin, match.end);
    if (index >= count_captures()) throw PatternError("invalid capture index in replacement string");
    const Pattern::Capture& capture = pattern_.captures()[index];
    capture.is_position ? lua_pushinteger(state_, static_cast<lua_Integer>(capture.begin) + 1)
                        : push_part(capture.begin, capture.end);
  }
  int push_captures(const Match& match, std::size_t at_least) const {
    const std::size_t count = std::max(count_captures(), at_least);
    luaL_checkstack(state_, static_cast<int>(count), "too many captures");
    for (std::size_t index = 0; index < count; ++index) push_capture(match, index);
    return static_cast<int>(count);
  }
  void push_part(std::size_t begin, std::size_t end) const { push_text(state_, text_.substr(begin, end - begin)); }

 private:
  lua_State* const state_;
  const std::string_view text_;
  const bool is_anchored_;
  Pattern pattern_;
};

template <lua_CFunction function>
int with_pattern_errors(lua_State* state) {
  std::string message;
  try {
    return function(state);
  } catch (const PatternError& error) {
    message = error.what();
  }
  return luaL_error(state, "%s", message.c_str());
}

/// Turns the optional third argument into an index from 0, which may be past the end.
std::size_t start_in(lua_State* state, std::string_view text) {
  const lua_Integer position = luaL_optinteger(state, 3, 1);
  if (position > 0) return static_cast<std::size_t>(position - 1);
  return position == 0 || position < -std::ssize(text) ? 0 : static_cast<std::size_t>(std::ssize(text) + position);
}

int push_span(lua_State* state, const Match& match) {
  lua_pushinteger(state, static_cast<lua_Integer>(match.begin) + 1);
  lua_pushinteger(state, static_cast<lua_Integer>(match.end));
  return 2;
}

int push_nothing_found(lua_State* state) {
  lua_pushnil(state);
  return 1;
}

int find_pattern(lua_State* state) {
  const std::string_view text = text_at(state, 1), source = text_at(state, 2);
  const std::size_t from = start_in(state, text);
  if (from > text.size()) return push_nothing_found(state);
  if (lua_toboolean(state, 4) || source.find_first_of("^$*+?.([%-") == std::string_view::npos) {
    const void* found = ::memmem(text.data() + from, text.size() - from, source.data(), source.size());
    if (!found) return push_nothing_found(state);
    const auto begin = static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
    return push_span(state, {begin, begin + source.size()});
  }
  Search search(state, text, source, true);
  const auto match = search.find(from);
  if (!match) return push_nothing_found(state);
  push_span(state, *match);
  return 2 + search.push_captures(*match, 0);
}

int match_pattern(lua_State* state) {
  const std::string_view text = text_at(state, 1);
  Search search(state, text, text_at(state, 2), true);
  const std::size_t from = start_in(state, text);
  const auto match = from <= text.size() ? search.find(from) : std::nullopt;
  return match ? search.push_captures(*match, 1) : push_nothing_found(state);
}

/// Its upvalues are the text, the pattern, where to go on, and whether there was a match before.
int match_next(lua_State* state) {
  Search search(state, text_at(state, lua_upvalueindex(1)), text_at(state, lua_upvalueindex(2)), false);
  const auto from = static_cast<std::size_t>(lua_tointeger(state, lua_upvalueindex(3)));
  const auto match = search.find(from, lua_toboolean(state, lua_upvalueindex(4)) ? std::optional(from) : std::nullopt);
  if (!match) return 0;
  lua_pushinteger(state, static_cast<lua_Integer>(match->end));
  lua_replace(state, lua_upvalueindex(3));
  lua_pushboolean(state, 1);
  lua_replace(state, lua_upvalueindex(4));
  return search.push_captures(*match, 1);
}

int match_all(lua_State* state) {
  const std::size_t from = start_in(state, text_at(state, 1));
  text_at(state, 2);
  lua_settop(state, 2);
  lua_pushinteger(state, static_cast<lua_Integer>(from));
  lua_pushboolean(state, 0);
  lua_pushcclosure(state, with_pattern_errors<match_next>, 4);
  return 1;
}

void add_template(lua_State* state, luaL_Buffer& buffer, const Search& search, const Match& match) {
  const std::string_view replacement = text_at(state, 3);
  Sandbox::charge(state, std::ssize(replacement) / kPatternStepsOfInstruction);
  for (std::size_t at = 0; at < replacement.size(); ++at) {
    const bool is_escape = replacement[at] == '%';
    const char next = !is_escape ? replacement[at] : ++at < replacement.size() ? replacement[at] : '\0';
    if (!is_escape || next == '%') {
      luaL_addlstring(&buffer, &next, 1);
      continue;
    }
    if (next < '0' || next > '9') throw PatternError("invalid use of '%' in replacement string");
    next == '0' ? search.push_part(match.begin, match.end)
                : search.push_capture(match, static_cast<std::size_t>(next - '1'));
    luaL_addvalue(&buffer);
  }
}

void add_replacement(lua_State* state, luaL_Buffer& buffer, const Search& search, const Match& match) {
  if (lua_isstring(state, 3)) return add_template(state, buffer, search, match);
  if (lua_istable(state, 3)) {
    search.push_capture(match, 0);
    lua_gettable(state, 3);
  } else {
    lua_pushvalue(state, 3);
    lua_call(state, search.push_captures(match, 1), 1);
  }
  if (!lua_toboolean(state, -1)) {
    lua_pop(state, 1);
    search.push_part(match.begin, match.end);
  }
  if (!lua_isstring(state, -1)) luaL_error(state, "invalid replacement value (a %s)", luaL_typename(state, -1));
  luaL_addvalue(&buffer);
}

int replace_matches(lua_State* state) {
  const std::string_view text = text_at(state, 1);
  Search search(state, text, text_at(state, 2), true);
  luaL_argexpected(state, lua_isstring(state, 3) || lua_istable(state, 3) || lua_isfunction(state, 3), 3,
                   "string/function/table");
  const lua_Integer most =
      std::min(luaL_optinteger(state, 4, LUA_MAXINTEGER), search.is_anchored() ? 1 : LUA_MAXINTEGER);
  luaL_Buffer buffer;
  luaL_buffinit(state, &buffer);
  lua_Integer count = 0;
  std::size_t copied = 0;
  for (; count < most; ++count) {
    const auto match = search.find(copied, count == 0 ? std::nullopt : std::optional(copied));
    if (!match) break;
    Sandbox::charge(state, 1);
    luaL_addlstring(&buffer, text.data() + copied, match->begin - copied);
    add_replacement(state, buffer, search, *match);
    copied = match->end;
  }
  luaL_addlstring(&buffer, text.data() + copied, text.size() - copied);
  luaL_pushresult(&buffer);
  lua_pushinteger(state, count);
  return 2;
}

}  // namespace

void replace_pattern_functions(lua_State* state) {
  const luaL_Reg functions[] = {{"find", with_pattern_errors<find_pattern>},
                                {"match", with_pattern_errors<match_pattern>},
                                {"gmatch", match_all},
                                {"gsub", with_pattern_errors<replace_matches>},
                                {}};
  lua_getglobal(state, "string");
  luaL_setfuncs(state, functions, 0);
  lua_pop(state, 1);
}

}  // namespace braid::lua
