// Braid, Apache-2.0.
#include "rules/functions/function.hpp"

#include <algorithm>

namespace braid::rules {

namespace {

constexpr std::span<const Function> (*kTables[])() = {number_functions,     text_functions,         regex_functions,
                                                      collection_functions, byte_functions,         time_functions,
                                                      message_functions,    kafka_connect_functions};

}  // namespace

const Function* find_function(std::string_view name) {
  for (const auto table : kTables)
    for (const Function& each : table())
      if (each.name == name) return &each;
  return nullptr;
}

std::vector<std::string_view> function_names() {
  std::vector<std::string_view> names;
  for (const auto table : kTables)
    for (const Function& each : table()) names.push_back(each.name);
  return names;
}

void Call::fail_expecting(std::size_t index, std::string_view what) const {
  const Value given = arguments[index];
  const bool is_short = given.is_number() || (given.is(Kind::text) && given.text().size() <= 40);
  fail("expected " + std::string(what) + " as argument " + std::to_string(index + 1) + ", not " +
       (is_short ? builder().add_json(given).take() : kind_name(given)));
}

std::string_view Call::text(std::size_t index) const {
  if (!arguments[index].is(Kind::text)) fail_expecting(index, "a text");
  return arguments[index].text();
}

double Call::real(std::size_t index) const {
  if (!arguments[index].is_number()) fail_expecting(index, "a number");
  return arguments[index].real();
}

std::int64_t Call::integer(std::size_t index, std::int64_t least, std::int64_t most) const {
  if (!arguments[index].is(Kind::integer)) fail_expecting(index, "an integer");
  const std::int64_t it = arguments[index].integer();
  if (it < least || it > most)
    fail_expecting(index, std::to_string(least) + (most == INT64_MAX ? " or more" : " to " + std::to_string(most)));
  return it;
}

std::span<const Value> Call::list(std::size_t index) const {
  const Value it = opened(arguments[index], evaluation);
  if (!it.is(Kind::list)) fail_expecting(index, "a list");
  return it.items();
}

Value Call::map(std::size_t index) const {
  const Value it = opened(arguments[index], evaluation);
  if (!it.is(Kind::map)) fail_expecting(index, "a map");
  return it;
}

std::size_t Call::choice(std::size_t index, std::string_view words) const {
  if (!has(index)) return 0;
  for (std::size_t at = 0, which = 0; at < words.size(); ++which) {
    const std::string_view word = words.substr(at, words.find(' ', at) - at);
    if (word == arguments[index].text()) return which;
    at += word.size() + 1;
  }
  fail_expecting(index, "one of '" + std::string(words) + "'");
}

}  // namespace braid::rules
