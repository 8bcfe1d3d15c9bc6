// Braid, Apache-2.0.
//
// A built-in function is a row in the table of its file, and an example in docs/rules.md, which a test runs.
#pragma once

#include "rules/json_text.hpp"
#include "rules/operations.hpp"

namespace re2 {
class RE2;
}

namespace braid::rules {

/// The arguments of a call. Who asks for one of another kind than it is fails.
struct Call {
  std::span<const Value> arguments;
  Evaluation& evaluation;
  const re2::RE2* regex;  ///< the second argument, if it was compiled with the program

  Value operator[](std::size_t index) const { return arguments[index]; }
  bool has(std::size_t index) const { return index < arguments.size(); }
  std::string_view text(std::size_t index) const;
  double real(std::size_t index) const;
  std::int64_t integer(std::size_t index, std::int64_t least = INT64_MIN, std::int64_t most = INT64_MAX) const;
  std::size_t size(std::size_t index, std::int64_t least = 0) const {
    return static_cast<std::size_t>(integer(index, least));
  }
  /// These two also take JSON's text of one.
  std::span<const Value> list(std::size_t index) const;
  Value map(std::size_t index) const;
  /// Which of the words, with blanks between them, it is; the first if it is not given.
  std::size_t choice(std::size_t index, std::string_view words) const;

  TextBuilder builder() const { return TextBuilder(evaluation); }
  [[noreturn]] void fail_expecting(std::size_t index, std::string_view what) const;
};

struct Function {
  static constexpr std::uint8_t any_number = 255;
  std::string_view name;
  std::uint8_t least, most;  ///< arguments
  /// What it is charged beforehand for each byte, item and member of its arguments. What it does beyond that, it
  /// charges itself.
  std::uint8_t steps_each;
  Value (*run)(const Call& call);
  bool rolls_dice = false;
};

/// It takes a step for each bit between its operands.
inline constexpr std::uint64_t kStepsOfFmod = 5000;

const Function* find_function(std::string_view name);
std::vector<std::string_view> function_names();

std::span<const Function> number_functions();
std::span<const Function> text_functions();
std::span<const Function> regex_functions();
std::span<const Function> collection_functions();
std::span<const Function> byte_functions();
std::span<const Function> time_functions();
std::span<const Function> message_functions();
std::span<const Function> kafka_connect_functions();

/// Adds what it costs to `steps`. Throws a Problem with that place, also when those are too many for a loop.
std::shared_ptr<const re2::RE2> compile_regex(std::string_view pattern, std::uint64_t& steps, Place place = {});
/// With so many digits behind the point, at most; `is_compact` drops zeros at the end, but for one.
std::string with_decimals(double number, int decimals, bool is_compact, Evaluation& evaluation);
/// What `str` makes of it.
Value as_text(Value value, Evaluation& evaluation);
Value as_hexadecimal(std::string_view bytes, bool is_upper, Evaluation& evaluation);

}  // namespace braid::rules
