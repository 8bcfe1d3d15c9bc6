// Braid, Apache-2.0.
#include "connect/runtime/answers.hpp"

namespace braid::connect {
namespace {

struct Steps : std::enable_shared_from_this<Steps> {
  void begin_next() {
    step(begun++, [self = shared_from_this()] {
      if (++self->ended == self->count) return self->all_done();
      if (self->begun < self->count) self->begin_next();
    });
  }

  std::size_t count = 0, begun = 0, ended = 0;
  std::function<void(std::size_t, std::function<void()>)> step;
  std::function<void()> all_done;
};

}  // namespace

void for_each_step(std::size_t count, std::size_t width, std::function<void(std::size_t, std::function<void()>)> step,
                   std::function<void()> all_done) {
  if (count == 0) return all_done();
  const auto steps = std::make_shared<Steps>();
  steps->count = count;
  steps->step = std::move(step);
  steps->all_done = std::move(all_done);
  while (steps->begun < std::min(count, width)) steps->begin_next();
}

}  // namespace braid::connect
