// Braid, Apache-2.0.
//
// Translates the JDBC sinks of Confluent and Debezium, for PostgreSQL, MySQL and their relatives.
#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/database/server_url.hpp"
#include "connect/database/values.hpp"
#include "connect/migrate/draft.hpp"

namespace braid::connect::migrate {
namespace {

using database::add_part;
using database::parts_of;

constexpr const char* kUrl = "connection.url";

/// Returns true if the parameter has been dealt with, and false if the URL parser should read it.
bool translate_parameter(Draft& draft, const std::string& name, const std::string& value, std::string& schema) {
  const std::string key = lower_case(name);
  if (key == "user" || key == "password" || key == "ssl" || key == "usessl" || key == "sslmode") return false;
  if (key == "sslrootcert" || key == "serversslcert")
    draft.settings["tls.ca"] = value;
  else if (key == "sslcert" || (key == "sslkey" && !value.ends_with(".pk8")))
    draft.settings[key == "sslcert" ? "tls.certificate" : "tls.key"] = value;
  else if (key == "currentschema" && value.find(',') == std::string::npos)
    schema = value;
  else if (key == "verifyservercertificate")
    draft.settings["tls.verify"] = value;
  else if (key.starts_with("rewritebatched") || key == "allowpublickeyretrieval" || key == "autoreconnect" ||
           key == "applicationname" || key == "stringtype" || key == "requiressl" || key == "enabledtlsprotocols")
    draft.note(kUrl, Outcome::not_needed, "the parameter " + name + " concerns the Java driver");
  else
    draft.refuse(kUrl, "the parameter " + name.substr(0, 40) + " does not translate");
  return true;
}

/// Returns the schema of tables whose names have none.
std::string translate_connection(Draft& draft) {
  const std::string url = draft.take(kUrl).value_or("");
  const std::string driver = url.starts_with("jdbc:") ? url.substr(5, url.find(':', 5) - 5) : "";
  std::string schema, query;
  if (driver != "postgresql" && driver != "redshift" && driver != "mysql" && driver != "mariadb") {
    draft.refuse(kUrl, "only JDBC URLs of PostgreSQL, Redshift, MySQL and MariaDB translate");
    draft.note_given({"connection.*"}, Outcome::not_needed, "it belongs to that database");
    return schema;
  }
  draft.settings["type"] = driver;
  const std::size_t mark = std::min(url.find('?'), url.size());
  for (const std::string& parameter : parts_of(url.substr(std::min(mark + 1, url.size())), '&')) {
    const std::size_t equals = std::min(parameter.find('='), parameter.size());
    if (!translate_parameter(draft, parameter.substr(0, equals),
                             parameter.substr(std::min(equals + 1, parameter.size())), schema))
      add_part(query, "&", parameter);
  }
  const auto parts = database::options_of_url(url.substr(0, mark) + '?' + query, driver);
  if (!parts) draft.refuse(kUrl, parts.error());
  for (const auto& [name, value] : parts.value_or({})) draft.settings[name] = value;
  if (!draft.carry("connection.user", "user")) draft.carry("connection.username", "user");
  draft.carry("connection.password", "password");
  // PostgreSQL's driver takes the user's name for a missing database.
  if (driver == "postgresql" && draft.settings.contains("user"))
    draft.settings.try_emplace("database", draft.settings["user"]);
  if (draft.settings.contains("tls.enabled") && draft.settings["tls.enabled"] == "true")
    draft.note(kUrl, Outcome::differs, "the server's certificate is verified, unless you set tls.verify: false");
  return schema;
}

void translate_table(Draft& draft, const std::string& schema, bool is_debezium) {
  const std::string option = draft.has("collection.name.format") ? "collection.name.format" : "table.name.format";
  std::string format = draft.take(option).value_or("${topic}"), table;
  // Debezium's sink does not quote names unless it is asked to, and then PostgreSQL reads them in lower case.
  const bool is_quoted = is_debezium ? draft.flag("quote.identifiers", false)
                                     : draft.choose("quote.sql.identifiers", {"always", "never"}) == "always";
  const bool is_folded = !is_quoted && draft.settings["type"] != "mysql" && draft.settings["type"] != "mariadb";
  std::string topic = is_debezium ? "replace(" + draft.record.topic + ", '.', '_')" : draft.record.topic;
  if (is_folded) topic = "lower(" + topic + ')';
  if (!schema.empty() && format.find('.') == std::string::npos) table = literal_pattern(schema) + '.';
  for (std::string_view rest = format; !rest.empty();) {
    const std::size_t at = std::min(rest.find("${"), rest.size());
    table += is_folded ? lower_case(std::string(rest.substr(0, at))) : rest.substr(0, at);
    rest.remove_prefix(at);
    if (rest.empty()) break;
    if (!rest.starts_with("${topic}") || table.size() > 1 << 16)
      return draft.refuse(option, "only ${topic} translates in a table's name");
    table += placeholder_of(topic);
    rest.remove_prefix(8);
  }
  if (topic.find("payload") != std::string::npos || topic.find("connect_value") != std::string::npos ||
      topic.find("headers") != std::string::npos)
    draft.refuse("transforms", "a table may depend only on the record's topic");
  draft.settings["table"] = table;
}

/// Returns the expression for a field of the key. A key that is a single value stands for the only field.
std::string key_field(const std::string& name, Converter converter, bool is_debezium) {
  const std::string field = quoted_text(name), typed = is_debezium ? "connect_key('debezium')" : "connect_key()";
  const std::string by_schema = "coalesce(" + typed + '.' + field + ", " + typed;
  return converter == Converter::json_with_schema ? by_schema + ')'
         : converter == Converter::raw            ? "key"
         : converter == Converter::json           ? "coalesce(key." + field + ", json_decode(key))"
         : converter == Converter::registry       ? "coalesce(key." + field + ", key)"
                                                  : by_schema + ", key." + field + ", key)";
}

/// Returns whether a deletion removes a row.
bool translate_keys(Draft& draft, Converter key_converter, bool is_debezium) {
  const std::string mode_option = is_debezium ? "primary.key.mode" : "pk.mode";
  const std::string fields_option = is_debezium ? "primary.key.fields" : "pk.fields";
  const std::string mode = draft.choose(mode_option, {"none", "record_key", "record_value", "kafka"});
  const bool upserts = draft.choose("insert.mode", {"insert", "upsert"}) == "upsert";
  const bool deletes = draft.deletes_rows;
  if (mode == "none") {
    draft.note_given({fields_option}, Outcome::not_needed, mode_option + " is none");
    if (upserts || deletes) draft.refuse(mode_option, "an upsert or a deletion needs a primary key");
    return false;
  }
  std::vector<std::string> fields = parts_of(draft.take(fields_option).value_or(""));
  if (mode == "kafka" && fields.empty()) fields = {"__connect_topic", "__connect_partition", "__connect_offset"};
  if (fields.empty() || (mode == "kafka" && fields.size() != 3)) {
    draft.refuse(fields_option, "name the columns of the primary key here");
    return false;
  }
  for (std::size_t i = 0; i < fields.size(); ++i) {
    add_part(draft.settings["keys"], ", ", fields[i]);
    const std::string coordinate = i == 0 ? draft.record.topic : i == 1 ? "partition" : "offset";
    if (mode != "record_value")
      draft.settings["columns." + fields[i]] =
          placeholder_of(mode == "kafka" ? coordinate : key_field(fields[i], key_converter, is_debezium));
  }
  if (mode == "record_key" && (key_converter == Converter::registry)) draft.settings["from.decode"] = "true";
  if (!upserts)
    draft.note(mode_option, Outcome::differs, "a record whose key exists updates the row, where Kafka Connect fails");
  return deletes && mode == "record_key";
}

void translate_schema_changes(Draft& draft, bool is_debezium) {
  const bool creates =
      is_debezium ? draft.choose("schema.evolution", {"none", "basic"}) == "basic" : draft.flag("auto.create", false);
  const bool evolves = !is_debezium && draft.flag("auto.evolve", false);
  if (is_debezium) draft.note_given({"auto.create", "auto.evolve"}, Outcome::not_needed, "Debezium's sink ignores it");
  if (!creates && !evolves) return;
  draft.settings["auto_create"] = "true";
  draft.settings["whole_numbers"] = "long";
  draft.note(is_debezium ? "schema.evolution"
             : creates   ? "auto.create"
                         : "auto.evolve",
             Outcome::differs,
             "auto_create both creates tables and adds columns, whose types follow from the first values");
}

}  // namespace

void translate_jdbc_sink(Draft& draft, bool is_debezium) {
  const std::string schema = translate_connection(draft);
  const Converter key_converter = take_converter(draft, "key"), converter = take_converter(draft, "value");
  decode_value(draft, converter, is_debezium);
  draft.deletes_rows = draft.flag("delete.enabled", false);
  translate_transforms(draft, Side::table_sink);
  translate_table(draft, schema, is_debezium);
  const bool deletes = translate_keys(draft, key_converter, is_debezium);
  translate_schema_changes(draft, is_debezium);

  RecordExpressions& record = draft.record;
  if (is_debezium) {
    // This sink also reads change events, in which the row of a deletion is null.
    record.conditions.push_back("NOT (is_map(" + record.value + ".source) AND " + record.value +
                                (deletes ? ".op = 't')" : ".op IN ('t', 'd'))"));
    record.value =
        "(CASE WHEN is_map(" + record.value + ".source) THEN " + record.value + ".after ELSE " + record.value + " END)";
    draft.choose("truncate.enabled", {"false"});
  }
  if (const std::optional<std::string> fields = draft.take("fields.whitelist"); fields && !fields->empty()) {
    std::string kept;
    for (const std::string& name :
         parts_of(*fields + ',' + (draft.settings.contains("keys") ? draft.settings["keys"] : "")))
      add_part(kept, ", ", quoted_text(name));
    record.value = "connect_fields(" + record.value + ", [" + kept + "], [], [])";
  }
  if (!deletes && draft.settings.contains("keys"))
    record.conditions.push_back("payload IS NOT NULL AND is_not_null_var(" + record.value + ')');
  if (record.value != "payload" || draft.settings.contains("keys"))
    draft.settings["row"] = placeholder_of(record.value);

  draft.carry("batch.size", "batch.count");
  draft.choose(is_debezium ? "use.time.zone" : "db.timezone", {"utc"});
  draft.note_given({"max.retries", "retry.backoff.ms", "connection.attempts", "connection.backoff.ms", "flush.*"},
                   Outcome::differs, "failures are retried for ever, with growing delays");
  draft.note_given({"dialect.name", "connection.pool.*", "buffer.mode", "use.reduction.buffer", "table.types"},
                   Outcome::not_needed, "Braid's driver decides this");
}

}  // namespace braid::connect::migrate
