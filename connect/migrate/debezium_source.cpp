// Braid, Apache-2.0.
//
// Translates Debezium's PostgreSQL source.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "connect/database/values.hpp"
#include "connect/migrate/draft.hpp"

namespace braid::connect::migrate {
namespace {

using database::add_part;
using database::parts_of;

void translate_server(Draft& draft) {
  draft.carry("database.hostname", "host");
  draft.carry("database.port", "port");
  draft.carry("database.dbname", "database");
  draft.carry("database.user", "user");
  draft.carry("database.password", "password");
  draft.carry("database.sslrootcert", "tls.ca");
  draft.carry("database.sslcert", "tls.certificate");
  draft.carry("database.sslkey", "tls.key");
  const std::string mode =
      draft.choose("database.sslmode", {"prefer", "allow", "disable", "require", "verify-ca", "verify-full"});
  if (mode == "require" || mode.starts_with("verify")) draft.settings["tls.enabled"] = "true";
  if (mode == "require") draft.settings["tls.verify"] = "false";
  if (mode == "prefer") draft.note("database.sslmode", Outcome::differs, "TLS is used only with tls.enabled: true");
}

/// Adds the condition for one of Debezium's lists, and returns its regular expressions. `suffix` completes them to the
/// name of a table.
std::vector<std::string> filter_by_list(Draft& draft, const std::string& list, const char* former, const char* suffix) {
  const std::string kind = list.substr(0, list.find('.'));
  std::vector<std::string> names = parts_of(draft.take_any({list, kind + former}).value_or(""));
  std::string regex;
  for (const std::string& name : names) add_part(regex, "|", name);
  const char* const negation = list.ends_with(".exclude.list") ? "NOT " : "";
  if (!names.empty())
    draft.record.conditions.push_back(negation +
                                      ("regex_match(topic, " + quoted_text("(?i)^(?:" + regex + ')' + suffix) + ')'));
  return names;
}

void translate_tables(Draft& draft) {
  filter_by_list(draft, "schema.include.list", ".whitelist", "\\.");
  filter_by_list(draft, "schema.exclude.list", ".blacklist", "\\.");
  filter_by_list(draft, "table.exclude.list", ".blacklist", "$");
  std::string tables;
  bool are_plain = true;
  for (std::string name : filter_by_list(draft, "table.include.list", ".whitelist", "$")) {
    if (const auto at = name.find("\\."); at != std::string::npos) name.erase(at, 1);
    are_plain = are_plain && std::ranges::count(name, '.') == 1 &&
                name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.") == std::string::npos;
    add_part(tables, ", ", name);
  }
  const std::string mode = draft.choose("publication.autocreate.mode", {"all_tables", "filtered", "disabled"});
  if (mode != "disabled") draft.settings["tables"] = are_plain && !tables.empty() ? tables : "*";
  if (mode == "filtered" && draft.settings["tables"] == "*")
    draft.note("publication.autocreate.mode", Outcome::differs,
               "a new publication has all tables, and the connector filters them");
  if (!draft.flag("publish.via.partition.root", false)) draft.settings["by_partition_root"] = "false";
  draft.settings["publication"] = "dbz_publication";
  draft.carry("publication.name", "publication");
  draft.settings["slot"] = "debezium";
  draft.carry("slot.name", "slot");
  if (draft.has("plugin.name") && draft.take("plugin.name") != "pgoutput")
    draft.note("plugin.name", Outcome::differs, "Braid uses pgoutput, so it needs a new slot");
}

void translate_events(Draft& draft) {
  draft.settings["encoding"] = "debezium";
  draft.settings["decimals"] = draft.choose("decimal.handling.mode", {"precise", "string", "double"});
  draft.choose("time.precision.mode", {"adaptive"});
  draft.choose("binary.handling.mode", {"bytes", "base64"});
  draft.choose("interval.handling.mode", {"numeric"});
  draft.choose("provide.transaction.metadata", {"false"});
  if (!draft.flag("tombstones.on.delete", true)) draft.settings["tombstones"] = "false";
  const std::string snapshot = draft.choose("snapshot.mode", {"initial", "when_needed", "never", "no_data"});
  if (snapshot == "never" || snapshot == "no_data")
    draft.settings["snapshot"] = "false";
  else
    draft.note("snapshot.mode", Outcome::differs,
               "it starts with a new snapshot; to continue from Debezium's slot, set snapshot.mode to no_data");
  for (const std::string& operation : parts_of(draft.take("skipped.operations").value_or("t"))) {
    if (operation != "none") draft.record.conditions.push_back("NOT (payload.op = " + quoted_text(operation) + ')');
    if (operation == "u")
      draft.refuse("skipped.operations", "`u` also skips changes of keys, which Braid writes as `d` and `c`");
    draft.skips_deletions |= operation == "d";
  }
  if (draft.skips_deletions) draft.settings["tombstones"] = "false";
  constexpr const char* kNullOption = "value.converter.replace.null.with.default";
  if (draft.flag(kNullOption, true))
    draft.settings["null_as_default"] = "true";
  else if (draft.has("transforms"))
    draft.refuse(kNullOption, "`false` translates only without transforms, which replace nulls too");
  draft.note_given({"key.converter.replace.null.with.default"}, Outcome::not_needed, "a primary key has no nulls");
  for (const std::string part : {"key", "value"}) {
    const Converter converter = take_converter(draft, part);
    if (converter == Converter::unknown)
      draft.note(part + ".converter", Outcome::differs,
                 "it is taken to be JsonConverter without schemas; check the worker's");
    else if (converter != Converter::json)
      draft.refuse(part + ".converter", "the source writes only what JsonConverter does with schemas.enable=false");
  }
}

}  // namespace

void translate_debezium_source(Draft& draft) {
  draft.settings["type"] = "postgresql-changes";
  translate_server(draft);
  translate_tables(draft);
  translate_events(draft);
  const std::string prefix = draft.take_any({"topic.prefix", "database.server.name"}).value_or("");
  if (prefix.empty()) draft.refuse("topic.prefix", "the source needs a prefix");
  draft.settings["source_name"] = prefix;
  const std::string usual_topic = "concat(" + quoted_text(prefix + '.') + ", topic)";
  draft.record.topic = usual_topic;
  translate_transforms(draft, Side::source);
  draft.settings["to.topic"] =
      draft.record.topic == usual_topic ? literal_pattern(prefix) + ".${topic}" : placeholder_of(draft.record.topic);
  if (draft.record.value != "payload") draft.settings["transform"] = placeholder_of(draft.record.value);
  draft.note("connector.class", Outcome::differs,
             "an event has no headers, and its `source` lacks version, sequence and origin");

  if (draft.carry("topic.creation.default.partitions", "to.partitions") && draft.settings["to.partitions"] == "-1")
    draft.settings.erase("to.partitions");
  draft.note_given({"topic.creation.*"}, Outcome::differs,
                   "new topics get the broker's defaults; create them first for other settings");
  draft.note_given({"signal.*", "notification.*"}, Outcome::differs,
                   "Braid has no signals, incremental snapshots or notifications");
  draft.note_given({"slot.failover"}, Outcome::differs, "a slot that Braid creates is not copied to standby servers");
  draft.note_given({"heartbeat.*"}, Outcome::differs,
                   "the slot advances without heartbeats, and there is no heartbeat topic");
  draft.note_given({"poll.interval.ms", "max.batch.size", "max.queue.*", "snapshot.fetch.size", "snapshot.max.threads",
                    "status.update.interval.ms", "slot.max.retries", "slot.retry.delay.ms", "internal.*"},
                   Outcome::not_needed, "Braid's driver decides this");
  draft.note_given({"database.server.id", "schema.history.*", "database.history.*", "include.schema.changes"},
                   Outcome::not_needed, "Debezium ignores it for PostgreSQL");
}

}  // namespace braid::connect::migrate
