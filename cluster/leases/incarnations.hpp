// Braid, Apache-2.0.
//
// The catalog's record of each node's current incarnation: one life, from a start or a rejoin until it is fenced.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "model/ids.hpp"

namespace braid::leases {

inline constexpr std::int64_t kLeaseMs = 1500, kRenewEveryMs = 250;
inline constexpr std::int64_t kSilentForMs = 2000, kSlowForMs = 10'000;
/// The catalog has had an outage if it had no leader for this long.
inline constexpr std::int64_t kOutageMs = 2000, kGraceAfterOutageMs = 5000;
static_assert(kLeaseMs < kSilentForMs, "the difference covers the drift of clocks");

struct Incarnation {
  NodeId node;
  std::uint64_t number = 0;
  friend auto operator<=>(const Incarnation&, const Incarnation&) = default;  // NOLINT(modernize-use-nullptr)
};

struct Voters {
  std::uint64_t version = 0;
  std::set<NodeId> nodes = {};

  bool is_majority(const std::set<NodeId>& some) const;
};

/// Begins the incarnation that follows `after`. Its node has stopped acknowledging as that one.
struct Join {
  Incarnation after;
  std::uint64_t start = 0;  ///< It is random for each process, which tells its own join from a late one of another.
};
/// A node that stops in order, and acknowledges nothing any more.
struct Leave {
  Incarnation incarnation;
};
/// The voter has stopped renewing this lease, and its last renewal has run out.
struct Report {
  Incarnation voter, missed;
  std::uint64_t voters_version = 0;
  std::uint64_t withdrawals = 0;  ///< As in Life.
};
/// The voter hears the node again before that is fenced. This also voids all reports that are not committed yet.
struct Withdraw {
  NodeId voter;
  Incarnation missed;
  std::uint64_t withdrawals = 0;
};
/// The voters are to stop renewing this lease.
struct Condemn {
  Incarnation incarnation;
};
using Command = std::variant<Join, Leave, Report, Withdraw, Condemn>;

class Incarnations {
 public:
  struct Life {
    std::uint64_t number = 0, start = 0;
    bool is_fenced = false, is_condemned = false;
    /// The version of the voters under which each has reported it last.
    std::map<NodeId, std::uint64_t> reports = {};
    std::uint64_t withdrawals = 0;
    friend bool operator==(const Life&, const Life&) = default;
  };

  Incarnations() = default;
  explicit Incarnations(std::map<NodeId, Life> lives) : lives_(std::move(lives)) {}
  const std::map<NodeId, Life>& lives() const { return lives_; }

  /// A command that is out of date changes nothing.
  void apply(const Command& command, const Voters& voters);

  /// Its number is 0 if the node has never joined.
  Incarnation current(NodeId node) const;
  /// Returns null unless it is its node's current incarnation, and not fenced.
  const Life* find_unfenced(Incarnation incarnation) const;
  std::vector<Incarnation> unfenced() const;
  /// Returns false for an incarnation that is too new to be known here.
  bool is_over(Incarnation incarnation) const {
    return incarnation.number <= current(incarnation.node).number && !find_unfenced(incarnation);
  }

 private:
  Life* change_unfenced(Incarnation incarnation);
  void apply_report(const Report& report, const Voters& voters);

  std::map<NodeId, Life> lives_;
};

/// What a node knows of the catalog.
struct CatalogView {
  Incarnations incarnations = {};
  Voters voters = {};
  bool has_leader = false;
  bool are_voters_changing = false;  ///< The newest voters in this node's Raft log differ from `voters`.
};

}  // namespace braid::leases
