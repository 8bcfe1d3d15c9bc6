// Braid, Apache-2.0.
#include "actors/kafka/brokers.hpp"

#include <fmt/format.h>

#include <set>

#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {
/// As long as Kafka takes to fence a broker. librdkafka ends its thread for one that Metadata does not name, and then
/// waits for ever in send_offsets_to_transaction if that was the group's coordinator. franz-go 1.16 and sarama need the
/// opposite: they look for another coordinator only when Metadata has dropped the dead one. franz-go says its name on
/// its first connection to a broker only, librdkafka on each.
std::int64_t named_after_loss_ms(const Session& session) {
  const std::string& software = session.software_name();
  return software.empty() || software == "kgo" || software == "sarama" ? 0 : 9000;
}

std::vector<std::int32_t> ids_of(const std::set<NodeId>& nodes) {
  std::vector<std::int32_t> ids;
  for (const NodeId node : nodes) ids.push_back(node.value);
  return ids;
}
}  // namespace

Brokers::Brokers(const Session& session)
    : leader(session.node_id()), loans(session.services().loans), status(session.access().member_status()) {
  const auto rack_of = [&](NodeId node) {
    const cluster::NodeCard* card = status ? status->replica.roster.card_of(node) : nullptr;
    return card ? card->traits.rack : status ? "" : session.services().settings.rack;
  };
  if (const Endpoint at = session.endpoint(); !at.host.empty())
    reached = {{leader, at.host, at.port, rack_of(NodeId{leader})}};
  all = replicas = in_sync = {leader};
  if (!status) return;
  const cluster::DefaultSet data = status->default_set.value_or(cluster::DefaultSet{});
  // While its catalog's storage fails a node has no roster and no peers. Told that the others are gone, a client drops
  // the very brokers that it needs next, and librdkafka may deadlock over that.
  const bool is_member = status->replica.phase == cluster::Phase::member;
  const auto is_named = [&](NodeId node) {
    if (!is_member) return true;
    // It is said to lead. kafkajs would leave those partitions unread, without a word, and ask again after minutes.
    if (loans->count_of(node) > 0) return true;
    if (session.takes_old_news() && !status->reaches_majority()) return true;  // it may be this node that is gone
    const auto last = status->reached_at_ms.find(node);
    return status->is_in_reach(node) ||
           (last != status->reached_at_ms.end() &&
            session.services().loop.now_ms() < last->second + named_after_loss_ms(session));
  };
  std::set<NodeId> others;
  for (const auto each : status->replica.roster.enrolled())
    if (each.node.value != leader) others.insert(each.node);
  for (const cluster::KafkaEndpoints& each : status->brokers)
    if (!is_member && each.node.value != leader) others.insert(each.node);
  for (const NodeId node : others) {
    all.push_back(node.value);
    if (data.copies.contains(node)) replicas.push_back(node.value);
    if (data.in_sync.contains(node)) in_sync.push_back(node.value);
    if (const Endpoint at = session.endpoint_of(node.value); !at.host.empty() && is_named(node))
      reached.push_back({node.value, at.host, at.port, rack_of(node)});
  }
  if (status->wishes.replicas.empty()) {
    for (const NodeId node : data.moving)
      if (status->wanted_copies() >= 3 && others.contains(node) &&
          replicas.size() + filling.size() < status->wanted_copies())
        filling.push_back(node.value);
    return;
  }
  is_reassigning = status->is_reassigning();
  const auto present = std::exchange(replicas, {});
  for (const NodeId node : status->wishes.replicas) {
    replicas.push_back(node.value);
    if (std::ranges::count(present, node.value) == 0) adding.push_back(node.value);
  }
  for (const std::int32_t id : present)
    if (std::ranges::count(replicas, id) == 0) removing.push_back(id);
  replicas.insert(replicas.end(), removing.begin(), removing.end());
}

std::vector<std::int32_t> Brokers::replicas_of(ShardId shard) const {
  const cluster::ReplicaSet* set = loans->set_of(shard);
  if (!status || (!set && is_reassigning)) return replicas;
  std::vector<std::int32_t> nodes = set ? ids_of(set->found.voters) : replicas;
  std::vector<std::int32_t> further = wished_move_of(shard).adding;
  if (set)
    further.push_back(leader_of(shard));
  else
    further.insert(further.begin(), filling.begin(), filling.end());
  for (const std::int32_t id : further)
    if (std::ranges::count(nodes, id) == 0) nodes.push_back(id);
  const auto put_first = [&](std::int32_t node) {
    if (const auto at = std::ranges::find(nodes, node); at != nodes.end()) std::rotate(nodes.begin(), at, at + 1);
  };
  // Where all shards follow one node, the first replica of a move is preferred, and an election makes it that node.
  if (status->wishes.replicas.empty() || are_leaders_spread()) put_first(leader_of(shard));
  if (const auto order = status->wishes.orders.find(shard); order != status->wishes.orders.end())
    for (auto node = order->second.rbegin(); node != order->second.rend(); ++node) put_first(node->value);
  return nodes;
}

std::vector<std::int32_t> Brokers::in_sync_of(ShardId shard) const {
  const cluster::ReplicaSet* set = loans->set_of(shard);
  return set ? ids_of(set->found.in_sync) : in_sync;
}

Brokers::Move Brokers::wished_move_of(ShardId shard) const {
  if (!status || !status->default_set || is_reassigning || !status->wishes.orders.contains(shard)) return {};
  const std::vector<NodeId>& order = status->wishes.orders.at(shard);
  const cluster::ReplicaSet* set = loans->set_of(shard);
  Move move;
  if (status->keeps_apart() && order.size() == status->replicas && shard != cluster::kServiceShard) {
    std::set<NodeId> others = set ? set->found.voters : status->default_set->copies;
    for (const NodeId node : order)
      if (others.erase(node) == 0) move.adding.push_back(node.value);
    move.removing = ids_of(others);
  }
  return move;
}

Brokers::Move Brokers::own_move_of(ShardId shard) const {
  if (!status || !status->default_set) return {};
  const cluster::ReplicaSet* set = loans->set_of(shard);
  // The set follows a wish a moment later, and a move that was cancelled is not to be listed meanwhile.
  if (set && status->keeps_apart() && status->wishes.orders.contains(shard)) return {};
  const std::set<NodeId>& goal = set ? set->wanted : status->keepers_in_the_end;
  std::set<NodeId> others = set ? set->found.voters : status->default_set->copies;
  Move move;
  for (const NodeId node : goal)
    if (others.erase(node) == 0) move.adding.push_back(node.value);
  for (const std::int32_t id : ids_of(others))
    if (std::ranges::count(all, id) > 0) move.removing.push_back(id);
  // To make up for a replica that was removed is no move: Metadata shows that as one that is not in sync.
  return goal.empty() || move.removing.empty() ? Move{} : move;
}

bool Brokers::can_hold(const std::vector<std::int32_t>& wished) const {
  const auto is_wished_once = [&](std::int32_t id) { return std::ranges::count(wished, id) == 1; };
  return !wished.empty() && std::ranges::count_if(all, is_wished_once) == std::ssize(wished);
}

std::string Brokers::sentence() const {
  return fmt::format("the {} {}", all.size() == 1 ? "only broker is" : "brokers are", fmt::join(all, ", "));
}

}  // namespace braid::kafka
