// Braid, Apache-2.0.
#include "actors/admin/streams/request.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/admin/routes.hpp"
#include "actors/admin/streams/bodies.hpp"
#include "config/units.hpp"
#include "model/utf8.hpp"
#include "security/text.hpp"

namespace braid::streams {
namespace {

/// The protocol keeps its numbers within what JavaScript can count.
constexpr std::int64_t kMaxSafeInteger = (std::int64_t{1} << 53) - 1;

Unexpected<std::string> invalid(std::string sentence) {
  return Unexpected{std::move(sentence)};
}

std::optional<std::string_view> find_field(const http::RequestHead& head, std::string_view name) {
  for (const auto& [its_name, value] : head.fields)
    if (its_name == name) return value;
  return std::nullopt;
}

/// Accepts decimal digits without a sign or a leading zero.
std::optional<std::int64_t> parse_plain_number(std::string_view text, std::int64_t max = kMaxSafeInteger) {
  if (text.starts_with('-') || (text.size() > 1 && text.starts_with('0'))) return std::nullopt;
  const auto number = parse_integer(text);
  return number && *number <= max ? number : std::nullopt;
}

Result<WriteOptions, std::string> parse_common_options(const http::RequestHead& head) {
  WriteOptions options{{std::string(head.field("content-type"))}};
  const std::string& type = options.config.content_type;
  if (!type.empty() && (!is_valid_text(type) || media_type_of(type).find('/') == std::string::npos))
    return invalid("the Content-Type is not a media type");
  // It is compared without regard to case, as a media type is.
  options.closes = media_type_of(head.field("stream-closed")) == "true";
  return options;
}

/// A path that does not begin with the prefix names a stream in the fork's own topic.
Result<Name, std::string> parse_source_name(std::string_view path, const Name& fork) {
  if (!path.starts_with('/'))
    return invalid("Stream-Forked-From must be the path of a stream, such as /streams/TOPIC/KEY");
  if (is_stream_path(path)) return parse_name(path);
  if (path.starts_with('/' + fork.topic + '/')) path.remove_prefix(fork.topic.size() + 1);
  return parse_name(fmt::format("{}{}{}", kPathPrefix, escaped(fork.topic), path));
}

Result<std::optional<ForkOptions>, std::string> parse_fork_options(const http::RequestHead& head, const Name& name) {
  const auto path = find_field(head, "stream-forked-from"), offset = find_field(head, "stream-fork-offset"),
             sub_offset = find_field(head, "stream-fork-sub-offset");
  if (!path && (offset || sub_offset)) return invalid("the offset of a fork requires Stream-Forked-From");
  if (!path) return std::optional<ForkOptions>();
  auto source = parse_source_name(*path, name);
  if (!source) return invalid(source.error());
  ForkOptions fork{std::move(*source)};
  if (offset) fork.position = *offset == "-1" ? Position{} : parse_offset(*offset).position;
  if (offset && !fork.position) return invalid("Stream-Fork-Offset is not an offset of this server");
  const auto number = parse_plain_number(sub_offset.value_or("0"));
  if (!number) return invalid("Stream-Fork-Sub-Offset must be a whole number from 0");
  if (*number > 0 && !offset) return invalid("Stream-Fork-Sub-Offset requires Stream-Fork-Offset");
  fork.sub_offset = *number;
  return std::optional(std::move(fork));
}

}  // namespace

bool is_valid_key(std::string_view key) {
  return !key.empty() && key.size() <= kMaxKeyBytes && is_utf8(key) &&
         std::ranges::none_of(key, [](char c) { return static_cast<unsigned char>(c) < ' '; });
}

Result<Name, std::string> parse_name(std::string_view path) {
  path.remove_prefix(kPathPrefix.size());
  auto topic = unescaped(security::take_until(path, '/')), key = unescaped(path);
  if (!topic || !key) return invalid("the path is not correctly percent-encoded");
  if (topic->empty() || key->empty()) return invalid("the path of a stream is /streams/TOPIC/KEY");
  if (!is_valid_key(*topic) || !is_valid_key(*key))
    return invalid(fmt::format("a key must be UTF-8 of at most {} bytes, without control characters", kMaxKeyBytes));
  return Name{std::move(*topic), std::move(*key)};
}

Result<ReadOptions, std::string> parse_read_options(const http::RequestHead& head, std::string_view query) {
  ReadOptions options;
  std::optional<std::string> offset;
  while (!query.empty()) {
    std::string_view value = security::take_until(query, '&');
    const std::string_view name = security::take_until(value, '=');
    if (name == "offset" && offset) return invalid("the query has more than one offset");
    if (name == "offset") offset = unescaped(value).value_or("");
    if (name == "cursor") options.cursor = parse_plain_number(value);
    if (name != "live") continue;
    if (value != "long-poll" && value != "sse") return invalid("'live' must be long-poll or sse");
    options.live = value == "sse" ? ReadOptions::Live::events : ReadOptions::Live::long_poll;
  }
  if (!offset && options.live != ReadOptions::Live::no) return invalid("a live read requires an offset");
  // A browser's EventSource sends this when it reconnects.
  if (const auto last = head.field("last-event-id"); !last.empty() && options.live == ReadOptions::Live::events)
    offset = last;
  options.if_none_match = head.field("if-none-match");
  if (!offset || *offset == "-1") return options;
  options.is_from_start = false;
  ClientOffset parsed = parse_offset(*offset);
  options.from = parsed.position;
  options.held_back = std::move(parsed.held_back);
  if (!options.from && *offset != "now")
    return invalid("the offset must be -1, now, or one that this server has given");
  return options;
}

Result<WriteOptions, std::string> parse_create_options(const http::RequestHead& head, const Name& name) {
  auto options = parse_common_options(head);
  if (!options) return options;
  Config& config = options->config;
  const auto ttl = find_field(head, "stream-ttl"), expires = find_field(head, "stream-expires-at");
  if (ttl && expires) return invalid("a stream has either Stream-TTL or Stream-Expires-At");
  if (ttl) config.ttl_s = parse_plain_number(*ttl, kMaxTtlSeconds);
  if (ttl && !config.ttl_s) return invalid(fmt::format("Stream-TTL must be seconds from 0 to {}", kMaxTtlSeconds));
  if (expires) config.expires_ms = parse_rfc3339_ms(*expires);
  if (expires && config.expires_ms.value_or(-1) < 0) return invalid("Stream-Expires-At must be a time as in RFC 3339");
  auto fork = parse_fork_options(head, name);
  if (!fork) return invalid(fork.error());
  options->fork = std::move(*fork);
  return options;
}

Result<WriteOptions, std::string> parse_append_options(const http::RequestHead& head, bool has_body) {
  auto options = parse_common_options(head);
  if (!options) return options;
  if (!has_body && !options->closes) return invalid("an append needs a body, unless it has Stream-Closed: true");
  if (has_body && options->config.content_type.empty()) return invalid("an append needs a Content-Type");
  if (!has_body) options->config.content_type.clear();
  if (const auto sequence = find_field(head, "stream-seq")) {
    if (sequence->empty() || sequence->size() > kMaxTextBytes)
      return invalid(fmt::format("Stream-Seq must have 1 to {} bytes", kMaxTextBytes));
    options->sequence = *sequence;
  }
  const auto id = find_field(head, "producer-id"), epoch = find_field(head, "producer-epoch"),
             sequence = find_field(head, "producer-seq");
  if (!id && !epoch && !sequence) return options;
  if (!id || !epoch || !sequence) return invalid("Producer-Id, Producer-Epoch and Producer-Seq go together");
  if (id->empty() || id->size() > kMaxTextBytes)
    return invalid(fmt::format("Producer-Id must have 1 to {} bytes", kMaxTextBytes));
  const auto epoch_number = parse_plain_number(*epoch), sequence_number = parse_plain_number(*sequence);
  if (!epoch_number || !sequence_number) return invalid("Producer-Epoch and Producer-Seq must be whole numbers from 0");
  options->producer = {std::string(*id), *epoch_number, *sequence_number};
  return options;
}

}  // namespace braid::streams
