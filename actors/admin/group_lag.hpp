// Braid, Apache-2.0.
//
// How far consumer groups are behind: their committed offsets beside the ends of the partitions, and the time of what
// they have to read next.
#pragma once

#include <optional>
#include <string>

#include "actors/access/services.hpp"
#include "actors/admin/admin_agent.hpp"
#include "actors/admin/admin_api.hpp"

namespace braid {

/// Of one group, or of all. Nothing of a group that has committed nothing.
void measure_lag(AdminAgent* self, Services& services, std::optional<std::string> group, AdminReply<GroupLags> reply);

}  // namespace braid
