// Braid, Apache-2.0.
//
// Mathematics, bits, and the kinds of values.
#include <charconv>
#include <cmath>

#include "rules/functions/function.hpp"

namespace braid::rules {

namespace {

template <double (*of)(double)>
Value of_real(const Call& call) {
  return finite(of(call.real(0)));
}

Value whole(double real) {
  if (!(real >= -0x1p63 && real < 0x1p63)) fail("the result does not fit in 64 bits");
  return Value::of_integer(static_cast<std::int64_t>(real));
}

template <double (*of)(double)>
Value rounded(const Call& call) {
  return call[0].is(Kind::integer) ? call[0] : whole(of(call.real(0)));
}

template <Kind... kinds>
Value is_kind(const Call& call) {
  return Value::of_boolean((call[0].is(kinds) || ...));
}

Value number_of(const Call& call) {
  const Value number = call[0].is(Kind::text) ? number_in(call[0].text()) : call[0];
  if (!number.is_number()) call.fail_expecting(0, "a number, or the text of one");
  return number;
}

Value to_integer(const Call& call) {
  if (call[0].is(Kind::boolean)) return Value::of_integer(call[0].is_true() ? 1 : 0);
  const Value number = number_of(call);
  return number.is(Kind::integer) ? number : whole(std::floor(number.real()));
}

std::string shortened(const Call& call) {
  return with_decimals(number_of(call).real(), static_cast<int>(call.integer(1, 0, 253)), true, call.evaluation);
}

Value to_real(const Call& call) {
  const Value number = call.has(1) ? number_in(shortened(call)) : number_of(call);
  return finite(number.is_missing() ? number_of(call).real() : number.real());  // too long to have a fraction
}

Value to_boolean(const Call& call) {
  const Value it = as_kind_of(Value::of_boolean(true), call[0], call.evaluation);
  if (it.is_number() && (it.real() == 0 || it.real() == 1)) return Value::of_boolean(it.real() == 1);
  if (!it.is(Kind::boolean)) call.fail_expecting(0, "true, false, 1 or 0");
  return it;
}

Value shifted_left(const Call& call) {
  const std::int64_t number = call.integer(0), by = call.integer(1, 0, 63), result = number << by;
  if (result >> by != number) fail("the result does not fit in 64 bits");
  return Value::of_integer(result);
}

constexpr Function kNumberFunctions[] = {
    {"abs", 1, 1, 0,
     [](const Call& c) {
       return c[0].is(Kind::integer) ? Value::of_integer(std::abs(c.integer(0, -INT64_MAX)))
                                     : finite(std::abs(c.real(0)));
     }},
    {"acos", 1, 1, 0, of_real<::acos>},
    {"acosh", 1, 1, 0, of_real<::acosh>},
    {"asin", 1, 1, 0, of_real<::asin>},
    {"asinh", 1, 1, 0, of_real<::asinh>},
    {"atan", 1, 1, 0, of_real<::atan>},
    {"atanh", 1, 1, 0, of_real<::atanh>},
    {"cos", 1, 1, 0, of_real<::cos>},
    {"cosh", 1, 1, 0, of_real<::cosh>},
    {"exp", 1, 1, 0, of_real<::exp>},
    {"log", 1, 1, 0, of_real<::log>},
    {"log10", 1, 1, 0, of_real<::log10>},
    {"log2", 1, 1, 0, of_real<::log2>},
    {"sin", 1, 1, 0, of_real<::sin>},
    {"sinh", 1, 1, 0, of_real<::sinh>},
    {"sqrt", 1, 1, 0, of_real<::sqrt>},
    {"tan", 1, 1, 0, of_real<::tan>},
    {"tanh", 1, 1, 0, of_real<::tanh>},
    {"ceil", 1, 1, 0, rounded<::ceil>},
    {"floor", 1, 1, 0, rounded<::floor>},
    {"round", 1, 1, 0, rounded<::round>},
    {"atan2", 2, 2, 0, [](const Call& c) { return finite(std::atan2(c.real(0), c.real(1))); }},
    {"power", 2, 2, 0, [](const Call& c) { return finite(std::pow(c.real(0), c.real(1))); }},
    {"fmod", 2, 2, 0,
     [](const Call& c) { return c.evaluation.spend(kStepsOfFmod), finite(std::fmod(c.real(0), c.real(1))); }},
    {"pi", 0, 0, 0, [](const Call&) { return Value::of_real(M_PI); }},

    {"bitand", 2, 2, 0, [](const Call& c) { return Value::of_integer(c.integer(0) & c.integer(1)); }},
    {"bitor", 2, 2, 0, [](const Call& c) { return Value::of_integer(c.integer(0) | c.integer(1)); }},
    {"bitxor", 2, 2, 0, [](const Call& c) { return Value::of_integer(c.integer(0) ^ c.integer(1)); }},
    {"bitnot", 1, 1, 0, [](const Call& c) { return Value::of_integer(~c.integer(0)); }},
    {"bitsl", 2, 2, 0, shifted_left},
    {"bitsr", 2, 2, 0, [](const Call& c) { return Value::of_integer(c.integer(0) >> c.integer(1, 0, 63)); }},

    {"is_array", 1, 1, 0, is_kind<Kind::list>},
    {"is_bool", 1, 1, 0, is_kind<Kind::boolean>},
    {"is_float", 1, 1, 0, is_kind<Kind::real>},
    {"is_int", 1, 1, 0, is_kind<Kind::integer>},
    {"is_map", 1, 1, 0, is_kind<Kind::map>},
    {"is_num", 1, 1, 0, is_kind<Kind::integer, Kind::real>},
    {"is_str", 1, 1, 0, is_kind<Kind::text>},
    {"is_null", 1, 1, 0, is_kind<Kind::missing>},
    {"is_null_var", 1, 1, 0, is_kind<Kind::missing, Kind::null>},
    {"is_not_null", 1, 1, 0, [](const Call& c) { return Value::of_boolean(!c[0].is_missing()); }},
    {"is_not_null_var", 1, 1, 0, [](const Call& c) { return Value::of_boolean(c[0].kind() > Kind::null); }},

    {"bool", 1, 1, 0, to_boolean},
    {"int", 1, 1, 4, to_integer},
    {"float", 1, 2, 4, to_real},
    {"float2str", 2, 2, 4, [](const Call& c) { return c.evaluation.copy(shortened(c)); }},
    {"str", 1, 1, 0, [](const Call& c) { return as_text(c[0], c.evaluation); }},
    {"str_utf8", 1, 1, 0, [](const Call& c) { return as_text(c[0], c.evaluation); }},
};

}  // namespace

std::span<const Function> number_functions() {
  return kNumberFunctions;
}

std::string with_decimals(double number, int decimals, bool is_compact, Evaluation& evaluation) {
  char digits[600];  // 309 before the point, at most
  std::string text(digits, std::to_chars(digits, std::end(digits), number, std::chars_format::fixed, decimals).ptr);
  evaluation.spend(200 + 10 * text.size());
  while (is_compact && decimals > 0 && text.ends_with('0') && !text.ends_with(".0")) text.pop_back();
  return text;
}

Value as_text(Value value, Evaluation& evaluation) {
  if (value.is(Kind::text)) return value;
  if (value.is_missing()) return Value::of_text("undefined");
  if (value.digits().size() > max_digits_of_real) return Value::of_text(value.digits());
  if (value.is(Kind::real)) return evaluation.copy(with_decimals(value.real(), 10, true, evaluation));
  return TextBuilder(evaluation).add_json(value).value();
}

}  // namespace braid::rules
