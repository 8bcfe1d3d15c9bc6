// Braid, Apache-2.0.
//
// Work for another thread whose size is a client's choice. An allocation that fails there would end the process, and
// the loop cannot catch it for all: what waits for the work would wait for ever, or go on with half a result.
#pragma once

#include <functional>

#include "runtime/pinned.hpp"

namespace braid {

/// Offloads `work`, and calls `then` in `self`'s context. If it has found no memory `failed` is called instead; without
/// one it is as if that had happened in a handler (runtime/pinned.hpp), which ends a session.
void work_elsewhere(PinnedBase* self, std::function<void()> work, std::function<void()> then,
                    std::function<void()> failed = {});

}  // namespace braid
