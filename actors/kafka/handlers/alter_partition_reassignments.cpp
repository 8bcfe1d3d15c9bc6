// Braid, Apache-2.0.
//
// AlterPartitionReassignments: the keepers in any order are a wish for the leader of the partition's shard. But all
// shards have the same keepers, so a wish for others moves all, and there can be only one such wish at a time. To take
// it back leaves the replicas where they have got to.
//
// Where shards are kept apart, any nodes are a wish for the replica set of that one shard.
#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {
namespace {

/// To take back the wish for a replica set is to wish for these.
std::vector<std::int32_t> as_they_are(const Brokers& brokers, ShardId shard) {
  std::vector<std::int32_t> ids = brokers.replicas;
  if (const cluster::ReplicaSet* set = brokers.loans->set_of(shard)) {
    ids = brokers.wished_move_of(shard).removing;
    for (const NodeId node : set->found.voters)
      if (ids.size() < brokers.status->replicas && std::ranges::count(ids, node.value) == 0) ids.push_back(node.value);
  }
  std::stable_partition(ids.begin(), ids.end(), [&](std::int32_t id) { return id == brokers.leader_of(shard); });
  return ids;
}

struct Reassignment {
  using Wish = std::optional<std::vector<std::int32_t>>;  ///< nothing: take it back

  AlterPartitionReassignmentsResponse response;
  std::optional<Wish> wish;  ///< of the partitions that exist
  bool has_other_wishes = false;
  bool are_leaders_spread = false;  ///< then each shard may have its replicas in an order of its own
  std::map<ShardId, std::vector<NodeId>> orders;
  bool moves_all = false, has_two_for_a_shard = false, crosses_a_move = false;

  void note(const Brokers& brokers, const PartitionPlacement* partition, const Wish& own) {
    if (!wish) wish.emplace(own);
    has_other_wishes |= are_leaders_spread && own && *wish ? !std::ranges::is_permutation(*own, **wish) : own != *wish;
    moves_all |= !are_leaders_spread || brokers.is_reassigning;
    if (!are_leaders_spread) return;
    const bool is_under_way = partition && !brokers.wished_move_of(partition->shard).empty();
    const auto ids = own ? *own : is_under_way ? as_they_are(brokers, partition->shard) : std::vector<std::int32_t>();
    const std::vector<NodeId> nodes(ids.begin(), ids.end());
    const std::set<NodeId> keepers(brokers.replicas.begin(), brokers.replicas.end());
    moves_all |= !brokers.status->keeps_apart() && !cluster::is_order_of(keepers, nodes);
    if (!partition || nodes.empty()) return;
    has_two_for_a_shard |= orders.try_emplace(partition->shard, nodes).first->second != nodes;
    crosses_a_move |= own && is_under_way && brokers.status->wishes.orders.at(partition->shard) != nodes;
  }
};

/// What is wrong with one partition's wish, whatever the others are.
ErrorCode own_error(const Brokers& brokers, const PartitionPlacement* partition, const Reassignment::Wish& wish,
                    bool may_change_factor) {
  if (!wish)
    return brokers.is_reassigning || (partition && !brokers.wished_move_of(partition->shard).empty())
               ? ErrorCode::none
               : ErrorCode::no_reassignment_in_progress;
  if (!brokers.can_hold(*wish)) return ErrorCode::invalid_replica_assignment;
  const std::size_t factor =
      brokers.status && brokers.status->keeps_apart()
          ? brokers.status->replicas
          : (partition ? brokers.replicas_of(partition->shard) : brokers.replicas).size() - brokers.removing.size();
  return may_change_factor || wish->size() == factor ? ErrorCode::none : ErrorCode::invalid_replication_factor;
}

/// For all partitions that have no error of their own.
void conclude(Session& session, const Call& call, std::shared_ptr<Reassignment> work, ErrorCode error,
              std::string text) {
  respond_with(session, call, call.request_bytes / 8, [work, error, sentence = Text(text)] {
    for (auto& topic : work->response.responses)
      for (auto& partition : topic.partitions) {
        if (partition.error_code != ErrorCode::none || error == ErrorCode::none) continue;
        partition.error_code = error;
        if (!sentence.empty()) partition.error_message = sentence;
      }
    return std::move(work->response);
  });
}

void reassign(Session& session, const Call& call, const std::shared_ptr<Reassignment>& work) {
  const auto end = std::bind_front(conclude, std::ref(session), call, work);
  if (!work->wish) return end(ErrorCode::none, "");
  const auto answer = [end](const cluster::MemberAnswer& done) {
    end(error_of(done, ErrorCode::invalid_replica_assignment), done.text);
  };
  const auto direct = [&](const cluster::Direction& it) { session.access().direct(it, session.guard_answer(answer)); };
  if (work->has_two_for_a_shard)
    return end(ErrorCode::invalid_replica_assignment,
               "some of these partitions are in one shard, and cannot have different leaders or replicas");
  if (work->crosses_a_move)
    return end(ErrorCode::reassignment_in_progress,
               "the shard of one of these partitions is already being reassigned: cancel that first");
  if (!work->moves_all) return direct({cluster::Direction::Kind::order, {}, work->orders});
  if (work->has_other_wishes)
    return end(ErrorCode::invalid_replica_assignment,
               "these partitions share their replicas, and cannot have different ones");
  const Reassignment::Wish& wish = *work->wish;
  const Brokers brokers(session);
  if (!wish && !brokers.is_reassigning) return end(ErrorCode::no_reassignment_in_progress, "");
  const std::vector wished_before(brokers.replicas.begin(), brokers.replicas.end() - std::ssize(brokers.removing));
  const bool is_same_move = wish && std::ranges::is_permutation(*wish, wished_before);
  if (is_same_move && work->are_leaders_spread) return direct({cluster::Direction::Kind::order, {}, work->orders});
  if (wish == wished_before) return end(ErrorCode::none, "");
  if (wish && brokers.is_reassigning)
    return end(ErrorCode::reassignment_in_progress,
               "this partition is moving together with others that are being reassigned");
  cluster::Direction direction{cluster::Direction::Kind::place, {}, work->orders};
  for (const std::int32_t id : wish.value_or(std::vector<std::int32_t>())) direction.nodes.emplace_back(id);
  direct(direction);
}

}  // namespace

