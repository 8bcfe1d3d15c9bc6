// Braid, Apache-2.0.
//
// A trace's context as W3C's `traceparent` has it, and spans as OTLP's ExportTraceServiceRequest.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace braid::otlp {

/// Bytes, not their digits.
struct TraceContext {
  std::string trace_id, span_id;
};

/// Nothing when it is none, or says that the trace is not sampled.
std::optional<TraceContext> parse_sampled_parent(std::string_view traceparent);

/// Texts are cut to 255 bytes; in one that is not UTF-8 what is not ASCII becomes '?'.
using SpanAttributes = std::vector<std::pair<std::string_view, std::variant<std::string, std::int64_t>>>;

struct Span {
  enum class Kind : std::uint8_t { internal = 1, producer = 4, consumer = 5 };
  TraceContext parent;
  std::uint64_t id = 0;
  std::string name;
  Kind kind = Kind::internal;
  std::int64_t began_us = 0, ended_us = 0;  ///< since 1970
  SpanAttributes attributes;
};

std::string encode_spans(const SpanAttributes& resource, std::span<const Span> spans);

}  // namespace braid::otlp
