// Braid, Apache-2.0.
//
// ListConfigResources: what DescribeConfigs can be asked about. Of groups those that have settings; version 0 asks for
// subscriptions to client metrics only.
#include <algorithm>
#include <set>

#include "actors/kafka/handlers/config_resources.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {
constexpr std::int16_t kFirstListConfigResourcesWithTypes = 1;
}

void list_config_resources(Session& session, const Call& call, ListConfigResourcesRequest request) {
  if (!session.access().allow(Verb::describe_configs, kCluster))
    return refuse<ListConfigResourcesResponse>(session, call, ErrorCode::cluster_authorization_failed);
  if (call.version < kFirstListConfigResourcesWithTypes)
    request.resource_types = {static_cast<std::int8_t>(ConfigResource::client_metrics)};
  constexpr ConfigResource all[] = {ConfigResource::topic, ConfigResource::broker, ConfigResource::broker_logger,
                                    ConfigResource::client_metrics, ConfigResource::group};
  std::set<ConfigResource> types;
  for (const std::int8_t type : request.resource_types) {
    if (std::ranges::find(all, static_cast<ConfigResource>(type)) == std::end(all))
      return refuse<ListConfigResourcesResponse>(session, call, ErrorCode::unsupported_version);
    types.insert(static_cast<ConfigResource>(type));
  }
  const auto wants = [types](ConfigResource type) { return types.empty() || types.contains(type); };
  const TopicList topics = wants(ConfigResource::topic) ? session.access().list_topics() : TopicList();
  const ResourceConfigsRef resources = session.access().resource_configs();
  respond_with(
      session, call, topics.things() + resources->groups.size(),
      [wants, topics, resources, rights = session.access().rights(), broker = std::to_string(session.node_id())] {
        ListConfigResourcesResponse response;
        const auto add = [&](ConfigResource type, std::string_view name) {
          if (wants(type)) response.config_resources.push_back({Text(name), static_cast<std::int8_t>(type)});
        };
        topics.for_each([&](std::string_view name, const TopicRef&) { add(ConfigResource::topic, name); });
        add(ConfigResource::broker, broker);
        add(ConfigResource::broker_logger, broker);
        for (const auto& each : resources->client_metrics) add(ConfigResource::client_metrics, each.first);
        for (const auto& each : resources->groups)
          if (const auto said = name_within(rights.principal().tenant, each.first);
              said && !rights.decide(Verb::describe, {Kind::group, *said}).is_forbidden())
            add(ConfigResource::group, *said);
        return response;
      });
}

}  // namespace braid::kafka
