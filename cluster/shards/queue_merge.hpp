// Braid, Apache-2.0.
//
// Reads the logs of many queues, of any shards, in the order of arrival: so a batch that they share is met once.
// It takes a log only as far as all is plain. What has a gap, or cannot be read, is left to its shard's copy.
#pragma once

#include <memory>

#include "cluster/wire/parcel.hpp"
#include "persistence/journal/journal.hpp"

namespace braid {
class Loop;
}

namespace braid::cluster {

class QueueMerge {
 public:
  /// A shard's part in it, which ends with the last owner.
  struct Part {
    std::size_t open_logs = 0;
    std::vector<raft::Entry> entries;  ///< as a JointPiece has them; its owner takes them away
  };

  /// That does not turn for it any more when it is destroyed.
  explicit QueueMerge(Loop& loop) : loop_(loop) {}
  QueueMerge(const QueueMerge&) = delete;
  QueueMerge& operator=(const QueueMerge&) = delete;

  /// Committed ranges of one shard's queues; at any time. They come first until they are where the others are.
  std::shared_ptr<Part> add(Journal& journal, std::span<const LogRange> logs);
  bool has_more() const { return !unlisted_.empty() || !listed_.empty(); }
  /// Adds so many bytes to the parts' entries, or one batch, and says in a later turn how many. One at a time.
  void step(std::size_t most_bytes, std::function<void(std::size_t)> done);

 private:
  struct Log {
    std::weak_ptr<Part> part;
    std::size_t journal;  ///< of `journals_`
    LogRange rest;        ///< to be listed
    Offset given_end;
    std::vector<BatchPlace> ahead{};  ///< the next one last
    bool has_stopped = false;
  };
  using LogRef = std::shared_ptr<Log>;
  struct Target {
    LogRef log;
    BatchPlace batch;
  };
  struct Body {
    std::vector<Target> targets;  ///< by shard; it is read from the last
    Bytes bytes{};
  };

  static bool is_later(const LogRef& one, const LogRef& other);
  /// Behind all, if the log is gone or nobody wants it.
  Offset first_wanted(const Log& log) const;
  void go_on();
  void one_answered();
  void list(const LogRef& log);
  void put_in_line(LogRef log);
  /// False if the step has enough.
  bool plan_body();
  /// False if none is missing.
  bool read_missing();
  /// Neighbours in the log that they are read from.
  void read(std::vector<Body*> run);
  void hand_out(Body& body);

  Loop& loop_;
  std::vector<Journal*> journals_;
  std::vector<LogRef> unlisted_;
  std::vector<LogRef> listed_;  ///< a heap, with the earliest batch on top
  std::uint64_t bodies_given_ = 0;

  // Of the step.
  std::vector<Body> bodies_;
  std::size_t most_bytes_ = 0, planned_bytes_ = 0, planned_targets_ = 0;
  std::size_t unanswered_ = 0;  ///< by the journals
  bool is_planned_ = false, is_waiting_ = false;
  std::function<void(std::size_t)> done_;
};

}  // namespace braid::cluster
