// Braid, Apache-2.0.
//
// CreateTopics: what Kafka's clients may ask for, put into the catalog's terms. Topics succeed and fail one by one.
#include <memory>
#include <set>
#include <unordered_map>

#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/session.hpp"
#include "model/reserved_topics.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstCreateTopicsWithQuotaError = 6;
/// In any version: version 4 made it official, but kafkajs sends it in version 3, and Kafka takes it.
constexpr std::int32_t kDefault = -1;

struct Refusal {
  ErrorCode error = ErrorCode::none;
  std::string reason;
};

/// Partitions 0 to n-1. Replication is the cluster's, not a topic's: a wish that could be met is taken, and Metadata
/// tells what is.
Refusal check_assignments(const CreateTopicsRequest::Topic& wanted, const Brokers& brokers) {
  if (wanted.num_partitions != kDefault || wanted.replication_factor != kDefault)
    return {ErrorCode::invalid_request,
            "a topic must have either assignments, or a number of partitions and a replication factor"};
  std::set<std::int32_t> indexes;
  for (const CreateTopicsRequest::Assignment& assignment : wanted.assignments) {
    if (!brokers.can_hold(assignment.broker_ids)) return {ErrorCode::invalid_replica_assignment, brokers.sentence()};
    indexes.insert(assignment.partition_index);
  }
  const auto count = static_cast<std::int32_t>(wanted.assignments.size());
  if (indexes.size() != wanted.assignments.size() || *indexes.begin() != 0 || *indexes.rbegin() != count - 1)
    return {ErrorCode::invalid_replica_assignment, "partitions have to be numbered from 0 without gaps"};
  return {};
}

Refusal check(const CreateTopicsRequest::Topic& wanted, const Brokers& brokers) {
  for (const CreateTopicsRequest::Config& config : wanted.configs)
    if (!config.value) return {ErrorCode::invalid_config, "setting \"" + config.name.str() + "\" has no value"};
  if (!wanted.assignments.empty()) return check_assignments(wanted, brokers);
  if (wanted.num_partitions < 1 && wanted.num_partitions != kDefault)
    return {ErrorCode::invalid_partitions, "a topic must have at least one partition"};
  if (wanted.replication_factor != kDefault &&
      (wanted.replication_factor < 1 || wanted.replication_factor > std::ssize(brokers.all)))
    return {ErrorCode::invalid_replication_factor,
            brokers.all.size() == 1 ? "there is one broker, so the replication factor must be 1"
                                    : "the replication factor must be 1 to " + std::to_string(brokers.all.size()) +
                                          ": " + brokers.sentence()};
  return {};
}

NewTopic translate(const CreateTopicsRequest::Topic& wanted, const KafkaSettings& settings) {
  NewTopic topic;
  if (!wanted.assignments.empty())
    topic.partitions = static_cast<std::int32_t>(wanted.assignments.size());
  else
    topic.partitions = wanted.num_partitions == kDefault ? settings.default_partitions : wanted.num_partitions;
  for (const CreateTopicsRequest::Config& config : wanted.configs)
    topic.config.insert_or_assign(config.name.str(), config.value->str());
  return topic;
}

struct CreateWork {
  Session& session;
  const Call call;
  const CreateTopicsRequest request;
  std::unordered_map<std::string_view, int> named = {};
  CreateTopicsResponse response = {};
  CreateTopics create = {};
  const CatalogActor* catalog = nullptr;
  std::vector<std::size_t> places = {};  ///< of the topics that go to the catalog

  CreateWork(Session& its_session, const Call& its_call, CreateTopicsRequest its_request)
      : session(its_session), call(its_call), request(std::move(its_request)) {
    create.validate_only = request.validate_only;
    response.topics.resize(request.topics.size());
    for (const CreateTopicsRequest::Topic& wanted : request.topics) ++named[wanted.name.view()];
  }

  void refuse(std::size_t place, ErrorCode error, std::string_view reason) {
    CreateTopicsResponse::Topic& topic = response.topics[place];
    topic.error_code = error;
    topic.configs.reset();
    topic.error_message.reset();
    if (!reason.empty()) topic.error_message = Text(reason);
  }
  void refuse_all(ErrorCode error, std::string_view reason) {
    for (const std::size_t place : places) refuse(place, error, reason);
    session.respond(call, response);
  }

  bool exists(std::string_view name) const {
    Access& access = session.access();
    return access.may(Verb::describe, {Kind::topic, name}) && access.open_topic(Verb::describe, name);
  }

