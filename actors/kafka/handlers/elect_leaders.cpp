// Braid, Apache-2.0.
//
// ElectLeaders: the preferred leader is the first replica, which is another only after a reassignment. The balancer
// moves a shard to its preferred leader by itself, so that is only waited for. Where all shards follow one node, an
// election after a move of all replicas makes the first one that node. An unclean election is never needed, or never
// safe.
#include <algorithm>

#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/fan_out.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

namespace {
constexpr std::int8_t kPreferred = 0, kUnclean = 1;
constexpr std::int16_t kFirstElectLeadersWithError = 1;
/// Longer than the balancer waits behind a node's return before it moves a shard for no need.
constexpr std::int64_t kAwaitPreferredMs = 4000;

/// Which node all shards are to follow: after a move, the one that the first partition prefers. A misspelt name moves
/// nothing. Of very many only the first ones count.
std::int32_t preferred_for_all(Session& session, const Brokers& brokers, const ElectLeadersRequest& request) {
  if (!brokers.status || brokers.are_leaders_spread() || brokers.status->wishes.replicas.empty()) return brokers.leader;
  if (!request.topic_partitions) return brokers.replicas.front();
  auto left = static_cast<std::ptrdiff_t>(kStepsPerSlice);
  for (const auto& asked : *request.topic_partitions) {
    if (--left < 0) break;
    const OpenTopic known = session.access().open_topic(Verb::describe, asked.topic.view());
    for (const std::int32_t index : asked.partitions) {
      if (known.is_denied()) return brokers.replicas.front();
      if (const auto partition = known.partition(index)) return brokers.replicas_of(partition->shard).front();
      if (--left < 0) break;
    }
  }
  return brokers.leader;
}

/// Of a partition that exists; null: of all, or of one that the client may not know.
using Outcomes = std::function<ErrorCode(const OpenPartition*)>;

Outcomes always(ErrorCode outcome) {
  return [outcome](const OpenPartition*) { return outcome; };
}

/// It has done nothing for a partition that prefers yet another node.
Outcomes behind_transfer(const Brokers& before, std::int32_t elected, const cluster::MemberAnswer& done) {
  return [=, outcome = error_of(done, ErrorCode::preferred_leader_not_available)](const OpenPartition* partition) {
    if (!partition) return outcome;
    const std::int32_t preferred = before.replicas_of(partition->shard).front();
    return preferred == elected ? outcome : ErrorCode::preferred_leader_not_available;
  };
}

void answer_election(Session& session, const Call& call, ElectLeadersRequest request, const Outcomes& outcome_of) {
  const ErrorCode outcome = outcome_of(nullptr);
  ElectLeadersResponse response;
  const bool allowed = session.access().allow(Verb::alter, kCluster);
  if (!allowed && call.version >= kFirstElectLeadersWithError)
    response.error_code = ErrorCode::cluster_authorization_failed;
  if (request.election_type != kPreferred && request.election_type != kUnclean) {
    response.error_code = ErrorCode::invalid_request;
    return session.respond(call, response);
  }
  // Asked for all partitions, Kafka names those that get another leader; here they go unnamed.
  if (allowed && !request.topic_partitions && outcome == ErrorCode::preferred_leader_not_available &&
      call.version >= kFirstElectLeadersWithError)
    response.error_code = outcome;
  if (!request.topic_partitions) return session.respond(call, response);
  using Asked = ElectLeadersRequest;
  const auto work = std::make_shared<ElectLeadersResponse>(std::move(response));
  work->replica_election_results.resize(request.topic_partitions->size());
  visit_partitions(
      session, std::move(*request.topic_partitions), &Asked::Topic::partitions,
      [work, &session](std::size_t t, const Asked::Topic& asked) {
        work->replica_election_results[t].topic = asked.topic;
        return session.access().open_topic(Verb::describe, asked.topic.view());
      },
      [work, allowed, outcome_of](std::size_t t, std::size_t, const OpenTopic& known, std::int32_t index) {
        auto& place = work->replica_election_results[t].partition_result.emplace_back();
        place.partition_id = index;
        // It takes no rule of the topic, and without one does not tell whether there is such a topic.
        const auto partition = known.partition(index);
        place.error_code = !allowed                         ? ErrorCode::cluster_authorization_failed
                           : partition || known.is_denied() ? outcome_of(partition ? &*partition : nullptr)
                                                            : known.error();
      },
      [work, &session, call] {
        respond_with(session, call, work->replica_election_results.size(),
                     [work]() mutable { return std::move(*work); });
      });
}

bool is_any_on_its_way(const Brokers& brokers) {
  return std::ranges::any_of(brokers.status->wishes.orders, [&](const auto& wish) {
    const auto& [shard, order] = wish;
    return brokers.are_leaders_spread() && brokers.leader_of(shard) != order.front().value &&
           std::ranges::count(brokers.in_sync_of(shard), order.front().value) > 0;
  });
}

/// Or has not got its shard in time. One that is there waits for no election while all shards follow one node.
bool is_any_preferred_missing(const Brokers& brokers) {
  return brokers.status && std::ranges::any_of(brokers.status->wishes.orders, [&](const auto& wish) {
           const ShardId shard = wish.first;
           const std::int32_t preferred = brokers.replicas_of(shard).front();
           return brokers.leader_of(shard) != preferred &&
                  (brokers.are_leaders_spread() || std::ranges::count(brokers.in_sync_of(shard), preferred) == 0);
         });
}

void await_preferred(Session& session, const Call& call, ElectLeadersRequest request, const Brokers& before,
                     std::int64_t until_ms) {
  const Brokers now(session);
  if (is_any_on_its_way(now) && session.loop().now_ms() < until_ms)
    return session.wait_until([&session] { return !is_any_on_its_way(Brokers(session)); },
                              session.guard_answer([=, &session, request = std::move(request)]() mutable {
                                await_preferred(session, call, std::move(request), before, until_ms);
                              }),
                              until_ms - session.loop().now_ms());
  const bool fails_for_all = !request.topic_partitions && is_any_preferred_missing(now);
  answer_election(session, call, std::move(request), [before, now, fails_for_all](const OpenPartition* partition) {
    if (!partition) return fails_for_all ? ErrorCode::preferred_leader_not_available : ErrorCode::election_not_needed;
    const std::int32_t preferred = now.replicas_of(partition->shard).front();
    return now.leader_of(partition->shard) != preferred      ? ErrorCode::preferred_leader_not_available
           : before.leader_of(partition->shard) != preferred ? ErrorCode::none
                                                             : ErrorCode::election_not_needed;
  });
}

}  // namespace

void elect_leaders(Session& session, const Call& call, ElectLeadersRequest request) {
  const Brokers brokers(session);
  const bool is_preferred = request.election_type == kPreferred;
  const std::int32_t elected = is_preferred ? preferred_for_all(session, brokers, request) : brokers.leader;
  if (elected != brokers.leader)
    return session.access().direct(
        {cluster::Direction::Kind::lead, {NodeId{elected}}},
        session.guard_answer([=, &session, request = std::move(request)](const cluster::MemberAnswer& done) {
          answer_election(session, call, request, behind_transfer(brokers, elected, done));
        }));
  if (is_preferred && brokers.status && !brokers.status->wishes.orders.empty())
    return await_preferred(session, call, std::move(request), brokers, session.loop().now_ms() + kAwaitPreferredMs);
  answer_election(session, call, std::move(request), always(ErrorCode::election_not_needed));
}

}  // namespace braid::kafka
