// Braid, Apache-2.0.
#include "connect/database/values.hpp"
#include "connect/values/scalars.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace braid::connect::database {

std::string text_of(const Json& value) {
  if (const auto* text = value.get<std::string>()) return *text;
  if (const auto* whole = value.get<std::int64_t>()) return std::to_string(*whole);
  if (const auto* written = value.get<Json::Number>()) return written->text;
  const auto* real = value.get<double>();
  if (!real) return to_json(value);
  if (*real > -9e18 && *real < 9e18 && *real == static_cast<double>(static_cast<std::int64_t>(*real)))
    return std::to_string(static_cast<std::int64_t>(*real));
  char digits[32];
  return {digits, std::to_chars(digits, std::end(digits), *real).ptr};
}

Json::Object fields_of(Json value) {
  if (const auto* text = value.get<std::string>()) value = read_document(*text);
  const auto* fields = value.get<Json::Object>();
  if (!fields) throw Refused("it is " + std::string(value.type_name()) + ", not an object with fields");
  return std::move(*const_cast<Json::Object*>(fields));  // `value` is ours
}

Json row_of(const Pattern& pattern, const ItemView& view) {
  Json row = pattern.value(view);
  if (const auto* text = row.get<std::string>(); text && *text == view.item().value) return view.document();
  if (values::is_missing(row) && view.item().value && !view.document().get<std::nullptr_t>())
    throw Refused("it lacks the field that holds its row; only an explicit null deletes");
  return row;
}

void expect_exact_key(const Json& key) {
  if (const auto* real = key.get<double>(); real && std::abs(*real) >= 0x1p63)
    throw Refused("a computed number in its key is too large to be exact");
  if (const auto* fields = key.get<Json::Object>())
    for (const auto& field : *fields) expect_exact_key(field.second);
}

void expect_own_key(const Pattern& key, const ItemView& view) {
  for (const Json& part : key.placeholders(view)) {
    if (part.get<std::nullptr_t>()) throw Refused("a part of its key is missing; use coalesce() to supply a default");
    expect_exact_key(part);
  }
}

std::vector<std::string> parts_of(std::string_view list, char separator) {
  std::vector<std::string> parts;
  while (!list.empty()) {
    const std::string_view part = list.substr(0, list.find(separator));
    list.remove_prefix(std::min(list.size(), part.size() + 1));
    const std::size_t first = part.find_first_not_of(' ');
    if (first != part.npos) parts.emplace_back(part.substr(first, part.find_last_not_of(' ') + 1 - first));
  }
  return parts;
}

void add_part(std::string& list, std::string_view separator, std::string_view part) {
  if (!list.empty()) list += separator;
  list += part;
}

NamedPatterns patterns_below(const Options& options, std::string_view prefix) {
  NamedPatterns patterns;
  for (const auto& [name, text] : options.below(prefix)) patterns.emplace_back(name, Pattern(text));
  return patterns;
}

std::optional<Pattern> pattern_if_given(const Options& options, std::string_view name) {
  if (options.text(name).empty()) return std::nullopt;
  return Pattern(options.text(name));
}

std::size_t Position::count_written(std::span<const Item> items) const {
  std::size_t count = 0;
  while (count < items.size() && has(items[count])) ++count;
  return count;
}

void Position::pass(std::span<const Item> items) {
  for (const Item& item : items) {
    next = item.offset + 1;
    newest_ms = std::max(newest_ms, item.time_ms);
  }
}

}  // namespace braid::connect::database
