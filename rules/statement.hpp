// Braid, Apache-2.0.
//
// A rule's SQL, which makes rows of a message:
//
//   SELECT columns FROM sources [WHERE condition]
//   FOREACH [columns,] list [AS name] [DO columns] [INCASE condition] FROM sources [WHERE condition]
#pragma once

#include "rules/expression.hpp"

namespace braid::rules {

/// What stands behind FROM.
struct Origin {
  enum class Kind : std::uint8_t {
    filter,  ///< "sensors/#", "orders"
    topic,   ///< "$topic/NAME": all that this topic stores
    queue,   ///< "$queue/NAME"
    event,   ///< "$events/client_connected"; `name` is as the field `event` has it
  };
  Kind kind;
  std::string name;
  Place place;
};

/// A condition that was not true.
struct Refusal {
  Place place;
  std::string values;    ///< "payload.t is 21"; may be empty
  std::size_t item = 0;  ///< of FOREACH, from 1 on; 0 for WHERE
};

class Statement {
 public:
  static Result<Statement, Problem> compile(std::string_view source);

  const std::string& source() const;
  std::span<const Origin> origins() const;
  /// Whether it has a path into the payload, such as `payload.t`.
  bool reads_document() const;
  /// Of the members of its rows, but for those of `*`.
  std::span<const std::string> names() const;

  /// Maps, which live as long as the evaluation and the statement. FROM is not looked at: index.hpp.
  Result<std::vector<Value>, Problem> rows(Evaluation& evaluation, std::vector<Refusal>* refusals = nullptr) const;

 private:
  friend class Index;
  struct Compiled;
  explicit Statement(std::shared_ptr<const Compiled> compiled) : compiled_(std::move(compiled)) {}
  const Program& program() const;
  std::optional<std::uint32_t> condition() const;

  std::shared_ptr<const Compiled> compiled_;
};

}  // namespace braid::rules
