// Braid, Apache-2.0.
#include "connect/database/sql_sink.hpp"

#include <algorithm>
#include <utility>

#include "connect/database/sql_target.hpp"
#include "connect/database/values.hpp"
#include "connect/driver/refusal_run.hpp"
#include "connect/values/conversion.hpp"

namespace braid::connect::database {
namespace {

/// A partition's row in the table of positions. It is locked while a batch is written, so of two nodes that both
/// believe to lead the partition the second finds what the first has done.
class PositionRow {
 public:
  Position position;
  /// The offsets that the server has refused. Their dead letters may have been lost with a crash, and since the batch
  /// is not tried again nobody else could tell which they were.
  std::vector<std::int64_t> refused;

  /// Begins a transaction.
  PositionRow(SqlSession& session, const Task& task, const Item& item, bool is_first)
      : session_(session),
        table_(quoted_table(session.dialect, task.options.text("positions"))),
        topic_id_(task.topic_id),
        key_{task.options.text("name"), item.topic, std::to_string(item.partition)} {
    try {
      if (is_first && session_.columns_of(table_).empty()) create_table();
      if (!lock()) create();
    } catch (const Refused& error) {  // no message is to blame, as when two make the table at once
      throw Unavailable(error.what());
    }
    std::erase_if(refused, [&](std::int64_t offset) { return offset < item.offset || !position.has(item); });
  }

  Statement update() const {
    std::string offsets = kTopicMark + topic_id_;
    for (const std::int64_t offset : refused) add_part(offsets, ",", std::to_string(offset));
    return {"UPDATE " + table_ + " SET next_offset=" + at(1) + ",newest_ms=" + at(2) + ",refused=" + at(3) + where(4),
            {std::to_string(position.next), std::to_string(position.newest_ms), offsets, key_[0], key_[1], key_[2]}};
  }

 private:
  /// The list of refused offsets begins with the ID of the topic that they count in, so the table needs no change.
  static constexpr const char* kTopicMark = "of ";

  bool is_mysql() const { return session_.dialect == Dialect::mysql; }
  std::string at(std::size_t number) const { return placeholder(session_.dialect, number); }
  std::string where(std::size_t first) const {
    return " WHERE connector=" + at(first) + " AND topic=" + at(first + 1) + " AND part=" + at(first + 2);
  }
  void run(const Statement& statement) { session_.run({&statement, 1}); }

  bool lock() {
    run({"BEGIN"});
    const auto rows =
        session_.ask({"SELECT next_offset,newest_ms,refused FROM " + table_ + where(1) + " FOR UPDATE", key_});
    if (rows.empty()) return false;
    position = {std::stoll(rows[0].at(0).value()), std::stoll(rows[0].at(1).value())};
    for (const std::string& each : parts_of(rows[0].at(2).value())) {
      if (!each.starts_with(kTopicMark))
        refused.push_back(std::stoll(each));
      else if (each != kTopicMark + topic_id_)
        position = {};
    }
    return true;
  }

  void create_table() {
    const std::string name = is_mysql() ? "VARBINARY(512)" : "TEXT", list = is_mysql() ? "MEDIUMTEXT" : "TEXT";
    run({"CREATE TABLE IF NOT EXISTS " + table_ + " (connector " + name + ", topic " + name +
         ", part INTEGER, next_offset BIGINT NOT NULL, newest_ms BIGINT NOT NULL, refused " + list +
         " NOT NULL, PRIMARY KEY (connector, topic, part))"});
  }

  void create() {
    run({"ROLLBACK"});
    run({"INSERT INTO " + table_ + " VALUES (" + at(1) + "," + at(2) + "," + at(3) + ",0,-1,'')", key_});
    if (!lock()) throw Unavailable("the position has been deleted from " + table_);
  }

  SqlSession& session_;
  std::string table_, topic_id_;
  Cells key_;
};

class SqlSink final : public Sink {
 public:
  SqlSink(std::unique_ptr<SqlSession> session, const Task& task)
      : session_(std::move(session)),
        task_(task),
        options_(task.options),
        target_((options_.text("statement").empty() ? table_target : statement_target)(*session_, task)) {}

