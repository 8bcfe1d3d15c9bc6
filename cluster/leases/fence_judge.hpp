// Braid, Apache-2.0.
//
// Decides, on the catalog's leader, which node has to go when two that both hold leases make no progress together.
#pragma once

#include "cluster/leases/incarnations.hpp"

namespace braid::leases {

/// A node repeats this for as long as it is true.
struct NoProgress {
  Incarnation from, with;
  bool is_silent = false;  ///< Nothing arrives from the other one. Otherwise it answers, but does not apply changes.
  std::int64_t lasts_ms = 0;
};

class FenceJudge {
 public:
  explicit FenceJudge(NodeId leader) : leader_(leader) {}

  void hear(const NoProgress& complaint, std::int64_t now_ms);
  /// It condemns one node at a time, and nobody at the beginning of its term, which may follow an outage.
  /// Of the two ends of a dead link, it spares `needed` if it can.
  [[nodiscard]] std::optional<Condemn> tick(const CatalogView& catalog, std::int64_t now_ms,
                                            std::optional<NodeId> needed = {});

 private:
  struct Heard {
    NoProgress complaint;
    std::int64_t at_ms = 0;
  };
  Incarnation choose_end(Incarnation one, Incarnation other, std::optional<NodeId> needed) const;

  const NodeId leader_;
  std::map<std::pair<Incarnation, Incarnation>, Heard> heard_;
  std::optional<std::int64_t> leads_since_ms_;
  std::optional<Incarnation> condemned_;
};

}  // namespace braid::leases
