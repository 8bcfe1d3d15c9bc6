// Braid, Apache-2.0.
#include "connect/formats/record.hpp"

#include <algorithm>

#include "connect/database/values.hpp"
#include "model/utf8.hpp"
#include "rules/json_text.hpp"

namespace braid::connect {

std::vector<std::pair<std::string, Pattern>> patterns_below(const Options& options, std::string_view prefix) {
  std::vector<std::pair<std::string, Pattern>> patterns;
  for (const auto& [name, text] : options.below(prefix)) patterns.emplace_back(name, Pattern(text));
  return patterns;
}

}  // namespace braid::connect

namespace braid::connect::formats {
namespace {

Json expect_object(Json value) {
  if (!value.get<Json::Object>()) throw Refused("it is " + std::string(value.type_name()) + ", not a JSON object");
  return value;
}

}  // namespace

Record::Record(const Options& options)
    : is_payload_(options.text("value") == "${payload}"),
      is_empty_(options.text("value").empty()),
      value_(options.text("value")),
      fields_(patterns_below(options, "fields")) {}

std::string Record::text(const ItemView& item) const {
  if (!fields_.empty()) return to_json(object(item));
  return is_payload_ ? item.item().value.value_or("") : value_.text(item);
}

std::string Record::json_line(const ItemView& item) const {
  if (!fields_.empty()) return text(item);
  auto line = as_json_line(text(item));
  if (!line) throw Refused("it is not JSON");
  return std::move(*line);
}

Json::Object Record::object(const ItemView& item) const {
  Json::Object members;
  if (!is_empty_) {
    std::string types;
    const std::string text = is_payload_ ? std::string() : value_.text(item, &types);
    members = database::fields_of(expect_object(is_payload_ ? item.document() : read_document(text, types)));
  }
  for (const auto& field : fields_) {
    Json value = field.second.value(item);
    if (value.get<std::string>() && !is_utf8(*value.get<std::string>()))
      throw Refused("'" + field.first + "' is not UTF-8");
    std::erase_if(members, [&](const Json::Member& each) { return each.first == field.first; });
    members.emplace_back(field.first, std::move(value));
  }
  return members;
}

std::optional<std::string> as_json_line(std::string_view text) {
  if (!rules::check_document(text).empty()) return std::nullopt;
  std::string line(without_json_padding(text));
  std::replace_if(
      line.begin(), line.end(), [](char c) { return c == '\n' || c == '\r'; }, ' ');
  return line;
}

std::string plain_text_of(const Json& value) {
  if (value.get<std::nullptr_t>()) return {};
  return value.get<std::string>() ? *value.get<std::string>() : to_json(value);
}

std::int64_t number_in(const Json& object, std::string_view name) {
  const Json* member = object.find(name);
  return member && member->get<std::int64_t>() ? *member->get<std::int64_t>() : -1;
}

std::vector<std::string_view> parts_of(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (std::size_t at = 0; (at = text.find_first_not_of(separators, at)) != text.npos; at += parts.back().size())
    parts.push_back(text.substr(at, text.find_first_of(separators, at) - at));
  return parts;
}

}  // namespace braid::connect::formats
