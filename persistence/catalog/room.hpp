// Braid, Apache-2.0.
//
// Each node of a cluster copies the catalog's file as a whole from time to time, through its memory, and fails at one
// of over a gibibyte. Who proposes a change sees to it that there is room: what is applied must not depend on settings.
#pragma once

#include <algorithm>
#include <cstdint>

namespace braid {

/// About, of an entry in an index or in a table that is one. SQLite gives a long one a page of its own.
constexpr std::uint64_t bytes_in_catalog(std::uint64_t entry_bytes) {
  constexpr std::uint64_t each = 32, longest_inline = 990, page = 4096;
  return each + entry_bytes + (entry_bytes > longest_inline ? page : 0);
}

/// For AMQP's definitions. All else is counted in cluster/catalog_space.hpp.
constexpr std::uint64_t room_in_catalog(std::uint64_t memory_budget_bytes) {
  return std::min<std::uint64_t>(memory_budget_bytes / 8, 256 << 20);
}
inline constexpr char kCatalogRoomTaken[] =
    " have reached their limit in the catalog: an eighth of limits.memory_budget_bytes, and at most 256 MiB";

}  // namespace braid
