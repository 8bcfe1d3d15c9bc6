// Braid, Apache-2.0.
//
// The work on record batches at both ends of a link. These functions own their input, so any thread may run them.
#pragma once

#include <string>
#include <vector>

#include "actors/log/partition/follower.hpp"
#include "actors/log/partition/interface.hpp"
#include "cluster/directory.hpp"
#include "codecs/link/frames.hpp"
#include "model/batch_walker.hpp"

namespace braid::links {

/// The site that a record came from. Subscribers of every protocol see this header.
inline constexpr std::string_view kSiteHeader = "braid-site";
/// The topics that a record has been in. Like all reserved headers, only Kafka clients see it. It and the
/// site count only in a batch that a link has written, since a client may copy them from another record.
inline constexpr std::string_view kViaHeader = "braid.via";
/// It marks a current value that was sent ahead of its turn.
inline constexpr std::string_view kPreviewHeader = "braid-preview";
inline constexpr std::int32_t kMaxBatchRecords = 4000;

std::uint32_t fingerprint_of(const RecordView& record);

/// Returns the headers that the reader has left.
std::vector<HeaderView> read_headers(HeaderReader reader);

/// The value of the site header after a hop. `earlier` is its value before, or empty.
std::string site_path(std::string_view site, std::string_view earlier);

// -- at the sender ----------------------------------------------------------------------------------------------------

struct CutTerms {
  std::int64_t from;
  std::size_t max_bytes;  ///< A single record may be larger.
  TopicId target;         ///< Records that have been in this topic are skipped.
};

struct Cut {
  Bytes records = {};  ///< An uncompressed batch, or nothing.
  std::int64_t next = 0;
  std::int32_t epoch = -1;
  std::int64_t unreadable = 0;  ///< The number of records that were skipped because they cannot be decoded.
  std::vector<Mark> marks = {};
};

/// Takes the next records out of what was read from a log.
Cut cut_batch(const PlainRead& read, const CutTerms& terms);

/// Returns the batch with zstd, unless that is larger. A batch without records becomes nothing.
Bytes compress_batch(const Bytes& plain);

// -- at the receiver --------------------------------------------------------------------------------------------------

/// Checks a batch from the other side, and returns it uncompressed with the link's headers. `site` may be empty.
Result<Bytes, BatchError> add_origin(const Bytes& received, const TopicId& source, std::string_view site,
                                     std::size_t max_inflated_bytes);

struct PlacedBatch {
  TopicId topic;
  std::int32_t partition = 0;
  Bytes batch;
};

struct SourcePartition {
  std::int32_t index = 0, count = 0;
};

/// Splits an uncompressed batch into batches for the topic's partitions. The error is a sentence.
Result<std::vector<PlacedBatch>, std::string> place_records(const Bytes& plain, const Topic& topic,
                                                            SourcePartition source, Timestamp now);

}  // namespace braid::links
