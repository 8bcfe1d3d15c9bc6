// Braid, Apache-2.0.
//
// The check "undisturbed": a healthy node ends no client's connection, never falls silent on one, and does not have the
// will of a connected client published. Like the other checks, it reads only the history.
//
// A node is healthy unless a fault harms it now or did so recently. While half of the nodes or more are harmed, none
// counts as healthy, because a node without a majority may send its clients away.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "actors/simulation/event.hpp"

namespace braid::simulation {

inline constexpr std::string_view kUndisturbed = "undisturbed";

class UndisturbedCheck {
 public:
  /// A node counts as healthy again this long after its fault. Clients notice a dead connection within five seconds.
  static constexpr std::int64_t kSettleMs = 8000;

  /// Returns the violation that the event shows, if any. `publishes_wills` describes the event's client.
  std::optional<std::string> see(const Event& event, bool publishes_wills);
  bool is_healthy(std::int32_t node, std::int64_t ms) const;

 private:
  /// The faults that harm one node, or the cluster's majority.
  struct Harm {
    int lasting = 0;
    std::int64_t settled_at_ms = 0;
    bool holds_at(std::int64_t ms) const { return lasting > 0 || ms < settled_at_ms; }
  };
  /// A will that must not be published yet.
  struct Will {
    std::string client;
    std::int32_t node = 0;  ///< Zero until the node has accepted the connection.
  };

  void see_fault(const Event& event);
  std::optional<std::string> see_disconnection(const Event& event);

  std::map<std::int32_t, Harm> nodes_;  ///< Every node that has started.
  Harm majority_;
  std::map<std::string, Will> wills_;                 ///< By value.
  std::map<std::string, std::string> current_wills_;  ///< The value of each client's will, by client.
};

}  // namespace braid::simulation
