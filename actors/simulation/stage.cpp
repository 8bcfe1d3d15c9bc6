// Braid, Apache-2.0.
#include "actors/simulation/stage.hpp"

namespace braid::simulation {

Stage::Stage(const Scenario& played, std::ostream* history)
    : scenario(played),
      world({.seed = played.seed,
             .delay_max_us = played.delay_ms * 1000,
             .break_per_million = played.loss_per_million,
             .turn_max_us = played.portion != 0 ? 500 : 0,
             .io_max_us = played.disk_delay_ms * 1000}),
      history_(history) {}

void Stage::record(Event event) {
  if (event.kind == Event::Kind::received && before_receipt) before_receipt();
  event.ms = loop.now_ms();
  ++counts_[event.kind];
  checker.see(event);
  measures.see(event);
  if (history_) *history_ << to_json_line(event) << '\n';
}

void Stage::after(std::int64_t delay_ms, std::function<void()> work) {
  loop.after(delay_ms, [this, work = std::move(work)] { between_turns(work); });
}

void Stage::run_for(std::int64_t ms) {
  const auto do_what_is_due = [this] {
    for (; !due_.empty(); due_.pop_front()) due_.front()();
    return false;
  };
  world.run_until(do_what_is_due, ms);
}

}  // namespace braid::simulation
