// Braid, Apache-2.0.
#include "actors/kafka/brokers.hpp"

#include <fmt/format.h>

#include <set>

#include "actors/kafka/session.hpp"
#include "config/address.hpp"

namespace braid::kafka {

Brokers::Brokers(const Session& session) {
  const std::int32_t leader = session.node_id();
  reached = {{leader, session.endpoint().host, session.endpoint().port}};
  all = replicas = in_sync = {leader};
  const auto status = session.access().member_status();
  if (!status) return;
  std::set<NodeId> others;
  for (const auto each : status->replica.roster.enrolled())
    if (each.node.value != leader) others.insert(each.node);
  for (const NodeId node : others) {
    all.push_back(node.value);
    if (status->data && status->data->copies.contains(node)) replicas.push_back(node.value);
    if (status->data && status->data->in_sync.contains(node)) in_sync.push_back(node.value);
    const auto known = std::ranges::find(status->brokers, node, &cluster::KafkaEndpoints::node);
    if (node == status->replica.replica.node)
      reached.push_back({node.value, session.own_endpoint().host, session.own_endpoint().port});
    else if (known != status->brokers.end() && status->replica.peers.contains(node))
      if (const auto there = parse_host_port(session.is_encrypted() ? known->tls : known->plain))
        reached.push_back({node.value, there->host, there->port});
  }
}

bool Brokers::can_hold(const std::vector<std::int32_t>& wished) const {
  const auto is_wished_once = [&](std::int32_t id) { return std::ranges::count(wished, id) == 1; };
  return !wished.empty() && std::ranges::count_if(all, is_wished_once) == std::ssize(wished);
}

std::string Brokers::sentence() const {
  return fmt::format("the {} {}", all.size() == 1 ? "only broker is" : "brokers are", fmt::join(all, ", "));
}

}  // namespace braid::kafka
