// Braid, Apache-2.0.
//
// How far consumer groups are behind: their committed offsets beside the ends of the partitions, and the time of what
// they have to read next.
#pragma once

#include <map>
#include <set>
#include <string>

#include <deque>

#include "actors/admin/admin_agent.hpp"
#include "actors/admin/admin_api.hpp"

namespace braid {

/// By group. They count for its lag even if it has committed only in other topics.
using AssignedTopics = std::map<std::string, std::set<std::string>>;

/// Whole names, in no order.
using GroupList = std::deque<ListedGroup>;
void list_groups(AdminAgent* self, AdminReply<GroupList> reply);

/// Group by group; nothing of one that has committed nothing. An age takes a read of a partition that is behind.
void measure_groups(AdminAgent* self, GroupList groups, bool with_ages, AdminReply<GroupLags> reply,
                    AssignedTopics assigned = {});

}  // namespace braid
