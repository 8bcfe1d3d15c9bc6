// Braid, Apache-2.0.
//
// What a cluster notes of itself in the catalog: definitions of the kind `cluster`, each a JSON object.
#pragma once

#include <map>
#include <set>

#include "cluster/kafka_endpoints.hpp"
#include "cluster/raft/types.hpp"
#include "cluster/shards/loans.hpp"
#include "cluster/shards/pinned_shards.hpp"
#include "persistence/catalog/results.hpp"

namespace braid::cluster {

/// The node that has the residents, and leads all shards that it has not lent.
struct DataNode {
  raft::ReplicaId replica;
  bool is_heir = false;          ///< it has founded them anew, since a majority of their replicas was given up
  std::uint64_t generation = 0;  ///< another with each founding
  /// Who votes in every shard, as a data node has last said; nobody until they are founded.
  std::set<NodeId> copies{};
  std::set<NodeId> in_sync{};  ///< of these
  std::set<NodeId> moving{};   ///< others that are members of some shard: they come, go, or do not vote
  /// The one of two keepers that does not vote. An older data node does not say it, and older nodes pass it over.
  bool is_second_behind = false;
  /// Lower ids were given out before the last heir began: a part of their transactions may be lost. Older nodes drop
  /// it.
  ProducerId first_producer{0};
  std::int64_t heirs = 0;  ///< so far. They drop this too
  /// The second of two has been in sync, so it is missed when it is behind. They drop this too.
  bool was_second_filled = false;
  bool keeps_any(NodeId node) const { return copies.contains(node) || moving.contains(node); }
  friend bool operator==(const DataNode&, const DataNode&) = default;
};

/// What operators have asked of the shards' places.
struct Wishes {
  std::set<NodeId> drained{};
  std::vector<NodeId> replicas{};  ///< the preferred leader first; empty: the cluster chooses
  /// Without `replicas`: the keepers, or a replica set; the shard's preferred leader first.
  std::map<ShardId, std::vector<NodeId>> orders{};
  friend bool operator==(const Wishes&, const Wishes&) = default;
};

/// Whether these are the keepers, each once.
bool is_order_of(const std::set<NodeId>& keepers, const std::vector<NodeId>& nodes);

/// Of the nodes' certificates, as PEM text.
struct NodeAuthority {
  std::string certificate, key;
};

/// What a join token proves.
struct Invitation {
  std::string id, secret;
  std::int64_t until_ms = 0;  ///< wall clock
};

/// The removal of a node that was begun last. Noting it is how removals take turns.
struct NodeDeparture {
  raft::ReplicaId replica;
  std::uint64_t nonce = 0;  ///< another with each try
  friend bool operator==(const NodeDeparture&, const NodeDeparture&) = default;
};

class Facts {
 public:
  void follow(const CatalogChange& change);
  /// Else `loans` are as before. They are long to parse, and most changes are a borrower's word.
  static bool concerns_loans(const CatalogChange& change);

  std::optional<DataNode> data_node() const;
  /// Of the data node that served last.
  std::optional<KafkaEndpoints> kafka() const;
  /// Of all nodes.
  std::vector<KafkaEndpoints> brokers() const;
  Wishes wishes() const;
  /// Of the present generation.
  Loans loans() const;
  Pins pins() const;
  std::vector<Borrower> borrowers() const;
  std::optional<NodeAuthority> authority() const;
  std::vector<Invitation> invitations() const;
  std::optional<NodeDeparture> departure() const;

  /// Commands. Each is refused if another node has changed that fact meanwhile.
  Bytes note(const DataNode& node) const;
  Bytes note(const KafkaEndpoints& endpoints) const;
  Bytes note(const Wishes& wishes) const;
  /// These two are also refused if the data node has changed, and the assignments if the pins have.
  Bytes note(const Pins& pins) const;
  Bytes note(const Loans& loans) const;
  Bytes note(const NodeAuthority& authority) const;
  Bytes note(const std::vector<Invitation>& invitations) const;
  Bytes note(const NodeDeparture& departure) const;
  /// Each node writes its own row of these two, and only another change of the same row conflicts with it.
  Bytes note(const std::vector<KafkaEndpoints>& brokers) const;
  Bytes note(const std::vector<Borrower>& borrowers) const;

  /// These two serve facts whose owners read and write them themselves. A missing fact is empty.
  std::string_view text_of(const char* key) const;
  Bytes note(const char* key, std::string_view text, bool rests_on_data_node) const;

 private:
  std::map<std::string, std::string> texts_;
};

}  // namespace braid::cluster
