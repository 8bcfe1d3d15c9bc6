// Braid, Apache-2.0.
//
// StreamsGroupHeartbeat (KIP-1071). The internal topics that the group lacks are made here, with the rights of the
// member whose heartbeat has found that out.
#include "actors/groups/streams/streams_group.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

using StreamsAnswer = StreamsGroupHeartbeatResponse;

/// A group compares them in one handler.
constexpr std::size_t kMostOwnedTasks = 20'000, kMostAboutBytes = 4096;
constexpr std::int64_t kAfterNewTopicsMs = 200;
/// Kafka's defaults. They are for tasks that warm up, which it does not have yet either.
constexpr std::int32_t kAcceptableRecoveryLag = 10'000, kTaskOffsetIntervalMs = 60'000;

/// Empty when there is none.
std::string_view fault_of(const StreamsWire& request) {
  const bool joins = request.member_epoch == ConsumerHeartbeat::kJoins;
  const auto has_some = [](const auto& list) { return list && !list->empty(); };
  if (request.group_id.empty() || request.member_id.empty()) return "the group has no name, or the member no id";
  if (request.rack_id && request.rack_id->empty()) return "the rack id is empty";
  if (request.instance_id || request.member_epoch < ConsumerHeartbeat::kLeaves)
    return "static members are not supported";
  if (has_some(request.warmup_tasks) || has_some(request.task_offsets) || has_some(request.task_end_offsets))
    return "warm-up tasks are not supported";
  if (request.active_tasks.has_value() != request.standby_tasks.has_value())
    return "a member must list all kinds of its tasks, or none";
  std::size_t owned = 0;
  for (const auto* role : {&request.active_tasks, &request.standby_tasks})
    for (std::size_t i = 0; *role && i < (*role)->size(); ++i)
      if ((owned += 1 + (**role)[i].partitions.size()) > kMostOwnedTasks)
        return "a member may have at most 20,000 tasks";
  if (joins != request.topology.has_value()) return "only a joining member may send the topology, and it must do so";
  if (joins && request.rebalance_timeout_ms < 0) return "a joining member must state its rebalance timeout";
  if (joins && (!request.active_tasks || owned > 0)) return "a joining member must state that it has no tasks";
  return {};
}

std::vector<StreamsAnswer::TaskIds> named_tasks(const StreamsTasks::ByPart& tasks, const StreamsTopology& topology) {
  std::vector<StreamsAnswer::TaskIds> named;
  for (const auto& [part, partitions] : tasks) named.push_back({topology.parts[part].subtopology_id, partitions});
  return named;
}

/// What the tasks read.
void add_sources(const StreamsTasks::ByPart& tasks, const ResolvedTopology& resolved,
                 std::vector<StreamsAnswer::TopicPartition>& sources) {
  for (const auto& [part, partitions] : tasks) {
    const auto add = [&, &all = partitions](const Text& topic) {
      const auto behind = std::ranges::lower_bound(all, resolved.partitions.at(topic.view()));
      if (behind != all.begin()) sources.push_back({topic, {all.begin(), behind}});
    };
    for (const Text& topic : resolved.topology->parts[part].source_topics) add(topic);
    for (const auto& topic : resolved.topology->parts[part].repartition_source_topics) add(topic.name);
  }
}

/// Each endpoint once, with what all threads behind it have: of one that is named twice a client keeps the last.
std::vector<StreamsAnswer::EndpointToPartitions> endpoints_of(const std::vector<DescribedConsumer>& members,
                                                              const ResolvedTopology& resolved) {
  std::vector<StreamsAnswer::EndpointToPartitions> endpoints;
  std::map<std::pair<std::string, std::uint16_t>, std::size_t> places;
  for (const DescribedConsumer& member : members) {
    const auto endpoint = decode_streams(member.subscription->about).user_endpoint;
    if (!endpoint) continue;
    const auto [place, is_new] = places.try_emplace({endpoint->host.str(), endpoint->port}, endpoints.size());
    if (is_new) endpoints.push_back({{endpoint->host, endpoint->port}, {}, {}});
    const StreamsTasks has = as_tasks(*member.assigned, *resolved.topology);
    add_sources(has.active, resolved, endpoints[place->second].active_partitions);
    add_sources(has.standby, resolved, endpoints[place->second].standby_partitions);
  }
  return endpoints;
}

