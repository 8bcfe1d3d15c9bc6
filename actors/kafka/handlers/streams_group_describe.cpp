// Braid, Apache-2.0.
//
// StreamsGroupDescribe: groups of KIP-1071, one after the other. As in Kafka, who may not describe one of a group's
// topics is told nothing of the group.
#include "actors/groups/streams/streams_group.hpp"
#include "actors/kafka/handlers/authorized_operations.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

using StreamsDescribed = StreamsGroupDescribeResponse;

/// Topics and members in an answer.
constexpr std::size_t kMostDescribedOfStreams = 100'000;

StreamsDescribed::Assignment described_tasks(const PartitionSet& partitions, const StreamsTopology& topology) {
  const StreamsTasks tasks = as_tasks(partitions, topology);
  StreamsDescribed::Assignment named;
  for (const auto& [part, some] : tasks.active)
    named.active_tasks.push_back({topology.parts[part].subtopology_id, some});
  for (const auto& [part, some] : tasks.standby)
    named.standby_tasks.push_back({topology.parts[part].subtopology_id, some});
  return named;
}

StreamsDescribed::Topology described_topology(const ResolvedTopology& resolved) {
  StreamsDescribed::Topology topology{resolved.topology->epoch, {}};
  if (resolved.tasks.empty()) return topology;
  const auto sized = [&](const std::vector<StreamsWire::TopicInfo>& topics) {
    std::vector<StreamsDescribed::TopicInfo> described;
    for (const auto& topic : topics) {
      described.push_back({topic.name, resolved.partitions.at(topic.name.view()), topic.replication_factor, {}});
      for (const auto& [key, value] : topic.topic_configs) described.back().topic_configs.push_back({key, value});
    }
    return described;
  };
  topology.subtopologies.emplace();
  for (const auto& part : resolved.topology->parts)
    topology.subtopologies->push_back({part.subtopology_id, part.source_topics, part.repartition_sink_topics,
                                       sized(part.state_changelog_topics), sized(part.repartition_source_topics)});
  return topology;
}

struct StreamsGroupFound {
  ConsumersDescribed group;
  std::map<std::string_view, TopicRef> topics = {};

  void fill(StreamsDescribed::Group& place) const {
    place.error_code = group.error;
    if (group.error == ErrorCode::group_id_not_found)
      place.error_message = Text::literal("there is no Streams group of that name");
    if (group.error != ErrorCode::none) return;
    place.group_state = Text::literal(to_string(group.state));
    place.group_epoch = group.epoch;
    place.assignment_epoch = group.assignment_epoch;
    if (!group.topology) return;
    place.topology =
        described_topology(resolve(group.topology, [this](std::string_view name) { return topics.at(name); }));
    for (const DescribedConsumer& member : group.members) {
      const StreamsWire about = decode_streams(member.subscription->about);
      StreamsDescribed::Member& its = place.members.emplace_back();
      its.member_id = Text(member.member);
      its.member_epoch = member.epoch;
      its.rack_id = text(member.rack);
      its.client_id = Text(member.client_id);
      its.client_host = Text(member.client_host);
      its.topology_epoch = group.topology->epoch;
      its.process_id = about.process_id.value_or(Text());
      if (about.user_endpoint) its.user_endpoint = {about.user_endpoint->host, about.user_endpoint->port};
      if (about.client_tags)
        for (const auto& [key, value] : *about.client_tags) its.client_tags.push_back({key, value});
      its.assignment = described_tasks(*member.assigned, *group.topology);
      its.target_assignment = described_tasks(*member.target, *group.topology);
    }
  }
};

struct DescribeStreamsWork {
  Call call;
  security::Rights rights;
  StreamsGroupDescribeRequest request;
  std::vector<StreamsGroupFound> found = {};
  std::size_t things = 0;

  StreamsDescribed response() const {
    StreamsDescribed response;
    for (std::size_t i = 0; i < found.size(); ++i) {
      StreamsDescribed::Group& place = response.groups.emplace_back();
      place.group_id = request.group_ids[i];
      found[i].fill(place);
      if (request.include_authorized_operations && place.error_code == ErrorCode::none)
        place.authorized_operations = authorized_operations(rights, {Kind::group, place.group_id.view()});
    }
    return response;
  }
};

void describe_next_streams(Session& session, const std::shared_ptr<DescribeStreamsWork>& work) {
  if (work->found.size() == work->request.group_ids.size())
    return respond_with(session, work->call, SIZE_MAX, [work] { return work->response(); });
  session.ask_coordinator(
      session.access().open_group_on_any_node(Verb::describe, work->request.group_ids[work->found.size()].view()),
      DescribeConsumers{{}, GroupKind::streams}, ConsumersDescribed{}, [&session, work](ConsumersDescribed group) {
        work->things += group.members.size() + (group.topology ? group.topology->topics->size() : 0);
        if (work->things > kMostDescribedOfStreams) group = {ErrorCode::invalid_request};
        StreamsGroupFound& found = work->found.emplace_back(StreamsGroupFound{std::move(group)});
        if (found.group.topology)
          for (const std::string& name : *found.group.topology->topics) {
            const OpenTopic topic = session.access().open_topic(Verb::describe, name);
            found.topics[name] = topic.ref();
            if (!topic.is_denied()) continue;
            found.group.error = topic.error();
            break;
          }
        session.loop().post(session.guard([&session, work] { describe_next_streams(session, work); }));
      });
}

}  // namespace

void streams_group_describe(Session& session, const Call& call, StreamsGroupDescribeRequest request) {
  describe_next_streams(session, std::make_shared<DescribeStreamsWork>(
                                     DescribeStreamsWork{call, session.access().rights(), std::move(request)}));
}

}  // namespace braid::kafka
