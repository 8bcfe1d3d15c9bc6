// Braid, Apache-2.0.
//
// A voter's part in the leases of all nodes, its own included, for one run of its process.
#pragma once

#include "cluster/leases/lease_holder.hpp"

namespace braid::leases {

class LeaseGrantor {
 public:
  /// `own` is LeaseHolder::incarnation of this process. Returns the reports and withdrawals to propose, which repeat
  /// until they are committed.
  [[nodiscard]] std::vector<Command> tick(const CatalogView& catalog, std::optional<Incarnation> own,
                                          std::int64_t now_ms);
  /// Returns whether to send the request back as a grant.
  [[nodiscard]] bool grant(const LeaseRequest& request, const CatalogView& catalog, std::int64_t now_ms);

 private:
  struct Watched {
    /// The time of its last request, or when it was first seen: an earlier process may have granted until then.
    std::int64_t heard_at_ms = 0;
    bool has_asked = false;
    std::optional<std::int64_t> granted_at_ms = {};
    /// Life::withdrawals as of this process's last report.
    std::optional<std::uint64_t> reported_at = {};
  };
  /// Whether a report of this voter counts, or could still be committed.
  bool has_reported(const Watched& watched, const Incarnations::Life& life) const;
  void follow_outages(bool has_leader, std::int64_t now_ms);

  std::optional<Incarnation> own_;
  std::map<Incarnation, Watched> watched_;
  std::uint64_t voters_version_ = 0;
  std::int64_t voters_since_ms_ = 0;
  std::optional<std::int64_t> leader_seen_at_ms_;
  std::int64_t counts_absence_from_ms_ = 0, next_reports_ms_ = INT64_MIN;
};

}  // namespace braid::leases
