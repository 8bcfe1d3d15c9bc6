// Braid, Apache-2.0.
//
// What a source has brought at once, and where each item of it goes. It is made on the task's thread, and stored from
// the loop; whichever of them has it, has it alone.
#pragma once

#include "connect/runtime/running_task.hpp"

namespace braid::connect {

struct Haul {
  struct Routed {
    Item item;                               ///< as it came
    std::optional<std::string> transformed;  ///< its new value
    std::string to;                          ///< the topic, or the MQTT name
    std::size_t call = 0;                    ///< that it came with
    std::string topic = {};                  ///< that will have it; empty: none stores its name
    std::string refusal = {};                ///< why it is a dead letter
    bool is_refusal_final = false;           ///< The settings refuse it, whatever its topic does.
  };
  struct Called {
    Call call;
    std::function<bool(std::string_view)> may_append;
    std::function<bool(std::string_view, std::string_view)> may_publish;
    ext::Response answer = {};  ///< once it is stored, unless it is a refusal
  };

  // On the thread; one of them. They throw what the driver throws.

  /// Returns when it has items, a position or a notice, or when the task ends.
  void fetch(Worker& worker);
  void take_calls(Worker& worker);
  void revive(Worker& worker, std::span<const ext::Record> dead_letters, std::int64_t until);

  std::vector<Called> calls;
  std::vector<Routed> items;
  std::string position, error;
  std::int64_t filtered = 0;
  std::size_t bytes = 0;
  bool can_wait = false;  ///< The other side keeps its messages while this haul is not stored.
};

}  // namespace braid::connect
