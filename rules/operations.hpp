// Braid, Apache-2.0.
//
// What operators and functions do with values. All that takes an Evaluation charges it, and may throw a Problem
// without a place: that of the term is put in on its way up.
#pragma once

#include <compare>

#include "rules/evaluation.hpp"

namespace braid::rules {

using Kind = Value::Kind;

[[noreturn]] void fail(std::string text);
void check_depth(int depth);
/// "a text", "nothing", ...
std::string kind_name(Value value);

/// The number that all of the text is; else missing.
Value number_in(std::string_view text);
/// Fails for what is infinite, or no number.
Value finite(double real);

/// Of one kind, or both numbers, and equal all the way down.
bool is_same(Value a, Value b, Evaluation& evaluation, int depth = 0);
/// Of numbers with numbers, texts with texts, bytes with bytes; all else is unordered.
std::partial_ordering order_of(Value a, Value b, Evaluation& evaluation);
/// What a text is to a rule that compares it with `other`: a number, true or false, if it reads so and `other` is one.
Value as_kind_of(Value other, Value value, Evaluation& evaluation);

/// Whether a text is that field itself, not just equal to it.
bool is_field(Field field, Value text, Evaluation& evaluation);
/// A text is read as JSON, and the payload as Evaluation::document. All else is itself.
Value opened(Value value, Evaluation& evaluation);
Value member_of(Value map, std::string_view name, Evaluation& evaluation);
/// A copy of `map` with that value at the end of a path of texts; maps on the way are made.
Value with_member(Value map, std::span<const Value> path, Value value, Evaluation& evaluation);
Value new_map_of(std::span<const Member> members, Evaluation& evaluation);
Value new_list_of(std::span<const Value> items, Evaluation& evaluation);
Value values_of(std::span<const Member> members, Evaluation& evaluation);

/// Of the character that begins there. A byte that begins none is one.
std::size_t behind_character(std::string_view text, std::size_t at);
/// SQL's LIKE. `escape` is a byte, or negative.
bool is_like(std::string_view text, std::string_view pattern, int escape, Evaluation& evaluation);
/// MQTT 5.0, 4.7.
bool filter_matches(std::string_view filter, std::string_view name);

}  // namespace braid::rules
