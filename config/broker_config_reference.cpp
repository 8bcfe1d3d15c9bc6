// Braid, Apache-2.0.
#include "config/broker_config.hpp"
#include "config/resource_config.hpp"
#include "config/topic_config_plain.hpp"

namespace braid {
namespace {

std::string_view type_name(ConfigType type) {
  switch (type) {
    case ConfigType::boolean:
      return "BOOLEAN";
    case ConfigType::text:
      return "STRING";
    case ConfigType::int32:
      return "INT";
    case ConfigType::int16:
      return "SHORT";
    case ConfigType::int64:
      return "LONG";
    case ConfigType::real:
      return "DOUBLE";
    case ConfigType::list:
      return "LIST";
    case ConfigType::unknown:
      break;
  }
  return "UNKNOWN";
}

std::string row(const std::vector<std::string>& cells) {
  std::string line = "|";
  for (const std::string& cell : cells) line += ' ' + cell + " |";
  return line + '\n';
}
std::string in_backticks(std::string_view text) {
  return text.empty() ? std::string() : '`' + std::string(text) + '`';
}

std::string resource_reference(std::string_view of_what, ResourceKind kind) {
  std::string page = "\n### Settings of " + std::string(of_what) + "\n\n" +
                     row({"name", "type", "default", "takes", ""}) + "|---|---|---|---|---|\n";
  for (const ResourceConfigInfo& info : resource_config_table(kind)) {
    const std::string range = std::to_string(info.usual.lowest) + " to " + std::to_string(info.usual.highest);
    page += row({in_backticks(info.name), std::string(type_name(info.type)), in_backticks(info.built_in),
                 info.takes.empty() ? range : std::string(info.takes), std::string(info.text)});
  }
  return page;
}

}  // namespace

std::string kafka_config_reference() {
  std::string page = "### Settings of a topic\n\n" +
                     row({"name", "type", "default", "takes", "the cluster's default"}) + "|---|---|---|---|---|\n";
  std::string without_effect = "\n### Topic settings that have no effect\n\n" +
                               row({"name", "type", "default", "takes", "the cluster's default", "applies to"}) +
                               "|---|---|---|---|---|---|\n";
  for (const TopicConfigEntry& entry : describe_topic_config({}, TopicDefaults{})) {
    std::vector<std::string> cells{in_backticks(entry.info->name), std::string(type_name(entry.info->type)),
                                   in_backticks(entry.value), std::string(entry.info->takes),
                                   in_backticks(broker_name_of(entry.info->name))};
    if (const PlainTopicConfig* plain = find_plain_topic_config(entry.info->name)) {
      cells.emplace_back(plain->of_what);
      without_effect += row(cells);
    } else {
      page += row(cells);
    }
  }
  page += without_effect;
  page +=
      "\n### Settings of a broker\n\n" + row({"name", "type", "default", "Braid's setting"}) + "|---|---|---|---|\n";
  for (const BrokerConfigInfo& info : broker_config_table())
    page += row({in_backticks(info.name), std::string(type_name(info.type)), in_backticks(info.value(Settings{})),
                 info.setting.empty() ? std::string(info.text) : in_backticks(info.setting)});
  return page + resource_reference("a group", ResourceKind::group) +
         resource_reference("a subscription to client metrics", ResourceKind::client_metrics);
}

}  // namespace braid
