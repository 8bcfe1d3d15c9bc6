// Braid, Apache-2.0.
#include "actors/tls/handshake_queue.hpp"

#include <vector>

namespace braid::tls {
namespace {
/// Enough that the way to the pool and back costs little for each, few enough that finishing them is a short handler.
constexpr std::size_t kStepsAtOnce = 16;
/// Places among them for new handshakes, so that peers which drag theirs out cannot keep all others from beginning.
constexpr std::size_t kPlacesForFresh = 4;
}  // namespace

void HandshakeQueue::add(const std::shared_ptr<HandshakeStep>& step, bool begun) {
  (begun ? begun_ : fresh_).push_back(step);
  if (!busy_) offload_next();
}

void HandshakeQueue::offload_next() {
  std::vector<std::shared_ptr<HandshakeStep>> steps;
  const auto fill = [&steps](auto& from, std::size_t count) {
    while (!from.empty() && steps.size() < count)
      if (auto step = from.pop_front().lock()) steps.push_back(std::move(step));
  };
  fill(begun_, kStepsAtOnce - kPlacesForFresh);
  fill(fresh_, kStepsAtOnce);
  if (steps.empty()) return;
  loop_.offload(
      [steps] {
        for (const auto& step : steps) {
          std::string_view rest = step->input.view();
          step->engine->shake_hands(rest);
          step->taken_bytes = step->input.size() - rest.size();
        }
        release_thread_state();
      },
      [this, steps] {
        busy_ = false;
        offload_next();
        for (const auto& step : steps) step->done();
      });
  busy_ = true;
}

}  // namespace braid::tls
