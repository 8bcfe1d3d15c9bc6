// Braid, Apache-2.0.
#include "actors/core/damaged_batch.hpp"

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>

#include "runtime/log.hpp"

namespace braid {

void report_damaged_batch(std::string_view topic, Offset base_offset, std::string_view who, std::string_view why) {
  // The last ones that were told, by loops that run side by side. One that was displaced may be told again.
  static std::array<std::atomic<std::uint64_t>, 64> told{};
  const std::uint64_t batch =
      std::hash<std::string_view>{}(topic)*31 + static_cast<std::uint64_t>(base_offset.value) + 1;
  if (told[batch % told.size()].exchange(batch, std::memory_order_relaxed) == batch) return;
  BRAID_LOG_LIMITED(warning, "topics", {{"topic", topic}}, "{} do not get the batch at offset {}: {}", who,
                    base_offset.value, why);
}

}  // namespace braid
