// Braid, Apache-2.0.
//
// Compressed batches whose records somebody other than a Kafka client has to see: a subscriber of another protocol, a
// consumer of a stream. What they inflate to is the producer's choice: 64 KB may be two gigabytes. So there is a bound,
// in the measure of what the topic takes at all; a batch past it stays as it is for Kafka's consumers, and others do
// not see it, with a line in the log. What is not small is inflated on another thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "actors/core/work_elsewhere.hpp"
#include "config/topic_settings.hpp"
#include "model/bytes.hpp"
#include "model/record_batch.hpp"
#include "model/result.hpp"
#include "runtime/log.hpp"
#include "runtime/memory_budget.hpp"

namespace braid {

/// What a batch of the topic may inflate to. Text shrinks to a tenth, hardly ever to less than a sixteenth. Where there
/// is little memory, one batch does not get more of it than all caches of a kind.
inline std::size_t max_inflated_bytes(const TopicSettings& topic, const MemoryBudget& budget) {
  constexpr std::size_t least = 1u << 20, most = 256u << 20, factor = 16;
  return std::clamp(static_cast<std::size_t>(topic.max_message_bytes) * factor, least,
                    std::clamp<std::size_t>(budget.cache_bytes(1), least, most));
}

/// What is inflated on the loop at most: a tenth of a millisecond with most codecs, one with gzip.
inline constexpr std::size_t inflated_here_bytes = 128u << 10;

/// Inflates on another thread, and calls `done(Result<Bytes, BatchError>)` in `self`'s context. It waits for
/// memory if it has to: an error would have a sound batch passed over.
template <class Self, class Done>
void inflate_elsewhere(Self* self, const Bytes& batch, const BatchHeader& header, std::size_t max_bytes, Done done) {
  const auto records = std::make_shared<std::optional<Result<Bytes, BatchError>>>();
  work_elsewhere(
      self, [=] { *records = batch_records(batch, header, max_bytes); }, [=] { done(std::move(**records)); },
      [=] {
        BRAID_LOG_LIMITED(warning, "runtime", {{"actor", self->name()}},
                          "not enough memory to decompress a batch; it is delayed");
        self->loop().after(1000, self->guard([=] { inflate_elsewhere(self, batch, header, max_bytes, done); }));
      });
}

}  // namespace braid
