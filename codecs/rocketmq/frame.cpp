// Braid, Apache-2.0.
#include "codecs/rocketmq/frame.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "config/json.hpp"
#include "model/byte_io.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::int32_t kResponseFlag = 1, kOnewayFlag = 2;
/// This is RocketMQ's number for its version 5.0.0.
constexpr std::int16_t kOwnVersion = 413;
/// The binary encoding has a language's index.
constexpr std::array<std::string_view, 13> kLanguages{"JAVA",  "CPP",  "DOTNET", "PYTHON", "DELPHI", "ERLANG", "RUBY",
                                                      "OTHER", "HTTP", "GO",     "PHP",    "OMS",    "RUST"};
constexpr std::uint8_t kOwnLanguage = 1;

void take_flags(Command& command, std::int32_t flags) {
  command.is_response = (flags & kResponseFlag) != 0;
  command.is_oneway = (flags & kOnewayFlag) != 0;
}

std::string known_language(std::string_view said) {
  return std::string(std::ranges::count(kLanguages, said) != 0 ? said : "OTHER");
}

/// Returns why the header is malformed, or nothing.
std::string read_json_header(std::string_view text, Command& command) {
  const auto header = parse_json(text, 3);
  if (!header) return "a header is not JSON: " + header.error();
  const auto number = [&](std::string_view name) {
    const Json* const value = header->find(name);
    return value && value->get<std::int64_t>() ? static_cast<std::int32_t>(*value->get<std::int64_t>()) : 0;
  };
  if (!header->find("code")) return "a header has no code";
  command.code = number("code");
  command.opaque = number("opaque");
  command.version = number("version");
  take_flags(command, number("flag"));
  command.language = known_language(header->text("language"));
  command.remark = header->text("remark");
  const Json* const fields = header->find("extFields");
  if (!fields || !fields->get<Json::Object>()) return {};
  if (fields->get<Json::Object>()->size() > kMaxFields) return "a header has too many fields";
  command.fields.reserve(fields->get<Json::Object>()->size());
  for (const auto& [name, value] : *fields->get<Json::Object>())
    if (!value.get<std::nullptr_t>())
      command.fields.emplace_back(name, value.get<std::string>() ? *value.get<std::string>() : to_json(value));
  return {};
}

std::string read_binary_header(Bytes bytes, Command& command) {
  ByteReader in(std::move(bytes));
  command.is_binary = true;
  command.code = in.i16();
  const std::size_t language = in.u8();
  command.language = known_language(language < kLanguages.size() ? kLanguages[language] : "");
  command.version = in.i16();
  command.opaque = in.i32();
  take_flags(command, in.i32());
  command.remark = in.take_view(in.u32());
  ByteReader fields(in.take(in.u32()));
  while (fields.remaining() != 0) {
    if (command.fields.size() == kMaxFields) return "a header has too many fields";
    const std::string_view name = fields.take_view(fields.u16());
    command.fields.emplace_back(name, fields.take_view(fields.u32()));
  }
  return in.failed() || fields.failed() ? "a binary header is malformed" : "";
}

std::int32_t flags_of(const Command& command) {
  return (command.is_response ? kResponseFlag : 0) | (command.is_oneway ? kOnewayFlag : 0);
}

void write_quoted(ByteWriter& out, const std::string& text) {
  if (!std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }))
    return out.raw(to_json(text));
  out.u8('"');
  out.raw(text);
  out.u8('"');
}

void write_json_header(ByteWriter& out, const Command& command) {
  const auto write_number = [&](std::string_view before, std::int32_t number) {
    out.raw(before);
    out.raw(std::to_string(number));
  };
  write_number(R"({"language":"CPP","code":)", command.code);
  write_number(R"(,"version":)", kOwnVersion);
  write_number(R"(,"opaque":)", command.opaque);
  write_number(R"(,"flag":)", flags_of(command));
  if (!command.remark.empty()) {
    out.raw(R"(,"remark":)");
    write_quoted(out, command.remark);
  }
  out.raw(R"(,"extFields":{)");
  for (const auto& field : command.fields) {
    if (&field != command.fields.data()) out.u8(',');
    write_quoted(out, field.first);
    out.u8(':');
    write_quoted(out, field.second);
  }
  out.raw("}}");
}

void write_binary_header(ByteWriter& out, const Command& command) {
  out.i16(static_cast<std::int16_t>(command.code));
  out.u8(kOwnLanguage);
  out.i16(kOwnVersion);
  out.i32(command.opaque);
  out.i32(flags_of(command));
  out.u32(static_cast<std::uint32_t>(command.remark.size()));
  out.raw(command.remark);
  const std::size_t length_at = out.size();
  out.u32(0);
  for (const auto& [name, value] : command.fields) {
    out.u16(static_cast<std::uint16_t>(name.size()));
    out.raw(name);
    out.u32(static_cast<std::uint32_t>(value.size()));
    out.raw(value);
  }
  out.patch(length_at, static_cast<std::uint32_t>(out.size() - length_at - 4));
}

}  // namespace

const std::string* Command::find(std::string_view name) const {
  for (const auto& [key, value] : fields)
    if (key == name) return &value;
  return nullptr;
}

std::string_view Command::text(std::string_view name) const {
  const std::string* const found = find(name);
  return found ? std::string_view(*found) : std::string_view();
}

std::optional<std::int64_t> Command::number(std::string_view name) const {
  const std::string_view digits = text(name);
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), value);
  return error == std::errc() && end == digits.end() ? std::optional(value) : std::nullopt;
}

std::string Command::signed_fields() const {
  std::vector<std::pair<std::string_view, std::string_view>> sorted(fields.begin(), fields.end());
  std::ranges::sort(sorted);
  std::string all;
  for (const auto& [name, value] : sorted)
    if (name != "Signature") all += value;
  return all;
}

Decoded decode(const Bytes& received, std::size_t max_bytes) {
  if (received.size() < 8) return {};
  ByteReader in(received);
  const std::size_t length = in.u32(), marked = in.u32(), encoding = marked >> 24, header_bytes = marked & 0xffffff;
  if (encoding > 1 || length < 4 + header_bytes)
    return {.error = "this is not a frame of RocketMQ's remoting protocol"};
  if (length > max_bytes)
    return {.error = "a frame has " + std::to_string(length) + " bytes, and the limit is " + std::to_string(max_bytes)};
  if (header_bytes > kMaxHeaderBytes) return {.error = "a header is larger than 256 KiB"};
  if (received.size() < 4 + length) return {.bytes = 4 + length};
  Command command;
  std::string error = encoding == 0 ? read_json_header(in.take_view(header_bytes), command)
                                    : read_binary_header(in.take(header_bytes), command);
  if (!error.empty()) return {.error = std::move(error)};
  command.body = in.take(length - 4 - header_bytes);
  return {std::move(command), 4 + length};
}

Bytes encode_head(const Command& command) {
  ByteWriter out;
  out.u64(0);
  command.is_binary ? write_binary_header(out, command) : write_json_header(out, command);
  out.patch(0, static_cast<std::uint32_t>(out.size() - 4 + command.body.size()));
  out.patch(4, static_cast<std::uint32_t>(out.size() - 8) | (command.is_binary ? 1u << 24 : 0u));
  return out.finish();
}

}  // namespace braid::rocketmq
