// Braid, Apache-2.0.
//
// Which messages that may come only once are stored, and where. An MQTT client sends a QoS 2 message again when the
// broker ended before it could answer; then somebody has to know what of it was done. So such a message has a name,
// kept with its sender's session before anything else is done with it. Whoever stores the message in a shard notes the
// name there, right in front of the message, with the offset that the message gets: after a restart the name counts if
// the log goes that far. So both are there or neither, wherever the end cut the journal off. A log that is not there
// proves nothing: it may have been dropped with the message or without it, or have never reached the disk.
//
// A name is noted for a place: a partition, a shard's sessions, a shared subscription. Names are of use after a restart
// only, to senders who come back within the hour; older ones go.
//
// Sessions may get a message in many entries, of which any may fail or be the last of its log. So each has a *partial*
// note, for its own queues, which counts for those of them that go that far. These notes are many: they have a log of
// their own, which is kept for seconds, or while a router says that it waits. What is to be known for longer is noted
// *later*, when all entries are answered: the places' names if none has failed.
//
// Notes are never taken back, whatever the disk does: a start trims those that it has written anew, and a place that
// was revoked is given to the next message, without waiting for either. So they stay in memory while the disk does not
// take them, and when these are many no further one is begun.
//
// What a loop has of it is its own; after the start every loop knows the names of all shards.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "actors/core/shard_epoch.hpp"
#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "persistence/queue/types.hpp"

namespace braid {

class ShardLog;

class PublishNames {
 public:
  /// A name for a place, told from all others by chance.
  static std::uint64_t at(std::uint64_t name, std::uint64_t place) {
    return (name ^ (place + 0x9e3779b97f4a7c15ull)) * 0xff51afd7ed558ccdull;
  }

  /// Not by its number: that is the place of a shard's sessions, which would then be taken to have the message too.
  static std::uint64_t in_partition(std::uint64_t name, PartitionId partition) { return at(name, ~partition.value); }
  /// The log that has the shard's notes, except for the partial ones.
  static PartitionId log_in(const ShardLog& log);

  /// For a partial note: of a message that a session gets by that shared subscription, or with 0 by its own.
  static std::uint64_t by(std::uint64_t name, std::uint64_t share) { return share == 0 ? ~name : at(name, share); }
  /// What a partial note stands for: each name, and that at each of the queues. At most `most` of these.
  static std::vector<std::uint64_t> spread(std::span<const std::uint64_t> names, std::span<const QueueId> queues,
                                           std::size_t most = SIZE_MAX);

  /// Where a message comes to lie.
  struct Place {
    PartitionId partition;
    Offset offset;
  };
  /// In front of what is appended next, which is the message. With `queues` the note is partial. After an error nothing
  /// is noted, and nothing is to be revoked.
  Errc note(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now, Place message,
            std::span<const QueueId> queues = {});
  /// Of what is stored. It is written by the next `trim` that finds room in the log.
  void note_later(ShardLog& log, std::uint64_t name);
  /// The message was not stored after all; another one will have its place.
  void revoke(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now, std::span<const QueueId> queues = {});
  /// Forgets what is too old.
  void trim(Timestamp now);
  /// Some message takes long to be stored: partial notes are as good as written now.
  void renew_partial(Timestamp now) { partial_.renewed = now; }
  /// This node begins or ceases to lead the shard, so its marks in the notes may be wrong.
  void forget_marks(ShardId shard) {
    whole_.shards.erase(shard);
    partial_.shards.erase(shard);
    owed_.erase(shard);
  }

  /// Has the loop do that in a second or so.
  using Later = std::function<void(std::function<void()>)>;
  /// Reads what was noted in a shard before this start. `finished` runs on the loop, at once when all is in memory.
  /// A disk that fails to read is asked again `later`, as often as for a StateLog.
  void load(ShardLog& log, Timestamp now, Later later, std::function<void(std::vector<std::uint64_t>)> finished);
  /// The same for the two that need a replicated state shard's names when it is loaded: its sessions and its queues.
  /// They share one reading, because a reading trims the notes under another.
  void load_shared(const ShardEpochRef& epoch, ShardLog& log, Timestamp now, Later later,
                   std::function<void(std::vector<std::uint64_t>)> finished);
  /// Of any loop.
  void know(std::span<const std::uint64_t> names, Timestamp now);
  /// Whether the message was stored there before this start.
  bool has(std::uint64_t name) const;

 private:
  struct Mark {
    Timestamp at;
    Offset end;
    std::uint64_t names;
  };
  struct Noted {
    ShardLog* log = nullptr;
    std::uint64_t names = 0;  ///< ever
    std::deque<Mark> marks;   ///< where the log stood, now and then
  };
  /// The notes of one kind. Each shard has a log of them, beside the queues of its sessions, whose numbers begin at 1.
  struct Logs {
    std::uint8_t priority;
    std::int64_t kept_ms;
    std::uint64_t most_names;  ///< of a shard
    std::unordered_map<ShardId, Noted> shards = {};
    Timestamp renewed{0};

    PartitionId of(const ShardLog& log) const;
  };
  struct Owed {
    ShardLog* log = nullptr;
    std::vector<std::uint64_t> names;
    bool has_found_no_room = false;
  };
  void write_placed(ShardLog& log, std::span<const std::uint64_t> names, Timestamp now, Place message,
                    std::span<const QueueId> queues);
  void write_owed(Timestamp now);
  /// Without a key the names count whatever becomes of the log behind them.
  void write(Logs& logs, ShardLog& log, std::optional<std::string_view> key, std::span<const std::uint64_t> names,
             std::uint64_t counted, Timestamp now, std::string_view ends = {});
  struct Reading {
    ShardLog& log;
    Timestamp now;
    Later later;
    std::function<void(std::vector<std::uint64_t>)> finished;
    std::vector<std::uint64_t> names = {};
    /// Of each name that was revoked: it does not count among so many of the first `names`.
    std::unordered_map<std::uint64_t, std::size_t> revoked = {};
  };
  void read_on(const std::shared_ptr<Reading>& reading, const Logs& logs, Offset from, int failures = 0);
  void finish(Reading& reading);
  static void take(Reading& reading, const Bytes& batch, Offset log_start);

  Logs whole_{0, 3'600'000, 1u << 18};  ///< more than clients may have unfinished
  Logs partial_{3, 10'000, 1u << 16};   ///< 1 and 2 are `spent_numbers_partition`
  std::vector<std::uint64_t> known_;    ///< ascending
  Timestamp known_since_{-1};
  std::unordered_map<ShardId, Owed> owed_;
  struct SharedLoad {
    ShardEpochRef epoch;
    std::optional<std::vector<std::uint64_t>> names = {};
    std::function<void(std::vector<std::uint64_t>)> second = {};
  };
  std::unordered_map<ShardId, std::shared_ptr<SharedLoad>> shared_loads_;  ///< until the second has asked
};

}  // namespace braid
