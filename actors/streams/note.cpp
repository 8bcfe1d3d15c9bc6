// Braid, Apache-2.0.
#include "actors/streams/note.hpp"

#include <fmt/format.h>

#include <array>
#include <charconv>

#include "config/units.hpp"

namespace braid::streams {
namespace {

constexpr std::string_view kMarkOfNote = "&v2";
constexpr std::int64_t kMaxPositionOffset = 9'999'999'999'999'999;

/// Only the separators and the percent sign are escaped.
std::string escape_part(std::string_view text) {
  std::string escaped;
  for (const char c : text)
    if (c == '%' || c == '&' || c == ',')
      escaped += fmt::format("%{:02X}", static_cast<int>(c));
    else
      escaped += c;
  return escaped;
}

std::string unescape_part(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    std::uint8_t byte = 0;
    const char* const digits = text.data() + i + 1;
    const bool is_escape =
        text[i] == '%' && i + 2 < text.size() && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
    plain += is_escape ? static_cast<char>(byte) : text[i];
    if (is_escape) i += 2;
  }
  return plain;
}

std::string_view take_part(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

std::optional<std::int64_t> parse_count(std::string_view text, std::int64_t max = INT64_MAX / 2) {
  const auto number = parse_integer(text);
  return number && *number >= 0 && *number <= max ? number : std::nullopt;
}

std::optional<Producer> parse_producer(std::string_view text) {
  std::string id = unescape_part(take_part(text, ','));
  const auto epoch = parse_count(take_part(text, ',')), sequence = parse_count(text);
  if (id.empty() || id.size() > kMaxTextBytes || !epoch || !sequence) return std::nullopt;
  return Producer{std::move(id), *epoch, *sequence};
}

std::optional<Source> parse_source(std::string_view text) {
  Source source;
  source.topic = unescape_part(take_part(text, ','));
  source.key = unescape_part(take_part(text, ','));
  std::int64_t partition = 0;
  for (std::int64_t* const field : {&partition, &source.position.generation, &source.position.offset,
                                    &source.sub_offset, &source.fork_generation, &source.pin}) {
    const auto number = parse_count(take_part(text, ','));
    if (!number) return std::nullopt;
    *field = *number;
  }
  if (source.topic.size() > kMaxTextBytes || source.key.size() > kMaxKeyBytes || partition > INT32_MAX ||
      source.position.offset > kMaxPositionOffset || source.fork_generation > kMaxGeneration ||
      source.position.generation >= source.fork_generation || source.pin == 0)
    return std::nullopt;
  source.partition = static_cast<std::int32_t>(partition);
  return source;
}

}  // namespace

std::string Note::text() const {
  std::string text;
  const auto out = std::back_inserter(text);
  if (creates) text += "&create";
  if (id) fmt::format_to(out, "&id={}", *id);
  if (config.ttl_s) fmt::format_to(out, "&ttl={}", *config.ttl_s);
  if (config.expires_ms) fmt::format_to(out, "&expires={}", *config.expires_ms);
  if (const auto& it = config.source)
    fmt::format_to(out, "&source={},{},{},{},{},{},{},{}", escape_part(it->topic), escape_part(it->key), it->partition,
                   it->position.generation, it->position.offset, it->sub_offset, it->fork_generation, it->pin);
  if (producer)
    fmt::format_to(out, "&producer={},{},{}", escape_part(producer->id), producer->epoch, producer->sequence);
  if (sequence) fmt::format_to(out, "&seq={}", escape_part(*sequence));
  if (pin != 0) fmt::format_to(out, "&pin={}", pin);
  if (unpin != 0) fmt::format_to(out, "&unpin={}", unpin);
  if (closes) text += "&closed";
  if (removes) text += "&deleted";
  if (!text.empty()) text += kMarkOfNote;
  return text.erase(0, 1);
}

Note Note::parse(std::string_view text, bool is_own) {
  if (!is_own && text.ends_with(kMarkOfNote)) return {};
  constexpr std::size_t kMaxNoteBytes = 8 << 10;
  Note note;
  for (text = text.substr(0, kMaxNoteBytes); !text.empty();) {
    std::string_view value = take_part(text, '&');
    const std::string_view name = take_part(value, '=');
    note.creates |= name == "create";
    note.closes |= name == "closed";
    note.removes |= name == "deleted";
    if (name == "id") note.id = parse_count(value);
    if (name == "ttl") note.config.ttl_s = parse_count(value, kMaxTtlSeconds);
    if (name == "expires") note.config.expires_ms = parse_count(value);
    if (name == "source") note.config.source = parse_source(value);
    if (name == "producer") note.producer = parse_producer(value);
    if (name == "seq") note.sequence = unescape_part(value).substr(0, kMaxTextBytes);
    if (name == "pin") note.pin = parse_count(value).value_or(0);
    if (name == "unpin") note.unpin = parse_count(value).value_or(0);
  }
  return note;
}

}  // namespace braid::streams
