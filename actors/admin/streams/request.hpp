// Braid, Apache-2.0.
//
// Reads a request of the Durable Streams protocol from the head of an HTTP request.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/streams/types.hpp"
#include "codecs/http/request_parser.hpp"
#include "model/result.hpp"

namespace braid::streams {

inline constexpr std::string_view kPathPrefix = "/streams/";

inline bool is_stream_path(std::string_view path) {
  return path.starts_with(kPathPrefix);
}

/// The topic's name is the one that the client uses, without its tenant.
struct Name {
  std::string topic, key;
};

struct ReadOptions {
  enum class Live : std::uint8_t { no, long_poll, events };

  Live live = Live::no;
  std::optional<Position> from = Position{};  ///< It is empty for "now".
  bool is_from_start = true;                  ///< The client has asked for the start, and not for a position.
  std::optional<std::int64_t> cursor = {};
  std::string if_none_match = {};
  std::string held_back = {};  ///< The bytes before `from` that the client has not got. See `hold_back`.
};

struct ForkOptions {
  Name source;
  std::optional<Position> position = {};
  std::int64_t sub_offset = 0;
};

struct WriteOptions {
  Config config;  ///< The content type is empty if the request has none.
  bool closes = false;
  std::optional<Producer> producer = {};
  std::optional<std::string> sequence = {};
  std::optional<ForkOptions> fork = {};
};

// Each error is a sentence for the client.

bool is_valid_key(std::string_view key);
/// The path is percent-encoded, and begins with `kPathPrefix`.
Result<Name, std::string> parse_name(std::string_view path);
Result<ReadOptions, std::string> parse_read_options(const http::RequestHead& head, std::string_view query);
Result<WriteOptions, std::string> parse_create_options(const http::RequestHead& head, const Name& name);
Result<WriteOptions, std::string> parse_append_options(const http::RequestHead& head, bool has_body);

}  // namespace braid::streams
