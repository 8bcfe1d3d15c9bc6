// Braid, Apache-2.0.
//
// What PostgreSQL sends of its changes, each message behind a byte with its length: it yields events or is refused.
#include <cstdlib>

#include "connect/postgresql/change_events.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid::connect;
  postgresql::ChangeEvents events("shop", true, [](std::uint32_t, postgresql::Relation&) {});
  std::vector<Item> items;
  for (std::size_t at = 0; at < size && data[at] < size - at; at += 1u + data[at]) {
    try {
      events.read({reinterpret_cast<const char*>(data + at + 1), data[at]}, items);
    } catch (const Unavailable&) {
      break;
    }
  }
  for (const Item& item : items)
    if (item.value ? !item.value->starts_with("{\"before\":") : !item.key) std::abort();
  return 0;
}
