// Braid, Apache-2.0.
//
// IncrementalAlterConfigs: single settings of a resource, set, put back to their default, or (lists) with items more or
// fewer (KIP-339). The others stay as they are.
#include <algorithm>
#include <set>

#include "actors/kafka/handlers/config_changes.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "config/config_list.hpp"

namespace braid::kafka {

namespace {

enum class Operation : std::int8_t { set = 0, remove = 1, append = 2, subtract = 3 };

/// What holds for a topic that sets nothing. Made once: it takes longer than a hundred operations.
using DefaultConfig = std::vector<TopicConfigEntry>;

/// The present value of a list, under the name that the resource has for it; nothing when it is no list.
std::optional<std::string> present_list(Session& session, const DefaultConfig& defaults, const ConfigChange& change,
                                        const std::string& name) {
  const bool of_topic = change.resource_type == static_cast<std::int8_t>(ConfigResource::topic);
  const OpenTopic topic =
      of_topic ? session.access().open_topic(Verb::alter_configs, change.resource_name) : OpenTopic();
  for (const TopicConfigEntry& entry : defaults) {
    if (entry.info->type != ConfigType::list ||
        name != (of_topic ? entry.info->name : broker_name_of(entry.info->name)))
      continue;
    if (topic && topic->config.contains(name)) return topic->config.at(name);
    return entry.value;
  }
  return std::nullopt;
}

/// One operation as the value that it leads to.
ConfigRefusal translate(Session& session, const DefaultConfig& defaults,
                        const IncrementalAlterConfigsRequest::Config& config, ConfigChange& change) {
  const std::string name = config.name.str();
  const auto operation = static_cast<Operation>(config.config_operation);
  if (operation == Operation::remove) {
    change.edits.push_back({name, std::nullopt});
    return {};
  }
  if (!config.value) return {ErrorCode::invalid_request, "setting \"" + name + "\" has no value"};
  if (operation == Operation::set) {
    change.edits.push_back({name, config.value->str()});
    return {};
  }
  if (operation != Operation::append && operation != Operation::subtract)
    return {ErrorCode::invalid_request, "there is no such operation"};
  const auto present = present_list(session, defaults, change, name);
  if (!present) return {ErrorCode::invalid_config, "setting \"" + name + "\" is not a list"};
  std::vector<std::string> items = split_config_list(*present);
  const std::vector<std::string> named = split_config_list(config.value->view());
  if (operation == Operation::append) {
    std::set<std::string> known(items.begin(), items.end());
    for (const std::string& item : named)
      if (known.insert(item).second) items.push_back(item);
  } else {
    const std::set<std::string> unwanted(named.begin(), named.end());
    std::erase_if(items, [&](const std::string& item) { return unwanted.contains(item); });
  }
  change.edits.push_back({name, join_config_list(items)});
  return {};
}

}  // namespace

void incremental_alter_configs(Session& session, const Call& call, IncrementalAlterConfigsRequest request) {
  const DefaultConfig defaults = describe_topic_config({}, session.services().settings.topic_defaults,
                                                       session.access().cluster_settings()->topic_defaults);
  std::vector<ConfigChange> changes;
  IncrementalAlterConfigsResponse response;
  for (const IncrementalAlterConfigsRequest::Resource& resource : request.resources) {
    ConfigChange& change = changes.emplace_back();
    change.resource_type = resource.resource_type;
    change.resource_name = resource.resource_name.str();
    for (const IncrementalAlterConfigsRequest::Config& config : resource.configs)
      if (auto refusal = translate(session, defaults, config, change)) change.refusal = std::move(refusal);
    IncrementalAlterConfigsResponse::Response& place = response.responses.emplace_back();
    place.resource_type = resource.resource_type;
    place.resource_name = resource.resource_name;
  }
  refuse_repeated(changes);
  change_configs(session, std::move(changes), request.validate_only,
                 [&session, call, response](const std::vector<ConfigRefusal>& refusals) mutable {
                   for (std::size_t i = 0; i < refusals.size(); ++i) {
                     response.responses[i].error_code = refusals[i].error;
                     if (refusals[i]) response.responses[i].error_message = Text(refusals[i].reason);
                   }
                   session.respond(call, response);
                 });
}

}  // namespace braid::kafka
