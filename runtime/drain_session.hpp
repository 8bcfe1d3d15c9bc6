// Braid, Apache-2.0.
#pragma once

#include "runtime/spelling.hpp"

namespace braid {

/// To a session: take nothing new, finish what is in flight, close.
struct DrainSession {};

}  // namespace braid

BRAID_MESSAGE(braid::DrainSession)