  std::vector<Rejection> write(std::span<const Item> items) override {
    rejections_.clear();
    const std::vector<Change> changes = changes_of(items);
    stop_at_long_run(task_, items, rejections_);
    const Statement commit{"COMMIT"};
    session_->enter_batch();
    try {
      if (options_.text("positions").empty())
        run({"BEGIN"}, changes, {&commit, 1});
      else
        write_once(items, changes);
    } catch (const Refused&) {
      abandon_batch();
      throw;
    } catch (const CutShort&) {
      abandon_batch();
      throw;
    }
    session_->leave_batch();
    return std::move(rejections_);
  }

 private:
  void abandon_batch() {
    run({"ROLLBACK"});
    session_->leave_batch();
  }

  std::vector<Change> changes_of(std::span<const Item> items) {
    target_->begin_batch(items);
    std::vector<Change> changes;
    for (std::size_t index = 0; index < items.size(); ++index) {
      try {
        for (Change& each : target_->changes_of(items[index])) changes.emplace_back(std::move(each)).index = index;
      } catch (const Refused& error) {
        rejections_.push_back({index, error.what()});
      }
    }
    return changes;
  }

  void run(const Statement& statement) { session_->run({&statement, 1}); }
  void run(const Statement& before, std::span<const Change> changes, std::span<const Statement> behind) {
    std::vector<Statement> statements{before};
    target_->add_statements(changes, statements);
    statements.insert(statements.end(), behind.begin(), behind.end());
    session_->run(statements);
  }

  /// A deferred constraint refuses at COMMIT. If the runtime found that row, the position would pass it without a note.
  void write_once(std::span<const Item> items, std::span<const Change> changes) {
    const std::size_t known = rejections_.size();
    try {
      return write_with_position(items, changes, false);
    } catch (const Refused&) {
      if (session_->dialect != Dialect::postgresql) throw;
    }
    run({"ROLLBACK"});
    rejections_.resize(known);
    write_with_position(items, changes, true);
  }

  void write_with_position(std::span<const Item> items, std::span<const Change> changes, bool checks_deferred) {
    PositionRow row(*session_, task_, items.front(), std::exchange(is_first_, false));
    const std::size_t written = row.position.count_written(items);
    for (; !changes.empty() && changes.front().index < written; changes = changes.subspan(1))
      if (std::count(row.refused.begin(), row.refused.end(), items[changes.front().index].offset))
        rejections_.push_back({changes.front().index, "the server refused it during an interrupted attempt"});
    RefusalRun refusals(task_, items.size());
    if (!changes.empty()) write_what_is_taken(changes, checks_deferred, refusals);
    // The position stays before refusals at the end, so that a sink that holds there can try them again.
    std::vector<bool> is_refused(items.size());
    for (const Rejection& each : rejections_) is_refused[each.index] = true;
    std::size_t end = items.size();
    while (end > written && is_refused[end - 1]) --end;
    for (std::size_t index = written; index < end; ++index)
      if (is_refused[index]) row.refused.push_back(items[index].offset);
    row.position.pass(items.subspan(written, end - written));
    const Statement last[] = {row.update(), {"COMMIT"}};
    session_->run(last);
  }

  /// By halving, as the runtime would, but within the one transaction that moves the position.
  void write_what_is_taken(std::span<const Change> changes, bool checks_deferred, RefusalRun& refusals) {
    const std::size_t first = changes.front().index, last = changes.back().index;  // A message's rows stay together.
    try {
      const Statement behind[] = {
          {"SET CONSTRAINTS ALL IMMEDIATE"}, {"SET CONSTRAINTS ALL DEFERRED"}, {"RELEASE SAVEPOINT braid"}};
      return run({"SAVEPOINT braid"}, changes, std::span(behind).last(checks_deferred ? 3u : 1u));
    } catch (const Refused& error) {
      const Statement back[] = {{"ROLLBACK TO SAVEPOINT braid"}, {"RELEASE SAVEPOINT braid"}};
      session_->run(back);
      if (first == last && refusals.add(first)) throw CutShort(first + 1);
      if (first == last) return rejections_.push_back({first, error.what()});
    }
    const auto middle = std::ranges::upper_bound(changes, (first + last) / 2, {}, &Change::index);
    write_what_is_taken({changes.begin(), middle}, checks_deferred, refusals);
    write_what_is_taken({middle, changes.end()}, checks_deferred, refusals);
  }

