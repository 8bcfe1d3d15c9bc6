// Braid, Apache-2.0.
//
// Which of many statements a message can matter to, found without a look at the others. Filters are a tree of levels.
// Those that end at one place are told apart by one part of their WHERE that compares an expression with constants:
// `=` and IN by a hash table, `<` and `>` by sorted bounds. So a message costs a look for each level of its name and
// each different expression, however many rules there are.
#pragma once

#include "rules/statement.hpp"

namespace braid::rules {

class Index {
 public:
  using Found = std::vector<std::uint32_t>;

  /// They are numbered from 0 on.
  explicit Index(std::vector<Statement> statements);
  Index(Index&&) noexcept;
  ~Index();

  /// Whether any has an origin of that kind, or is about that event.
  bool has(Origin::Kind kind) const;
  bool has_event(std::string_view event) const;

  /// Adds those whose FROM has the name and whose WHERE may be true; without an evaluation, whatever their WHERE is.
  /// One may be added twice: see `put_in_order`. False when the budget was spent before it was known.
  bool find(Origin::Kind kind, std::string_view name, Evaluation* evaluation, Found& found) const;
  static void put_in_order(Found& found);

 private:
  struct Inside;
  std::unique_ptr<Inside> inside_;
};

}  // namespace braid::rules
