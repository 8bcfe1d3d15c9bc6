// Braid, Apache-2.0.
//
// What a cluster notes of itself in the catalog: definitions of the kind `cluster`, each a JSON object.
#pragma once

#include "cluster/raft/types.hpp"
#include "persistence/catalog/results.hpp"

namespace braid::cluster {

/// The one node that has the data shards.
struct DataNode {
  raft::ReplicaId replica;
  bool is_heir = false;  ///< another had them before, and nothing was handed over
};

/// Where the other nodes send Kafka's clients.
struct KafkaEndpoints {
  NodeId node;
  LeaderEpoch epoch{0};
  std::string plain{}, tls{};  ///< "host:port"; empty: it has no such port
  friend bool operator==(const KafkaEndpoints&, const KafkaEndpoints&) = default;
};

/// Of the nodes' certificates, as PEM text.
struct NodeAuthority {
  std::string certificate, key;
};

/// What a join token proves.
struct Invitation {
  std::string id, secret;
  std::int64_t until_ms = 0;  ///< wall clock
};

class Facts {
 public:
  void follow(const CatalogChange& change);

  std::optional<DataNode> data_node() const;
  std::optional<KafkaEndpoints> kafka() const;
  std::optional<NodeAuthority> authority() const;
  std::vector<Invitation> invitations() const;

  /// Commands. Each is refused if another node has changed that fact meanwhile.
  Bytes note(const DataNode& node) const;
  Bytes note(const KafkaEndpoints& endpoints) const;
  Bytes note(const NodeAuthority& authority) const;
  Bytes note(const std::vector<Invitation>& invitations) const;
  /// A command after which the catalog is that of a node alone.
  static Bytes forget_all();

 private:
  std::map<std::string, std::string> texts_;
};

}  // namespace braid::cluster
