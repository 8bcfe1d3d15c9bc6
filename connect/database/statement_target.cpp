// Braid, Apache-2.0.
//
// The user's own statement, run for each message with the values of its placeholders bound.
#include "connect/database/sql_cells.hpp"
#include "connect/database/sql_target.hpp"
#include "connect/database/values.hpp"

namespace braid::connect::database {
namespace {

class StatementTarget final : public SqlTarget {
 public:
  StatementTarget(SqlSession& session, const Options& options)
      : dialect_(session.dialect), pattern_(options.text("statement")), conversion_(options) {
    const auto literals = pattern_.literals();
    text_ = literals[0];
    for (std::size_t i = 1; i < literals.size(); ++i) (text_ += placeholder(dialect_, i)) += literals[i];
    parameters_ = session.parameters_of(text_);
    if (parameters_.size() != literals.size() - 1)
      throw Unavailable("a placeholder of the statement is in quotes or in a comment, or is not written ${...}");
    for (std::size_t i = 0; i < parameters_.size(); ++i) parameters_[i].name = "placeholder " + std::to_string(i + 1);
  }

  std::vector<Change> changes_of(const Item& item) override {
    Change change;
    for (const Json& value : pattern_.placeholders(ItemView(item))) {
      Column column = parameters_[change.cells.size()];
      // MySQL does not say what a placeholder takes, and its truth is a number.
      if (dialect_ == Dialect::mysql && value.get<bool>()) column.type = Column::Type::boolean;
      change.cells.push_back(cell_of(value, Origin::pattern, column, dialect_, conversion_));
    }
    return {std::move(change)};
  }

  void add_statements(std::span<const Change> changes, std::vector<Statement>& statements) const override {
    for (const Change& change : changes) statements.push_back({text_, change.cells});
  }

 private:
  Dialect dialect_;
  Pattern pattern_;
  values::Conversion conversion_;
  std::string text_;
  std::vector<Column> parameters_;
};

}  // namespace

std::unique_ptr<SqlTarget> statement_target(SqlSession& session, const Task& task) {
  return std::make_unique<StatementTarget>(session, task.options);
}

}  // namespace braid::connect::database
