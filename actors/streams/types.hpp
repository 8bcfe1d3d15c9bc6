// Braid, Apache-2.0.
//
// The terms of streams. A stream is the sequence of a partition's records that have one key.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "model/ids.hpp"

namespace braid::streams {

inline constexpr std::size_t kMaxKeyBytes = 1024;
/// The limit on a content type, a producer's id and a writer's sequence.
inline constexpr std::size_t kMaxTextBytes = 256;
inline constexpr std::int64_t kMaxTtlSeconds = 2'000'000'000, kMaxGeneration = 32;
inline constexpr std::string_view kDefaultContentType = "application/octet-stream";

/// A place between two messages. It is what the protocol calls an offset.
struct Position {
  /// The number of forks between the original stream and the stream whose records are meant.
  std::int64_t generation = 0;
  /// The first offset of that stream's partition that has not been read.
  std::int64_t offset = 0;

  friend bool operator==(const Position&, const Position&) = default;
  friend std::strong_ordering operator<=>(const Position& left, const Position& right) {
    return std::pair(left.generation, left.offset) <=> std::pair(right.generation, right.offset);
  }

  /// Both numbers have 16 digits, so that the texts sort as the positions do.
  std::string text() const;
  static std::optional<Position> parse(std::string_view text);
};

/// A fork's pin keeps its source readable after that is deleted. A user who may only read the source gets a loose pin
/// instead, which names the source by its id, is not written to the source's topic, and keeps nothing.
inline constexpr std::int64_t kMaxFirmPin = std::int64_t{1} << 61;
constexpr std::int64_t loose_pin(std::int64_t source_id) {
  return kMaxFirmPin + 1 + source_id;
}
constexpr bool is_loose(std::int64_t pin) {
  return pin > kMaxFirmPin;
}

/// The stream from which a fork inherits its first messages.
struct Source {
  std::string topic;  ///< The name includes the tenant.
  std::int32_t partition = 0;
  std::string key;
  Position position;  ///< The fork inherits the messages before this position.
  std::int64_t sub_offset = 0;
  std::int64_t fork_generation = 1;
  /// The source keeps its messages for as long as it has this random number among its pins.
  std::int64_t pin = 0;
};

struct Config {
  std::string content_type;
  std::optional<std::int64_t> ttl_s = {};
  std::optional<std::int64_t> expires_ms = {};
  std::optional<Source> source = {};

  std::int64_t generation() const { return source ? source->fork_generation : 0; }
};

struct Producer {
  std::string id;
  std::int64_t epoch = 0, sequence = 0;

  friend bool operator==(const Producer&, const Producer&) = default;
};

struct Info {
  std::int64_t id = 0;  ///< The offset of the first record. It tells a stream from an earlier one with the same key.
  Config config;
  bool is_closed = false;
  Position tail;
};

enum class Status : std::uint8_t {
  ok,
  created,
  duplicate,  ///< The producer's append was stored before.
  not_found,
  deleted,  ///< The stream is kept only for its forks.
  other_config,
  closed,
  other_content_type,
  sequence_not_greater,
  stale_epoch,
  epoch_not_at_zero,
  sequence_gap,
  past_tail,
  too_old,  ///< Retention has deleted what the reader asks for.
  too_many_forks,
  too_large,
  index_full,
  overloaded,
  storage_failed,
};

struct ReadStream {
  PartitionId partition{0};
  std::string key = {};
  std::optional<Position> from = {};  ///< Without it the read begins at the tail.
  std::optional<Position> until = {};
  std::int64_t pin = 0;         ///< If it is set, the read is for a fork, and also finds a deleted stream.
  std::uint32_t max_bytes = 0;  ///< At least one message is returned. With 0 the stream is only described.
  std::int64_t wait_ms = 0;     ///< How long to wait for a message, at the tail of an open stream.
  bool extends_ttl = false;
  bool skips_lost = false;  ///< Messages that retention has deleted are no error.
};

struct StreamRead {
  Status status = Status::ok;
  Info info = {};
  Bytes messages = {};  ///< This is a record batch without compression, or empty.
  Position next = {};   ///< It is `from` if that lies in what the stream has inherited.
};

enum class Action : std::uint8_t { create, append, remove, pin, unpin, expire, touch };

struct WriteStream {
  PartitionId partition{0};
  std::string key = {};
  Action action = Action::append;
  Config config = {};   ///< An append has only a content type.
  Bytes messages = {};  ///< This is a record batch without compression, or empty.
  bool closes = false;
  std::optional<Producer> producer = {};
  std::optional<std::string> sequence = {};
  std::int64_t pin = 0;
  std::int64_t id = 0;             ///< The stream that is to be pinned.
  bool has_fork_position = false;  ///< The client has named the position, so an existing fork must have the same.
};

struct StreamWritten {
  Status status = Status::ok;
  Info info = {};                         ///< After an append, `tail` is the position behind it.
  std::optional<Producer> producer = {};  ///< The last that is known of the request's producer.
  std::string reason = {};                ///< For `storage_failed`.
};

/// Returns the type without its parameters, in lower case.
std::string media_type_of(std::string_view content_type);
/// Whether the text is short and printable enough for an HTTP header.
bool is_valid_text(std::string_view text);

}  // namespace braid::streams