/// `trouble`: with making topics.
StreamsAnswer answer_of(const ConsumerTold& told, const std::string& trouble) {
  StreamsAnswer response;
  response.error_code = told.error;
  if (!told.reason.empty()) response.error_message = Text(told.reason);
  response.member_id = Text(told.member);
  response.member_epoch = told.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(told.interval_ms);
  response.acceptable_recovery_lag = kAcceptableRecoveryLag;
  response.task_offset_interval_ms = kTaskOffsetIntervalMs;
  if (!told.streams) return response;
  const auto& [topology, resolved, tasks, shuts_down, endpoints_epoch, members] = *told.streams;
  if (resolved && resolved->hindrance)
    response.status->push_back({static_cast<std::int8_t>(*resolved->hindrance), Text(resolved->detail + trouble)});
  if (shuts_down)
    response.status->push_back(
        {static_cast<std::int8_t>(StreamsStatus::shutdown_application),
         Text::literal("a member had a fatal error, and requests that the whole application shut down")});
  if (tasks) {
    response.active_tasks = named_tasks(tasks->active, *topology);
    response.standby_tasks = named_tasks(tasks->standby, *topology);
    response.warmup_tasks.emplace();
  }
  if (!resolved || resolved->hindrance) return response;
  response.endpoint_information_epoch = endpoints_epoch;
  if (members) response.partitions_by_user_endpoint = endpoints_of(*members, *resolved);
  return response;
}

void tell_streams(Session& session, const Call& call, ConsumerTold told, std::string trouble = {}) {
  std::size_t things = 0;
  if (told.streams && told.streams->members)
    for (const DescribedConsumer& member : *told.streams->members) things += 10 + 10 * member.assigned->size();
  respond_with(session, call, things,
               [told = std::move(told), trouble = std::move(trouble)] { return answer_of(told, trouble); });
}

void make_internal_topics(Session& session, const Call& call, ConsumerTold told) {
  const ResolvedTopology& resolved = *told.streams->resolved;
  CreateTopics create;
  const CatalogActor* catalog = nullptr;
  std::size_t partitions = 0;
  for (const StreamsWire::TopicInfo* missing : resolved.missing) {
    const std::string_view name = missing->name.view();
    if (!(catalog = session.access().create_topic(name)))
      return tell_streams(session, call, std::move(told), "; this member may not create " + missing->name.str());
    NewTopic& topic = create.topics.emplace_back();
    topic.name = session.access().whole_topic(name);
    topic.partitions = resolved.partitions.at(name);
    partitions += static_cast<std::size_t>(topic.partitions);
    for (const auto& [key, value] : missing->topic_configs) topic.config[key.str()] = value.str();
    topic.owner = session.access().owner_key();
    for (const auto& [key, value] : topic.config)
      if (const std::string why = session.access().check_topic_setting(name, key, value); !why.empty())
        return tell_streams(session, call, std::move(told), "; " + why);
    if (create.topics.size() == 100) break;  // the others at the next heartbeat
  }
  if (!session.take_mutations(partitions, true))
    return tell_streams(session, call, std::move(told), "; its quota is used up");
  ask(
      &session, *catalog, std::move(create),
      [&session, call, told](const TopicsApplied& applied) mutable {
        for (const TopicOutcome& outcome : applied.topics)
          if (outcome.error != Errc::none && outcome.error != Errc::topic_exists)
            return tell_streams(session, call, told, "; they cannot be created: " + outcome.reason);
        if (applied.error == Errc::none) told.interval_ms = std::min(told.interval_ms, kAfterNewTopicsMs);
        tell_streams(session, call, told);
      },
      [&session, call, told](const caf::error&) { tell_streams(session, call, told); });
}

