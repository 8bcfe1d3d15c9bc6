// Braid, Apache-2.0.
//
// Metadata: where partitions are. One node leads them all (brokers.hpp). A topic that does
// not exist may be made on the way; then the answer waits for it, so that the client need not ask again.
#include <map>
#include <memory>

#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/authorized_operations.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/session.hpp"
#include "model/names.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kEmptyMeansAll = 0, kFirstMetadataWithAutoCreateFlag = 4;

/// So many topics are made for one request. For others the client asks again.
constexpr std::size_t kMostCreatedAtOnce = 1000;

struct MetadataWork : std::enable_shared_from_this<MetadataWork> {
  Session& session;
  const LoopServices& services;
  const Call call;
  const MetadataRequest request;
  const security::Rights rights = session.access().rights();
  const Brokers brokers{session};
  TopicList all = {};  ///< that the answer is about, or else these:
  std::vector<OpenTopic> topics = {};
  std::map<std::string, ErrorCode> missing = {};  ///< to be created, and what came of it

  MetadataWork(Session& its_session, const Call& its_call, MetadataRequest its_request)
      : session(its_session), services(session.services()), call(its_call), request(std::move(its_request)) {}

  bool wants_all() const { return !request.topics || (call.version == kEmptyMeansAll && request.topics->empty()); }

  /// The id decides: the Java client sends an empty name beside it, others none.
  static bool is_by_id(const MetadataRequest::Topic& wanted) { return !wanted.name || !wanted.topic_id.is_zero(); }

  OpenTopic find(const MetadataRequest::Topic& wanted) const {
    return is_by_id(wanted) ? session.access().open_topic(Verb::describe, wanted.topic_id)
                            : session.access().open_topic(Verb::describe, wanted.name->view());
  }
  bool may_create(const MetadataRequest::Topic& wanted) const {
    return session.settings().auto_create_topics && !is_by_id(wanted) && is_valid_topic_name(wanted.name->view()) &&
           (call.version < kFirstMetadataWithAutoCreateFlag || request.allow_auto_topic_creation);
  }

  void look_up(const MetadataRequest::Topic& wanted) {
    topics.push_back(find(wanted));
    if (!topics.back() && !topics.back().is_denied() && missing.size() < kMostCreatedAtOnce && may_create(wanted))
      missing.emplace(wanted.name->str(), ErrorCode::none);
  }
  void look_up_created() {
    for (std::size_t i = 0; i < topics.size(); ++i)
      if (const auto& wanted = request.topics->at(i); !topics[i] && wanted.name && missing.count(wanted.name->str()))
        topics[i] = find(wanted);
  }

  void respond() {
    MetadataResponse response;
    for (const auto& [id, host, port, rack] : brokers.reached) {
      MetadataResponse::Broker& broker = response.brokers.emplace_back();
      broker.node_id = id;
      broker.host = Text(host);
      broker.port = port;
      if (!rack.empty()) broker.rack = Text(rack);
    }
    response.cluster_id = Text(services.cluster_id);
    response.controller_id = brokers.leader;
    if (request.include_cluster_authorized_operations)
      response.cluster_authorized_operations = authorized_operations(rights, kCluster);
    std::size_t things = all.things() + topics.size();
    for (const OpenTopic& topic : topics) things += topic ? topic->partitions.size() : 0;
    respond_with(session, call, things, [self = shared_from_this(), response = std::move(response)]() mutable {
      self->add_topics(response);
      return std::move(response);
    });
  }

  // The session may be gone when these run.

  void add_topics(MetadataResponse& response) const {
    response.topics.reserve(topics.size());
    all.for_each([&](std::string_view, const TopicRef& topic) { response.topics.push_back(describe(*topic)); });
    for (std::size_t i = 0; i < topics.size(); ++i) {
      const MetadataRequest::Topic& wanted = request.topics->at(i);
      if (topics[i])
        response.topics.push_back(describe(*topics[i]));
      else if (!is_left_out(wanted, topics[i].error()))
        response.topics.push_back(describe_missing(wanted, topics[i].error()));
    }
  }

  /// Java's consumer asks for the ids that its pattern has brought, and one may be deleted by then. It would take an
  /// empty name for the topic's, and at a null one, as Kafka sends it, it stands still.
  static bool is_left_out(const MetadataRequest::Topic& wanted, ErrorCode error) {
    return wanted.name && error == ErrorCode::unknown_topic_id;
  }

