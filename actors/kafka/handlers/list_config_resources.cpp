// Braid, Apache-2.0.
//
// ListConfigResources: what DescribeConfigs can be asked about. Of groups those that have settings; version 0 asks for
// subscriptions to client metrics only.
#include <algorithm>

#include "actors/kafka/handlers/config_resources.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

namespace {
constexpr std::int16_t kFirstListConfigResourcesWithTypes = 1;
}

void list_config_resources(Session& session, const Call& call, ListConfigResourcesRequest request) {
  if (!session.access().allow(Verb::describe_configs, kCluster))
    return refuse<ListConfigResourcesResponse>(session, call, ErrorCode::cluster_authorization_failed);
  ListConfigResourcesResponse response;
  if (call.version < kFirstListConfigResourcesWithTypes)
    request.resource_types = {static_cast<std::int8_t>(ConfigResource::client_metrics)};
  constexpr ConfigResource all[] = {ConfigResource::topic, ConfigResource::broker, ConfigResource::broker_logger,
                                    ConfigResource::client_metrics, ConfigResource::group};
  const auto& types = request.resource_types;
  const auto wants = [&](ConfigResource type) {
    return types.empty() || std::find(types.begin(), types.end(), static_cast<std::int8_t>(type)) != types.end();
  };
  for (const std::int8_t type : types) {
    if (std::find(std::begin(all), std::end(all), static_cast<ConfigResource>(type)) != std::end(all)) continue;
    response.error_code = ErrorCode::unsupported_version;
    return session.respond(call, response);
  }
  const auto add = [&](ConfigResource type, std::string_view name) {
    response.config_resources.push_back({Text(name), static_cast<std::int8_t>(type)});
  };
  if (wants(ConfigResource::topic))
    session.access().list_topics().for_each(
        [&](std::string_view name, const TopicRef&) { add(ConfigResource::topic, name); });
  for (const ConfigResource type : {ConfigResource::broker, ConfigResource::broker_logger})
    if (wants(type)) add(type, std::to_string(session.node_id()));
  const ResourceConfigs& resources = *session.access().resource_configs();
  if (wants(ConfigResource::client_metrics))
    for (const auto& each : resources.client_metrics) add(ConfigResource::client_metrics, each.first);
  if (wants(ConfigResource::group))
    for (const auto& each : resources.groups)
      if (const auto said = name_within(session.access().tenant(), each.first);
          said && !session.access().rights().decide(Verb::describe, {Kind::group, *said}).is_forbidden())
        add(ConfigResource::group, *said);
  session.respond(call, response);
}

}  // namespace braid::kafka
