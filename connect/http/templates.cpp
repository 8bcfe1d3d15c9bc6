// Braid, Apache-2.0.
#include "connect/http/templates.hpp"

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
      throw Refused("it is not UTF-8, as JSON has to be; base64_encode() takes any bytes");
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
  std::size_t next = 1;
  for (const Json& value : pattern.placeholders(item)) {
    const std::string text = formats::plain_text_of(value);
    if (text == "." || text == "..") throw Refused("'" + text + "' would lead elsewhere in its path");
    path += objects::percent_encoded(text) + pattern.literals()[next++];
  }
  if (path.size() > 8000) throw Refused("its path is too long");
  return path;
}

std::string with_marks_replaced(std::string text, std::string_view mark, std::string_view value) {
  for (std::size_t at = 0; (at = text.find(mark, at)) != text.npos; at += value.size())
    text.replace(at, mark.size(), value);
  return text;
}

}  // namespace braid::connect::http
