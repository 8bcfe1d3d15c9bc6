// Braid, Apache-2.0.
//
// Topics, in our own words.
#include <algorithm>
#include <limits>

#include "actors/admin/conditional.hpp"
#include "actors/admin/openapi/arguments.hpp"
#include "actors/admin/routes.hpp"
#include "config/suggest.hpp"
#include "model/names.hpp"
#include "model/reserved_topics.hpp"
#include "model/tenant.hpp"

namespace braid {
namespace {

constexpr std::int64_t default_page = 1000;

AdminResponse bad_request(std::string message) {
  return error_response(400, "bad_request", std::move(message));
}

Json partition_json(const TopicDescription& description, std::size_t index) {
  const PartitionInfo* log = index < description.partitions.size() ? &description.partitions[index] : nullptr;
  const ShardId shard = description.shards[index];
  Json::Object partition{{"partition", count_json(index)},
                         {"log_start", log ? Json(log->log_start.value) : Json()},
                         {"end", log ? Json(log->end.value) : Json()},
                         {"bytes", log ? count_json(log->bytes) : Json()},
                         {"shard", count_json(shard.value)}};
  add_assignment(partition, description.assignments.at(shard));
  return partition;
}

Json description_json(const TopicDescription& description) {
  Json::Array partitions;
  for (std::size_t i = 0; i < description.shards.size(); ++i) partitions.push_back(partition_json(description, i));
  Json::Object settings;
  for (const auto& entry : description.settings)
    settings.emplace_back(
        std::string(entry.info->name),
        Json(Json::Object{{"value", Json(entry.value)}, {"default", Json(entry.source() != ConfigSource::topic)}}));
  return Json(Json::Object{{"topic", to_json_object(description.topic)},
                           {"partitions", Json(std::move(partitions))},
                           {"settings", Json(std::move(settings))}});
}

std::string wrong_type(std::string_view name, std::string_view expected, const Json& found) {
  return "'" + std::string(name) + "': expected " + std::string(expected) + ", not " + std::string(found.type_name());
}

/// The request for a new topic, or what is wrong with it.
Result<NewTopicRequest, std::string> read_new_topic(const Json& body) {
  const auto* members = body.get<Json::Object>();
  if (!members)
    return Unexpected{"expected an object such as {\"name\": \"sensors\", \"partitions\": 3}, not " +
                      std::string(body.type_name())};
  NewTopicRequest request;
  bool named = false;
  for (const auto& [name, value] : *members) {
    if (name == "name") {
      const auto* text = value.get<std::string>();
      if (!text) return Unexpected{wrong_type(name, "a text", value)};
      request.name = *text;
      named = true;
    } else if (name == "partitions") {
      const auto* number = value.get<std::int64_t>();
      if (!number) return Unexpected{wrong_type(name, "a whole number", value)};
      if (*number < 1 || *number > std::numeric_limits<std::int32_t>::max())
        return Unexpected{"'partitions': expected at least 1, not " + std::to_string(*number)};
      request.partitions = static_cast<std::int32_t>(*number);
    } else if (name == "config") {
      const auto* settings = value.get<Json::Object>();
      if (!settings) return Unexpected{wrong_type(name, "an object of texts", value)};
      for (const auto& [key, setting] : *settings) {
        // Numbers are what people write for retention.ms; everything else is a text.
        if (const auto* text = setting.get<std::string>())
          request.config[key] = *text;
        else if (const auto* number = setting.get<std::int64_t>())
          request.config[key] = std::to_string(*number);
        else
          return Unexpected{wrong_type("config." + key, "a text or a whole number", setting)};
      }
    } else {
      const auto near = nearest_name(name, {"name", "partitions", "config"});
      return Unexpected{"unknown field '" + name + "'" +
                        (near.empty() ? "" : ", did you mean '" + std::string(near) + "'?")};
    }
  }
  if (!named) return Unexpected{std::string("the field 'name' is missing")};
  if (const auto problem = topic_name_problem(request.name); !problem.empty())
    return Unexpected{"'" + request.name + "' is not a valid topic name: " + std::string(problem)};
  return request;
}

void create_topic(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  auto wanted = read_new_topic(*request.body);
  if (!wanted) return reply(bad_request(wanted.error()));
  for (const auto& [key, value] : wanted->config)
    if (const std::string why = request.caller ? request.caller->check_topic_setting(wanted->name, key, value) : "";
        !why.empty())
      return reply(
          error_response(key == kMirrorSetting ? 400 : 403, key == kMirrorSetting ? "invalid_setting" : "denied", why));
  if (request.caller) wanted->owner = request.caller->owner_key();
  const std::string said = std::exchange(wanted->name, whole_name(request.rights.principal().tenant, wanted->name));
  api.create_topic(*wanted, [reply = std::move(reply), said](Result<TopicInfo, AdminError> created) {
    if (created) created->name = said;
    reply(created ? AdminResponse{201, to_json_object(*created), {}} : error_response(created.error()));
  });
}

void list_topics(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto query = read_arguments(request);
  if (!query) return reply(query.error());
  const PageWish wish{query->text("after"), static_cast<std::size_t>(query->number("limit", default_page)),
                      query->text("search"), query->text("prefix"), query->flag("internal", true)};
  const bool with_stats = query->flag("stats") || query->flag("figures");
  api.list_topics(request.rights, wish, with_stats, [reply](Result<TopicPage, AdminError> found) {
    if (!found) return reply(error_response(found.error()));
    std::set<NodeId> unanswered = std::move(found->unanswered);
    AdminResponse response = made_elsewhere([page = std::move(*found)] {
      Json::Array list;
      for (const TopicInfo& topic : page.topics) list.push_back(to_json_object(topic));
      Json::Object body{{"topics", Json()}, {"total", count_json(page.total)}};
      body.front().second = std::move(list);
      if (page.next) body.emplace_back("next", *page.next);
      return body;
    });
    reply(with_unanswered(std::move(response), "/api/v1/topics", std::move(unanswered)));
  });
}

/// The topic that the path names; false when it has been refused.
bool is_topic_name(const std::string& name, const AdminAnswer& reply) {
  const auto problem = topic_name_problem(name);
  if (!problem.empty()) reply(bad_request("'" + name + "' is not a valid topic name: " + std::string(problem)));
  return problem.empty();
}

void describe_topic(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  if (!is_topic_name(request.names[0], reply)) return;
  const Resource topic{Kind::topic, request.names[0]};
  const bool sees_settings = request.rights.decide(Verb::describe_configs, topic).allowed;
  if (!sees_settings && !request.rights.decide(Verb::describe, topic))
    return reply({.body = {}, .allow = {}, .denial = schemas::Denial{Verb::describe, request.names[0]}});
  const auto described = [reply = std::move(reply), said = request.names[0],
                          sees_settings](Result<TopicDescription, AdminError> it) {
    if (!it) return reply(error_response(it.error()));
    it->topic.name = said;
    if (!sees_settings) {
      it->topic.config.clear();
      it->settings.clear();
    }
    reply({.body = description_json(*it),
           .allow = {},
           .tag = sees_settings ? entity_tag(to_json(to_json_object(it->topic))) : ""});
  };
  api.describe_topic(whole_name(request.rights.principal().tenant, request.names[0]), described);
}

void delete_topic(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const std::string& name = request.names[0];
  if (!is_topic_name(name, reply)) return;
  api.delete_topic(whole_name(request.rights.principal().tenant, name),
                   [reply = std::move(reply), name](const Outcome<AdminError>& deleted) {
                     reply(deleted ? AdminResponse{200, Json(Json::Object{{"deleted", Json(name)}}), {}}
                                   : error_response(deleted.error()));
                   });
}

constexpr AdminRoute kTopicRoutes[] = {
    {"GET", "/api/v1/topics", kLogIn, list_topics},
    {"POST", "/api/v1/topics", {Need::Of::topic, Verb::create}, create_topic, AdminRoute::Body::needed},
    {"GET", "/api/v1/topics/*", kLogIn, describe_topic},
    {"DELETE", "/api/v1/topics/*", {Need::Of::topic, Verb::remove}, delete_topic},
};

}  // namespace

std::span<const AdminRoute> topic_routes() {
  return kTopicRoutes;
}

TopicInfo info_of(const Topic& topic) {
  return {topic.name, topic.id, static_cast<std::int32_t>(topic.partitions.size()), topic.internal, topic.config};
}

void add_assignment(Json::Object& object, const cluster::Assignment& assignment) {
  const auto ids_of = [](const std::set<NodeId>& nodes) {
    Json::Array ids;
    for (const NodeId node : nodes) ids.emplace_back(node.value);
    return ids;
  };
  object.emplace_back("leader", assignment.leader.value);
  object.emplace_back("replicas", ids_of(assignment.replicas));
  object.emplace_back("in_sync", ids_of(assignment.in_sync));
}

Json to_json_object(const TopicInfo& topic) {
  Json::Object config;
  for (const auto& [name, value] : topic.config) config.emplace_back(name, Json(value));
  Json::Object object{{"name", topic.name},
                      {"id", format_topic_id(topic.id)},
                      {"partitions", topic.partitions},
                      {"internal", topic.internal},
                      {"config", std::move(config)}};
  if (!topic.figures) return object;
  object.emplace_back("records", count_json(topic.figures->records));
  object.emplace_back("bytes", count_json(topic.figures->bytes));
  object.emplace_back("appended", count_json(topic.figures->appended));
  return object;
}

std::string format_topic_id(const TopicId& id) {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string text;
  std::uint32_t bits = 0;
  int count = 0;
  for (const auto byte : id.bytes) {
    bits = (bits << 8) | byte;
    for (count += 8; count >= 6; count -= 6) text += alphabet[(bits >> (count - 6)) & 63];
  }
  if (count > 0) text += alphabet[(bits << (6 - count)) & 63];
  return text;
}

}  // namespace braid
