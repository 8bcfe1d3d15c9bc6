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
Value read_json(std::string_view text, Evaluation& evaluation, std::string_view type_marks = {});

/// Reads a message for a sink, with all digits and logical types. Unlike `read_json`, it accepts only what any other
/// reader would: valid UTF-8, the number grammar of RFC 8259, and no name twice. The error is a sentence.
Result<Json, std::string> parse_document(std::string_view text, std::string_view type_marks = {});
/// The same check without a tree. Returns the error, or an empty string.
std::string check_document(std::string_view text);

/// A text that grows within the budget.
class TextBuilder {
 public:
  /// With `type_marks`, the JSON that it writes keeps its logical types, and binary data is written as base64.
  explicit TextBuilder(Evaluation& evaluation, std::string* type_marks = nullptr)
      : evaluation_(evaluation), type_marks_(type_marks) {}

  TextBuilder& add(std::string_view text);
  TextBuilder& add(char byte) { return add({&byte, 1}); }
  TextBuilder& add_character(char32_t code);
  /// What is missing is null, and bytes that are not UTF-8 are replaced.
  TextBuilder& add_json(Value value, int depth = 0);
  /// A text as it is, all else as JSON.
  TextBuilder& add_plain(Value value);

  Value value() { return evaluation_.copy(text_); }
  std::string take() { return std::move(text_); }

 private:
  void add_quoted(std::string_view text);
  /// Notes the type of the value that comes next, and returns the value to write.
  Value marked(Value value);

  Evaluation& evaluation_;
  std::string* type_marks_;
  std::string text_;
};

/// A missing value becomes a null of the logical type `missing`.
Json to_tree(Value value, Evaluation& evaluation, int depth = 0);

}  // namespace braid::rules
