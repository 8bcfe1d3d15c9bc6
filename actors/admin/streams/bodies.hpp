// Braid, Apache-2.0.
//
// Turns the body of a request into messages, and messages into a body or into server-sent events.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/streams/types.hpp"
#include "model/result.hpp"

namespace braid::streams {

inline constexpr std::size_t kMaxMessagesOfAppend = 10'000;

enum class Format : std::uint8_t { json, text, binary };
Format format_of(std::string_view content_type);

/// A JSON array is one message for each element, and any other body is one message. The views show the body.
Result<std::vector<std::string_view>, std::string> split_messages(std::string_view body, Format format);

/// The views show the record batches.
std::vector<std::string_view> values_of(std::span<const Bytes> batches);

/// JSON messages become an array, in which a record of another protocol that is not JSON is a string.
std::string join_messages(std::span<const std::string_view> messages, Format format);

/// An event cannot end within a character or between CR and LF, but a message can. This takes such an end off the text
/// and returns it, for the next event to begin with.
std::string hold_back(std::string& text);

/// The offset that a client resumes at. It carries the bytes that were held back, so that any node can go on.
struct ClientOffset {
  std::optional<Position> position;  ///< It is empty if a parsed text is no offset.
  std::string held_back = {};

  std::string text() const;
};
ClientOffset parse_offset(std::string_view text);

/// The id lets a browser resume behind the event.
void add_data_event(std::string& out, std::string_view body, Format format, const ClientOffset& next);
void add_control_event(std::string& out, const ClientOffset& next, const Info& info, std::int64_t cursor);

/// Returns the number of the present interval, or a greater one than the client's, so that no cache repeats an answer.
std::int64_t next_cursor(std::optional<std::int64_t> of_client, std::int64_t now_ms, std::uint64_t random);

}  // namespace braid::streams
