// Braid, Apache-2.0.
#include "connect/postgresql/connection.hpp"

#include <libpq-fe.h>
#include <poll.h>

#include <algorithm>
#include <utility>

#include "connect/database/server_options.hpp"
#include "connect/postgresql/types.hpp"
#include "model/shared_library.hpp"

namespace braid::connect::postgresql {
namespace {

struct Library : SharedLibrary {
  Library() : SharedLibrary({"libpq.so.5"}) {}
  BRAID_SYMBOL(PQclear);
  BRAID_SYMBOL(PQconnectdbParams);
  BRAID_SYMBOL(PQconsumeInput);
  BRAID_SYMBOL(PQenterPipelineMode);
  BRAID_SYMBOL(PQerrorMessage);
  BRAID_SYMBOL(PQescapeLiteral);
  BRAID_SYMBOL(PQexitPipelineMode);
  BRAID_SYMBOL(PQfinish);
  BRAID_SYMBOL(PQflush);
  BRAID_SYMBOL(PQfname);
  BRAID_SYMBOL(PQfreemem);
  BRAID_SYMBOL(PQfmod);
  BRAID_SYMBOL(PQftype);
  BRAID_SYMBOL(PQgetCopyData);
  BRAID_SYMBOL(PQgetResult);
  BRAID_SYMBOL(PQgetisnull);
  BRAID_SYMBOL(PQgetvalue);
  BRAID_SYMBOL(PQisBusy);
  BRAID_SYMBOL(PQnfields);
  BRAID_SYMBOL(PQnparams);
  BRAID_SYMBOL(PQparamtype);
  BRAID_SYMBOL(PQpipelineSync);
  BRAID_SYMBOL(PQputCopyData);
  BRAID_SYMBOL(PQputCopyEnd);
  BRAID_SYMBOL(PQresultErrorField);
  BRAID_SYMBOL(PQresultErrorMessage);
  BRAID_SYMBOL(PQresultStatus);
  BRAID_SYMBOL(PQsendDescribePrepared);
  BRAID_SYMBOL(PQsendPrepare);
  BRAID_SYMBOL(PQsendQuery);
  BRAID_SYMBOL(PQsendQueryParams);
  BRAID_SYMBOL(PQsendQueryPrepared);
  BRAID_SYMBOL(PQserverVersion);
  BRAID_SYMBOL(PQsetNoticeProcessor);
  BRAID_SYMBOL(PQsetSingleRowMode);
  BRAID_SYMBOL(PQsetnonblocking);
  BRAID_SYMBOL(PQsocket);
  BRAID_SYMBOL(PQstatus);
};

const Library& pq() {
  static const Library library;
  if (!library.is_whole()) throw Unavailable("libpq 14 or later is not installed (Debian's package: libpq5)");
  return library;
}

std::string first_line(std::string_view text) {
  return std::string(text.substr(0, text.find('\n')));
}

/// Whether a row is to blame, by appendix A of the manual: a value, a constraint, a view's check, a key that is twice
/// in a statement in two spellings, a row too large for an index, a value for a generated column, a trigger's RAISE,
/// a value that is nested too deeply or has too long a label.
bool blames_row(std::string_view state) {
  for (const std::string_view start : {"22", "23", "44", "21000", "54000", "428C9", "P0001", "54001", "42622"})
    if (state.starts_with(start)) return true;
  return false;
}

/// Some types call a bad value a syntax error, as if it were the statement's, or (hstore) an internal one. Only the
/// place in the server's source tells them apart in every language. A value that stands in a statement has a position.
bool is_malformed_value(const PGresult* result, std::string_view state) {
  const auto field = [result](int which) { return pq().PQresultErrorField(result, which); };
  const char* const source = field(PG_DIAG_SOURCE_FILE);
  if ((state != "42601" && state != "XX000") || !source) return false;
  if (field(PG_DIAG_STATEMENT_POSITION) || field(PG_DIAG_INTERNAL_POSITION)) return false;
  for (const std::string_view start : {"tsquery.", "tsvector_parser.", "jsonpath_scan.", "jsonpath_gram.", "ltree_io.",
                                       "ltxtquery_io.", "hstore_io.", "segscan.", "_int_bool."})
    if (std::string_view(source).starts_with(start)) return true;
  return false;
}

/// A value of regclass or its like names something, and fails as a statement does that names what is not there. Only
/// the innermost context tells them apart, and only that of a server that speaks English is understood.
bool names_nothing(const PGresult* result, std::string_view state) {
  const char* const context = pq().PQresultErrorField(result, PG_DIAG_CONTEXT);
  if (!context || state == "42501" || !(state.starts_with("42") || state == "3F000" || state == "0A000")) return false;
  const std::string place = first_line(context);
  const std::string_view before_value = std::string_view(place).substr(0, place.find(": \""));
  return place.starts_with("unnamed portal parameter $") ||
         (place.starts_with("COPY ") && before_value.find(", column ") != before_value.npos);
}

bool has_failed(const PGresult* result) {
  return pq().PQresultStatus(result) == PGRES_FATAL_ERROR || pq().PQresultStatus(result) == PGRES_BAD_RESPONSE;
}

[[noreturn]] void throw_failure(const PGresult* result) {
  const char* const state = pq().PQresultErrorField(result, PG_DIAG_SQLSTATE);
  const char* const message = pq().PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
  if (!state || !message) throw Unavailable(first_line(pq().PQresultErrorMessage(result)));
  const std::string reason = std::string(message) + " (SQLSTATE " + state + ")";
  // The table's owner can repair these without changing the row: a missing partition, and an exhausted sequence.
  const char* const function = pq().PQresultErrorField(result, PG_DIAG_SOURCE_FUNCTION);
  if (function && std::string_view(function) == "ExecFindPartition")
    throw Unavailable(reason + "; create its partition, or a default one");
  if (std::string_view(state) == "2200H") throw Unavailable(reason);
  if (blames_row(state) || is_malformed_value(result, state) || names_nothing(result, state)) throw Refused(reason);
  throw Unavailable(reason);
}

/// The modifier of a `numeric` is 4 more than its precision and its signed scale, which has the lowest 11 bits.
std::int32_t scale_of(Column::Type type, std::int32_t modifier) {
  return type == Column::Type::decimal && modifier >= 4 ? (((modifier - 4) & 0x7ff) ^ 1024) - 1024 : Column::kAnyScale;
}

std::vector<const char*> pointers_to(const Cells& values) {
  std::vector<const char*> pointers;
  for (const Cell& value : values) pointers.push_back(value ? value->c_str() : nullptr);
  return pointers;
}

PGconn* log_in(const Options& options, Connection::For purpose) {
  const std::string& host = options.text("host");
  const bool encrypts = options.flag("tls.enabled"), verifies = encrypts && options.flag("tls.verify");
  // libpq would take what is not said from the broker's own home: its passwords, its certificate.
  const char* const nowhere = "/nonexistent";
  const auto file = [&](const char* name) { return options.text(name).empty() ? nowhere : options.text(name); };
  const std::pair<const char*, std::string> settings[] = {
      {"host", host},
      {"port", options.text("port")},
      {"dbname", options.text("database")},
      {"user", options.text("user")},
      {"password", options.text("password")},
      {"passfile", nowhere},
      {"sslmode", verifies   ? "verify-full"
                  : encrypts ? "require"
                             : "disable"},
      {"sslrootcert", verifies ? database::authorities_file(options) : nowhere},
      {"sslcert", file("tls.certificate")},
      {"sslkey", file("tls.key")},
      {"sslpassword", "-"},  // or it asks at the terminal
      {"gssencmode", "disable"},
      {"connect_timeout", std::to_string(std::max<std::int64_t>(options.number("timeout") / 1000, 2))},
      {"target_session_attrs", host.find(',') == host.npos ? "any" : "read-write"},
      {"replication", purpose == Connection::For::replication ? "database" : ""},
      {"client_encoding", "UTF8"},
      {"application_name", "braid " + options.text("name")},
  };
  std::vector<const char*> names, values;
  for (const auto& [name, value] : settings) {
    names.push_back(name);
    values.push_back(value.c_str());
  }
  names.push_back(nullptr);
  return pq().PQconnectdbParams(names.data(), values.data(), 0);
}

}  // namespace

void require_library(const Options&) {
  pq();
}

Connection::Connection(const Task& task, For purpose)
    : SqlSession(database::Dialect::postgresql),
      task_(task),
      handle_(log_in(task.options, purpose), pq().PQfinish),
      row_(nullptr, pq().PQclear) {
  require(pq().PQstatus(handle_.get()) == CONNECTION_OK && pq().PQsetnonblocking(handle_.get(), 1) == 0);
  pq().PQsetNoticeProcessor(
      handle_.get(), [](void*, const char*) {}, nullptr);
}

void Connection::require(bool holds) const {
  if (!holds) throw Unavailable(first_line(pq().PQerrorMessage(handle_.get())));
}

bool Connection::poll_for(short events, int wait_ms) {
  pollfd socket{pq().PQsocket(handle_.get()), events, 0};
  require(socket.fd >= 0);
  if (::poll(&socket, 1, wait_ms) <= 0) return false;
  require(pq().PQconsumeInput(handle_.get()));
  return true;
}

void Connection::wait_for(short events) {
  for (std::int64_t left_ms = task_.options.number("timeout"); left_ms > 0; left_ms -= 1000) {
    if (poll_for(events, static_cast<int>(std::min<std::int64_t>(left_ms, 1000)))) return;
    if (task_.is_ending) break;
  }
  throw Unavailable("the server has not answered within the timeout");
}

void Connection::flush() {
  for (int left; (left = pq().PQflush(handle_.get())) != 0; wait_for(POLLIN | POLLOUT)) require(left > 0);
}

Connection::Result Connection::next_result() {
  while (pq().PQisBusy(handle_.get())) wait_for(POLLIN);
  return {pq().PQgetResult(handle_.get()), pq().PQclear};
}

void Connection::finish_statement() {
  while (next_row()) {
  }
}

Connection::Result Connection::finish_pipeline() {
  require(pq().PQpipelineSync(handle_.get()));
  flush();
  Result last(nullptr, pq().PQclear);
  for (Result result = next_result(); pq().PQresultStatus(result.get()) != PGRES_PIPELINE_SYNC;
       result = next_result()) {
    const bool is_kept = last && has_failed(last.get());  // all behind a failure are passed over
    if (result && !is_kept) last = std::move(result);
    if (pq().PQstatus(handle_.get()) != CONNECTION_OK) require(false);
  }
  require(pq().PQexitPipelineMode(handle_.get()));
  if (has_failed(last.get())) throw_failure(last.get());
  return last;
}

void Connection::run(std::span<const Statement> statements) {
  while (!statements.empty()) {
    std::size_t count = 0;
    while (count < statements.size() && !statements[count].is_copy) ++count;
    if (count > 0)
      run_pipelined(statements.first(count));
    else
      copy_in(statements[count++]);
    statements = statements.subspan(count);
  }
}

/// Only the unnamed statement is prepared, and it is used within the one exchange: the session keeps nothing.
void Connection::run_pipelined(std::span<const Statement> statements) {
  PGconn* const handle = handle_.get();
  require(pq().PQenterPipelineMode(handle));
  const std::string* prepared = nullptr;
  for (const Statement& each : statements) {
    if (!prepared || *prepared != each.text) require(pq().PQsendPrepare(handle, "", each.text.c_str(), 0, nullptr));
    prepared = &each.text;
    const auto values = pointers_to(each.values);
    require(pq().PQsendQueryPrepared(handle, "", static_cast<int>(values.size()), values.data(), nullptr, nullptr, 0));
  }
  finish_pipeline();
}

void Connection::copy_in(const Statement& statement) {
  require(pq().PQsendQuery(handle_.get(), statement.text.c_str()));
  flush();
  const Result first = next_result();
  if (pq().PQresultStatus(first.get()) != PGRES_COPY_IN) {
    finish_statement();
    throw_failure(first.get());
  }
  send(*statement.values[0]);
  require(pq().PQputCopyEnd(handle_.get(), nullptr) == 1);
  flush();
  finish_statement();
}

void Connection::begin_query(const Statement& query) {
  const auto values = pointers_to(query.values);
  require(values.empty() ? pq().PQsendQuery(handle_.get(), query.text.c_str())
                         : pq().PQsendQueryParams(handle_.get(), query.text.c_str(), static_cast<int>(values.size()),
                                                  nullptr, values.data(), nullptr, nullptr, 0));
  require(pq().PQsetSingleRowMode(handle_.get()));
  flush();
}

std::optional<Cells> Connection::next_row() {
  while ((row_ = next_result())) {
    if (has_failed(row_.get())) {
      while (pq().PQstatus(handle_.get()) == CONNECTION_OK && next_result()) {
      }
      throw_failure(row_.get());
    }
    if (pq().PQresultStatus(row_.get()) != PGRES_SINGLE_TUPLE) continue;
    Cells cells(static_cast<std::size_t>(pq().PQnfields(row_.get())));
    for (int i = 0; i < static_cast<int>(cells.size()); ++i)
      if (!pq().PQgetisnull(row_.get(), 0, i)) cells[static_cast<std::size_t>(i)] = pq().PQgetvalue(row_.get(), 0, i);
    return cells;
  }
  return std::nullopt;
}

std::vector<std::tuple<std::string, std::uint32_t, std::int32_t>> Connection::row_columns() const {
  std::vector<std::tuple<std::string, std::uint32_t, std::int32_t>> columns;
  for (int i = 0; i < pq().PQnfields(row_.get()); ++i)
    columns.emplace_back(pq().PQfname(row_.get(), i), pq().PQftype(row_.get(), i), pq().PQfmod(row_.get(), i));
  return columns;
}

std::vector<Cells> Connection::ask(const Statement& query) {
  begin_query(query);
  std::vector<Cells> rows;
  while (auto row = next_row()) rows.push_back(std::move(*row));
  return rows;
}

/// From the catalog, which a user may read who may only insert. A domain counts as what it is made of.
std::vector<Column> Connection::columns_of(const std::string& table) {
  // COPY refuses views, row security and generated columns, and passes over rules and GENERATED ALWAYS AS IDENTITY.
  const bool catalog_tells = pq().PQserverVersion(handle_.get()) >= 12'00'00;
  const std::string may_be_copied = task_.options.flag("copy") && catalog_tells
                                        ? "attgenerated = '' AND attidentity <> 'a' AND (SELECT NOT (relkind = 'v' OR "
                                          "relhasrules OR row_security_active(c.oid))"
                                          " FROM pg_class c WHERE c.oid = attrelid)"
                                        : "false";
  // The name is not bound: a bound value that names nothing is a row's fault.
  const Statement query{
      "SELECT attname, CASE WHEN typtype = 'd' THEN typbasetype WHEN typname LIKE '!_%' ESCAPE '!' THEN typelem"
      " ELSE atttypid END, typname LIKE '!_%' ESCAPE '!', " +
      may_be_copied + ", CASE typtype WHEN 'd' THEN typtypmod ELSE atttypmod END," +
      " attnotnull AND NOT atthasdef AND typdefault IS NULL, " + (catalog_tells ? "attidentity" : "''::text") +
      ", atttypid = 20 AND NOT attnotnull AND NOT atthasdef FROM pg_attribute JOIN pg_type t ON t.oid = atttypid"
      " WHERE attrelid = " +
      literal(table) + "::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum"};
  std::vector<Cells> rows;
  try {
    rows = ask(query);
  } catch (const Unavailable& error) {
    if (!std::string_view(error.what()).ends_with("(SQLSTATE 42P01)")) throw;  // undefined_table
  }
  std::vector<Column> columns;
  for (const Cells& row : rows) {
    const auto type = static_cast<std::uint32_t>(std::stoul(row.at(1).value()));
    columns.push_back({.name = row[0].value(),
                       .type = column_type(type),
                       .scale = scale_of(column_type(type), std::stoi(row.at(4).value())),
                       .is_array = row.at(2) == "t" || is_array_type(type),
                       .may_be_copied = row.at(3) == "t",
                       .is_required = row.at(5) == "t" && row.at(6) == "",
                       .is_identity = row.at(6) == "a",
                       .is_plain_bigint = row.at(7) == "t"});
  }
  return columns;
}

std::vector<Column> Connection::parameters_of(const std::string& statement) {
  require(pq().PQenterPipelineMode(handle_.get()) &&
          pq().PQsendPrepare(handle_.get(), "", statement.c_str(), 0, nullptr) &&
          pq().PQsendDescribePrepared(handle_.get(), ""));
  const Result described = finish_pipeline();
  std::vector<Column> parameters;
  for (int i = 0; i < pq().PQnparams(described.get()); ++i) {
    const std::uint32_t type = pq().PQparamtype(described.get(), i);
    parameters.push_back({.name = {}, .type = column_type(type), .is_array = is_array_type(type)});
  }
  return parameters;
}

/// No limit of the server's ends a session that has gone silent within a COPY or a pipeline. So a new one ends those of
/// its connector that have been given up, and who is held up by one comes again with a new one. Among them are its own
/// earlier tries, which would wait on for a lock, and write when they have it.
void Connection::enter_batch() {
  if (std::exchange(has_had_batch_, true)) return;
  try {
    ask(
        {"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = session_user"
         " AND datname = current_database() AND application_name = current_setting('application_name')"
         " AND application_name LIKE 'braid %'"  // a pooler may have given all its clients one name
         " AND state <> 'idle' AND state_change < now() - interval '" +
         std::to_string(task_.options.number("timeout")) + " milliseconds'"});
  } catch (const std::runtime_error& error) {
    // Not all who speak as PostgreSQL does have these, or allow them.
    if (std::string_view(error.what()).find("(SQLSTATE ") == std::string_view::npos) throw;
  }
}

void Connection::begin_stream(const std::string& command) {
  require(pq().PQsendQuery(handle_.get(), command.c_str()));
  flush();
  const Result result = next_result();
  if (pq().PQresultStatus(result.get()) != PGRES_COPY_BOTH) throw_failure(result.get());
}

bool Connection::receive(std::string& message, int wait_ms) {
  char* data = nullptr;
  int size;
  while ((size = pq().PQgetCopyData(handle_.get(), &data, 1)) == 0)
    if (!poll_for(POLLIN, wait_ms)) return false;
  require(size != -2);
  if (size < 0) {
    if (const Result last = next_result(); last && has_failed(last.get())) throw_failure(last.get());
    throw Unavailable("the server has ended the stream of changes");
  }
  message.assign(data, static_cast<std::size_t>(size));
  pq().PQfreemem(data);
  return true;
}

void Connection::send(std::string_view message) {
  require(pq().PQputCopyData(handle_.get(), message.data(), static_cast<int>(message.size())) == 1);
  flush();
}

std::string Connection::literal(std::string_view text) {
  const std::unique_ptr<char, void (*)(void*)> escaped(pq().PQescapeLiteral(handle_.get(), text.data(), text.size()),
                                                       pq().PQfreemem);
  require(escaped != nullptr);
  return escaped.get();
}

}  // namespace braid::connect::postgresql