void alter_partition_reassignments(Session& session, const Call& call, AlterPartitionReassignmentsRequest request) {
  using Asked = AlterPartitionReassignmentsRequest;
  const auto work = std::make_shared<Reassignment>();
  work->response.allow_replication_factor_change = request.allow_replication_factor_change;
  if (!session.access().allow(Verb::alter, kCluster))
    work->response.error_code = ErrorCode::cluster_authorization_failed;
  const auto brokers = std::make_shared<const Brokers>(session);
  work->are_leaders_spread = brokers->status && (brokers->are_leaders_spread() || brokers->status->keeps_apart());
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partitions,
      [work, &session](std::size_t, const Asked::Topic& asked) {
        work->response.responses.push_back({asked.name, {}});
        return session.access().open_topic(Verb::describe, asked.name.view());
      },
      [work, brokers, &session, sentence = Text(brokers->sentence())](
          std::size_t t, std::size_t, const OpenTopic& known, const Asked::Partition& asked) {
        auto& place = work->response.responses[t].partitions.emplace_back();
        place.partition_index = asked.partition_index;
        // It takes no rule of the topic, and without one does not tell whether there is such a topic.
        place.error_code = work->response.error_code != ErrorCode::none                    ? work->response.error_code
                           : !known.partition(asked.partition_index) && !known.is_denied() ? known.error()
                                                                                           : ErrorCode::none;
        if (place.error_code != ErrorCode::none) return;
        const Access& access = session.access();
        const TopicRef topic = access.find_marked_topic(access.whole_topic(work->response.responses[t].name.view()));
        const PartitionPlacement* partition = topic ? topic->partition(PartitionIndex{asked.partition_index}) : nullptr;
        place.error_code =
            own_error(*brokers, partition, asked.replicas, work->response.allow_replication_factor_change);
        if (place.error_code == ErrorCode::invalid_replica_assignment) place.error_message = sentence;
        if (place.error_code == ErrorCode::no_reassignment_in_progress && partition &&
            !brokers->own_move_of(partition->shard).empty())
          place.error_message = Text(std::string_view(
              "the cluster is moving this partition automatically, such as for a drain or a new rack"));
        if (place.error_code != ErrorCode::none) return;
        work->note(*brokers, partition, asked.replicas);
      },
      [work, &session, call] { reassign(session, call, work); });
}

}  // namespace braid::kafka
