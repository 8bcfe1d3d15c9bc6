// Braid, Apache-2.0.
//
// A state of Lua that can harm nobody: it has no files, no other code, so much memory and no more, and each call ends
// after so many instructions. It has no metatables, and so no finalizers. The library functions that could loop where
// no instruction is counted, or catch the error that ends a call, are replaced (library.hpp).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

struct lua_State;
struct lua_Debug;

namespace braid::lua {

class Sandbox {
 public:
  struct Limits {
    std::int64_t memory_bytes, instructions;
  };
  /// By `now_us` a call ends whose few instructions take long, on very long strings.
  Sandbox(Limits limits, std::function<std::int64_t()> now_us);
  ~Sandbox();
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  /// All work on the state goes through here. The error, if there is one.
  std::optional<std::string> protect(const std::function<void(lua_State*)>& work);
  /// Within that: the library, and the table `braid` with what needs no broker.
  static void open_library(lua_State* state, std::uint64_t random_seed);
  /// Counts work that is not Lua's instructions, and raises an error if the call is over its limits.
  static void charge(lua_State* state, std::int64_t instructions);

 private:
  static void* allocate(void* self, void* block, std::size_t old_bytes, std::size_t new_bytes);
  static void count(lua_State* state, lua_Debug*);

  const Limits limits_;
  const std::function<std::int64_t()> now_us_;
  std::int64_t memory_bytes_ = 0, instructions_ = 0, counted_at_us_ = 0, taken_us_ = 0;
  lua_State* state_;
};

std::string_view text_at(lua_State* state, int place);
void push_text(lua_State* state, std::string_view text);

}  // namespace braid::lua
