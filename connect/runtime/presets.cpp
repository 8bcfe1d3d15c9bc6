// Braid, Apache-2.0.
#include "connect/runtime/presets.hpp"

#include <algorithm>

#include "config/units.hpp"
#include "connect/amqp/presets.hpp"
#include "connect/files/presets.hpp"
#include "connect/http/presets.hpp"
#include "connect/iceberg/presets.hpp"
#include "connect/influx/presets.hpp"
#include "connect/kafka/presets.hpp"
#include "connect/kinesis/presets.hpp"
#include "connect/mongodb/presets.hpp"
#include "connect/mqtt/presets.hpp"
#include "connect/mysql/presets.hpp"
#include "connect/nats/presets.hpp"
#include "connect/postgresql/presets.hpp"
#include "connect/redis/presets.hpp"
#include "connect/s3/presets.hpp"

namespace braid::connect {
namespace {

using Kind = Option::Kind;

/// A new family is a line here.
const std::vector<std::vector<Preset> (*)()> kFamilies = {
    amqp_presets,  kafka_presets, mongodb_presets, mqtt_presets,   mysql_presets,   nats_presets, postgresql_presets,
    redis_presets, files_presets, http_presets,    influx_presets, kinesis_presets, s3_presets,   iceberg_presets,
};

constexpr std::int64_t kHourMs = 3'600'000;

constexpr Option kOptionsOfAll[] = {
    {"name", Kind::text, nullptr, "Up to 64 letters, digits, `-`, `_` and `.`."},
    {"type", Kind::text, nullptr, "A type from `braid connect plugins`."},
    {"tasks", Kind::integer, "1", "The number of parallel tasks, each with its own thread and connection.", {}, 1, 64},
    {"timeout", Kind::duration, "30s", "A call fails if it gets no response for this long.", {}, 100, kHourMs},
    {"filter", Kind::text, "", "A condition. Messages that do not match it are skipped."},
    {"transform", Kind::pattern, "", "A template that transforms the value."},
    {"dead_letters", Kind::text, "", "The topic for dead letters. Empty: `connect-dead-NAME`."},
    {"hold_after",
     Kind::integer,
     "100",
     "When this many messages in a row are refused, the connector holds its position and retries. 0: never.",
     {},
     0,
     1'000'000},
    {"retry.first",
     Kind::duration,
     "100ms",
     "The delay after a failure. It doubles with each failure, and halves when an attempt makes progress.",
     {},
     1,
     kHourMs},
    {"retry.most", Kind::duration, "10s", "The maximum delay after a failure.", {}, 1, kHourMs},
};
constexpr Option kOptionsOfSinks[] = {
    {"from.topics", Kind::text, "", "The topics to read."},
    {"from.pattern", Kind::text, "",
     "A regular expression that matches whole topic names, including topics created later."},
    {"from.names", Kind::text, "", "MQTT filters. The matching messages must be stored in Braid topics."},
    {"from.start", Kind::choice, "earliest", "Where a new connector starts.", "earliest latest"},
    {"from.decode", Kind::flag, "false",
     "Decodes values and keys that have a registered schema to JSON, before any other step."},
    {"time_format", Kind::choice, "number",
     "How decoded dates and times appear in JSON and text: as their schema encodes them, or as ISO 8601 text.",
     "number text"},
    {"batch.count", Kind::integer, "1000", "A batch is written when it has this many messages.", {}, 1, 1'000'000},
    {"batch.bytes", Kind::size, "1MiB", "A batch is written when it has this many bytes.", {}, 1, 1 << 30},
    {"batch.time",
     Kind::duration,
     "50ms",
     "A batch is written when its first message has waited this long.",
     {},
     0,
     24 * kHourMs},
};
constexpr Option kOptionsOfSources[] = {
    {"to.topic", Kind::pattern, "", "The Braid topic to write to, created if missing. Alternatively, set `to.name`."},
    {"to.name", Kind::pattern, "", "The MQTT topic to publish to."},
    {"to.partitions",
     Kind::integer,
     "1",
     "The number of partitions, if the connector creates the topic.",
     {},
     1,
     10'000},
    {"batch.count",
     Kind::integer,
     "1000",
     "The maximum number of messages that are fetched and committed at once.",
     {},
     1,
     5000},
    {"batch.bytes",
     Kind::size,
     "1MiB",
     "The maximum number of bytes that are fetched and committed at once.",
     {},
     1,
     4 << 20},
};

std::string range_of(const Option& option, std::string (*format)(std::int64_t)) {
  if (option.most != INT64_MAX) return " from " + format(option.least) + " to " + format(option.most);
  return option.least == 0 ? "" : " of at least " + format(option.least);
}

const char* name_of(Kind kind) {
  constexpr const char* names[] = {"text", "secret", "pattern", "choice", "flag", "integer", "duration", "size"};
  return names[static_cast<std::size_t>(kind)];
}

std::string in_cell(std::string_view text) {
  std::string cell;
  for (const char c : text) cell += c == '|' ? "\\|" : c == '\n' ? " " : std::string(1, c);
  return cell;
}

std::string as_code(std::string_view text) {
  return text.empty()                               ? ""
         : text.find('`') == std::string_view::npos ? '`' + in_cell(text) + '`'
                                                    : "`` " + in_cell(text) + " ``";
}

std::string table_of(std::span<const Option> options) {
  std::string table = "| option | type | default | description |\n|---|---|---|---|\n";
  for (const Option& each : options)
    table += "| " + as_code(each.name) + " | " + expectation_of(each) + " | " +
             (each.usual                 ? as_code(each.usual)
              : each.name.ends_with('*') ? ""
                                         : "**required**") +
             " | " + in_cell(each.about) + " |\n";
  return table + '\n';
}

std::string section_of(const Driver& driver) {
  std::string names, differences;
  for (const Preset& each : presets()) {
    if (each.driver != &driver) continue;
    names += (names.empty() ? "" : ", ") + as_code(each.name);
    std::string usual;
    for (const auto& [option, value] : each.usual)
      usual += (usual.empty() ? " has " : ", ") + as_code(std::string(option) + ": " + std::string(value));
    if (usual.empty() && each.more.empty()) continue;
    differences += "**" + std::string(each.name) + "**" + usual +
                   (each.more.empty() ? ".\n\n" : (usual.empty() ? " has:\n\n" : ", and:\n\n") + table_of(each.more));
  }
  return "### Options of " + std::string(driver.family) + (driver.open_sink ? " as a sink" : " as a source") + ": " +
         names + "\n\n" + std::string(driver.about) + "\n\n" + table_of(driver.options) + differences;
}

}  // namespace

std::span<const Preset> presets() {
  static const std::vector<Preset> all = [] {
    std::vector<Preset> found;
    for (const auto family : kFamilies)
      for (Preset& each : family()) found.push_back(std::move(each));
    std::ranges::sort(found, {}, &Preset::name);
    return found;
  }();
  return all;
}

const Preset* find_preset(std::string_view name) {
  for (const Preset& each : presets())
    if (each.name == name) return &each;
  return nullptr;
}

std::vector<Option> runtime_options(bool of_sinks) {
  std::vector<Option> all(std::begin(kOptionsOfAll), std::end(kOptionsOfAll));
  const auto more = of_sinks ? std::span<const Option>(kOptionsOfSinks) : kOptionsOfSources;
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

std::vector<Option> schema_of(const Preset& preset) {
  std::vector<Option> all = runtime_options(is_sink(preset));
  for (const auto options : {std::span<const Option>(preset.more), preset.driver->options})
    for (const Option& each : options)
      if (std::ranges::count(all, each.name, &Option::name) == 0) all.push_back(each);
  return all;
}

const Option* find_option(std::span<const Option> schema, std::string_view name) {
  const Option* of_many = nullptr;
  for (const Option& each : schema)
    if (!each.name.ends_with('*')) {
      if (each.name == name) return &each;
    } else if (name.size() >= each.name.size() && name.starts_with(each.name.substr(0, each.name.size() - 1))) {
      if (!of_many || each.name.size() > of_many->name.size()) of_many = &each;
    }
  return of_many;
}

std::optional<std::string_view> usual_of(const Preset& preset, const Option& option) {
  for (const auto& [name, value] : preset.usual)
    if (name == option.name) return value;
  if (option.usual) return option.usual;
  return option.name.ends_with('*') ? std::optional<std::string_view>("") : std::nullopt;
}

std::string expectation_of(const Option& option) {
  switch (option.kind) {
    case Kind::choice: {
      std::string all = "one of ";
      for (const char c : option.choices) all += c == ' ' ? ", " : std::string(1, c);
      return all;
    }
    case Kind::flag:
      return "true or false";
    case Kind::integer:
      return "a whole number" + range_of(option, [](std::int64_t number) { return std::to_string(number); });
    case Kind::duration:
      return "a duration" + range_of(option, format_duration);
    case Kind::size:
      return "a size" + range_of(option, format_size);
    default:
      return std::string("a ") + name_of(option.kind);
  }
}

namespace {

/// A type's own name decides before its family does.
std::string_view category_of(const Preset& preset) {
  constexpr std::pair<std::string_view, std::string_view> kCategories[] = {
      {"Analytics and search", ",bigquery,clickhouse,doris,elasticsearch,opensearch,snowpipe,redshift,Iceberg,"},
      {"Time series and logs", ",timescaledb,loki,splunk,Influx line protocol,"},
      {"Databases", ",sqlite,dynamodb,PostgreSQL,MySQL,MongoDB,Redis,"},
      {"Object stores and files", ",Object stores,Files,"},
      {"Brokers and streams", ",pubsub,AMQP,MQTT,Kafka,NATS,Kinesis-like,"}};
  for (const std::string_view name : {preset.name, preset.driver->family})
    for (const auto& [category, members] : kCategories)
      if (members.find(std::string(",").append(name).append(",")) != std::string_view::npos) return category;
  return "Web services";
}

}  // namespace

Json preset_json(const Preset& preset, bool with_options) {
  Json::Object it{{"type", preset.name},
                  {"direction", direction_of(preset)},
                  {"family", preset.driver->family},
                  {"category", category_of(preset)},
                  {"tried", preset.tried == Preset::Tried::itself ? "itself" : "stand-in"},
                  {"tried_with", preset.tried_with},
                  {"about", preset.about}};
  if (!with_options) return it;
  Json::Array options;
  const std::vector<Option> common = runtime_options(is_sink(preset));
  for (const Option& each : schema_of(preset)) {
    const auto usual = usual_of(preset, each);
    options.push_back(Json::Object{{"option", each.name},
                                   {"kind", name_of(each.kind)},
                                   {"is", expectation_of(each)},
                                   {"choices", each.choices},
                                   {"common", std::ranges::count(common, each.name, &Option::name) != 0},
                                   {"needed", !usual},
                                   {"usual", usual.value_or("")},
                                   {"about", each.about}});
  }
  it.emplace_back("options", std::move(options));
  return it;
}

std::string reference_of_presets() {
  std::string text = "| type | | family | state | what it is |\n|---|---|---|---|---|\n";
  std::vector<const Driver*> drivers;
  for (const Preset& each : presets()) {
    const std::string name(each.name);
    text += "| [" + name + "](connectors/" + name + ".yaml) | " + direction_of(each) + " | " +
            std::string(each.driver->family) + " | " +
            (each.tried == Preset::Tried::itself ? "tested: " : "**stand-in only:** ") + in_cell(each.tried_with) +
            " | " + in_cell(each.about) + " |\n";
    if (std::ranges::count(drivers, each.driver) == 0) drivers.push_back(each.driver);
  }
  text += "\n### Options of all\n\n" + table_of(kOptionsOfAll) + "### Options of all sinks\n\n" +
          table_of(kOptionsOfSinks) + "### Options of all sources\n\n" + table_of(kOptionsOfSources);
  std::ranges::stable_sort(drivers, {}, &Driver::family);
  for (const Driver* each : drivers) text += section_of(*each);
  text.pop_back();
  return text;
}

}  // namespace braid::connect
