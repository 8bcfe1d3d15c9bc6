// Braid, Apache-2.0.
#include "connect/postgresql/presets.hpp"

#include "connect/database/sql_sink.hpp"
#include "connect/postgresql/changes_source.hpp"
#include "connect/postgresql/connection.hpp"

namespace braid::connect::postgresql {
namespace {

using Kind = Option::Kind;

std::unique_ptr<Sink> open_sink(const Task& task) {
  return database::open_sql_sink(std::make_unique<Connection>(task, Connection::For::statements), task);
}

database::Complaint check_changes(const Options& options) {
  if (options.number("tasks") != 1) return {{"tasks", "a slot is read by one task"}};
  for (const char* name : {"slot", "publication"}) {
    const std::string& text = options.text(name);
    if (text.empty() || text.size() > 63 ||
        text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != text.npos)
      return {{name, "expected up to 63 lowercase letters, digits and underscores"}};
  }
  if (options.text("decimals") != "string" && options.text("encoding") != "debezium")
    return {{"decimals", "applies only to `encoding: debezium`"}};
  if (options.text("encoding") != "debezium" &&
      (options.flag("null_as_default") || !options.text("source_name").empty()))
    return {
        {options.flag("null_as_default") ? "null_as_default" : "source_name", "applies only to `encoding: debezium`"}};
  return database::check_tls_options(options);
}

const Driver* sink_driver() {
  static const std::vector<Option> options = database::with_sql_options(database::sql_server_options(
      "5432", {{"copy", Kind::flag, "true", "Inserts rows without `keys` by COPY, which is faster than INSERT."}}));
  static const Driver driver{.family = "PostgreSQL",
                             .about = "rows of a table, or a statement for each message",
                             .options = options,
                             .open_sink = open_sink,
                             .check = database::check_sql_options,
                             .check_node = require_library,
                             .url_schemes = "postgresql postgres"};
  return &driver;
}

const Driver* changes_driver() {
  static const std::vector<Option> options = database::sql_server_options(
      "5432",
      {{"slot", Kind::text, nullptr, "The replication slot, created if missing. Each connector needs its own."},
       {"publication", Kind::text, nullptr, "The publication that selects the tables. It is created if missing."},
       {"tables", Kind::text, "",
        "The tables for a new publication, or `*` for all. An existing one must contain the named ones at the first "
        "start."},
       {"encoding", Kind::choice, "text",
        "Whether times, bytes, JSON and arrays appear as PostgreSQL prints them, or as Debezium encodes them.",
        "text debezium"},
       {"decimals", Kind::choice, "string", "With `encoding: debezium`, this is Debezium's `decimal.handling.mode`.",
        "string double precise"},
       {"null_as_default", Kind::flag, "false",
        "With `encoding: debezium`, writes a column's default for a NULL, as JsonConverter does."},
       {"source_name", Kind::text, "", "With `encoding: debezium`, the `source.name` of each event."},
       {"by_partition_root", Kind::flag, "true",
        "A new publication names the changes of a partition after its root table."},
       {"snapshot", Kind::flag, "true", "Starts with a snapshot of the existing rows."},
       {"tombstones", Kind::flag, "true", "Follows each deletion with a tombstone, for compaction."}});
  static const Driver driver{.family = "PostgreSQL",
                             .about = "changes by logical replication",
                             .options = options,
                             .open_source = open_changes,
                             .check = check_changes,
                             .check_node = require_library,
                             .url_schemes = "postgresql postgres"};
  return &driver;
}

}  // namespace
}  // namespace braid::connect::postgresql

namespace braid::connect {

std::vector<Preset> postgresql_presets() {
  const Driver* const sink = postgresql::sink_driver();
  std::vector<Preset> presets;
  const auto add = [&](std::string_view name, std::string_view about, decltype(Preset::usual) usual) {
    presets.push_back({name, about, sink, std::move(usual), {}, Preset::Tried::stand_in, "PostgreSQL 15"});
  };
  add("postgresql", "Rows in PostgreSQL", {{"batch.count", "5000"}});
  presets.back().tried = Preset::Tried::itself;
  add("postgresql-changes", "Changes of PostgreSQL's tables, each once", {});
  presets.back().tried = Preset::Tried::itself;
  presets.back().driver = postgresql::changes_driver();
  add("timescaledb", "Rows in a hypertable of TimescaleDB", {{"batch.count", "5000"}});
  add("cockroachdb", "Rows in CockroachDB", {{"port", "26257"}, {"copy", "false"}});
  add("yugabytedb", "Rows in YugabyteDB", {{"port", "5433"}, {"copy", "false"}});
  add("redshift", "Rows in Amazon Redshift, by INSERT; without `keys` and `positions`",
      {{"port", "5439"}, {"copy", "false"}, {"tls.enabled", "true"}, {"batch.time", "5s"}});
  add("supabase", "Rows in Supabase", {{"database", "postgres"}, {"tls.enabled", "true"}});
  add("neon", "Rows in Neon", {{"tls.enabled", "true"}});
  return presets;
}

}  // namespace braid::connect
