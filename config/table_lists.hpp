// Braid, Apache-2.0.
//
// The rows of the table of settings whose values are lists.
#pragma once

#include <array>

#include "config/table.hpp"

namespace braid {

/// In the order of SharedStrategy.
inline constexpr std::array<std::string_view, 6> kSharedStrategies{"round_robin", "random",     "sticky",
                                                                   "hash_client", "hash_topic", "local_first"};

Setting routes_row();
Setting more_listeners_row();
Setting stores_row();
Setting issuers_row();
/// Those below `mqtt`.
std::vector<Setting> mqtt_list_rows();

}  // namespace braid
