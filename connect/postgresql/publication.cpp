// Braid, Apache-2.0.
#include "connect/postgresql/publication.hpp"

#include "connect/database/values.hpp"
#include "connect/postgresql/table_facts.hpp"

namespace braid::connect::postgresql {
namespace {

/// The tables `c` of a publication, whose name follows. Not by ::regclass, which the planner would try on all tables.
constexpr const char* kPublished =
    " FROM pg_publication_tables p JOIN pg_namespace n ON nspname = schemaname"
    " JOIN pg_class c ON relnamespace = n.oid AND relname = tablename WHERE pubname = ";

/// These are the tables that FOR ALL TABLES publishes. Those of the system have numbers below 16384.
constexpr const char* kAllTables =
    "SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND relpersistence = 'p' AND oid >= 16384";

/// Once it is published the server refuses UPDATE and DELETE on a table without one: we would break its users. Its
/// partitions and heirs are published with it.
void require_identity(Connection& connection, const std::string& table) {
  const std::string root = connection.literal(table) + "::regclass::oid";
  const auto lacking =
      connection.ask({"WITH RECURSIVE family(id) AS (SELECT " + root +
                      " UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = id)"
                      " SELECT id::regclass FROM family JOIN pg_class c ON c.oid = id LEFT JOIN pg_index i ON " +
                      kIdentityIndex + " AND i.indimmediate AND i.indisvalid WHERE (relkind = 'r' OR id = " + root +
                      ") AND relreplident <> 'f' AND (relreplident = 'n' OR i.indrelid IS NULL) LIMIT 1"});
  if (!lacking.empty())
    throw Unavailable(lacking[0].at(0).value() +
                      " needs a primary key that is not deferrable, or REPLICA IDENTITY FULL");
}

void require_published(Connection& connection, const std::string& publication, const std::string& table) {
  const std::string query = std::string("SELECT 1") + kPublished + connection.literal(publication) +
                            " AND c.oid = " + connection.literal(table) + "::regclass";
  if (connection.ask({query}).empty())
    throw Unavailable("the publication '" + publication + "' lacks " + table + ": add it by ALTER PUBLICATION");
}

}  // namespace

std::optional<Statement> statement_to_publish(Connection& connection, const Options& options) {
  const std::string& name = options.text("publication");
  const bool exists =
      !connection.ask({"SELECT 1 FROM pg_publication WHERE pubname = " + connection.literal(name)}).empty();
  const char* const how = options.flag("by_partition_root") ? " WITH (publish_via_partition_root = true)" : "";
  if (options.text("tables") == "*") {
    if (exists) return std::nullopt;
    for (const Cells& table : connection.ask({kAllTables})) require_identity(connection, table.at(0).value());
    return Statement{"CREATE PUBLICATION " + database::quoted_name(connection.dialect, name) + " FOR ALL TABLES" + how};
  }
  std::string tables;
  for (const std::string& each : database::parts_of(options.text("tables"))) {
    const std::string table = database::quoted_table(connection.dialect, each);
    exists ? require_published(connection, name, table) : require_identity(connection, table);
    database::add_part(tables, ", ", table);
  }
  if (exists) return std::nullopt;
  if (tables.empty()) throw Unavailable("there is no publication '" + name + "': create it, or set `tables`");
  return Statement{"CREATE PUBLICATION " + database::quoted_name(connection.dialect, name) + " FOR TABLE " + tables +
                   how};
}

bool read_absent_values(Connection& connection, const Relation& relation, Tuple& row) {
  const auto quoted = [&](const std::string& name) { return database::quoted_name(connection.dialect, name); };
  Statement query;
  std::string absent, condition;
  for (std::size_t i = 0; i < row.size(); ++i) {
    const Relation::Attribute& attribute = relation.attributes[i];
    if (!row[i]) database::add_part(absent, ",", quoted(attribute.name));
    if (!row[i] || !attribute.is_key) continue;
    query.values.push_back(*row[i]);
    database::add_part(condition, " AND ", quoted(attribute.name) + "=$" + std::to_string(query.values.size()));
  }
  query.text = "SELECT " + absent + " FROM " + quoted(relation.schema) + "." + quoted(relation.table) + " WHERE " +
               condition + " LIMIT 1";
  std::vector<Cells> found = connection.ask(query);
  if (found.empty()) return false;
  std::size_t next = 0;
  for (auto& value : row)
    if (!value) value.emplace(std::move(found[0].at(next++)));
  return true;
}

Snapshot::Snapshot(Connection& connection, const Task& task, std::uint64_t lsn) : connection_(connection), task_(task) {
  const std::string& publication = task.options.text("publication");
  moment_ = {lsn,
             std::stoll(connection.ask({"SELECT (extract(epoch FROM now()) * 1000)::bigint"}).at(0).at(0).value())};
  // The same columns and rows as in the stream. Lists of columns and filters have come with version 15: by way of JSON
  // they are null before it.
  const std::string columns =
      "SELECT c.oid, schemaname, tablename, format('SELECT %s FROM %s %s WHERE %s',"
      " (SELECT string_agg(quote_ident(attname), ',' ORDER BY attnum) FROM pg_attribute"
      "  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''"
      "  AND coalesce(to_jsonb(p)->'attnames' ? attname, true)),"
      " CASE relkind WHEN 'p' THEN '' ELSE 'ONLY' END, c.oid::regclass, coalesce(to_jsonb(p)->>'rowfilter', 'true'))";
  tables_ = connection.ask({columns + kPublished + connection.literal(publication) + " ORDER BY 2 DESC, 3 DESC"});
  read_ahead();
}

void Snapshot::read_ahead() {
  if (row_) row_ = connection_.next_row();
  for (; !row_ && !tables_.empty(); tables_.pop_back()) {
    const Cells& table = tables_.back();
    const TableFacts facts(connection_, task_, table.at(0).value());
    connection_.begin_query({table.at(3).value()});
    if (!(row_ = connection_.next_row())) continue;
    relation_ = {table[1].value(), table[2].value()};
    for (auto& [name, type, modifier] : connection_.row_columns())
      relation_.attributes.push_back({std::move(name), type, false, modifier});
    facts.apply_to(relation_);
  }
}

void Snapshot::add_next_row(ChangeEvents& events, std::vector<Item>& items) {
  Tuple tuple;
  for (Cell& cell : *row_) tuple.emplace_back(std::in_place, std::move(cell));
  events.add_row(relation_, tuple, moment_, items);
  read_ahead();
}

}  // namespace braid::connect::postgresql
