// Braid, Apache-2.0.
//
// Sends a link's topics from their logs. Each partition is one stream, which starts at the receiver's position.
//
// The sender prepares one batch at a time, and only when the window has room for it. So the choice of the stream, by
// priority and then in turn, is made as late as possible. A stream that fails is closed and opened again later, which
// fetches the position again; nothing is resent within a stream.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>

#include "actors/access/hook_pass.hpp"
#include "actors/links/connection.hpp"
#include "actors/links/latest_values.hpp"
#include "actors/links/resume_search.hpp"
#include "actors/links/send_window.hpp"
#include "actors/log/partition/follower.hpp"
#include "runtime/backoff.hpp"

namespace braid::links {

/// It is a part of its connection's actor.
class RecordSender {
 public:
  explicit RecordSender(Connection& connection);
  ~RecordSender();

  void start();
  void tick();
  void wake(PartitionId partition);
  void take(const Resume& frame);
  void take(const Ack& frame);
  void take(const Refuse& frame);

  /// Live messages share the rate limit.
  SendWindow& window() { return window_; }

 private:
  struct SentBatch {
    std::int64_t next, sent_ms;
    std::size_t bytes;
  };

  struct Stream {
    enum class Phase : std::uint8_t { closed, opening, locating, open };
    const Flow* flow = nullptr;
    TopicId topic;
    std::int32_t index = 0;
    kafka::OpenPartition partition;
    std::uint32_t number = 0;
    Phase phase = Phase::closed;
    std::int64_t open_at_ms = 0;
    Backoff backoff{{.first_ms = 200, .longest_ms = 30'000}};

    TopicId target;
    std::size_t max_batch_bytes = 0, max_inflated_bytes = 0;
    bool may_have_history = false;  ///< Its partition has not been created during this connection.
    std::int64_t next = 0, lost = 0, history_end = 0;
    std::deque<SentBatch> unacknowledged;
    bool may_have_records = false, is_parked = false, is_working = false;
    /// The last batch reached the end of the log. The next one waits for its acknowledgement, and grows meanwhile.
    bool is_at_end = false;
    std::int64_t gather_until_ms = 0;  ///< It waits until then too, so that a steady trickle compresses well.
    std::uint64_t last_turn = 0;
    double compression_ratio = 1;
    std::shared_ptr<HookPass> hooks;

    bool is_owed_preview = false;  ///< It has just been opened.
    std::int64_t previewed_to = 0, preview_at_ms = 0;
    std::int64_t preview_debt_bytes = 0;  ///< The backlog gets as much of the line as the last preview has had.
  };

  /// The search for current values, of which one is under way at a time.
  struct Preview {
    std::uint32_t stream = 0;
    std::int64_t next = 0, end = -1;
    std::size_t scanned_bytes = 0;
    std::size_t bytes = 0;  ///< The size of `values`, which belong to another thread during a scan.
    std::shared_ptr<LatestValues> values = std::make_shared<LatestValues>();
    bool is_complete() const { return end >= 0 && next >= end; }
  };

  // Streams.
  void follow_topics();
  void open(std::uint32_t number);
  void continue_at(Stream& stream, const Position& position, const ResumePoint& point);
  void close(Stream& stream, const std::string& error);
  void abandon(Stream& stream);
  Stream* find(std::uint32_t number);
  PartitionProgress& progress_of(const Stream& stream);
  /// Wraps a callback, which is dropped if the stream has been closed meanwhile.
  template <class Callback>
  auto for_stream(const Stream& stream, Callback callback);

  // Batches.
  void send_next();
  Stream* choose_stream();
  void finish_work(Stream& stream);
  std::size_t plain_bytes_for(const Stream& stream);
  Grant grant_of(const Stream& stream);
  void read_backlog(Stream& stream);
  void take_read(Stream& stream, PlainRead read);
  void send_cut(Stream& stream, const Cut& cut);
  void skip_gap(Stream& stream, std::int64_t to);
  void pass_hooks(Stream& stream, Batch batch);
  void compress_and_send(Stream& stream, Batch batch);
  void send(Stream& stream, Batch batch);

  // Previews.
  bool wants_preview(const Stream& stream) const;
  void continue_preview(Stream& stream);
  void scan_for_preview(Stream& stream, PlainRead read);
  void end_preview(Stream& stream);

  Connection& connection_;
  Backlog& backlog_;
  SendWindow window_;
  std::map<std::uint32_t, Stream> streams_;  ///< By number. A stream gets a new one whenever it is closed.
  std::set<const Flow*> seen_flows_;         ///< Their topics have been seen, or found missing, during this connection.
  std::optional<Preview> preview_;
  PartitionProgress discarded_progress_;  ///< It stands in for the progress of a topic that has just been deleted.
  std::uint32_t last_number_ = 0;
  std::uint64_t last_turn_ = 0;
  std::optional<std::uint64_t> topics_version_;
  /// It runs while a batch is prepared or the rate limit applies. A slow partition holds up the others only this long.
  Timer pause_;
  Timer gathering_;
  BudgetShare memory_;
};

}  // namespace braid::links
