// Braid, Apache-2.0.
#include "actors/core/work_elsewhere.hpp"

#include <memory>
#include <new>
#include <utility>

namespace braid {

void work_elsewhere(PinnedBase* self, std::function<void()> work, std::function<void()> then,
                    std::function<void()> failed) {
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
