// Braid, Apache-2.0.
//
// Turns messages into records, and records into what consumers get. docs/reference/rocketmq.md has the mapping.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "codecs/rocketmq/filter.hpp"
#include "codecs/rocketmq/message.hpp"
#include "model/batch_builder.hpp"
#include "model/plain_batch.hpp"

namespace braid::rocketmq {

/// It has what a message has beside its body and properties: the flag, the retries, and where and when it was made.
inline constexpr std::string_view kOriginHeader = "braid.rocketmq";

/// Returns false if the batch has no space for the message.
bool add_record(BatchBuilder& batch, const Message& message, Timestamp now);

/// Messages of one queue, as consumers get them.
struct Page {
  struct Entry {
    std::int64_t offset;
    std::size_t end;  ///< It is a position in `messages`.
  };
  Bytes messages = {};
  std::vector<Entry> entries = {};
  std::int64_t next = 0;        ///< Every wanted message before this offset is in the page.
  std::int64_t unreadable = 0;  ///< The number of batches that were skipped because they cannot be decoded.

  /// The messages from the entry `first` up to the entry `end`.
  Bytes slice(std::size_t first, std::size_t end) const;
};

struct PageTerms {
  std::string topic;  ///< It is the name that the client has used.
  std::int32_t queue = 0;
  std::uint64_t partition = Location::kNoPartition;
  Host store_host = {};
  std::int64_t from = 0, end = 0;  ///< The batches have all that is to be read between these offsets.
  std::size_t max_messages = SIZE_MAX;
  std::shared_ptr<const Filter> filter = {};
};

/// Takes about a megabyte of messages out of the batches.
Page make_page(std::span<const PlainBatch> batches, const PageTerms& terms);

}  // namespace braid::rocketmq
