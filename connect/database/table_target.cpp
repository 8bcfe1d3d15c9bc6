// Braid, Apache-2.0.
//
// A row for each message. A column that a message lacks gets its default, or keeps what it has. With `auto_create`,
// the table follows the messages, and a field that fits no column goes into the overflow column.
#include <algorithm>
#include <array>
#include <utility>

#include "connect/database/new_columns.hpp"
#include "connect/database/sql_cells.hpp"
#include "connect/database/table_statements.hpp"
#include "connect/database/values.hpp"
#include "connect/values/field_matcher.hpp"
#include "connect/values/message_rows.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::database {
namespace {

/// The text of a JSON column as the change stream has it in the payload, if a header points to it.
std::optional<std::string> original_json(const Item& item, const std::string& column, const Json& value) {
  for (const auto& [name, header] : item.headers) {
    if (name != kJsonColumnsHeader) continue;
    const Json places = parse_json(header).value_or({});
    const std::span<const Json> place = places.items(column);
    if (place.size() != 2 || !place[0].get<std::int64_t>() || !place[1].get<std::int64_t>()) continue;
    const auto offset = static_cast<std::size_t>(*place[0].get<std::int64_t>());
    if (offset > item.value->size()) continue;
    std::string text = item.value->substr(offset, static_cast<std::size_t>(*place[1].get<std::int64_t>()));
    // A transform may have changed the payload.
    if (const auto read = rules::parse_document(text); read && *read == value)
      return std::string(without_json_padding(text));
  }
  return std::nullopt;
}

/// Whether the server has refused for a reason that stays, such as a view that depends on the column.
bool is_lasting_refusal(std::string_view reason) {
  return std::ranges::any_of(std::array{"(SQLSTATE 0A", "(SQLSTATE 2B", "(SQLSTATE 42"},
                             [reason](const char* state) { return reason.find(state) != std::string_view::npos; });
}

class TableTarget final : public SqlTarget {
 public:
  TableTarget(SqlSession& session, const Task& task)
      : task_(task),
        session_(session),
        conversion_(task.options),
        table_name_(task.options.text("table")),
        table_{session.dialect},
        patterns_(patterns_below(task.options, "columns")),
        row_(pattern_if_given(task.options, "row")),
        key_names_(parts_of(task.options.text("keys"))),
        creates_(task.options.flag("auto_create")) {
    if (!task.options.text("truncate").empty()) truncate_.emplace(task.options.text("truncate"));
    if (table_name_.literals().size() > 1) return;
    table_.name = quoted_table(table_.dialect, table_name_.literals().front());
    read_columns();
  }

  /// A column may have been added for a new field.
  void begin_batch(std::span<const Item> items) override {
    if (table_name_.literals().size() > 1) {
      const Item of_topic{.topic = items.front().topic};
      table_.name = quoted_table(table_.dialect, table_name_.text(ItemView(of_topic)));
    }
    read_columns();
    // Each round can show what the next has to do: new columns, then those for text, then the overflow column.
    for (int round = 0; creates_ && round < 5 && adapt_table_to(items); ++round) read_columns();
  }

  std::vector<Change> changes_of(const Item& item) override {
    const ItemView view(item);
    if (truncate_ && truncate_->is_true(view)) return {{.is_truncate = true}};
    std::vector<Change> changes;
    for (const Json& row : rows_in(view)) {
      changes.push_back(change_of(row, view));
      if (!overflow_.empty() && overflow_column_ == values::FieldMatcher::kNone)
        throw Refused("'" + overflow_.front().first + "' fits no column of " + table_.name);
      for (const Json::Member& each : overflow_) task_.report_overflow(each.first);
    }
    return changes;
  }

  void add_statements(std::span<const Change> changes, std::vector<Statement>& statements) const override {
    add_table_statements(table_, changes, statements);
  }

 private:
  /// A row is an object, or null if the message deletes one.
  std::vector<Json> rows_in(const ItemView& view) const {
    std::vector<Json> rows;
    if (!view.item().value) {
      rows.emplace_back();
    } else if (row_) {
      Json row = row_of(*row_, view);
      rows.push_back(row.get<std::nullptr_t>() ? Json() : fields_of(std::move(row)));
    } else if (!patterns_.empty()) {
      rows.emplace_back(Json::Object());
    } else if (creates_ || view.item().is_sparkplug) {
      for (Json::Object& each : values::rows_of_message(view.item(), value_column()))
        rows.emplace_back(std::move(each));
    } else {
      rows.emplace_back(fields_of(view.document()));
    }
    return rows;
  }

