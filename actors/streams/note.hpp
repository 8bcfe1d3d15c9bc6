// Braid, Apache-2.0.
//
// The header `braid.stream`, in which a record says what its write has done to the stream besides adding a message.
// The log is the only place where a stream's state is stored. The format is in docs/reference/streams.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/streams/types.hpp"

namespace braid::streams {

struct Note {
  bool creates = false, closes = false, removes = false;
  /// Each later write to a created stream repeats its id and its configuration, since retention deletes the first.
  std::optional<std::int64_t> id = {};
  Config config = {};  ///< The content type is not part of the text, because it has a header of its own.
  std::optional<Producer> producer = {};
  std::optional<std::string> sequence = {};
  std::int64_t pin = 0, unpin = 0;

  bool has_config() const { return creates || id; }
  std::string text() const;
  /// Any Kafka client may write the header. Unknown and invalid fields are ignored.
  static Note parse(std::string_view text);
};

}  // namespace braid::streams
