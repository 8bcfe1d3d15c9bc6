// Braid, Apache-2.0.
//
// An extension that was built for a later version of the interface.
#include <braid/extension.hpp>

extern "C" const braid::ext::Entry* braid_extension() {
  static constexpr braid::ext::Entry entry{.version = braid::ext::kVersion + 1};
  return &entry;
}
