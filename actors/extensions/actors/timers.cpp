// Braid, Apache-2.0.
#include "actors/extensions/actors/timers.hpp"

#include <algorithm>

#include "actors/extensions/shard.hpp"

namespace braid {

bool TimerInput::has_letters() {
  // The wall clock may jump.
  constexpr std::int64_t kLongestSleepMs = 1000;
  ExtensionInstance& instance = context_.instance;
  instance.cancel(alarm_);
  const ext::Shard::State& state = context_.state.values();
  const auto first = state.lower_bound(actor_keys::kTimers);
  if (first == state.end() || !first->first.starts_with(actor_keys::kTimers)) return false;
  std::string_view stored = first->second;
  const std::int64_t left_ms = read_letter(stored).ticket.due_ms - instance.loop().wall_clock().value;
  if (left_ms > 0) alarm_ = instance.start_timer(std::min(left_ms, kLongestSleepMs), [this] { wake(); });
  return left_ms <= 0;
}

std::size_t TimerInput::take_letters(ext::Transaction& transaction) {
  constexpr std::size_t kMostTimersAtOnce = 2000;
  const ext::Shard::State& state = context_.state.values();
  const auto end = state.lower_bound(actor_keys::timer({context_.instance.loop().wall_clock().value + 1, 0}));
  for (auto at = state.lower_bound(actor_keys::kTimers); at != end && due_.size() < kMostTimersAtOnce; ++at) {
    std::string_view stored = at->second;
    due_.push_back(read_letter(stored));
  }
  return fill(due_.size(), transaction);
}

}  // namespace braid
