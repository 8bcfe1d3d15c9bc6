// Braid, Apache-2.0.
#include "actors/kafka/handlers/config_resources.hpp"
#include "actors/kafka/brokers.hpp"

#include "model/names.hpp"

namespace braid::kafka {

namespace {

ConfigRefusal check_broker(const Session& session, std::string_view name, bool may_be_empty) {
  if (name.empty() && may_be_empty) return {};
  const Brokers brokers(session);
  if (std::ranges::any_of(brokers.all, [&](std::int32_t id) { return name == std::to_string(id); })) return {};
  return {ErrorCode::invalid_request, brokers.sentence()};
}

ConfigRefusal check_name(const Session& session, std::int8_t type, std::string_view name) {
  switch (static_cast<ConfigResource>(type)) {
    case ConfigResource::topic:
      if (const auto problem = topic_name_problem(name); !problem.empty())
        return {ErrorCode::invalid_topic_exception, std::string(problem)};
      return {};
    case ConfigResource::broker:
      return check_broker(session, name, true);
    case ConfigResource::broker_logger:
      return check_broker(session, name, false);
    case ConfigResource::client_metrics:
    case ConfigResource::group:
      if (name.empty()) return {ErrorCode::invalid_request, "the resource has no name"};
      return {};
  }
  return {ErrorCode::invalid_request, "there is no such kind of resource"};
}

}  // namespace

OpenResource open_config_resource(Session& session, Verb verb, std::int8_t type, std::string_view name) {
  if (ConfigRefusal refusal = check_name(session, type, name)) return {std::move(refusal)};
  Access& access = session.access();
  if (type == static_cast<std::int8_t>(ConfigResource::topic)) {
    const OpenTopic topic = access.open_topic(verb, name);
    if (!topic) return {{topic.error(), topic.is_denied() ? "no ACL allows this operation" : "there is no such topic"}};
    return {{}, topic, access.change(topic)};
  }
  const bool of_group = type == static_cast<std::int8_t>(ConfigResource::group);
  const CatalogActor* catalog = access.change(verb, of_group ? Resource{Kind::group, name} : kCluster);
  if (!catalog)
    return {{of_group ? ErrorCode::group_authorization_failed : ErrorCode::cluster_authorization_failed,
             "no ACL allows this operation"}};
  if (of_group) return {{}, {}, catalog, ResourceKind::group, whole_name(access.tenant(), name)};
  if (type == static_cast<std::int8_t>(ConfigResource::client_metrics))
    return {{}, {}, catalog, ResourceKind::client_metrics, std::string(name)};
  return {{}, {}, catalog};
}

}  // namespace braid::kafka