  std::unique_ptr<SqlSession> session_;
  const Task& task_;
  const Options& options_;
  std::unique_ptr<SqlTarget> target_;
  std::vector<Rejection> rejections_;  ///< of the batch at hand
  bool is_first_ = true;
};

bool depends_only_on_topic(const Pattern& pattern) try {
  const Item item{.topic = "a.b.c", .time_ms = -1, .partition = -1, .offset = -1};
  return std::ranges::none_of(pattern.placeholders(ItemView(item)),
                              [](const Json& value) { return value.get<std::nullptr_t>() != nullptr; });
} catch (const Refused&) {
  return false;
}

}  // namespace

std::vector<Option> with_sql_options(std::vector<Option> own) {
  using Kind = Option::Kind;
  static constexpr Option kOptions[] = {
      {"table", Kind::pattern, "",
       "The `table` or `schema.table`, which may depend on `${topic}`. Alternatively, set `statement`."},
      {"auto_create", Kind::flag, "false",
       "Creates the table if it is missing, and adds a column for each new field. What fits no column goes into "
       "`_overflow`."},
      values::kWholeNumbersOption,
      {"columns.*", Kind::pattern, "",
       "A column's value. If none is set, the payload's fields go into the columns of the same name."},
      {"row", Kind::pattern, "",
       "An object whose fields go into the columns of the same name, such as `${payload.after}`. If it is null, the "
       "row is deleted."},
      {"truncate", Kind::text, "",
       "A condition, such as `payload.op = 't'`. A message that meets it deletes all rows."},
      {"keys", Kind::text, "", "The columns of a unique index. A matching row is updated, or deleted by a tombstone."},
      {"statement", Kind::pattern, "", "A statement to run for each message. Its placeholders are bound as values."},
      {"positions", Kind::text, "",
       "A table, created if missing, that stores offsets together with the rows, so that each row is written once."},
      values::kTimeUnitOption,
      values::kTimeZoneOption,
      values::kRoundOption,
  };
  own.insert(own.end(), std::begin(kOptions), std::end(kOptions));
  return own;
}

Complaint check_sql_options(const Options& options) {
  if (Complaint complaint = check_tls_options(options)) return complaint;
  const std::string& statement = options.text("statement");
  if (statement.empty() == options.text("table").empty()) return {{"table", "give either `table` or `statement`"}};
  if (const std::string& truncate = options.text("truncate"); !truncate.empty()) try {
      if (!statement.empty()) return {{"truncate", "applies only to `table`"}};
      const Condition compiled(truncate);
    } catch (const std::invalid_argument& wrong) {
      return {{"truncate", wrong.what()}};
    }
  if (options.text("whole_numbers") != "double" && !options.flag("auto_create"))
    return {{"whole_numbers", "applies only to `auto_create`"}};
  if (statement.empty() && !depends_only_on_topic(Pattern(options.text("table"))))
    return {{"table", "its placeholders may use only `topic`"}};
  if (statement.empty()) return {};
  if (options.flag("auto_create")) return {{"auto_create", "applies only to `table`"}};
  if (!options.text("keys").empty() || !options.text("row").empty() || !options.below("columns").empty())
    return {{"statement", "`columns`, `row` and `keys` are for `table`"}};
  const Pattern pattern(statement);
  const auto literals = pattern.literals();
  for (std::size_t i = 1; i < literals.size(); ++i)
    if (literals[i - 1].ends_with('\'') && literals[i].starts_with('\''))
      return {{"statement", "a placeholder is bound as a value: write it without quotes"}};
  return {};
}

std::unique_ptr<Sink> open_sql_sink(std::unique_ptr<SqlSession> session, const Task& task) {
  return std::make_unique<SqlSink>(std::move(session), task);
}

}  // namespace braid::connect::database
