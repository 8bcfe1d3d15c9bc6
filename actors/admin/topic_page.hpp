// Braid, Apache-2.0.
//
// Topics for a list.
#pragma once

#include "actors/admin/admin_agent.hpp"
#include "actors/admin/admin_api.hpp"

namespace braid {

/// `visit(name, topic)` for those that `rights` may describe, by the names that they have for it; some of them a turn.
void walk_topics(AdminAgent* self, const security::Rights& rights,
                 std::function<void(std::string_view, const TopicRef&)> visit, AdminAgent::Then done);

void page_topics(AdminAgent* self, const security::Rights& rights, const PageWish& wish, bool with_figures,
                 AdminReply<TopicPage> reply);

}  // namespace braid
