// Braid, Apache-2.0.
//
// A frame is its length, the encoding and length of its header, the header, and a body. The header is JSON or binary,
// and an answer has the encoding of its request.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "model/bytes.hpp"

namespace braid::rocketmq {

/// A header holds a message's properties, which JSON's escapes can make six times as long.
inline constexpr std::size_t kMaxHeaderBytes = 256 << 10, kMaxFrameBytes = 16 << 20, kMaxFields = 100;

using Fields = std::vector<std::pair<std::string, std::string>>;

struct Command {
  std::int32_t code = 0, opaque = 0, version = 0;
  bool is_response = false, is_oneway = false, is_binary = false;
  std::string language = {}, remark = {};
  Fields fields = {};
  Bytes body = {};

  /// Returns null if there is no such field.
  const std::string* find(std::string_view name) const;
  /// Returns an empty text if there is no such field.
  std::string_view text(std::string_view name) const;
  std::optional<std::int64_t> number(std::string_view name) const;
  /// What a signature covers before the body: the other fields' values, in the order of their names.
  std::string signed_fields() const;
};

struct Decoded {
  std::optional<Command> command = {};
  std::size_t bytes = 0;   ///< The size of the frame, as soon as that is known.
  std::string error = {};  ///< It is empty unless the input is malformed.
};

/// Decodes the frame at the front of `received`. The body shares the input's memory.
Decoded decode(const Bytes& received, std::size_t max_bytes);

/// Returns the frame up to its body. It has Braid's own language and version.
Bytes encode_head(const Command& command);

}  // namespace braid::rocketmq
