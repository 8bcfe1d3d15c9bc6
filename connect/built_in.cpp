// Braid, Apache-2.0.
#include "connect/built_in.hpp"

namespace braid::connect {

void compile_in_extensions() {
  static constexpr ext::Entry entries[] = {
      {.name = "connect", .define = define_connect},
      {.name = "rules", .define = define_rules},
  };
  for (const ext::Entry& each : entries) braid_compile_in(&each);
}

}  // namespace braid::connect
