// Braid, Apache-2.0.
//
// Waits until every unfenced node has applied a change. A node confirms a version together with all earlier ones, so
// one confirmation releases any number of changes.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "cluster/leases/fence_judge.hpp"

namespace braid::leases {

class Barrier {
 public:
  /// `done` runs in a later call of `tick` or `pass`.
  void wait(std::uint64_t version, std::function<void()> done) { waiting_.emplace(version, std::move(done)); }
  void confirm(Incarnation from, std::uint64_t version);
  /// Call it after a batch of `wait` or `confirm`, and regularly.
  void tick(const Incarnations& incarnations, std::int64_t now_ms);
  /// Releases the changes up to this version, because another node has found them applied everywhere.
  void pass(std::uint64_t version);

  /// Returns the newest version that all unfenced nodes have confirmed. A node that has just joined counts too.
  std::uint64_t passed(const Incarnations& incarnations) const;
  std::optional<std::uint64_t> newest_awaited() const;
  /// For the catalog's leader. `in_contact` are the nodes from which anything has arrived lately.
  std::vector<NoProgress> complaints(Incarnation own, const std::set<NodeId>& in_contact, std::int64_t now_ms) const;

 private:
  std::uint64_t confirmed_by(Incarnation incarnation) const;

  std::multimap<std::uint64_t, std::function<void()>> waiting_;
  std::map<Incarnation, std::uint64_t> confirmed_;
  /// The nodes that the oldest change waits for, and since when each has made no progress.
  std::map<Incarnation, std::int64_t> awaited_since_ms_;
};

}  // namespace braid::leases
