// Braid, Apache-2.0.
//
// Work for another thread whose size is a client's choice. An allocation that fails there would end the process, and
// the loop cannot catch it for all: what waits for the work would wait for ever, or go on with half a result.
#pragma once

#include <functional>
#include <memory>
#include <new>
#include <utility>

namespace braid {

/// Offloads `work`, and calls `then` in `self`'s context. If it has found no memory `failed` is called instead; without
/// one it is as if that had happened in a handler (runtime/pinned.hpp), which ends a session.
template <class Self>
void work_elsewhere(Self* self, std::function<void()> work, std::function<void()> then,
                    std::function<void()> failed = {}) {
  const auto is_done = std::make_shared<bool>(false);
  self->loop().offload(
      [is_done, work = std::move(work)] {
        try {
          work();
          *is_done = true;
        } catch (const std::bad_alloc&) {
        }
      },
      self->guard([is_done, then = std::move(then), failed = std::move(failed)] {
        if (!*is_done && !failed) throw std::bad_alloc();
        *is_done ? then() : failed();
      }));
}

}  // namespace braid
