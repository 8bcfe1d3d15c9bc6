// Braid, Apache-2.0.
//
// DescribeConfigs: settings under Kafka's names, with the place that each value comes from and what it would be without
// it. Resources succeed and fail one by one.
#include <algorithm>

#include "actors/kafka/handlers/config_resources.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/request_parts.hpp"
#include "config/broker_config.hpp"

namespace braid::kafka {

namespace {

using DescribedConfigs = DescribeConfigsResponse;

/// A group has settings whether or not it is there: a few bytes that name another one are kilobytes of answer.
constexpr std::size_t kMostDescribedOfAnyName = 10'000;

/// What a client wants to know of each setting. Looks at nothing that changes: very many answers are written on another
/// thread.
class Describer {
 public:
  Describer(Session& session, const Call& call, DescribeConfigsRequest request)
      : settings_(session.services().settings),
        cluster_(session.access().cluster_settings()),
        resources_(session.access().resource_configs()),
        request_(std::move(request)) {
    for (const DescribeConfigsRequest::Resource& wanted : request_.resources)
      found_.push_back(
          open_config_resource(session, Verb::describe_configs, wanted.resource_type, wanted.resource_name.view()));
    if (call.part * kNamedInPart <= kMostDescribedOfAnyName) return;
    for (OpenResource& found : found_)
      if (found.kind)
        found.refusal = {ErrorCode::invalid_request, "one request may describe at most 10000 such resources"};
  }

  DescribedConfigs describe() const {
    DescribedConfigs response;
    for (std::size_t i = 0; i < found_.size(); ++i)
      response.results.push_back(describe(request_.resources[i], found_[i]));
    return response;
  }

 private:
  DescribedConfigs::Result describe(const DescribeConfigsRequest::Resource& wanted, const OpenResource& found) const {
    DescribedConfigs::Result result;
    result.resource_type = wanted.resource_type;
    result.resource_name = wanted.resource_name;
    if (found.refusal) {
      result.error_code = found.refusal.error;
      result.error_message = Text(found.refusal.reason);
      return result;
    }
    const auto type = static_cast<ConfigResource>(wanted.resource_type);
    if (type == ConfigResource::topic)
      add_topic(result, *found.topic);
    else if (type == ConfigResource::broker && wanted.resource_name.empty())
      add_topic_defaults(result, true);
    else if (type == ConfigResource::broker)
      add_broker(result);
    else if (found.kind)
      add_resource(result, *found.kind, resources_->find(*found.kind, found.whole_name));
    // Kafka takes an empty list for "all" too.
    if (wanted.configuration_keys && !wanted.configuration_keys->empty())
      std::erase_if(result.configs, [&](const DescribedConfigs::Config& config) {
        return std::find(wanted.configuration_keys->begin(), wanted.configuration_keys->end(), config.name) ==
               wanted.configuration_keys->end();
      });
    return result;
  }

  using Origin = TopicConfigEntry::Origin;

  const TopicConfig& cluster_defaults() const { return cluster_->topic_defaults; }

  /// `origins`: at least one, the one in force first.
  DescribedConfigs::Config describe(std::string_view name, ConfigType type, bool read_only,
                                    const std::vector<Origin>& origins, std::string_view text) const {
    DescribedConfigs::Config config;
    config.name = Text(name);
    config.value = Text(origins.front().value);
    config.read_only = read_only;
    config.config_source = static_cast<std::int8_t>(origins.front().source);
    config.config_type = static_cast<std::int8_t>(type);
    config.documentation.reset();
    if (request_.include_documentation) config.documentation = Text(text);
    if (request_.include_synonyms)
      for (const Origin& origin : origins)
        config.synonyms.push_back({Text(origin.name), Text(origin.value), static_cast<std::int8_t>(origin.source)});
    return config;
  }

  void add_topic(DescribedConfigs::Result& result, const Topic& topic) const {
    for (const TopicConfigEntry& entry :
         describe_topic_config(topic.config, settings_.topic_defaults, cluster_defaults()))
      result.configs.push_back(describe(entry.info->name, entry.info->type, false, entry.origins, entry.info->text));
  }
  /// What topics have that say nothing, under the broker's names of it.
  void add_topic_defaults(DescribedConfigs::Result& result, bool only_of_cluster) const {
    for (TopicConfigEntry& entry : describe_topic_config({}, settings_.topic_defaults, cluster_defaults())) {
      if (only_of_cluster) {
        if (entry.source() != ConfigSource::cluster) continue;
        entry.origins.resize(1);
      }
      result.configs.push_back(
          describe(broker_name_of(entry.info->name), entry.info->type, false, entry.origins, entry.info->text));
    }
  }
  void add_broker(DescribedConfigs::Result& result) const {
    for (const BrokerConfigInfo& info : broker_config_table()) {
      std::vector<Origin> origins;
      const std::string value = info.value(settings_), built_in = info.value(Settings{});
      if (value != built_in) origins.push_back({info.name, value, ConfigSource::node});
      origins.push_back({info.name, built_in, ConfigSource::built_in});
      result.configs.push_back(describe(info.name, info.type, true, origins, broker_config_text(info)));
    }
    add_topic_defaults(result, false);
  }
  void add_resource(DescribedConfigs::Result& result, ResourceKind kind, const ResourceConfig& config) const {
    for (const ResourceConfigInfo& info : resource_config_table(kind)) {
      std::vector<Origin> origins;
      if (const auto set = config.find(info.name); set != config.end())
        origins.push_back(
            {info.name, set->second, kind == ResourceKind::group ? ConfigSource::group : ConfigSource::client_metrics});
      if (const std::string value = info.default_text(settings_.kafka_protocol); value != info.built_in)
        origins.push_back({info.name, value, ConfigSource::node});
      origins.push_back({info.name, std::string(info.built_in), ConfigSource::built_in});
      result.configs.push_back(describe(info.name, info.type, false, origins, info.text));
    }
  }

  const Settings& settings_;
  std::shared_ptr<const ClusterSettings> cluster_;
  ResourceConfigsRef resources_;
  DescribeConfigsRequest request_;
  std::vector<OpenResource> found_;  ///< by resource
};

}  // namespace

void describe_configs(Session& session, const Call& call, DescribeConfigsRequest request) {
  const std::size_t settings = request.resources.size() * topic_config_table().size();
  respond_with(session, call, settings,
               [describer = Describer(session, call, std::move(request))] { return describer.describe(); });
}

}  // namespace braid::kafka
