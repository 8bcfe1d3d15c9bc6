// Braid, Apache-2.0.
//
// What mqadmin asks about topics.
#include "actors/rocketmq/admin/each_queue.hpp"
#include "codecs/rocketmq/names.hpp"
#include "config/config_list.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::int32_t kReadAndWrite = 6;

template <class Change>
void change_catalog(Session& session, const Call& call, const CatalogActor* catalog, Change change) {
  if (!catalog) return session.refuse(call, {ResponseCode::no_permission, "no ACL allows this change of the topic"});
  const auto applied = [&session, call](const TopicsApplied& reply) {
    const Errc error = reply.topics.empty() ? reply.error : reply.topics.front().error;
    const std::string& reason = reply.topics.empty() ? reply.reason : reply.topics.front().reason;
    if (error == Errc::none || error == Errc::topic_exists) return session.respond(call);
    session.refuse(call, {ResponseCode::system_error, reason.empty() ? std::string(to_string(error)) : reason});
  };
  ask(&session, *catalog, std::move(change), applied, [applied](const caf::error&) {
    applied({Errc::shutting_down, {}, {}});
  });
}

/// Every topic takes every type of message, so a topic's type needs no setting.
Result<bool, Refusal> is_compacted(std::string_view attributes) {
  bool compacts = false;
  for (const std::string& each : split_config_list(std::string(attributes))) {
    compacts |= each == "+cleanup.policy=COMPACTION";
    if (!each.starts_with("+message.type=") && each != "+cleanup.policy=COMPACTION" && each != "+cleanup.policy=DELETE")
      return Unexpected{Refusal{ResponseCode::invalid_parameter,
                                "only the attributes message.type and cleanup.policy are supported"}};
  }
  return compacts;
}

Json config_json(const std::string& name, const Topic& topic) {
  const std::int64_t queues = std::ssize(topic.partitions);
  return Json::Object{{"topicName", name},     {"readQueueNums", queues},         {"writeQueueNums", queues},
                      {"perm", kReadAndWrite}, {"topicFilterType", "SINGLE_TAG"}, {"topicSysFlag", 0},
                      {"order", false}};
}

/// `make` runs on another thread, and gets the topics that the client may describe.
void respond_with_topics(Session& session, const Call& call,
                         Json (*make)(const std::vector<std::pair<std::string, TopicRef>>&)) {
  const auto body = std::make_shared<std::string>();
  session.hold();
  const auto work = [body, make, list = session.access.log().list_topics()] {
    std::vector<std::pair<std::string, TopicRef>> topics;
    list.for_each([&](std::string_view name, const TopicRef& topic) {
      if (!topic->internal) topics.emplace_back(rocketmq_topic_of(name), topic);
    });
    *body = to_json(make(topics));
  };
  session.compute(false, work, [&session, call, body] {
    session.respond_with_text(call, *body);
    session.release();
  });
}

}  // namespace

void put_topic(Session& session, const Call& call, const Command& request) {
  const auto invalid = [&](const char* text) { session.refuse(call, {ResponseCode::invalid_parameter, text}); };
  const auto queues = require_number(session, call, request, "writeQueueNums");
  if (!queues) return;
  if (*queues < 1 || *queues > INT32_MAX || request.number("readQueueNums") != queues)
    return invalid("readQueueNums and writeQueueNums must be the same positive number");
  if (request.number("perm").value_or(kReadAndWrite) != kReadAndWrite)
    return invalid("perm must be 6; use ACLs to restrict a topic");
  const auto compacts = is_compacted(request.text("attributes"));
  if (is_refused(session, call, compacts)) return;
  kafka::Access& log = session.access.log();
  const std::string name = braid_topic_of(request.text("topic"));
  const auto partitions = static_cast<std::int32_t>(*queues);
  if (const kafka::OpenTopic known = log.open_topic(Verb::describe, name)) {
    if (partitions < std::ssize(known->partitions)) return invalid("the number of a topic's queues cannot shrink");
    if (request.text("attributes").find("cleanup.policy") != std::string_view::npos &&
        *compacts != known->settings.compacts())
      return invalid("change cleanup.policy with `braid topic set`");
    if (partitions == std::ssize(known->partitions)) return session.respond(call);
    return change_catalog(session, call, log.change(log.open_topic(Verb::alter, name)),
                          CreatePartitions{{{known->name, partitions, {}}}});
  }
  CreateTopics creation;
  NewTopic& topic = creation.topics.emplace_back();
  topic.name = log.whole_topic(name);
  topic.partitions = partitions;
  topic.owner = log.owner_key();
  if (*compacts) topic.config = {{"cleanup.policy", "compact"}};
  change_catalog(session, call, log.create_topic(name), std::move(creation));
}

/// mqadmin deletes a topic first at the broker and then at the name server, so a missing topic is no error.
void delete_topic(Session& session, const Call& call, const Command& request) {
  const auto topic = session.access.open_topic(Verb::remove, request.text("topic"));
  if (!topic && topic.error().code == ResponseCode::no_topic) return session.respond(call);
  if (!is_refused(session, call, topic))
    change_catalog(session, call, session.access.log().change(*topic), DeleteTopics{{{(*topic)->name, {}}}});
}

void list_topics(Session& session, const Call& call, const Command&) {
  respond_with_topics(session, call, [](const std::vector<std::pair<std::string, TopicRef>>& topics) -> Json {
    Json::Array names;
    for (const auto& [name, topic] : topics) names.emplace_back(name);
    return Json::Object{{"topicList", std::move(names)}};
  });
}

void list_topic_configs(Session& session, const Call& call, const Command&) {
  respond_with_topics(session, call, [](const std::vector<std::pair<std::string, TopicRef>>& topics) -> Json {
    Json::Object table;
    for (const auto& [name, topic] : topics) table.emplace_back(name, config_json(name, *topic));
    return Json::Object{{"topicConfigTable", std::move(table)},
                        {"dataVersion", Json::Object{{"counter", 0}, {"timestamp", 0}}}};
  });
}

void find_topic_config(Session& session, const Call& call, const Command& request) {
  const auto topic = session.access.open_topic(Verb::describe, request.text("topic"));
  if (!is_refused(session, call, topic))
    session.respond_with_json(call, config_json(std::string(request.text("topic")), **topic));
}

void describe_topic(Session& session, const Call& call, const Command& request) {
  const auto topic = session.access.open_topic(Verb::describe, request.text("topic"));
  if (is_refused(session, call, topic)) return;
  const auto queues = std::make_shared<std::vector<OpenQueue>>(queues_of(std::string(request.text("topic")), *topic));
  const auto rows = std::make_shared<std::vector<Json>>(queues->size());
  const auto describe = [&session, queues, rows](std::size_t i, const QueueDone& done) {
    (*queues)[i].partition.request(&session, DescribeLog{}, [=, &session](const LogDescription& log) {
      if (log.error != Errc::none) return done(unavailable(log.error));
      (*queues)[i].partition.request(&session, FindOffset{kMaxTimestamp}, [=](const OffsetFound& newest) {
        (*rows)[i] = Json::Object{{"minOffset", log.log_start.value},
                                  {"maxOffset", log.high_watermark.value},
                                  {"lastUpdateTimestamp", std::max<std::int64_t>(newest.timestamp.value, 0)}};
        done(std::nullopt);
      });
    });
  };
  for_each_queue(session, call, queues->size(), describe,
                 [=, &session] { session.respond_with_text(call, offset_table(*queues, *rows)); });
}

}  // namespace braid::rocketmq
