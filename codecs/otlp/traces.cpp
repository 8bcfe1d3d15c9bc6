// Braid, Apache-2.0.
#include "codecs/otlp/traces.hpp"

#include "model/byte_io.hpp"
#include "model/utf8.hpp"

namespace braid::otlp {
namespace {

/// Empty unless all are small hexadecimal digits.
std::string from_digits(std::string_view digits) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  if (digits.find_first_not_of(kDigits) != std::string_view::npos) return {};
  std::string bytes;
  for (std::size_t i = 0; i + 1 < digits.size(); i += 2)
    bytes += static_cast<char>(kDigits.find(digits[i]) << 4 | kDigits.find(digits[i + 1]));
  return bytes;
}

/// Protobuf's fields, by their numbers.
class ProtoWriter {
 public:
  ProtoWriter& number(std::uint64_t field, std::uint64_t value) {
    return out_.varint(field << 3), out_.varint(value), *this;
  }
  ProtoWriter& time(std::uint64_t field, std::int64_t us) {
    return out_.varint(field << 3 | 1), out_.u64(__builtin_bswap64(static_cast<std::uint64_t>(us) * 1000)), *this;
  }
  ProtoWriter& bytes(std::uint64_t field, std::string_view value) {
    return out_.varint(field << 3 | 2), out_.sized(value), *this;
  }
  ProtoWriter& part(std::uint64_t field, const ProtoWriter& inner) { return bytes(field, inner.view()); }
  /// A collector refuses the whole request for one text that is not UTF-8.
  ProtoWriter& text(std::uint64_t field, std::string_view value) {
    std::string fit(value.substr(0, 255));
    if (!is_mqtt_utf8(fit))
      for (char& c : fit) c = static_cast<unsigned char>(c) < 0x80 ? c : '?';
    return bytes(field, fit);
  }
  ProtoWriter& attributes(std::uint64_t field, const SpanAttributes& all) {
    for (const auto& [key, value] : all) {
      ProtoWriter any;
      if (const auto* said = std::get_if<std::string>(&value))
        any.text(1, *said);
      else
        any.number(3, static_cast<std::uint64_t>(std::get<std::int64_t>(value)));
      part(field, ProtoWriter().bytes(1, key).part(2, any));
    }
    return *this;
  }
  std::string_view view() const { return out_.view(); }

 private:
  ByteWriter out_;
};

}  // namespace

std::optional<TraceContext> parse_sampled_parent(std::string_view text) {
  // 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01; later versions may have more behind another dash.
  constexpr std::size_t kLength = 55;
  if (text.size() < kLength || text[2] != '-' || text[35] != '-' || text[52] != '-') return std::nullopt;
  if (text.size() > kLength && (text.starts_with("00") || text[kLength] != '-')) return std::nullopt;
  const std::string version = from_digits(text.substr(0, 2)), flags = from_digits(text.substr(53, 2));
  if (version.empty() || version == "\xff" || flags.empty() || (flags[0] & 1) == 0) return std::nullopt;
  TraceContext context{from_digits(text.substr(3, 32)), from_digits(text.substr(36, 16))};
  for (const std::string* id : {&context.trace_id, &context.span_id})
    if (id->find_first_not_of('\0') == std::string::npos) return std::nullopt;
  return context;
}

std::string encode_spans(const SpanAttributes& resource, std::span<const Span> spans) {
  ProtoWriter of_scope;
  of_scope.part(1, ProtoWriter().bytes(1, "braid"));
  for (const Span& span : spans) {
    ProtoWriter one;
    one.bytes(1, span.parent.trace_id).bytes(2, {reinterpret_cast<const char*>(&span.id), sizeof span.id});
    one.bytes(4, span.parent.span_id).text(5, span.name).number(6, static_cast<std::uint64_t>(span.kind));
    of_scope.part(2, one.time(7, span.began_us).time(8, span.ended_us).attributes(9, span.attributes));
  }
  return std::string(
      ProtoWriter().part(1, ProtoWriter().part(1, ProtoWriter().attributes(1, resource)).part(2, of_scope)).view());
}

}  // namespace braid::otlp
