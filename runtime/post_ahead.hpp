// Braid, Apache-2.0.
//
// On a loop that is overloaded, what it posts to itself stands in line behind a piece of work for each busy client
// (runtime/uv/uv_loop.hpp). That is fair among clients, and too late for what all of them depend on.
#pragma once

#include <functional>
#include <typeinfo>

#include "runtime/loop.hpp"

namespace braid {

/// As `loop.post`, but past that line. Only for work of which clients cannot make much.
void post_ahead(Loop& loop, std::function<void()> work);

/// Actors of that class have their turn behind a few others, however many are ready. On the loop's thread.
void resume_ahead(Loop& loop, const std::type_info& actor);

}  // namespace braid
