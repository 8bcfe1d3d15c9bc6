// Braid, Apache-2.0.
//
// Values from JSON (RFC 8259) and back. Not by the library behind config/json.hpp: this is on the way of messages, so
// it copies no text that has no escapes, and stops in the middle of a document when the budget is spent.
#pragma once

#include "rules/evaluation.hpp"

namespace braid::rules {

/// Of lists and maps in one another.
inline constexpr int max_value_depth = 64;

/// Missing when it is no JSON. The result shows `text`.
Value read_json(std::string_view text, Evaluation& evaluation);

/// A text that grows within the budget.
class TextBuilder {
 public:
  explicit TextBuilder(Evaluation& evaluation) : evaluation_(evaluation) {}

  TextBuilder& add(std::string_view text);
  TextBuilder& add(char byte) { return add({&byte, 1}); }
  TextBuilder& add_character(char32_t code);
  /// What is missing is null, and bytes that are not UTF-8 are replaced.
  TextBuilder& add_json(Value value, int depth = 0);
  /// A text as it is, all else as JSON.
  TextBuilder& add_plain(Value value) { return value.is(Value::Kind::text) ? add(value.text()) : add_json(value); }

  Value value() { return evaluation_.copy(text_); }
  std::string take() { return std::move(text_); }

 private:
  void add_quoted(std::string_view text);

  Evaluation& evaluation_;
  std::string text_;
};

Json to_tree(Value value, Evaluation& evaluation, int depth = 0);

}  // namespace braid::rules
