// Braid, Apache-2.0.
#include "connect/http/templates.hpp"

#include <algorithm>
#include "connect/database/values.hpp"
#include "connect/formats/record.hpp"
#include "model/utf8.hpp"
#include "objects/http.hpp"

namespace braid::connect::http {
namespace {

constexpr std::string_view kPayload = "${payload}";

struct JsonText {
  std::string text;
  std::string* type_marks = nullptr;
  bool is_in_quotes = false;

  void add_literal(std::string_view literal) {
    text += literal;
    for (std::size_t i = 0; i < literal.size(); i += literal[i] == '\\' ? 2 : 1) is_in_quotes ^= literal[i] == '"';
  }
  void add_value(const Json& value) {
    if (value.get<std::string>() && !is_utf8(*value.get<std::string>()))
      throw Refused("it is not UTF-8, which JSON requires; use base64_encode() for binary data");
    std::string types;
    const std::string json = is_in_quotes ? to_json(formats::plain_text_of(value)) : to_typed_json(value, types);
    if (type_marks) add_type_marks(*type_marks, text.size(), types);
    text += is_in_quotes ? std::string_view(json).substr(1, json.size() - 2) : std::string_view(json);
  }
  void add_payload(const Item& item) {
    const auto line = item.value && !is_in_quotes ? formats::as_json_line(*item.value) : std::nullopt;
    if (!line) return add_value(item.value ? Json(*item.value) : Json());
    if (type_marks) add_type_marks(*type_marks, text.size(), item.value_types);
    text += *line;
  }
};

/// Line breaks and tabs become references too, since a parser would change them in an attribute.
void append_xml_text(std::string& document, const std::string& text, bool is_in_cdata) {
  const auto is_forbidden = [](unsigned char c) { return c < ' ' && c != '\t' && c != '\n' && c != '\r'; };
  if (!is_utf8(text) || std::ranges::any_of(text, is_forbidden) || text.find("\xEF\xBF\xBE") != text.npos ||
      text.find("\xEF\xBF\xBF") != text.npos)
    throw Refused("it has a character that XML cannot hold; use base64_encode() for binary data");
  // A CDATA section has no escapes, so it is left for the text, and entered again.
  if (is_in_cdata) document += "]]>";
  for (const char c : text) {
    const char* const name = c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : c == '"' ? "&quot;" : nullptr;
    if (name)
      document += name;
    else if (c == '\'' || c == '\t' || c == '\n' || c == '\r')
      document += "&#" + std::to_string(c) + ';';
    else
      document += c;
  }
  if (is_in_cdata) document += "<![CDATA[";
}

/// Whether a CDATA section is open after this part of a template.
bool ends_in_cdata(std::string_view literal, bool begins_in_cdata) {
  const std::size_t opening = literal.rfind("<![CDATA["), closing = literal.rfind("]]>");
  if (opening == literal.npos) return begins_in_cdata && closing == literal.npos;
  return closing == literal.npos || closing < opening;
}

}  // namespace

JsonTemplate::JsonTemplate(std::string_view text) {
  for (std::size_t at; (at = text.find(kPayload)) != text.npos; text.remove_prefix(at + kPayload.size()))
    around_payloads_.emplace_back(text.substr(0, at));
  around_payloads_.emplace_back(text);
}

std::string JsonTemplate::json_of(const ItemView& item, std::string* type_marks) const {
  JsonText json{{}, type_marks};
  for (const Pattern& part : around_payloads_) {
    if (&part != around_payloads_.data()) json.add_payload(item.item());
    const std::vector<Json> values = part.placeholders(item);
    for (std::size_t i = 0; i < values.size(); ++i) {
      json.add_literal(part.literals()[i]);
      json.add_value(values[i]);
    }
    json.add_literal(part.literals().back());
  }
  return std::move(json.text);
}

TextTemplate::TextTemplate(std::string_view text, std::string_view content_type) : pattern_(text) {
  std::string type(content_type);
  for (char& c : type) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  const auto literals = pattern_.literals();
  if (literals.size() == 2 && literals[0].empty() && literals[1].find_first_not_of("\r\n") == std::string::npos) return;
  if (type.find("xml") != type.npos || type.find("html") != type.npos) escaping_ = Escaping::xml;
  if (type.find("x-www-form-urlencoded") != type.npos) escaping_ = Escaping::form;
  if (const std::size_t at = type.find("boundary="); type.find("multipart/") != type.npos && at != type.npos) {
    escaping_ = Escaping::multipart;
    const auto words = formats::parts_of(content_type.substr(at + sizeof "boundary=" - 1), "\";");
    delimiter_ = "--" + std::string(words.empty() ? "" : words[0]);
  }
}

std::string TextTemplate::text_of(const ItemView& item) const {
  if (escaping_ == Escaping::none) return pattern_.text(item);
  const std::vector<Json> values = pattern_.placeholders(item);
  std::string body;
  bool is_in_cdata = false;
  for (std::size_t i = 0; i < values.size(); ++i) {
    body += pattern_.literals()[i];
    is_in_cdata = ends_in_cdata(pattern_.literals()[i], is_in_cdata);
    const std::string text = formats::plain_text_of(values[i]);
    if (escaping_ == Escaping::xml)
      append_xml_text(body, text, is_in_cdata);
    else if (escaping_ == Escaping::form)
      body += objects::percent_encoded(text);
    else if (text.find(delimiter_) == text.npos)
      body += text;
    else
      throw Refused("it contains the boundary of the multipart body");
  }
  return body + pattern_.literals().back();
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
