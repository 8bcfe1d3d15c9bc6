// Braid, Apache-2.0.
//
// A page of any list as server-sent events. Nobody tells a list that it has changed, so its route is asked again and
// again, as a client would, and what differs from the last answer is sent.
#pragma once

#include "actors/admin/routes.hpp"
#include "runtime/loop.hpp"

namespace braid {

/// The first answer of `ask` goes to `reply`: a refusal as it is, else as the beginning of the stream.
void answer_live(Loop& loop, std::function<void(AdminAnswer)> ask, AdminAnswer reply);

}  // namespace braid
