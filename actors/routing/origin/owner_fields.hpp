// Braid, Apache-2.0.
//
// The fields of OwnerNames, which is part of more than one frame.
#pragma once

#include "actors/log/calls/fields.hpp"
#include "actors/routing/origin/publish_frames.hpp"

namespace braid::calls {

BRAID_FIELDS(OwnerNames, &S::tenant, &S::user);

}  // namespace braid::calls
