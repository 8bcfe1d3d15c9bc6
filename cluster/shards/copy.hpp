// Braid, Apache-2.0.
//
// A follower's way to its leader's logs, when the entries between them are gone: Raft's snapshot. What is committed is
// the same everywhere, so only what lies behind the follower's own ends is fetched, and a copy that was broken off is
// not lost. A log is fetched whole where the two may have parted: the leader's was compacted there.
#pragma once

#include "cluster/shards/lost_range.hpp"
#include "cluster/wire/parcel.hpp"
#include "persistence/journal/journal.hpp"

namespace braid {
class Loop;
}

namespace braid::cluster {

/// The leader's side: a shard's logs as the journal has them, ascending.
std::vector<LogRange> list_logs(const Journal& journal, ShardId shard);
/// `done` with so many bytes of them, or with one batch; and with why, if the piece tells of a loss.
void answer_fetch(Loop& loop, Journal& journal, CopyFetch fetch, std::uint32_t most_bytes,
                  std::function<void(CopyPiece, Errc)> done);

/// Pieces share a leader's core, disk and connections with what its clients write. So while they do, pieces are small
/// and evenly spaced, and take a part of the budget only, or as much as it needs to gain on the clients quickly.
class CopyPace {
 public:
  void count_written(std::size_t bytes) { written_bytes_ += bytes; }
  /// For the next one. A copy has one on its way at a time, so with a far follower or a slow disk it has to be larger
  /// than what was `written_since` the last one to its shard.
  std::uint32_t piece_bytes(std::int64_t now_us, std::uint64_t written_since = 0);
  /// How long a piece that has been read is to wait.
  std::int64_t delay_ms(std::size_t bytes, std::uint64_t budget_per_second, std::int64_t now_us);

 private:
  std::uint64_t written_bytes_ = 0, written_per_second_ = 0;
  std::int64_t counted_since_us_ = 0, next_piece_us_ = 0;
};

/// The follower's side, before it fetches anything: gives up what the leader has no more, and logs that it cannot
/// resume.
void trim_to(Journal& journal, ShardId shard, std::vector<LogRange> offered);

class ShardCopy {
 public:
  using Write = std::function<void(ShardBatch)>;
  using Lost = std::function<void(const DamagedRange&)>;

  /// All that the journal has of the shard is committed. It is trimmed to the offer.
  ShardCopy(Journal& journal, ShardId shard, CopyOffer offer, Write write, Lost tell_lost);

  const CopyOffer& offer() const { return offer_; }
  /// What to fetch; nothing when the logs are those of the offer.
  std::optional<LogRange> wanted() const;
  /// That, which is something, and the next logs: a round trip for each would never gain on thousands that are written.
  CopyFetch fetch() const;
  /// False if the leader's log has changed so that only a newer offer helps.
  [[nodiscard]] bool take(const CopyPiece& piece);

  /// Before all that: queues come together with those of other shards (convoy.hpp), and the lane writes them.
  bool is_joint() const { return next_joint_ != 0; }
  JointFetch joint_fetch() const;
  /// Its answer has no batches.
  bool is_at_first_fetch() const { return next_joint_ == 1; }
  /// It is the next one, and has only batches of the offer's queues, with their bodies in order.
  bool accepts(const JointPiece& piece) const;
  /// One of these is about to be written.
  void make_way_for(const ShardBatch& batch);
  void go_on_behind(const JointPiece& piece);

 private:
  LogRange& log() { return offer_.logs[current_]; }
  bool is_resumed() const { return resumed_at_.value > 0; }
  LogRange lacking_of(const LogRange& offered) const;
  /// Where a log is begun of which nothing is here.
  static Offset first_wanted_of(const LogRange& offered);
  /// Without its further ones. It is what is wanted.
  bool take_one(const CopyPiece& piece);
  /// Up to the first log that lacks something.
  void open_logs();
  void finish_log();
  void begin_log_anew();
  /// A batch without records keeps the offsets before `end` used.
  void fill_to(Offset end);
  void pass_lost_range();

  Journal& journal_;
  const ShardId shard_;
  CopyOffer offer_;
  const Write write_;
  const Lost tell_lost_;
  std::uint64_t next_joint_ = 0;  ///< the piece
  std::size_t current_ = 0;
  /// How many further logs a fetch asks for. It is low while answers are useless, as for logs that must start over.
  std::size_t further_logs_ = CopyFetch::most_further;
  Offset next_;
  Offset resumed_at_;              ///< the log had the batches before it before this offer
  bool has_taken_ = false;         ///< a batch of the log
  std::optional<LostRange> lost_;  ///< from `next_` on, while it wants pieces of its own
};

}  // namespace braid::cluster
