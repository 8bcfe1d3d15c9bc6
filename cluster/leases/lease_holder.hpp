// Braid, Apache-2.0.
//
// A node's own lease, for one run of its process.
#pragma once

#include "cluster/leases/incarnations.hpp"

namespace braid::leases {

/// It goes to every voter, and a grant sends it back unchanged.
struct LeaseRequest {
  Incarnation incarnation;
  std::uint64_t voters_version = 0;
  std::int64_t sent_at_ms = 0;  ///< By the holder's clock.
};

class LeaseHolder {
 public:
  struct Options {
    NodeId node;
    std::uint64_t start = 0;  ///< As in Join.
    /// A node without a lease closes its clients' connections after this time. Without it, the node keeps them.
    std::optional<std::int64_t> close_after_ms = 10'000;
  };
  /// What the node finds at a tick.
  struct Surroundings {
    const CatalogView& catalog;
    std::set<NodeId> in_contact;  ///< Messages pass both ways between it and these.
    bool has_connections = false;
    /// A node that stops or reads its journals gives up its incarnation, so that nobody waits for it.
    bool is_running = true;
    bool is_stalled = false;  ///< It does not apply the catalog's changes, so it would be fenced again.
    bool is_needed = false;   ///< The cluster cannot serve without it, so it rejoins at once.
  };
  struct Output {
    std::optional<LeaseRequest> request = {};
    std::optional<Command> proposal = {};
    bool closes_connections = false;
  };

  LeaseHolder(Options options, std::int64_t now_ms) : options_(options), held_until_ms_(now_ms) {}

  [[nodiscard]] Output tick(const Surroundings& around, std::int64_t now_ms);
  void take_grant(NodeId voter, const LeaseRequest& request, const Voters& voters);
  /// Ask at the moment of each acknowledgement: the process may have been paused since it read its table.
  bool may_acknowledge(std::int64_t now_ms) const { return now_ms < held_until_ms(); }
  std::int64_t held_until_ms() const { return is_joined_ ? held_until_ms_ : INT64_MIN; }
  bool is_joined() const { return is_joined_; }
  /// The last one of this process, which may be fenced.
  std::optional<Incarnation> incarnation() const { return incarnation_; }

 private:
  void follow(const Incarnations& incarnations, std::int64_t now_ms);
  bool gives_up(const CatalogView& catalog, std::int64_t now_ms);
  bool may_join(const Surroundings& around, std::int64_t now_ms) const;

  const Options options_;
  std::optional<Incarnation> incarnation_;
  bool is_joined_ = false, was_fenced_ = false, is_giving_up_ = false;
  std::int64_t held_until_ms_, hopeful_at_ms_ = 0;
  std::map<NodeId, LeaseRequest> newest_grants_;
  std::int64_t next_output_ms_ = INT64_MIN, joined_at_ms_ = 0, rejoin_at_ms_ = INT64_MIN, back_off_ms_ = 0;
};

}  // namespace braid::leases
