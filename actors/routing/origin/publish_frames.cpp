// Braid, Apache-2.0.
#include "actors/routing/origin/publish_frames.hpp"

#include "actors/log/calls/append_fields.hpp"
#include "actors/routing/origin/owner_fields.hpp"

namespace braid::calls {

BRAID_CALL_FIELDS(PublishParts, &S::for_connections, &S::for_sessions, &S::for_retained_store, &S::shards,
                  &S::topic_name, &S::topic, &S::batch, &S::publish_flags, &S::publisher, &S::once, &S::owner);
BRAID_CALL_FIELDS(PartAnswered, &S::part, &S::error, &S::served, &S::shards);

}  // namespace braid::calls
