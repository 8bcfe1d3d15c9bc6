// Braid, Apache-2.0.
//
// `braid table ...`: the short form of an `iceberg` connector, and its rows of the command table.
#include <algorithm>

#include "apps/braid/commands.hpp"
#include "config/units.hpp"
#include "connect/iceberg/schema.hpp"
#include "connect/runtime/plan.hpp"

namespace braid::cli {
namespace {

std::string table_connector_path(const std::string& name) {
  return "/ext/connect/v1/connectors/" + escape_path(name);
}

void table_create(Call& call) {
  const std::string& topic = call.operands[0];
  std::string name = call.text("name", topic);
  // In SQL, these would need quotes.
  if (!call.has("name"))
    std::ranges::replace_if(
        name, [](char c) { return c == '.' || c == '-'; }, '_');
  connect::Settings settings{{"name", name}, {"type", "iceberg"}, {"from.topics", topic}};
  for (const char* option : {"columns", "partition"})
    if (call.has(option)) settings[option] = call.text(option);
  if (call.has("interval")) settings["batch.time"] = call.text("interval");
  for (const auto& [option, value] : call.pairs("option")) {
    if (option == "name" || option == "type") fail_usage("--option cannot set '" + option + "'");
    settings[option] = value;
  }
  for (const auto& [option, shown] : connect::shown_settings(settings))
    if (shown != settings[option] && connect::make_plan(settings))
      fail_usage("a secret must not be an argument; give " + option + " as '${env:NAME}' or '${file:PATH}'");
  if (const auto plan = connect::make_plan(settings); !plan) fail_usage(connect::describe_mistakes(plan.error()));

  call.ask("GET", "/api/v1/topics/" + escape_path(topic));
  if (!call.has("name")) {  // Several topics lead to the same name.
    const Json probed = call.ask("POST", "/ext/connect/v1/probe", connect::settings_json(settings));
    for (const Json& connector : probed.items("connectors"))
      for (const Json& note : connector.items("notes"))
        fail(text_of(note) + "; `--name " + name + "` adds to it, and another name makes a new one");
  }
  call.ask("PUT", table_connector_path(name) + "?new=true", connect::settings_json(settings));
  const std::string problem = call.ask("GET", table_connector_path(name) + "/start?within_ms=5000").text("error");
  call.say(Json::Object{{"name", name}, {"result", "created"}, {"problem", problem}},
           "created the table braid." + name + "; `braid table describe " + name + "` shows how to query it");
  if (!problem.empty()) print_table(call.err, {{"warning: " + name + " cannot start: " + problem}});
}

void table_list(Call& call) {
  const Json answer = call.ask("GET", "/ext/connect/v1/connectors");
  Json::Array tables;
  for (const Json& each : answer.items("connectors")) {
    if (each.text("type") != "iceberg") continue;
    Json::Object table{{"name", each.text("name")}, {"topics", member_of(each, "table_topics")}};
    for (const char* field : {"state", "lag", "dead_letters", "error"})
      table.emplace_back(field, member_of(each, field));
    tables.emplace_back(std::move(table));
  }
  call.show_list(tables, {"name", "topics", "state", "lag", "dead_letters", "error"});
}

/// Spells a type of table metadata as the option `columns` does.
std::string declared_type(const Json& type) {
  if (const auto* name = type.get<std::string>())
    return *name == "timestamp" ? "timestamp_ntz" : *name == "timestamptz" ? "timestamp" : *name;
  std::string parts;
  const auto add = [&parts](const std::string& part) { parts += (parts.empty() ? "" : ", ") + part; };
  for (const Json& each : type.items("fields")) add(each.text("name") + ' ' + declared_type(member_of(each, "type")));
  for (const char* part : {"element", "key", "value"})
    if (type.find(part)) add(declared_type(member_of(type, part)));
  return type.text("type") + '<' + parts + '>';
}

const Json& current_entry(const Json& metadata, std::string_view list, std::string_view id, std::string_view current) {
  static const Json none;
  for (const Json& each : metadata.items(list))
    if (member_of(each, id) == member_of(metadata, current)) return each;
  return none;
}

/// The lines to paste into each reader. They name credentials by placeholders.
Json::Object reader_examples(Call& call, const std::string& name, const Json& config) {
  const Place& place = call.place();
  const std::string uri = (place.broker.find("://") == std::string::npos ? "http://" : "") + place.broker + "/iceberg";
  const bool logs_in = !place.user.empty() || !from_environment("BRAID_TOKEN").empty();
  const std::string endpoint = config.text("s3.endpoint");
  const bool is_plain = name.find_first_of(".-") == std::string::npos && name.front() > '9';
  const auto quoted = [&](char quote) { return is_plain ? name : quote + name + quote; };

  std::string duckdb;
  if (!endpoint.empty())
    duckdb = "CREATE SECRET (TYPE s3, KEY_ID 'ACCESS_KEY', SECRET 'SECRET_KEY', REGION '" + config.text("s3.region") +
             "', ENDPOINT '" + endpoint.substr(endpoint.find("://") + 3) + "', URL_STYLE '" +
             (config.text("s3.path-style-access") == "true" ? "path" : "vhost") + "', USE_SSL " +
             (endpoint.starts_with("https") ? "true" : "false") + ");\n";
  duckdb += "ATTACH '' AS lake (TYPE iceberg, ENDPOINT '" + uri + "', " +
            (logs_in ? "TOKEN 'YOUR_TOKEN'" : "AUTHORIZATION_TYPE 'none'") + ", ACCESS_DELEGATION_MODE 'none');\n" +
            "SELECT * FROM lake.braid." + quoted('"') + ';';

  const std::string python = "from pyiceberg.catalog import load_catalog\ncatalog = load_catalog(\"lake\", uri=\"" +
                             uri + (logs_in ? R"(", token="YOUR_TOKEN)" : "") +
                             "\")\ncatalog.load_table((\"braid\", \"" + name + "\")).scan().to_arrow()";

  const std::string conf = " \\\n  --conf spark.sql.catalog.lake";
  const std::string spark = "spark-sql --packages org.apache.iceberg:iceberg-spark-runtime-4.0_2.13:1.12.0" +
                            std::string(endpoint.empty() ? "" : ",org.apache.iceberg:iceberg-aws-bundle:1.12.0") +
                            conf + "=org.apache.iceberg.spark.SparkCatalog" + conf + ".type=rest" + conf +
                            ".uri=" + uri + (logs_in ? conf + ".token=YOUR_TOKEN" : "") +
                            " \\\n  -e 'SELECT * FROM lake.braid." + quoted('`') + "'";
  return {{"DuckDB", duckdb}, {"PyIceberg", python}, {"Spark", spark}};
}

void print_reader_examples(Call& call, const Json::Object& examples) {
  for (const auto& [reader, text] : examples) {
    call.out << '\n' << reader << ":\n";
    const std::string& lines = *text.get<std::string>();
    for (std::size_t at = 0, end = 0; at < lines.size(); at = end + 1) {
      end = std::min(lines.find('\n', at), lines.size());
      print_table(call.out, {{lines.substr(at, end - at)}});
    }
  }
}

void table_describe(Call& call) {
  const std::string& name = call.operands[0];
  const AdminClient::Answer answer =
      call.admin().exchange("GET", "/iceberg/v1/namespaces/braid/tables/" + escape_path(name));
  const Json loaded = parse_json(answer.body, connect::iceberg::kMostJsonDepth + 1).value_or({});
  if (answer.status == 404) fail("there is no table '" + name + "'", exit_code::not_found);
  if (answer.status != 200) fail_refused(answer);
  const Json& metadata = member_of(loaded, "metadata");
  const Json& snapshot = current_entry(metadata, "snapshots", "snapshot-id", "current-snapshot-id");
  const auto total = [&](const char* what) {
    return parse_integer(member_of(snapshot, "summary").text(what)).value_or(0);
  };
  Json::Array columns, partition;
  for (const Json& each : current_entry(metadata, "schemas", "schema-id", "current-schema-id").items("fields"))
    columns.emplace_back(Json::Object{{"column", each.text("name")}, {"type", declared_type(member_of(each, "type"))}});
  for (const Json& each : current_entry(metadata, "partition-specs", "spec-id", "default-spec-id").items("fields"))
    partition.emplace_back(each.text("name"));

  // A user who may only read the topic does not see the connector.
  const Json connector = parse_json(call.admin().exchange("GET", table_connector_path(name)).body).value_or({});
  const Json::Object examples = reader_examples(call, name, member_of(loaded, "config"));
  Json::Object it{{"name", name},
                  {"topics", member_of(connector, "table_topics")},
                  {"location", metadata.text("location")},
                  {"partition", partition},
                  {"rows", total("total-records")},
                  {"files", total("total-data-files")},
                  {"bytes", total("total-files-size")},
                  {"snapshots", std::int64_t{std::ssize(metadata.items("snapshots"))}},
                  {"updated", format_moment(number_of(metadata, "last-updated-ms"))},
                  {"columns", columns},
                  {"readers", examples}};
  for (const char* field : {"state", "lag", "dead_letters", "overflow_fields", "error"})
    it.emplace_back(field, member_of(connector, field));
  call.show(it, [&] {
    print_members(call.out, it,
                  {"name", "topics", "location", "partition", "rows", "files", "bytes", "snapshots", "updated", "state",
                   "lag", "dead_letters", "overflow_fields", "error"});
    print_section(call.out, columns, {"column", "type"});
    print_reader_examples(call, examples);
  });
}

void table_delete(Call& call) {
  const std::string &name = call.operands[0], path = table_connector_path(name);
  if (call.ask("GET", path).text("type") != "iceberg")
    fail("'" + name + "' is a connector, but not a table", exit_code::not_found);
  const bool purges = call.has("purge");
  call.confirm("Delete the table " + name + (purges ? " with all its rows?" : ", and keep its files?"));
  call.say(call.ask("DELETE", purges ? path + "/table" : path),
           "deleted the table " + name + (purges ? " and its files" : "; its files are kept"));
}

}  // namespace

std::vector<Command> iceberg_table_commands(const Options& asking, const Options& listing, const Options& destroying) {
  const auto beside = [](const Options& shared, Options own) {
    own.insert(own.end(), shared.begin(), shared.end());
    return own;
  };
  return {
      {"table create", "TOPIC", table_create,
       "Keep a topic's messages in an Iceberg table\n"
       "This creates a connector of the type iceberg, which starts with the oldest message.",
       "braid table create sensors\n"
       "braid table create sensors --name hourly --partition hour --columns 'celsius double'",
       beside(asking, {{"--name NAME", "The table's name (default: the topic's, with _ for . and -)"},
                       {"--columns COLUMNS", "Columns with their types; the others are inferred"},
                       {"--partition SPAN", "day, hour or none (default: day)"},
                       {"--interval DURATION", "The longest wait of a message for its commit (default: 30s)"},
                       {"--option NAME=VALUE...", "An option from `braid connect plugins iceberg`"}})},
      {"table list", "", table_list, "List the tables, with their state and lag", "braid table list", listing},
      {"table describe", "TABLE", table_describe,
       "Show a table's size and columns, and how to query it with DuckDB, PyIceberg and Spark",
       "braid table describe sensors", asking},
      {"table delete", "TABLE", table_delete,
       "Stop writing a table, and remove it from the catalog\n"
       "Without --purge its files stay, and a new table of the same name continues it.",
       "braid table delete sensors --yes\n"
       "braid table delete hourly --purge --yes",
       beside(destroying, {{"--purge", "Also delete the table's files"}})},
  };
}

}  // namespace braid::cli
