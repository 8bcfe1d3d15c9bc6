// Braid, Apache-2.0.
//
// The leader of shard 0 reads AMQP's definitions once, and keeps them from then on. A change that its predecessor has
// proposed may be committed seconds later, and would be applied only after the next failover. So each notes a mark of
// its own before it reads them, and its changes are taken only while that stands: a fencing token. So are its deletions
// of streams' topics.
#pragma once

#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/results.hpp"

namespace braid::member {

/// As a command expects it. Without a value where no node has followed another.
DefinitionEdit tenure_mark_in(const CatalogChange& whole);

class TenureMark {
 public:
  void follow(const CatalogChange& change);
  /// The command for a new one, by the node that leads shard 0 as of that index. It also names that node as the host of
  /// the cluster's services. It is refused if another mark has come.
  Bytes note_own(NodeId node, std::uint64_t index);
  bool is_own_in(const CatalogChange& whole) const;

 private:
  DefinitionEdit known_ = tenure_mark_in(CatalogChange{});
  std::string own_;
};

}  // namespace braid::member
