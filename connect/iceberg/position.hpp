// Braid, Apache-2.0.
//
// Which offsets of a topic's partition have a row in the table. It is committed together with those rows. So a batch
// that comes again after a crash adds only the rows that are missing.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace braid::connect::iceberg {

class Position {
 public:
  /// An empty position, unless `text` is one for this topic ID. Nothing if the text is malformed.
  static std::optional<Position> parse(const std::string& text, const std::string& topic_id);
  /// "TOPIC_ID NEXT_OFFSET NEWEST_TIME", and for each gap its distance from the previous one and its length. After
  /// a slash, the same follows for what rollbacks have removed.
  std::string text() const;

  /// Starts a batch at this offset. The gaps before it have become dead letters or were skipped, and are forgotten.
  void start_batch(std::int64_t offset);
  bool has_row(std::int64_t offset) const;
  /// Notes a record's time. Returns true if it is newer than all records so far although its offset has a row. The log
  /// has then lost its end, and the offsets from this one on count as new.
  bool note_record(std::int64_t offset, std::int64_t time_ms);
  void add_row(std::int64_t offset);
  /// The table had come as far as `later` before it was rolled back to this. Returns whether that has removed offsets.
  bool note_rollback(const Position& later);

 private:
  std::string topic_id_;
  std::int64_t next_ = 0, newest_ms_ = -1, batch_start_ = 0;
  /// The start and the end of each range before `next_` that has no rows. After a crash, these messages are tried
  /// again, because their dead letters may not have been committed.
  std::map<std::int64_t, std::int64_t> gaps_;
  /// The same for what rollbacks have removed. These are remembered until they are read again.
  std::map<std::int64_t, std::int64_t> removed_;
};

}  // namespace braid::connect::iceberg
