// Braid, Apache-2.0.
//
// The checker: what clients were told and what nodes have shown, and what must follow from it. It knows nothing of the
// inside of a replica. Each topic's name is used once.
#pragma once

#include <set>

#include "cluster/directory.hpp"
#include "unit/cluster/nodes/replicated_catalog.hpp"

namespace braid::cluster::test {

class History {
 public:
  std::vector<std::string> violations;
  std::vector<std::string> created, deleted;  ///< acknowledged, in that order
  std::set<std::string> doomed;               ///< somebody has asked to delete them
  std::int64_t allocations_asked = 0;         ///< of one producer id each

  void require(bool holds, std::string_view otherwise) {
    if (!holds && violations.size() < 5) violations.emplace_back(otherwise);
  }

  void saw_status(const ReplicaStatus& status) {
    if (status.leader)
      require(leaders_.try_emplace(status.term, *status.leader).first->second == status.leader,
              "two leaders in a term");
    const CatalogState& state = status.catalog;
    if (!state.initialized()) return;
    require(states_.try_emplace(state.applied_index, state).first->second == state, "two catalogs at one index");
    require(states_.begin()->second.cluster_id == state.cluster_id, "a second cluster was formed");
    require(state.next_producer_id <= allocations_asked, "a command took effect twice");
  }

  void saw_change(const DirectoryChange& change) {
    for (const auto& topic : change.removed) require(doomed.contains(topic->name), "a directory lost a living topic");
    for (const auto& topic : change.upserted) {
      appeared_.insert(topic->name);
      require(!refused_.contains(topic->name), "a topic that was refused has appeared");
    }
  }

  void creation_answered(const std::string& name, const TopicsApplied& reply, const Directory& own) {
    if (reply.error == Errc::unknown_outcome) return;
    if (reply.error != Errc::none) {
      refused_.insert(name);
      return require(!appeared_.contains(name), "a topic that has appeared was refused");
    }
    require(is_success(name, reply), "a new topic got a wrong answer");
    require(own.find(name) != nullptr, "a topic is not on the node that has just created it");
    created.push_back(name);
  }

  void deletion_answered(const std::string& name, const TopicsApplied& reply) {
    if (reply.error != Errc::none) return;
    require(is_success(name, reply), "an acknowledged topic could not be deleted");
    deleted.push_back(name);
  }

  void allocation_answered(const ProducerIdsAllocated& reply) {
    if (reply.error == Errc::none) require(producers_.insert(reply.first).second, "a producer id was given out twice");
  }

  /// The counts are those of the moment at which the read was asked for.
  void read_answered(std::size_t creations, std::size_t deletions, const Directory& own) {
    for (std::size_t i = 0; i < creations; ++i)
      require(own.find(created[i]) || doomed.contains(created[i]), "a read misses an acknowledged topic");
    for (std::size_t i = 0; i < deletions; ++i) require(!own.find(deleted[i]), "a read finds a deleted topic");
  }

 private:
  static bool is_success(const std::string& name, const TopicsApplied& reply) {
    return reply.topics.size() == 1 && reply.topics[0].name == name && reply.topics[0].error == Errc::none;
  }

  std::map<Term, ReplicaId> leaders_;
  std::map<std::uint64_t, CatalogState> states_;
  std::set<std::string> appeared_, refused_;
  std::set<ProducerId> producers_;
};

}  // namespace braid::cluster::test
