// Braid, Apache-2.0.
//
// Figures of one topic or of consumer groups. Their names are labels, and there may be very many of them, so they are
// not among those of GET /metrics: who wants them asks, and says which (GET /metrics/detail).
#pragma once

#include <string>

#include "actors/admin/admin_api.hpp"

namespace braid {

struct DetailName {
  std::string_view name, meaning;
};
inline constexpr DetailName kFirstOffsetMetric{"braid_partition_first_offset",
                                               "The offset of the partition's oldest record"};
inline constexpr DetailName kNextOffsetMetric{"braid_partition_next_offset", "Offset of the next record"};
inline constexpr DetailName kPartitionBytesMetric{"braid_partition_bytes", "The partition's size on disk"};

std::string exposition(const TopicDescription& topic);
std::string exposition(const GroupLags& lags);
/// Their part of docs/metrics.md.
std::string detail_reference();

}  // namespace braid
