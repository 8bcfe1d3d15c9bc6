// Braid, Apache-2.0.
#include "actors/admin/call/group_facts.hpp"

#include "actors/groups/coordinator_of.hpp"
#include "codecs/kafka/messages/consumer_protocol.hpp"
#include "model/internal_topics.hpp"
#include "model/tenant.hpp"

namespace braid {
namespace {

using GroupThen = std::function<void(GroupFacts&)>;

bool is_answered(AdminCall& call, kafka::ErrorCode error) {
  if (error == kafka::ErrorCode::none || error == kafka::ErrorCode::group_id_not_found) return true;
  call.fail(Errc::overloaded, "groups are still being loaded");
  return false;
}

/// The leader of a classic group has written it, with topics as its tenant says them.
void read_assignment(const Directory& directory, std::string_view group, const Bytes& bytes, GroupFacts::Member& to) {
  const auto assignment = kafka::decode_assignment(bytes);
  if (!assignment) return;
  for (const auto& [topic, partitions] : assignment->assigned_partitions) {
    const std::string within = whole_name(group.substr(0, group.find('.')), topic.view());
    to.assigned[directory.find(within) ? within : topic.str()] = partitions;
  }
}

/// Each kind but the classic one answers only when it is asked for as what it is.
void try_kind(AdminCall& call, const GroupCoordinator& coordinator, const std::string& name, GroupKind kind,
              const GroupThen& then) {
  call.inquire<ConsumersDescribed>(
      coordinator, DescribeConsumers{name, kind, true}, [=, &call](const ConsumersDescribed& found) {
        if (!is_answered(call, found.error)) return;
        const bool is_it = found.error == kafka::ErrorCode::none;
        if (!is_it && kind != GroupKind::streams)
          return try_kind(call, coordinator, name, static_cast<GroupKind>(static_cast<int>(kind) + 1), then);
        GroupFacts facts{{name, std::string(to_string(kind)), is_it ? found.state : GroupState::dead, kind}, {}};
        for (const DescribedConsumer& each : found.members) {
          facts.members.push_back({each.member, each.client_id, each.client_host, each.instance, {}});
          if (!each.assigned) continue;
          for (const auto& [id, partitions] : *each.assigned)
            if (const TopicRef topic = call.services.directory.find(id))
              facts.members.back().assigned[topic->name] = partitions;
        }
        then(facts);
      });
}

}  // namespace

void describe_group(AdminCall& call, const std::string& name, GroupThen then) {
  const auto coordinator = coordinator_of(call.services, call.services.coordinators, name);
  if (!coordinator) return call.fail(Errc::overloaded, "groups are still being loaded");
  if (!call.can_reach(*find_coordinator_shard(call.services, kOffsetsTopic, name))) return;
  call.inquire<GroupDescription>(*coordinator, DescribeGroup{name}, [=, &call](const GroupDescription& found) {
    if (!is_answered(call, found.error)) return;
    if (found.state == GroupState::dead) return try_kind(call, *coordinator, name, GroupKind::consumer, then);
    GroupFacts facts{{name, found.protocol_type, found.state}, {}};
    for (const DescribedMember& each : found.members) {
      facts.members.push_back({each.member, each.client_id, each.client_host, each.instance, {}});
      if (found.protocol_type == "consumer")
        read_assignment(call.services.directory, name, each.assignment, facts.members.back());
    }
    then(facts);
  });
}

}  // namespace braid
