// Braid, Apache-2.0.
//
// A program's terms, evaluated for one message.
#pragma once

#include "rules/program.hpp"

namespace braid::rules {

class Interpreter {
 public:
  /// `given`: what Op::selected and Op::item yield.
  Interpreter(const Program& program, Evaluation& evaluation, Value given = {})
      : program_(program), evaluation_(evaluation), given_(given) {}

  /// What `work` returns; or the Problem that it throws, with the place of the term that had it.
  template <class Work>
  auto attempt(Work work) -> Result<decltype(work()), Problem> {
    try {
      return work();
    } catch (Problem& problem) {
      return Unexpected{placed(std::move(problem))};
    }
  }

  Value evaluate(Ref ref);
  /// Is evaluated once.
  Value column(std::size_t index);
  /// The columns from `first_column` on are evaluated anew.
  void set_item(Value item, std::size_t first_column);

 private:
  Problem placed(Problem problem);
  Value leaf(const Term& term);
  Value connect(bool decisive, std::span<const Ref> operands);
  Value one_of(std::span<const Ref> operands);
  Value call(const Term& term, std::span<const Ref> operands);
  Value binary(const Term& term, Value left, Value right);
  Value compare(Op op, Value left, Value right);
  Value calculate(Op op, Value left, Value right);
  /// What a condition is whose operands do not fit.
  Value undecided() const { return program_.is_strict ? Value() : Value::of_boolean(false); }

  const Program& program_;
  Evaluation& evaluation_;
  Value given_;
  const Term* current_ = nullptr;
  std::span<Value> columns_;
  std::span<char> is_known_;  ///< for each of them
};

}  // namespace braid::rules
