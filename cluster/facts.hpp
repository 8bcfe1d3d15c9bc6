// Braid, Apache-2.0.
//
// What a cluster notes of itself in the catalog: definitions of the kind `cluster`, each a JSON object.
#pragma once

#include <map>
#include <set>

#include "cluster/kafka_endpoints.hpp"
#include "cluster/raft/types.hpp"
#include "cluster/service_host.hpp"
#include "cluster/shards/loans.hpp"
#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/results.hpp"

namespace braid::cluster {

/// The generation of the shards, and the replica set of all that have none of their own. Its key in the catalog is
/// "data node", as in earlier releases.
struct DefaultSet {
  raft::ReplicaId founder;       ///< It has begun this generation, and leads all shards while it is their only voter.
  bool is_heir = false;          ///< it has founded them anew, since a majority of their replicas was given up
  std::uint64_t generation = 0;  ///< another with each founding
  /// Who votes in every shard, as their leaders have last said; nobody until they are founded.
  std::set<NodeId> copies{};
  std::set<NodeId> in_sync{};  ///< of these
  std::set<NodeId> moving{};   ///< others that are members of some shard: they come, go, or do not vote
  /// The one of two keepers that does not vote.
  bool is_second_behind = false;
  /// Lower ids were given out before the last heir began: a part of their transactions may be lost.
  ProducerId first_producer{0};
  std::int64_t heirs = 0;  ///< so far
  /// The second of two has been in sync, so it is missed when it is behind.
  bool was_second_filled = false;
  bool keeps_any(NodeId node) const { return copies.contains(node) || moving.contains(node); }
  friend bool operator==(const DefaultSet&, const DefaultSet&) = default;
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

/// The fact of `Facts::service_host`, for a command that changes other facts with it.
DefinitionEdit service_host_edit(const ServiceHost& host);

class Facts {
 public:
  void follow(const CatalogChange& change);
  /// Else `loans` are as before. They are long to parse, and most changes are a borrower's word.
  static bool concerns_loans(const CatalogChange& change);

  std::optional<DefaultSet> default_set() const;
  /// The node that has started the cluster's services last. There is none until the cluster has served.
  std::optional<ServiceHost> service_host() const;
  /// Of all nodes.
  std::vector<KafkaEndpoints> brokers() const;
  Wishes wishes() const;
  /// Of the present generation.
  Loans loans() const;
  std::vector<Borrower> borrowers() const;
  std::optional<NodeAuthority> authority() const;
  std::vector<Invitation> invitations() const;
  std::optional<NodeDeparture> departure() const;

  /// Commands. Each is refused if another node has changed that fact meanwhile.
  Bytes note(const DefaultSet& set) const;
  Bytes note(const ServiceHost& host) const;
  Bytes note(const Wishes& wishes) const;
  /// It is also refused if the default set has changed.
  Bytes note(const Loans& loans) const;
  Bytes note(const NodeAuthority& authority) const;
  Bytes note(const std::vector<Invitation>& invitations) const;
  Bytes note(const NodeDeparture& departure) const;
  /// Each node writes its own row of these two, and only another change of the same row conflicts with it.
  Bytes note(const std::vector<KafkaEndpoints>& brokers) const;
  Bytes note(const std::vector<Borrower>& borrowers) const;

  /// These two serve facts whose owners read and write them themselves. A missing fact is empty.
  std::string_view text_of(const char* key) const;
  Bytes note(const char* key, std::string_view text) const;

 private:
  std::map<std::string, std::string> texts_;
};

}  // namespace braid::cluster
