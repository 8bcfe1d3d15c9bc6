// Braid, Apache-2.0.
//
// The sandbox's pattern functions give the results of Lua's own. The input is a pattern, a replacement and a text, each
// on its own line.
#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "actors/lua/sandbox.hpp"

namespace {

constexpr std::string_view kScript = R"(
  local pattern, replacement, text = ...
  local out = {}
  local function note(...) for _, each in ipairs({...}) do out[#out + 1] = each end out[#out + 1] = "|" end
  for _, from in ipairs({1, 2, -2, 0, 1000}) do
    note(text:find(pattern, from))
    note(text:find(pattern, from, true))
    note(text:match(pattern, from))
    for first, second in text:gmatch(pattern, from) do note(first, second) end
  end
  note(text:gsub(pattern, replacement))
  note(text:gsub(pattern, replacement, 2))
  note(text:gsub(pattern, {a = "table", b = false}))
  note(text:gsub(pattern, function(first, second) return second end))
  return table.concat(out, ","))";

void run_script(lua_State* state, std::string_view input, std::string& result) {
  if (luaL_loadbuffer(state, kScript.data(), kScript.size(), "script") != LUA_OK) std::abort();
  for (int part = 0; part < 3; ++part) {
    const std::string_view line = part < 2 ? input.substr(0, input.find('\n')) : input;
    lua_pushlstring(state, line.data(), line.size());
    input.remove_prefix(std::min(line.size() + 1, input.size()));
  }
  lua_call(state, 3, 1);
  result = braid::lua::text_at(state, -1);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using braid::lua::Sandbox;
  const std::string_view input(reinterpret_cast<const char*>(data), std::min<std::size_t>(size, 150));
  std::string ours, original;
  const auto error = Sandbox({1 << 24, 100'000}, [] { return 0; }).protect([&](lua_State* state) {
    Sandbox::open_library(state, 0);
    run_script(state, input, ours);
  });
  // Lua finds a mistake in a pattern only when it gets that far, and has no limit on its steps.
  if (error) return 0;
  const auto original_error = Sandbox({1 << 24, 10'000'000}, [] { return 0; }).protect([&](lua_State* state) {
    luaL_openlibs(state);
    run_script(state, input, original);
  });
  if (!original_error && ours == original) return 0;
  std::fprintf(stderr, "%s\n%s\n", ours.c_str(), original_error.value_or(original).c_str());
  std::abort();
}
