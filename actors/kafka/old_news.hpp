// Braid, Apache-2.0.
//
// A node that may not know who leads ends the connection rather than say so: only that sends clients to other nodes.
#pragma once

#include "actors/kafka/session.hpp"
#include "cluster/lacks_keepers.hpp"

namespace braid::kafka {

/// Longer than it takes, and with a read index less than the five seconds that tools give a request.
inline constexpr std::int64_t kChangeOfLeaderMs = 2500;

inline bool knows_no_leader(const cluster::MemberStatus& status) {
  return !status.reaches_majority() && (cluster::lacks_keepers(status) || !status.is_in_reach(status.service_leader()));
}

/// A node that reaches a majority and hears no leader of the catalog may be cut off from that one alone. Its shards are
/// then with others, and it would go on naming itself to Java's clients, which go on asking it. So would one that is
/// stalled.
inline bool may_be_out_of_date(const Session& session) {
  if (!session.services().is_in_cluster) return false;
  const auto status = session.access().member_status();
  if (status->stalled.contains(status->replica.replica.node)) return true;
  if (status->replica.leader || !status->reaches_majority()) return false;
  // Not in an ordinary election: a connection that ends just then costs a consumer of kafkajs half a minute.
  return status->lacks_majority || std::ranges::any_of(status->reached_at_ms, [&](const auto& reached) {
           const auto& [node, at_ms] = reached;
           const std::int64_t missed_ms = session.services().loop.now_ms() - at_ms;
           // One that has long been gone was not the last leader.
           return node != status->replica.replica.node && status->replica.roster.card_of(node) &&
                  missed_ms >= kChangeOfLeaderMs && missed_ms < 4 * kChangeOfLeaderMs;
         });
}

/// The exception: such a request is told the coordinator that the node knew last. kafkajs asks each broker once, and
/// its consumer ends for good if all hang up, as when none has a majority; told that there is none, it would keep to
/// this node. librdkafka asks in the same version and would wait for whom it was told, but says its name.
inline bool needs_any_coordinator(const Session& session, ApiKey key, std::int16_t version) {
  if (!session.services().is_in_cluster || key != ApiKey::find_coordinator || version > 2 ||
      !session.software_name().empty())
    return false;
  const auto status = session.access().member_status();
  // That may last, and never befalls all.
  if (status->stalled.contains(status->replica.replica.node)) return false;
  return status->cannot_start || knows_no_leader(*status) || may_be_out_of_date(session);
}

/// Ends it in place of an answer to Produce or Fetch whose `topics` say nothing but "not the leader", if the Metadata
/// that follows would get none. kafkajs forgets a leader that hangs up at these, but not one that does so at Metadata.
template <class Topic, class Partitions>
bool ends_for_old_news(Session& session, const std::vector<Topic>& topics, Partitions Topic::*partitions) {
  if (!session.services().is_in_cluster || topics.empty()) return false;
  for (const Topic& topic : topics)
    for (const auto& partition : topic.*partitions)
      if (partition.error_code != ErrorCode::not_leader_or_follower) return false;
  const auto status = session.access().member_status();
  if (!may_be_out_of_date(session) && !knows_no_leader(*status)) return false;
  session.disconnect("this node is not the leader, and may not know which node is");
  return true;
}

}  // namespace braid::kafka
