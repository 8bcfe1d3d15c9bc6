// Braid, Apache-2.0.
#include "connect/migrate/translation.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "config/units.hpp"
#include "connect/migrate/draft.hpp"

namespace braid::connect::migrate {
namespace {

constexpr std::array kJavaClasses{JavaClass{"io.confluent.connect.jdbc.JdbcSinkConnector", true},
                                  JavaClass{"io.debezium.connector.jdbc.JdbcSinkConnector", true},
                                  JavaClass{"io.confluent.connect.s3.S3SinkConnector", true},
                                  JavaClass{"io.debezium.connector.postgresql.PostgresConnector", false}};

void translate_sink_options(Draft& draft) {
  const bool has_topics = draft.carry("topics", "from.topics");
  if (!draft.carry("topics.regex", "from.pattern") && !has_topics)
    draft.refuse("topics", "a sink needs topics or topics.regex");
  if (draft.carry("tasks.max", "tasks") && parse_integer(draft.settings["tasks"]) > 64) draft.settings["tasks"] = "64";
  draft.carry("errors.deadletterqueue.topic.name", "dead_letters");
  if (draft.choose("consumer.override.auto.offset.reset", {"earliest", "latest"}) == "latest")
    draft.settings["from.start"] = "latest";
  draft.note_given({"consumer.override.max.*", "consumer.override.fetch.*"}, Outcome::not_needed,
                   "Braid sizes its own reads");
  draft.note("connector.class", Outcome::differs,
             "it does not continue from the consumer group's offsets; `braid connect reset` sets its position");
}

void translate_common_options(Draft& draft) {
  if (!draft.carry("name", "name")) draft.refuse("name", "a connector needs a name");
  draft.note_given({"errors.tolerance"}, Outcome::differs,
                   "a record that fails becomes a dead letter, and the connector goes on");
  draft.note_given({"errors.*"}, Outcome::not_needed,
                   "failures are logged and retried, and dead letters have headers with the reason");
  draft.note_given({"confluent.topic.*", "confluent.license", "reporter.*", "tasks.max", "config.action.reload"},
                   Outcome::not_needed, "it concerns the Kafka Connect worker");
  draft.note_given({"_*", "comment*"}, Outcome::not_needed, "it is a comment");
}

}  // namespace

std::vector<Mistake> Translation::refusals() const {
  std::vector<Mistake> mistakes;
  for (const Finding& each : findings)
    if (each.outcome == Outcome::refused) mistakes.push_back({each.option, each.detail});
  return mistakes;
}

std::span<const JavaClass> java_classes() {
  return kJavaClasses;
}

const JavaClass* find_java_class(std::string_view name) {
  const std::string completed = std::string(name) + "Connector";
  for (const JavaClass& each : kJavaClasses)
    if (const std::string simple = simple_name(each.name); each.name == name || simple == name || simple == completed)
      return &each;
  return nullptr;
}

Translation translate(const Settings& config) {
  const auto given = config.find("connector.class");
  const JavaClass* const java = given == config.end() ? nullptr : find_java_class(given->second);
  if (!java)
    return {{},
            {{"connector.class", Outcome::refused,
              "only the JDBC sinks, the S3 sink and Debezium's PostgreSQL source translate"}}};
  if (config.size() > 500)
    return {{}, {{"connector.class", Outcome::refused, "a connector may have at most 500 options"}}};

  Draft draft(config);
  draft.take("connector.class");
  if (java->is_sink) translate_sink_options(draft);
  translate_common_options(draft);
  if (!java->is_sink)
    translate_debezium_source(draft);
  else if (java->name.ends_with("S3SinkConnector"))
    translate_s3_sink(draft);
  else
    translate_jdbc_sink(draft, java->name.starts_with("io.debezium."));
  for (const std::string& condition : draft.record.conditions) {
    std::string& filter = draft.settings["filter"];
    filter.append(filter.empty() ? "" : " AND ").append(condition);
  }

  Translation translation = std::move(draft).finish();
  if (!translation.refusals().empty()) return translation;
  if (const auto plan = make_plan(translation.settings); !plan)
    for (const Mistake& each : plan.error())
      translation.findings.push_back(
          {"connector.class", Outcome::refused, "the translated option " + each.option + " is invalid: " + each.text});
  return translation;
}

}  // namespace braid::connect::migrate
