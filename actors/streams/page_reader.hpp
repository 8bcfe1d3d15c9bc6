// Braid, Apache-2.0.
//
// Gathers the records of one stream whose offsets the index has named. The newest records of the partition are kept at
// hand, so that a reader at the tail costs no read of the log.
#pragma once

#include <deque>
#include <list>
#include <vector>

#include "actors/log/partition/follower.hpp"
#include "actors/streams/calls.hpp"
#include "model/batch_builder.hpp"

namespace braid::streams {

class PageReader {
 public:
  struct Page {
    std::vector<std::int64_t> offsets;
    std::uint32_t max_bytes = 0;
    StreamRead reply;  ///< `next` is the position for the case that all offsets fit.
    calls::Responder<ReadStream> responder;
    std::size_t taken = 0;
    int log_reads = 0;
    BatchBuilder messages = BatchBuilder();
  };

  PageReader(PinnedBase& actor, LogServices& services, PartitionId partition)
      : actor_(actor), services_(services), partition_(partition) {}

  /// Whether a page that begins at this offset may be read now. `on_free` runs when a page has been answered.
  bool has_room_for(std::int64_t offset) const { return reading_.size() < kMaxLogPages || find_recent(offset); }
  std::function<void()> on_free;

  void read(Page page);
  /// Refuses the pages that are under way.
  void stop();

  /// Batches are added in the order of the log.
  void add_recent(const PlainBatch& batch);
  void clear_recent();
  std::uint64_t recent_bytes() const { return recent_bytes_; }

 private:
  static constexpr std::size_t kMaxLogPages = 16;
  struct RecentBatch {
    Bytes memory;
    std::vector<RecordView> records;

    std::uint64_t bytes() const { return memory.size() + records.size() * sizeof(RecordView); }
  };

  const RecordView* find_recent(std::int64_t offset) const;
  /// Returns false if the page needs a read of the log.
  bool fill_from_recent(Page& page) const;
  void read_log(std::list<Page>::iterator page);

  PinnedBase& actor_;
  LogServices& services_;
  const PartitionId partition_;
  std::list<Page> reading_;
  std::deque<RecentBatch> recent_;
  std::uint64_t recent_bytes_ = 0;
};

}  // namespace braid::streams
