// Braid, Apache-2.0.
//
// What the parts of one run have in common: the world, the history, and a machine that never fails, on which the
// clients live and by whose clock everything else is done to the nodes.
#pragma once

#include <deque>
#include <ostream>

#include "actors/simulation/checker.hpp"
#include "actors/simulation/measures.hpp"
#include "runtime/simulation/sim_world.hpp"

namespace braid::simulation {

class Stage {
 public:
  /// `history` may be null.
  Stage(const Scenario& played, std::ostream* history);

  const Scenario& scenario;
  SimWorld world;
  SimNode& outside = world.add_node("clients");
  Loop& loop = outside.loop();
  Checker checker{scenario};
  Measures measures{scenario.measures};

  std::vector<std::int32_t> nodes;  ///< that a client may dial
  std::vector<std::int32_t> edge_nodes;
  bool may_publish = false, is_healed = false;
  std::string_view thread_at_work;  ///< the machine whose broker has its own thread running, for the log

  std::map<std::string, std::string> objects;          ///< The object store's contents, by key.
  std::map<std::string, std::int64_t> store_requests;  ///< Their numbers, by kind.

  void record(Event event);
  /// It runs before a `received` event is recorded, and may record what the checker has to know by then.
  std::function<void()> before_receipt;
  /// How often each kind was recorded.
  std::int64_t count_of(Event::Kind kind) { return counts_[kind]; }

  std::int64_t below(std::int64_t limit) {
    return limit <= 0 ? 0 : static_cast<std::int64_t>(world.random() % static_cast<std::uint64_t>(limit));
  }
  template <class Item>
  Item any_of(const std::vector<Item>& items) {
    return items[world.random() % items.size()];
  }

  /// Work that no loop's turn may be around: behind the one that is under way, or after that time.
  void between_turns(std::function<void()> work) { due_.push_back(std::move(work)); }
  void after(std::int64_t delay_ms, std::function<void()> work);
  void run_for(std::int64_t ms);

 private:
  std::ostream* history_;
  std::map<Event::Kind, std::int64_t> counts_;
  std::deque<std::function<void()>> due_;
};

}  // namespace braid::simulation
