// Braid, Apache-2.0.
#include "connect/http/templates.hpp"

#include "connect/database/values.hpp"
#include "connect/formats/record.hpp"
#include "model/utf8.hpp"
#include "objects/http.hpp"

namespace braid::connect::http {
namespace {

constexpr std::string_view kPayload = "${payload}";

struct JsonText {
  std::string text;
  bool is_in_quotes = false;

  void add_literal(std::string_view literal) {
    text += literal;
    for (std::size_t i = 0; i < literal.size(); i += literal[i] == '\\' ? 2 : 1) is_in_quotes ^= literal[i] == '"';
  }
  void add_value(const Json& value) {
    if (value.get<std::string>() && !is_utf8(*value.get<std::string>()))
      throw Refused("it is not UTF-8, which JSON requires; use base64_encode() for binary data");
    const std::string json = is_in_quotes ? to_json(formats::plain_text_of(value)) : to_json(value);
    text += is_in_quotes ? std::string_view(json).substr(1, json.size() - 2) : std::string_view(json);
  }
  void add_payload(const std::optional<std::string>& payload) {
    if (const auto line = payload && !is_in_quotes ? formats::as_json_line(*payload) : std::nullopt)
      text += *line;
    else
      add_value(payload ? Json(*payload) : Json());
  }
};

}  // namespace

JsonTemplate::JsonTemplate(std::string_view text) {
  for (std::size_t at; (at = text.find(kPayload)) != text.npos; text.remove_prefix(at + kPayload.size()))
    around_payloads_.emplace_back(text.substr(0, at));
  around_payloads_.emplace_back(text);
}

std::string JsonTemplate::json_of(const ItemView& item) const {
  JsonText json;
  for (const Pattern& part : around_payloads_) {
    if (&part != around_payloads_.data()) json.add_payload(item.item().value);
    const std::vector<Json> values = part.placeholders(item);
    for (std::size_t i = 0; i < values.size(); ++i) {
      json.add_literal(part.literals()[i]);
      json.add_value(values[i]);
    }
    json.add_literal(part.literals().back());
  }
  return std::move(json.text);
}

std::string path_of(const Pattern& pattern, const ItemView& item) {
  std::string path = pattern.literals()[0];
  std::vector<std::size_t> places;
  for (const Json& value : pattern.placeholders(item)) {
    if (path.find('?') == path.npos) {
      if (value.get<std::nullptr_t>())
        throw Refused("a part of its path is missing; use coalesce() to supply a default");
      database::expect_exact_key(value);
    }
    const std::string text = formats::plain_text_of(value);
    places.push_back(path.size());
    path += objects::percent_encoded(text) + pattern.literals()[places.size()];
  }
  if (path.size() > 8000) throw Refused("its path is too long");
  // Whole segments are judged, since values and literals may make one together. In the query anything is a value.
  const std::string_view segments = std::string_view(path).substr(0, path.find('?'));
  for (const std::size_t place : places) {
    if (place > segments.size()) break;
    const std::size_t begin = segments.substr(0, place).rfind('/') + 1;
    const std::string segment(segments.substr(begin, segments.find('/', place) - begin));
    if (segment.empty()) throw Refused("a part of its path would be empty");
    if (segment == "." || segment == "..") throw Refused("'" + segment + "' would lead elsewhere in its path");
  }
  return path;
}

std::string with_marks_replaced(std::string text, std::string_view mark, std::string_view value) {
  for (std::size_t at = 0; (at = text.find(mark, at)) != text.npos; at += value.size())
    text.replace(at, mark.size(), value);
  return text;
}

}  // namespace braid::connect::http