  values::ValueColumn value_column() const {
    const std::size_t found = matcher_.find(values::kValueColumn);
    const Column::Type type = found < table_.columns.size() ? table_.columns[found].type : Column::Type::other;
    return type == Column::Type::other   ? values::ValueColumn::text
           : type == Column::Type::bytes ? values::ValueColumn::bytes
                                         : values::ValueColumn::other;
  }

  /// It leaves the row's misfits in `overflow_`.
  Change change_of(const Json& row, const ItemView& view) {
    Change change{.is_delete = row.get<std::nullptr_t>() != nullptr};
    if (change.is_delete && table_.keys.empty()) throw Refused("it has no row, and without `keys` none can be deleted");
    given_.assign(table_.columns.size(), std::nullopt);
    overflow_.clear();
    for (const auto& [name, pattern] : patterns_) {
      const std::size_t column = matcher_.find(name);
      if (change.is_delete && !table_.is_key(column)) continue;
      const Json value = pattern.value(view);
      if (values::is_missing(value) || (table_.is_key(column) && value.get<std::nullptr_t>())) continue;
      if (table_.is_key(column)) expect_own_key(pattern, view);
      give(column, value, Origin::pattern);
    }
    if (!change.is_delete) give_fields(*row.get<Json::Object>(), view.item());
    for (const std::size_t column : table_.keys) complete_key(column, view.item());
    if (!change.is_delete && overflow_column_ != values::FieldMatcher::kNone)
      given_[overflow_column_].emplace(overflow_.empty() ? Cell() : to_json(overflow_));
    for (std::size_t column = 0; column < given_.size(); ++column) {
      if (!given_[column]) continue;
      change.columns.push_back(static_cast<std::uint16_t>(column));
      change.cells.push_back(std::move(*given_[column]));
    }
    wants_overflow_ |= !overflow_.empty() || change.cells.empty();
    if (change.cells.empty()) throw Refused("none of its fields is a column of " + table_.name);
    return change;
  }

  /// Returns true if it has changed the table.
  bool adapt_table_to(std::span<const Item> items) {
    NewColumns wanted(table_.columns, key_names_, task_.options.text("whole_numbers") == "double");
    wants_overflow_ = false;
    fractions_.clear();
    for (const Item& item : items) try {
        const ItemView view(item);
        if (truncate_ && truncate_->is_true(view)) continue;
        const std::vector<Json> rows = rows_in(view);
        for (const Json& row : rows) {
          if (row.get<std::nullptr_t>()) continue;
          for (const auto& [name, pattern] : patterns_) wanted.note(name, pattern.value(view));
          for (const auto& [name, value] : *row.get<Json::Object>()) wanted.note(name, value);
        }
        if (item.key && table_.columns.empty()) wanted.note_key(*item.key, item.key_types);
        if (table_.columns.empty() && !key_names_.empty()) continue;
        for (const Json& row : rows) change_of(row, view);
      } catch (const Refused&) {
        // `changes_of` reports the same.
      }
    bool has_widened = false;
    for (const std::size_t column : fractions_) has_widened |= widen(column);
    if (has_widened) return true;
    if (wants_overflow_ && !wanted.statement(table_.dialect, table_.name)) wanted.note_overflow();
    const std::optional<Statement> statement = wanted.statement(table_.dialect, table_.name);
    try {
      if (statement) session_.run({&*statement, 1});
    } catch (const Refused& error) {  // No message is to blame, as when two tasks add a column at once.
      throw Unavailable(error.what());
    }
    return statement.has_value();
  }

  /// Makes doubles of a column of whole numbers, unless that would change one of them.
  bool widen(std::size_t column) {
    const std::string name = quoted_name(table_.dialect, table_.columns[column].name);
    if (fixed_.contains(table_.name + name)) return false;
    const Statement change{"ALTER TABLE " + table_.name +
                           (table_.dialect == Dialect::mysql ? " MODIFY " + name : " ALTER " + name + " TYPE") +
                           " DOUBLE PRECISION"};
    const Statement inexact{"SELECT 1 FROM " + table_.name + " WHERE " + name +
                            " NOT BETWEEN -9007199254740992 AND 9007199254740992 LIMIT 1"};
    try {
      if (session_.ask(inexact).empty()) return session_.run({&change, 1}), true;
    } catch (const std::runtime_error& error) {
      if (!is_lasting_refusal(error.what())) throw Unavailable(error.what());
    }
    fixed_.insert(table_.name + name);
    task_.warn("the column of whole numbers " + name + " cannot become a double");
    return false;
  }

