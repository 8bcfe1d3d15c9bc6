// Braid, Apache-2.0.
#include "actors/log/delivery/route_calls.hpp"

#include "actors/log/calls/append_fields.hpp"

namespace braid::calls {

BRAID_FIELDS(RouteBatches::Part, &S::offset, &S::batch, &S::publish_flags, &S::publisher, &S::once, &S::shards);
BRAID_CALL_FIELDS(RouteBatches, &S::shards, &S::parts);
BRAID_CALL_FIELDS(BatchesRouted, &S::errors, &S::served);

}  // namespace braid::calls
