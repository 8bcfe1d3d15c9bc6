// Braid, Apache-2.0.
#include "actors/member/placement_facts.hpp"

#include <algorithm>

#include "cluster/lacks_listeners.hpp"
#include "runtime/log.hpp"

namespace braid::member {
namespace {

void log_replica_sets(const cluster::Loans& before, const cluster::Loans& now) {
  std::size_t founded = 0;
  for (const auto& [shard, set] : now.apart) {
    const cluster::ReplicaSet* was = before.set_of(shard);
    founded += was && set.found.voters.empty() && !was->found.voters.empty();
  }
  if (founded > 0)
    log::error("damage",
               "{} shards with their own replica sets are recreated, because a majority of their replicas was removed: "
               "records that the remaining replica lacks are lost",
               founded);
}

}  // namespace

void PlacementFacts::follow(const cluster::Facts& facts) {
  noted = facts.default_set();
  service_host = facts.service_host();
  brokers = facts.brokers();
  if (cluster::Loans next = facts.loans(); next != *assignments) {
    log_replica_sets(*assignments, next);
    assignments = std::make_shared<const cluster::Loans>(std::move(next));
  }
  reports = facts.borrowers();
}

const cluster::Borrower* PlacementFacts::report_of(NodeId node) const {
  const auto found = std::ranges::find(reports, node, &cluster::Borrower::node);
  return found == reports.end() ? nullptr : &*found;
}

void PlacementFacts::add_to(cluster::MemberStatus& status) const {
  status.brokers = brokers;
  status.loans = assignments;
  status.service_host = service_host;
  for (const cluster::Borrower& each : reports) {
    if (!each.is_able) status.unable.insert(each.node);
    if (each.has_copies) status.with_copies.insert(each.node);
    if (each.lacks_copies && status.default_set) status.default_set->in_sync.erase(each.node);
  }
}

void PlacementFacts::add_to(Situation& now) const {
  now.service_leader = assignments->of(cluster::kServiceShard).leader;
  now.has_served = service_host.has_value();
  for (const cluster::KafkaEndpoints& each : brokers)
    if (cluster::lacks_listeners(each, brokers, now.noted)) now.without_kafka.insert(each.node);
}

}  // namespace braid::member