  void read_columns() {
    table_.columns = session_.columns_of(table_.name);
    if (table_.columns.empty() && !creates_) throw Unavailable("there is no table " + table_.name);
    matcher_ = values::FieldMatcher(table_.columns);
    overflow_column_ = creates_ ? matcher_.find(values::kOverflowColumn) : values::FieldMatcher::kNone;
    table_.keys.clear();
    if (table_.columns.empty()) return;
    const auto required = [&](const std::string& name) {
      if (matcher_.find(name) == values::FieldMatcher::kNone)
        throw Unavailable(table_.name + " has no column '" + name + "'");
      return matcher_.find(name);
    };
    for (const auto& each : patterns_)
      if (!creates_) required(each.first);
    for (const std::string& name : key_names_) table_.keys.push_back(required(name));
    for (std::size_t i = 0; i < table_.columns.size(); ++i)
      table_.columns[i].is_auto = creates_ && !table_.is_key(i) && !table_.columns[i].is_required;
  }

  /// The first value for a column counts.
  void give(std::size_t column, const Json& value, Origin origin) {
    if (column >= table_.columns.size() || given_[column]) return;
    if (table_.is_key(column)) expect_exact_key(value);
    const Column& it = table_.columns[column];
    try {
      given_[column].emplace(cell_of(value, origin, it, table_.dialect, conversion_));
    } catch (const Refused&) {
      if (!it.is_auto) throw;
      const auto number = it.is_plain_bigint ? values::number_of(value) : std::nullopt;
      if (number && number->fraction_digits() > 0 && number->fits_double()) fractions_.insert(column);
      given_[column].emplace();
      overflow_.emplace_back(it.name, value);
    }
  }

  void give_fields(const Json::Object& fields, const Item& item) {
    const std::vector<const Json*> by_column = matcher_.match(fields, creates_ ? nullptr : task_.report_ignored_field);
    for (std::size_t column = 0; column < by_column.size(); ++column) {
      if (!by_column[column] || given_[column] || column == overflow_column_) continue;
      const Column& it = table_.columns[column];
      if (it.type == Column::Type::json && !it.is_array)
        if (auto text = original_json(item, it.name, *by_column[column])) given_[column].emplace(std::move(text));
      give(column, *by_column[column], Origin::field);
    }
    if (!creates_) return;
    for (const Json::Member& each : fields)
      if (const std::size_t column = matcher_.find(each.first);
          !each.second.get<std::nullptr_t>() &&
          (column >= by_column.size() || column == overflow_column_ || by_column[column] != &each.second))
        overflow_.push_back(each);
  }

  /// What the row does not say of its key is in the message's: a field of it, or all of it.
  void complete_key(std::size_t column, const Item& item) {
    const std::string& name = table_.columns[column].name;
    if (!given_[column] && item.key) {
      const auto parsed = rules::parse_document(*item.key, item.key_types);
      const auto* fields = parsed ? parsed->get<Json::Object>() : nullptr;
      if (const Json* field = fields ? matcher_.match(*fields, {})[column] : nullptr)
        give(column, *field, Origin::field);
      else if (table_.keys.size() == 1 && parsed && parsed->logical_type() != LogicalType::none)
        give(column, *parsed, Origin::field);
      else if (table_.keys.size() == 1)
        give(column, *item.key, Origin::pattern);
    }
    if (!given_[column] || !*given_[column]) throw Refused("it has no value for the key '" + name + "'");
  }

  const Task& task_;
  SqlSession& session_;
  values::Conversion conversion_;
  Pattern table_name_;
  SqlTable table_;  ///< That of the current batch, whose messages have one topic.
  NamedPatterns patterns_;
  std::optional<Pattern> row_;
  std::vector<std::string> key_names_;
  bool creates_;
  std::optional<Condition> truncate_;
  values::FieldMatcher matcher_;
  std::size_t overflow_column_ = values::FieldMatcher::kNone;
  std::set<std::string> fixed_;  ///< The tables and columns that cannot be widened.

  // Of the batch at hand.
  bool wants_overflow_ = false;
  std::set<std::size_t> fractions_;  ///< The columns of whole numbers that have been given one.
  // Of the row at hand.
  std::vector<std::optional<Cell>> given_;  ///< By column.
  Json::Object overflow_;
};

}  // namespace

std::unique_ptr<SqlTarget> table_target(SqlSession& session, const Task& task) {
  return std::make_unique<TableTarget>(session, task);
}

}  // namespace braid::connect::database
