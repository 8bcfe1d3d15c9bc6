// Braid, Apache-2.0.
//
// Waits until every unfenced node has applied the changes of one sender. One round is open at a time, and all changes
// that come meanwhile share the next, so the number of messages does not grow with the number of changes.
#pragma once

#include <functional>

#include "cluster/leases/fence_judge.hpp"

namespace braid::leases {

class Barrier {
 public:
  /// The sender sends these nodes all changes up to `version`, and they confirm it when they have applied them.
  struct Round {
    std::uint64_t version = 0;
    std::vector<Incarnation> to = {};
  };

  explicit Barrier(Incarnation own) : own_(own) {}

  /// `done` runs in a later tick, when the change with this version is in force everywhere. Versions do not fall.
  void wait(std::uint64_t version, std::function<void()> done);
  void confirm(Incarnation from, std::uint64_t version);
  /// Call it after a batch of `wait` or `confirm`, and regularly. A round is repeated for the nodes that are late.
  [[nodiscard]] Round tick(const Incarnations& incarnations, std::int64_t now_ms);
  /// For the catalog's leader. `in_contact` are the nodes from which anything has arrived lately.
  std::vector<NoProgress> complaints(const std::set<NodeId>& in_contact, std::int64_t now_ms) const;

 private:
  struct Changes {
    std::uint64_t version = 0;
    std::vector<std::function<void()>> done = {};
  };
  void find_awaited(const Incarnations& incarnations, std::int64_t now_ms);

  const Incarnation own_;
  Changes open_, next_;
  std::map<Incarnation, std::uint64_t> confirmed_;
  std::map<Incarnation, std::int64_t> awaited_since_ms_;
  std::int64_t repeat_at_ms_ = 0;
};

}  // namespace braid::leases
