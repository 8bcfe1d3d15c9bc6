// Braid, Apache-2.0.
#include "apps/braid/java_properties.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "config/json.hpp"
#include "model/utf8.hpp"

namespace braid::cli {
namespace {

constexpr std::string_view kPropertyBlanks = " \t\f";

std::string_view after_blanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(kPropertyBlanks), text.size()));
}

/// JSON has the same escapes, and a byte of ISO-8859-1 is its own code point. So the JSON parser does the decoding.
std::optional<std::string> decoded_property(std::string_view text) {
  std::string json = "\"";
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '\\' && i + 1 < text.size();
    i += is_escape ? 1 : 0;
    if (is_escape && std::string_view("utnrf").find(text[i]) != std::string_view::npos) {
      const std::size_t length = text[i] == 'u' ? 5 : 1;
      json.append("\\").append(text.substr(i, length));
      i += length - 1;
    } else {
      json += fmt::format("\\u{:04x}", static_cast<unsigned char>(text[i]));
    }
  }
  const Json parsed = parse_json(json + '"').value_or({});
  return parsed.get<std::string>() ? std::optional(*parsed.get<std::string>()) : std::nullopt;
}

Outcome<std::string> add_property(std::map<std::string, std::string>& all, std::string_view entry) {
  if (is_utf8(entry) && std::ranges::any_of(entry, [](unsigned char c) { return c > 0x7f; }))
    return Unexpected{"it is in UTF-8, which Java reads as ISO-8859-1; use \\u escapes, or give JSON"};
  std::size_t end = 0;
  while (end < entry.size() && std::string_view("=: \t\f").find(entry[end]) == std::string_view::npos)
    end += entry[end] == '\\' ? 2U : 1U;
  if (end >= entry.size()) return Unexpected{"expected JSON, or a NAME=VALUE in each line"};
  std::string_view rest = after_blanks(entry.substr(end));
  if (rest.starts_with('=') || rest.starts_with(':')) rest = after_blanks(rest.substr(1));
  const auto name = decoded_property(entry.substr(0, end)), value = decoded_property(rest);
  if (!name || !value) return Unexpected{"a \\u escape is malformed"};
  // Kafka trims the values of its options.
  all[*name] = value->substr(0, value->find_last_not_of(kPropertyBlanks) + 1);
  return ok;
}

}  // namespace

Result<std::map<std::string, std::string>, std::string> read_java_properties(std::string_view bytes) {
  std::map<std::string, std::string> all;
  std::string entry;
  for (std::size_t at = 0, number = 1; at <= bytes.size(); ++number) {
    const std::size_t end = std::min(bytes.find_first_of("\r\n", at), bytes.size());
    const std::string_view line = after_blanks(bytes.substr(at, end - at));
    at = end + (bytes.substr(end).starts_with("\r\n") ? 2 : 1);
    if (entry.empty() && (line.empty() || line[0] == '#' || line[0] == '!')) continue;
    const bool is_continued = (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
    entry += line.substr(0, line.size() - (is_continued ? 1 : 0));
    if (is_continued && at <= bytes.size()) continue;
    if (const auto added = add_property(all, entry); !added)
      return Unexpected{"line " + std::to_string(number) + ": " + added.error()};
    entry.clear();
  }
  return all;
}

}  // namespace braid::cli