  MetadataResponse::Topic describe(const Topic& topic) const {
    MetadataResponse::Topic place;
    place.name = Text(name_within(rights.principal().tenant, topic.name).value());
    place.topic_id = topic.id;
    place.is_internal = topic.internal;
    if (request.include_topic_authorized_operations)
      place.topic_authorized_operations = authorized_operations(rights, {Kind::topic, place.name->view()});
    place.partitions.resize(topic.partitions.size());
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      MetadataResponse::Partition& partition = place.partitions[i];
      partition.partition_index = static_cast<std::int32_t>(i);
      brokers.describe(topic, topic.partitions[i], partition);
    }
    return place;
  }

  /// The storage of its catalog has failed, and the others go on.
  bool misses_new_topics() const { return brokers.status && brokers.status->replica.phase != cluster::Phase::member; }

  MetadataResponse::Topic describe_missing(const MetadataRequest::Topic& wanted, ErrorCode error) const {
    MetadataResponse::Topic place;
    place.topic_id = wanted.topic_id;
    if (is_by_id(wanted)) {
      place.error_code = error;
      return place;
    }
    place.name = wanted.name;
    const auto why = missing.find(wanted.name->str());
    if (why != missing.end() && why->second != ErrorCode::none)
      place.error_code = why->second;
    else if (!is_valid_topic_name(wanted.name->view()))
      place.error_code = ErrorCode::invalid_topic_exception;
    else if (error == ErrorCode::unknown_topic_or_partition && misses_new_topics())
      place.error_code = ErrorCode::leader_not_available;
    else
      place.error_code = error;
    return place;
  }
};

/// A refusal that may pass is told as "no leader yet": all clients ask again after that one.
ErrorCode creation_error(Errc error) {
  switch (error) {
    case Errc::none:
    case Errc::topic_exists:
      return ErrorCode::none;
    case Errc::invalid_topic_name:
    case Errc::invalid_partitions:
    case Errc::invalid_setting:
    case Errc::over_quota:
      return to_error_code(error);
    default:
      return ErrorCode::leader_not_available;
  }
}

void create_missing(const std::shared_ptr<MetadataWork>& work) {
  Session& session = work->session;
  CreateTopics create;
  const CatalogActor* catalog = nullptr;
  for (auto& [name, error] : work->missing) {
    const CatalogActor* granted = session.access().create_topic(name);
    if (!granted) {
      error = ErrorCode::topic_authorization_failed;
      continue;
    }
    catalog = granted;
    NewTopic topic;
    topic.name = session.access().whole_topic(name);
    topic.owner = session.access().owner_key();
    topic.partitions = session.settings().default_partitions;
    session.take_mutations(static_cast<std::size_t>(topic.partitions), false);
    create.topics.push_back(std::move(topic));
  }
  if (!catalog) return work->respond();
  const std::function<void(const TopicsApplied&, ErrorCode)> answer =
      session.guard_answer([work](const TopicsApplied& applied, ErrorCode of_all) {
        for (auto& [name, outcome] : work->missing)
          if (outcome == ErrorCode::none) outcome = of_all;
        for (const TopicOutcome& outcome : applied.topics)
          work->missing[std::string(name_within(work->session.access().tenant(), outcome.name).value_or(""))] =
              creation_error(outcome.error);
        work->look_up_created();
        work->respond();
      });
  ask(
      &session, *catalog, std::move(create),
      [answer](const TopicsApplied& applied) {
        applied.error == Errc::none ? answer(applied, ErrorCode::none) : answer({}, creation_error(applied.error));
      },
      [answer](const caf::error&) { answer({}, ErrorCode::leader_not_available); });
}

}  // namespace

void metadata(Session& session, const Call& call, MetadataRequest request) {
  const auto work = std::make_shared<MetadataWork>(session, call, std::move(request));
  if (work->wants_all()) {
    work->all = session.access().list_topics();
    return work->respond();
  }
  in_slices(session, [work, i = std::size_t{0}]() mutable -> Next {
    if (i < work->request.topics->size()) {
      work->look_up(work->request.topics->at(i++));
      return {};
    }
    if (work->missing.empty())
      work->respond();
    else
      create_missing(work);
    return {.more = false};
  });
}

}  // namespace braid::kafka
