// Braid, Apache-2.0.
//
// The streams of one partition, by key. The index is a function of the partition's records: it is built by applying
// them in order, and only the times of reads come from elsewhere.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "actors/streams/note.hpp"
#include "actors/streams/stream_table.hpp"
#include "model/batch_walker.hpp"

namespace braid::streams {

class Index {
 public:
  explicit Index(compaction::HashSeed seed) : streams_(seed) {}

  /// `is_history` is true for records from before the index was loaded. Returns the source of a fork that is now gone.
  /// `is_own` is as for `Note::parse`.
  std::optional<Source> apply(const RecordView& record, std::int64_t now_ms, bool is_history, bool is_own = true);

  /// Returns null also for a stream all of whose records are before the start of the log.
  Stream* find(std::string_view key);
  void set_log_start(std::int64_t offset) { log_start_ = std::max(log_start_, offset); }
  std::int64_t log_start() const { return log_start_; }

  /// Looks at the next streams in turn, and forgets what retention has deleted. Returns the keys of expired streams.
  std::vector<std::string> sweep(std::int64_t now_ms, std::size_t count);

  std::size_t size() const { return streams_.size(); }
  std::uint64_t memory_bytes() const { return memory_bytes_; }

 private:
  void erase(const Stream& stream);
  void configure(Stream& stream, Config config, std::string_view content_type);
  void update(Stream& stream, const RecordView& record, Note& note, std::string_view content_type);

  StreamTable streams_;
  std::set<std::string, std::less<>> content_types_;
  std::int64_t log_start_ = 0;
  std::uint64_t memory_bytes_ = 0;
};

}  // namespace braid::streams
