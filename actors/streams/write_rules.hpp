// Braid, Apache-2.0.
//
// Decides what a write does to a stream, as the Durable Streams protocol says, and makes its records.
#pragma once

#include <optional>

#include "actors/streams/note.hpp"
#include "actors/streams/stream.hpp"
#include "model/batch_builder.hpp"

namespace braid::streams {

struct Decision {
  Status status = Status::ok;
  std::optional<Note> note = {};  ///< Without it nothing is written.
};

/// `stream` is null if there is none. An expired stream must be removed before any other action is decided.
Decision decide(const Stream* stream, const WriteStream& request, std::int64_t now_ms);

/// Whether the write changes nothing that the decision about another write depends on.
inline bool is_plain_append(const WriteStream& request) {
  return request.action == Action::append && !request.closes && !request.producer && !request.sequence;
}

bool has_messages(const WriteStream& request);
/// An upper bound on what `add_records` adds to a batch.
std::size_t estimate_bytes(const WriteStream& request, const Note& note);
/// Adds one record for each message, or one for a control batch if there is none.
void add_records(BatchBuilder& batch, const WriteStream& request, const Note& note, Timestamp now);

}  // namespace braid::streams
