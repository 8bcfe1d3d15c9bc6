// Braid, Apache-2.0.
//
// Which nodes a new leader still waits for. Each of them attaches its connections again, and then says so. Any
// loop may call.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <set>

#include "actors/log/services.hpp"
#include "cluster/leases/incarnations.hpp"

namespace braid::calls {

class Reattachment {
 public:
  enum class Progress : std::uint8_t {
    none,
    reachable,  ///< Messages may be delivered: the nodes that are missing are unreachable, or late.
    all,        ///< Each node has reported, or is fenced.
  };

  /// After this time `look` waits no longer for reachable nodes.
  static constexpr std::int64_t kAwaitReachableMs = 2000;

  /// `former` was the leader before. Nobody waits for it if its port refuses, because its process has ended then.
  explicit Reattachment(NodeId former) : former_(former) {}

  /// One of the node's `proxies` has attached all its connections.
  void note_report(leases::Incarnation from, std::uint32_t proxies);
  /// The first call begins the wait.
  Progress look(LogServices& services);
  /// Whether the former leader was passed over for its port, and may still have its lease. A firewall can refuse
  /// connections too.
  bool may_former_serve(LogServices& services);

 private:
  const NodeId former_;
  std::mutex mutex_;
  std::optional<std::vector<leases::Incarnation>> awaited_;
  std::map<leases::Incarnation, std::uint32_t> reports_;
  std::set<leases::Incarnation> complete_;
  std::optional<leases::Incarnation> passed_over_;
  std::optional<std::int64_t> began_at_ms_;
};

}  // namespace braid::calls
