// Braid, Apache-2.0.
#include "actors/admin/streams/bodies.hpp"

#include <fmt/format.h>

#include <bit>

#include "config/json.hpp"
#include "config/units.hpp"
#include "model/batch_walker.hpp"
#include "security/crypto.hpp"

namespace braid::streams {
namespace {

/// A character of UTF-8 has at most four bytes.
constexpr std::size_t kMaxHeldBytes = 3;

std::string_view without_json_blanks(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

/// The array is valid. The elements keep their bytes, which a parser's tree would not: it rounds numbers.
std::vector<std::string_view> split_json_array(std::string_view array) {
  std::vector<std::string_view> elements;
  std::size_t begin = 1, depth = 0;
  bool is_in_string = false;
  for (std::size_t i = 1; i < array.size() && elements.size() <= kMaxMessagesOfAppend; ++i) {
    const char c = array[i];
    if (c == '"') is_in_string = !is_in_string;
    if (is_in_string) {
      if (c == '\\') ++i;
    } else if (depth == 0 && (c == ',' || c == ']')) {
      if (const auto element = without_json_blanks(array.substr(begin, i - begin)); !element.empty())
        elements.push_back(element);
      begin = i + 1;
    } else if (c == '[' || c == '{') {
      ++depth;
    } else if (c == ']' || c == '}') {
      --depth;
    }
  }
  return elements;
}

}  // namespace

Format format_of(std::string_view content_type) {
  const std::string type = media_type_of(content_type);
  return type == "application/json" ? Format::json : type.starts_with("text/") ? Format::text : Format::binary;
}

Result<std::vector<std::string_view>, std::string> split_messages(std::string_view body, Format format) {
  if (body.empty() || format != Format::json) return std::vector<std::string_view>(body.empty() ? 0 : 1, body);
  if (!is_valid_json(body)) return Unexpected{std::string("the body is not JSON")};
  body = without_json_blanks(body);
  if (!body.starts_with('[')) return std::vector<std::string_view>{body};
  std::vector<std::string_view> elements = split_json_array(body);
  if (elements.size() > kMaxMessagesOfAppend)
    return Unexpected{fmt::format("one request may append at most {} messages", kMaxMessagesOfAppend)};
  return elements;
}

std::vector<std::string_view> values_of(std::span<const Bytes> batches) {
  std::vector<std::string_view> values;
  for (const Bytes& batch : batches) {
    auto walker = BatchWalker::open(batch, 0);
    for (RecordView record; walker && walker->next(record);)
      if (record.value) values.push_back(*record.value);
  }
  return values;
}

std::string join_messages(std::span<const std::string_view> messages, Format format) {
  std::string body;
  if (format != Format::json) {
    for (const std::string_view each : messages) body += each;
    return body;
  }
  for (const std::string_view each : messages) {
    body += body.empty() ? '[' : ',';
    is_valid_json(each) ? body += each : body += to_json(Json(each));
  }
  body += body.empty() ? "[]" : "]";
  return body;
}

std::string hold_back(std::string& text) {
  std::size_t held = text.ends_with('\r') ? 1 : 0;
  for (std::size_t count = 1; count <= std::min(kMaxHeldBytes, text.size()); ++count) {
    // The first byte of a character has a leading 1 for each of its bytes, and the others have one.
    const auto ones = static_cast<std::size_t>(std::countl_one(static_cast<unsigned char>(text[text.size() - count])));
    if (ones > count && ones <= kMaxHeldBytes + 1) held = count;
    if (ones != 1) break;
  }
  std::string end = text.substr(text.size() - held);
  text.resize(text.size() - held);
  return end;
}

std::string ClientOffset::text() const {
  std::string text = position.value_or(Position{}).text();
  for (const char byte : held_back) text += fmt::format("_{:03}", static_cast<unsigned char>(byte));
  return text;
}

ClientOffset parse_offset(std::string_view text) {
  constexpr std::size_t kCharactersOfByte = 4;
  ClientOffset offset;
  while (offset.held_back.size() < kMaxHeldBytes && text.size() > kCharactersOfByte &&
         text[text.size() - kCharactersOfByte] == '_') {
    const std::int64_t byte = parse_integer(text.substr(text.size() - kCharactersOfByte + 1)).value_or(-1);
    if (byte < 0 || byte > 0xff) return {};
    offset.held_back.insert(0, 1, static_cast<char>(byte));
    text.remove_suffix(kCharactersOfByte);
  }
  offset.position = Position::parse(text);
  return offset;
}

void add_data_event(std::string& out, std::string_view body, Format format, const ClientOffset& next) {
  const std::string encoded = format == Format::binary ? security::to_base64(body) : std::string();
  if (format == Format::binary) body = encoded;
  out += "event: data\n";
  for (bool has_more = true; has_more;) {
    const std::size_t end = std::min(body.find_first_of("\r\n"), body.size());
    // A reader drops one blank behind the colon.
    out.append(body.starts_with(' ') ? "data: " : "data:").append(body.substr(0, end)) += '\n';
    has_more = end < body.size();
    body.remove_prefix(end + (body.substr(end).starts_with("\r\n") ? 2 : has_more ? 1 : 0));
  }
  out.append("id:").append(next.text()).append("\n\n");
}

void add_control_event(std::string& out, const ClientOffset& next, const Info& info, std::int64_t cursor) {
  const bool is_at_tail = next.position >= info.tail;
  const std::string offset = next.text();
  out.append("event: control\ndata:{\"streamNextOffset\":\"").append(offset);
  if (is_at_tail && info.is_closed)
    out += R"(","streamClosed":true)";
  else
    fmt::format_to(std::back_inserter(out), R"(","streamCursor":"{}")", cursor);
  out.append(is_at_tail ? R"(,"upToDate":true})" : "}").append("\nid:").append(offset).append("\n\n");
}

std::int64_t next_cursor(std::optional<std::int64_t> of_client, std::int64_t now_ms, std::uint64_t random) {
  // The protocol counts intervals of 20 seconds from 2024-10-09, and adds at most an hour.
  constexpr std::int64_t kEpochMs = 1'728'432'000'000, kIntervalMs = 20'000, kMaxAddedIntervals = 180;
  const std::int64_t interval = std::max<std::int64_t>(now_ms - kEpochMs, 0) / kIntervalMs;
  if (!of_client || *of_client < interval) return interval;
  return *of_client + 1 + static_cast<std::int64_t>(random % kMaxAddedIntervals);
}

}  // namespace braid::streams
