// Braid, Apache-2.0.
//
// The header `braid.stream`, in which a record says what its write has done to the stream besides adding a message.
// The log is the only place where a stream's state is stored. The format is in docs/reference/streams.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/streams/types.hpp"
#include "model/types.hpp"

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
  /// Unknown and invalid fields are ignored. `is_own` says that the record's batch has `kEpochOfStreams`.
  static Note parse(std::string_view text, bool is_own = true);
};

/// The header of a batch that `Writers` has written has this epoch, and no producer. A note counts only in such a
/// batch, since a client may copy it from another record. Version 0.1.0 marked neither its batches nor its notes.
inline constexpr ProducerEpoch kEpochOfStreams{-3};

/// A write without a message is a control record with this key, so that no consumer sees it. Its value is the key of
/// the stream. As in Kafka's control records, the key is a version and a type, and clients skip a type that is unknown.
inline constexpr std::string_view kNoteRecordKey{"\0\0BS", 4};

}  // namespace braid::streams
