// Braid, Apache-2.0.
//
// The work on record batches at both ends of a link. These functions own their input, so any thread may run them.
#pragma once

#include <set>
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
  std::int64_t history_end = 0;
  bool skips_history = false;
};

struct Cut {
  Bytes records = {};  ///< An uncompressed batch, or nothing.
  std::int64_t next = 0;
  std::int32_t epoch = -1;
  std::int64_t unreadable = 0;  ///< The number of records that were skipped because they cannot be decoded.
  std::vector<Mark> marks = {};
  bool is_history = false;  ///< A cut has either only such records, or none.
};

/// Takes the next records out of what was read from a log.
Cut cut_batch(const PlainRead& read, const CutTerms& terms);

/// Returns the batch with zstd, unless that is larger. A batch without records becomes nothing.
Bytes compress_batch(const Bytes& plain);

// -- at the receiver --------------------------------------------------------------------------------------------------

/// Names a topic in the header `braid.via`, and as the origin of records.
std::string via_token(const TopicId& topic);

struct ArrivalTerms {
  TopicId source;
  std::string site;  ///< It may be empty.
  std::size_t max_inflated_bytes;
  /// It is added to the time of each record that expires, since the expiry counts from that.
  std::int64_t clock_shift_ms = 0;
  std::set<std::string> skipped_origins = {};
};

struct Arrived {
  Bytes plain;                    ///< It is empty if all records are skipped.
  std::set<std::string> origins;  ///< These are of the records that were not first written to the source.
};

/// Checks a batch from the other side, and returns it uncompressed with the link's headers.
Result<Arrived, BatchError> add_origin(const Bytes& received, const ArrivalTerms& terms);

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
                                                            SourcePartition source, bool is_history, Timestamp now);

}  // namespace braid::links
