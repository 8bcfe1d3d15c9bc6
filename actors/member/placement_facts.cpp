// Braid, Apache-2.0.
#include "actors/member/placement_facts.hpp"

#include <algorithm>

#include "actors/member/fitness.hpp"
#include "cluster/lacks_listeners.hpp"
#include "runtime/log.hpp"

namespace braid::member {
namespace {

void log_replica_sets(const cluster::Loans& before, const cluster::Loans& now) {
  std::size_t recalled = 0, founded = 0;
  for (const auto& [shard, set] : now.apart) {
    const cluster::ReplicaSet* was = before.set_of(shard);
    recalled += was && set.is_recalled && !was->is_recalled;
    founded += was && set.found.voters.empty() && !was->found.voters.empty();
  }
  if (recalled > 0)
    log::warning("cluster",
                 "the data node needs {} shards that have their own replica sets: they are copied to its replica set",
                 recalled);
  if (founded > 0)
    log::error("damage",
               "{} shards with their own replica sets are recreated, because a majority of their replicas was removed: "
               "records that the remaining replica lacks are lost",
               founded);
}

}  // namespace

void PlacementFacts::follow(const cluster::Facts& facts) {
  noted = facts.data_node();
  served = facts.kafka();
  brokers = facts.brokers();
  if (cluster::Loans next = facts.loans(); next != *assignments) {
    log_replica_sets(*assignments, next);
    assignments = std::make_shared<const cluster::Loans>(std::move(next));
  }
  pins = facts.pins();
  reports = facts.borrowers();
  followers = merge_followers(*assignments, reports);
}

bool PlacementFacts::does_data_node_serve() const {
  if (!noted || !served || served->node != noted->replica.node) return false;
  const auto row = std::ranges::find(brokers, served->node, &cluster::KafkaEndpoints::node);
  return row != brokers.end() && row->epoch != served->epoch;
}

const cluster::Borrower* PlacementFacts::report_of(NodeId node) const {
  const auto found = std::ranges::find(reports, node, &cluster::Borrower::node);
  return found == reports.end() ? nullptr : &*found;
}

void PlacementFacts::add_to(cluster::MemberStatus& status) const {
  status.brokers = brokers;
  status.loans = assignments;
  for (const cluster::Borrower& each : reports) {
    if (each.has_copies) status.with_copies.insert(each.node);
    if (each.lacks_copies && status.data && !does_data_node_serve()) status.data->in_sync.erase(each.node);
  }
}

void PlacementFacts::add_to(Situation& now) const {
  now.of_loans = followers;
  for (const cluster::KafkaEndpoints& each : brokers)
    if (!each.listens() || cluster::lacks_listeners(each, brokers, now.noted)) now.without_kafka.insert(each.node);
  now.is_served = does_data_node_serve();
}

}  // namespace braid::member
