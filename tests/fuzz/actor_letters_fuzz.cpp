// Braid, Apache-2.0.
//
// Letters, and the values of actors in C++ and in Lua: any bytes are refused, or read as something that is written and
// read again unchanged.
#include <lua.h>

#include <braid/encoding.hpp>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <map>
#include <set>
#include <stdexcept>
#include <vector>

#include "actors/extensions/actors/letter.hpp"
#include "actors/lua/sandbox.hpp"
#include "actors/lua/values.hpp"

namespace {

struct Inner {
  bool flag = false;
  std::optional<double> real;
};
struct Outer {
  std::uint64_t number = 0;
  std::string text;
  std::map<std::string, Inner> by_name;
  std::vector<bool> flags;
  std::set<std::int16_t> numbers;
  std::deque<std::pair<Inner, std::string>> pairs;
};

std::string rewrite_struct(std::string_view bytes) {
  return braid::ext::encoding::encode(braid::ext::encoding::decode<Outer>(bytes));
}

std::string rewrite_record(std::string_view bytes) {
  return braid::encode_letter_record(braid::decode_letter_record(bytes));
}

std::string rewrite_letters(std::string_view bytes) {
  std::string out;
  for (const braid::Letter& each : braid::read_letters(bytes)) braid::write_letter(out, each);
  return out;
}

void check(std::string (*rewrite)(std::string_view), std::string_view bytes) {
  std::string once;
  try {
    once = rewrite(bytes);
  } catch (const std::runtime_error&) {
    return;
  }
  if (rewrite(once) != once) std::abort();
}

/// The order of a table's keys may change, so only the length is compared.
void check_lua_value(std::string_view bytes) {
  std::string once, twice;
  braid::lua::Sandbox sandbox({1 << 26, 1000}, [] { return 0; });
  const auto rewrite = [&sandbox](std::string_view in, std::string& out) {
    return !sandbox.protect([&](lua_State* state) {
      braid::lua::push_value(state, in);
      braid::lua::write_value(state, -1, out);
    });
  };
  if (rewrite(bytes, once) && (!rewrite(once, twice) || once.size() != twice.size())) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  for (const auto rewrite : {rewrite_struct, rewrite_record, rewrite_letters}) check(rewrite, bytes);
  check_lua_value(bytes);
  return 0;
}