class StreamsHeartbeatWork {
 public:
  StreamsHeartbeatWork(Session& session, const Call& call, OpenGroup group, StreamsWire request)
      : session_(session), call_(call), group_(std::move(group)), request_(std::move(request)) {}

  Next step() {
    if (request_.topology) {
      read_ = std::make_shared<Result<StreamsTopologyRef, std::string>>(Unexpected{std::string()});
      StreamsWire alone;
      alone.topology = std::exchange(request_.topology, std::nullopt);
      return {
          .elsewhere = [to = read_, alone = std::move(alone)] { *to = StreamsTopology::read(encode_streams(alone)); }};
    }
    if (read_ && !*read_) return refuse({ErrorCode::streams_invalid_topology, read_->error()});
    if (read_ && !unchecked_) unchecked_ = (**read_)->topics->begin();
    if (read_ && *unchecked_ != (**read_)->topics->end()) {
      if (session_.access().allow(Verb::describe, {Kind::topic, *(*unchecked_)++})) return {};
      return refuse({ErrorCode::topic_authorization_failed});
    }
    return ask_group();
  }

 private:
  Next ask_group() {
    StreamsSaid said{read_ ? **read_ : nullptr,
                     {},
                     {},
                     std::move(request_.active_tasks),
                     std::move(request_.standby_tasks),
                     request_.endpoint_information_epoch,
                     request_.shutdown_application};
    if (request_.process_id) {
      StreamsWire about;
      about.process_id = request_.process_id;
      about.user_endpoint = request_.user_endpoint;
      about.client_tags = std::move(request_.client_tags);
      if (!about.client_tags || about.client_tags->size() < kMostAboutBytes) said.about = encode_streams(about);
      if (said.about.empty() || said.about.size() > kMostAboutBytes)
        return refuse({ErrorCode::invalid_request, "process id, endpoint and tags must be at most 4 KiB"});
      said.process = process_key(request_.process_id->view());
    }
    ConsumerHeartbeat heartbeat;
    heartbeat.kind = GroupKind::streams;
    heartbeat.member = request_.member_id.str();
    heartbeat.client_id = session_.client_id();
    heartbeat.client_host = "/" + session_.peer_ip();
    heartbeat.tenant = session_.access().tenant();
    heartbeat.epoch = request_.member_epoch;
    heartbeat.rack = string(request_.rack_id);
    if (request_.rebalance_timeout_ms >= 0) heartbeat.rebalance_timeout_ms = request_.rebalance_timeout_ms;
    heartbeat.streams = std::make_shared<const StreamsSaid>(std::move(said));
    session_.ask_coordinator(
        group_, std::move(heartbeat), ConsumerTold{}, [&session = session_, call = call_](ConsumerTold told) {
          const bool lacks_topics = told.streams && told.streams->resolved && !told.streams->resolved->missing.empty();
          lacks_topics ? make_internal_topics(session, call, std::move(told))
                       : tell_streams(session, call, std::move(told));
        });
    return {.more = false};
  }
  Next refuse(const ConsumerTold& told) {
    tell_streams(session_, call_, told);
    return {.more = false};
  }

  Session& session_;
  Call call_;
  OpenGroup group_;
  StreamsWire request_;
  std::shared_ptr<Result<StreamsTopologyRef, std::string>> read_;
  std::optional<std::set<std::string>::const_iterator> unchecked_;
};

}  // namespace

void streams_group_heartbeat(Session& session, const Call& call, StreamsGroupHeartbeatRequest request) {
  OpenGroup group = session.access().open_group(Verb::read, request.group_id.view());
  if (!group.coordinator) return tell_streams(session, call, {group.error});
  if (const std::string_view fault = fault_of(request); !fault.empty())
    return tell_streams(session, call, {ErrorCode::invalid_request, fault});
  in_slices(session, [work = StreamsHeartbeatWork(session, call, std::move(group), std::move(request))]() mutable {
    return work.step();
  });
}

}  // namespace braid::kafka