  void take(std::size_t i) {
    const CreateTopicsRequest::Topic& wanted = request.topics[i];
    response.topics[i].name = wanted.name;
    const CatalogActor* granted = session.access().create_topic(wanted.name.view());
    if (!granted) return refuse(i, ErrorCode::topic_authorization_failed, {});
    catalog = granted;
    Refusal refusal = check(wanted, Brokers(session));
    // Applications make sure of their topics at each start, and go on after this one error only.
    if (refusal.error != ErrorCode::none && exists(wanted.name.view()))
      refusal = {ErrorCode::topic_already_exists, "topic \"" + wanted.name.str() + "\" exists"};
    if (named[wanted.name.view()] > 1) refusal = {ErrorCode::invalid_request, "the request names the topic twice"};
    if (refusal.error != ErrorCode::none) return refuse(i, refusal.error, refusal.reason);
    NewTopic topic = translate(wanted, session.settings());
    for (const auto& [key, value] : topic.config)
      if (const std::string why = session.access().check_topic_setting(wanted.name.view(), key, value); !why.empty())
        return refuse(i, key == kMirrorSetting ? ErrorCode::invalid_config : ErrorCode::topic_authorization_failed,
                      why);
    topic.name = session.access().whole_topic(wanted.name.view());
    topic.owner = session.access().owner_key();
    if (!request.validate_only && !session.take_mutations(static_cast<std::size_t>(topic.partitions),
                                                          call.version >= kFirstCreateTopicsWithQuotaError))
      return refuse(i, ErrorCode::throttling_quota_exceeded, "the quota controller_mutation_rate is used up");
    create.topics.push_back(std::move(topic));
    places.push_back(i);
  }
};

/// A created topic's place in the answer, with all of its settings.
void describe(CreateTopicsResponse::Topic& topic, const TopicOutcome& outcome, std::int32_t partitions,
              const Brokers& brokers, const TopicDefaults& defaults, const TopicConfig& cluster_defaults) {
  topic.error_code = ErrorCode::none;
  topic.error_message.reset();
  topic.topic_id = outcome.id;
  topic.num_partitions = partitions;
  topic.replication_factor = static_cast<std::int16_t>(
      (outcome.topic ? brokers.keeping(outcome.topic->settings, brokers.replicas, brokers.leader) : brokers.replicas)
          .size());
  const TopicConfig config = outcome.topic ? outcome.topic->config : TopicConfig{};
  topic.configs.emplace();
  for (const TopicConfigEntry& entry : describe_topic_config(config, defaults, cluster_defaults)) {
    CreateTopicsResponse::Config setting;
    setting.name = Text(entry.info->name);
    setting.value = Text(entry.value);
    setting.config_source = static_cast<std::int8_t>(entry.source());
    topic.configs->push_back(std::move(setting));
  }
}

void respond(const std::shared_ptr<CreateWork>& work, const std::vector<std::int32_t>& partitions,
             const TopicsApplied& applied) {
  if (applied.error != Errc::none) return work->refuse_all(to_error_code(applied.error), applied.reason);
  std::vector<std::pair<std::size_t, TopicOutcome>> created;
  for (std::size_t i = 0; i < work->places.size() && i < applied.topics.size(); ++i) {
    const TopicOutcome& outcome = applied.topics[i];
    if (outcome.error != Errc::none)
      work->refuse(work->places[i], to_error_code(outcome.error), outcome.reason);
    else
      created.emplace_back(i, outcome);
  }
  // From here on the answer may be on another thread.
  work->session.drop_deadline(work->call);
  const LoopServices& services = work->session.services();
  respond_with(work->session, work->call, created.size() * topic_config_table().size(),
               [response = std::move(work->response), places = work->places, created = std::move(created), partitions,
                brokers = Brokers(work->session), &settings = services.settings,
                cluster = work->session.access().cluster_settings()]() mutable {
                 for (const auto& [i, outcome] : created)
                   describe(response.topics[places[i]], outcome, partitions[i], brokers, settings.topic_defaults,
                            cluster->topic_defaults);
                 return std::move(response);
               });
}

void create(const std::shared_ptr<CreateWork>& work) {
  Session& session = work->session;
  if (work->create.topics.empty()) return session.respond(work->call, work->response);
  std::vector<std::int32_t> partitions;
  for (const NewTopic& topic : work->create.topics) partitions.push_back(topic.partitions);
  if (work->request.timeout_ms > 0)
    session.set_deadline(work->call, work->request.timeout_ms, [work] {
      work->refuse_all(ErrorCode::request_timed_out, "the operation may still complete later");
    });
  ask(
      &session, *work->catalog, std::move(work->create),
      [work, partitions = std::move(partitions)](const TopicsApplied& applied) { respond(work, partitions, applied); },
      [work](const caf::error&) { work->refuse_all(ErrorCode::request_timed_out, "the catalog did not answer"); });
}

}  // namespace

void create_topics(Session& session, const Call& call, CreateTopicsRequest request) {
  const auto work = std::make_shared<CreateWork>(session, call, std::move(request));
  in_slices(session, [work, i = std::size_t{0}]() mutable -> Next {
    if (i < work->request.topics.size()) {
      work->take(i++);
      return {};
    }
    create(work);
    return {.more = false};
  });
}

}  // namespace braid::kafka
