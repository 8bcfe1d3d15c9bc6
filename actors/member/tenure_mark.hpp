// Braid, Apache-2.0.
//
// A data node reads AMQP's definitions once, and keeps them from then on. A change that its predecessor has proposed
// may be committed seconds later, and would be in force only behind the next failover. So each notes a mark of its own
// before it reads them, and its changes are taken only while that stands: a fencing token. So are its deletions of
// streams' topics.
//
// The mark is also all that the catalog has of a data node that serves, until that has got its word through.
#pragma once

#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/results.hpp"

namespace braid::member {

/// As a command expects it. Without a value where no node has followed another.
DefinitionEdit tenure_mark_in(const CatalogChange& whole);

class TenureMark {
 public:
  void follow(const CatalogChange& change);
  /// The command for a new one, by a node that is the data node as of that index. It is refused if another has come.
  /// It also clears the pins, so that the balancer takes no shard from this node before it has released that.
  Bytes note_own(std::uint64_t index);
  bool is_own_in(const CatalogChange& whole) const;
  /// Whether another node may have begun to serve behind the one that began in that epoch.
  bool is_anothers_since(LeaderEpoch epoch) const;

 private:
  DefinitionEdit known_ = tenure_mark_in(CatalogChange{});
  std::string own_;
};

}  // namespace braid::member
