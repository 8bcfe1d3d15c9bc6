// Braid, Apache-2.0.
//
// The frames that two brokers exchange over a link. README.md describes the conversation and the encoding.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "model/bytes.hpp"
#include "model/ids.hpp"

namespace braid::links {

/// A connection uses the lower of its two ends' versions. Version 2 has added the frames from Clock on.
inline constexpr std::int32_t kProtocolVersion = 2;
/// These limits apply to each direction of a link.
inline constexpr std::size_t kMaxTopics = 256, kMaxStreams = 2048, kMaxLivePatterns = 32, kMaxWantedFilters = 1000;
inline constexpr std::size_t kMaxFilterBytes = 256, kMaxMarks = 32, kMaxSiteBytes = 128;
/// A frame may have this size before its sender has logged in.
inline constexpr std::size_t kMaxHelloBytes = 64 << 10;
/// A batch of several records has at most this size before it is compressed.
inline constexpr std::size_t kMaxPlainBytes = 512 << 10;
/// A single record may exceed the target's `max.message.bytes` by this much, since the link adds headers to it.
inline constexpr std::size_t kHeaderAllowanceBytes = 1024;

/// A topic that a link carries, with its names at the sender and at the receiver.
struct Flow {
  std::string source, target;
  std::int32_t priority = 0;
  static auto fields(auto& it) { return std::tie(it.source, it.target, it.priority); }
};

/// Identifies one record of the source, so that the sender can tell later whether its log still has the same record.
struct Mark {
  std::int64_t offset = 0;
  std::int32_t epoch = -1;
  std::uint32_t fingerprint = 0;
  static auto fields(auto& it) { return std::tie(it.offset, it.epoch, it.fingerprint); }
  friend bool operator==(const Mark&, const Mark&) = default;
};

/// How much of a source partition the receiver has. The receiver commits it together with the records.
struct Position {
  TopicId topic;
  std::int64_t next = 0;
  std::int32_t epoch = -1;  ///< The leader epoch of the source's batch before `next`.
  std::int64_t lost = 0, rejected = 0;
  std::vector<Mark> marks = {};  ///< The first and the last record of each recent epoch, by ascending offset.
  static auto fields(auto& it) { return std::tie(it.topic, it.next, it.epoch, it.lost, it.rejected, it.marks); }
};

/// What a sender knows about one of its topics.
struct TopicStatus {
  std::string topic = {};
  std::int64_t lag_records = 0, lag_bytes = 0, lag_ms = 0;
  std::int64_t lost = 0, rejected = 0, resets = 0;
  std::string error = {};
  static auto fields(auto& it) {
    return std::tie(it.topic, it.lag_records, it.lag_bytes, it.lag_ms, it.lost, it.rejected, it.resets, it.error);
  }
  friend bool operator==(const TopicStatus&, const TopicStatus&) = default;
};

/// The edge's first frame.
struct Hello {
  std::int32_t version = kProtocolVersion;
  std::string cluster_id = {}, link = {}, site = {}, user = {}, password = {};
  std::int64_t keep_alive_ms = 0, bytes_per_second = 0;
  bool latest_first = false;
  std::vector<Flow> pull = {};
  std::vector<std::string> live = {};
  std::int64_t defined_ms = 0;  ///< Records from before this time of the edge's clock are history.
  bool starts_at_latest = false, carries_retained = false;
  static auto fields(auto& it) {
    return std::tie(it.version, it.cluster_id, it.link, it.site, it.user, it.password, it.keep_alive_ms,
                    it.bytes_per_second, it.latest_first, it.pull, it.live);
  }
  static auto later_fields(auto& it) { return std::tie(it.defined_ms, it.starts_at_latest, it.carries_retained); }
};

struct Welcome {
  std::int32_t version = kProtocolVersion;
  std::string cluster_id = {}, site = {};
  static auto fields(auto& it) { return std::tie(it.version, it.cluster_id, it.site); }
};

/// The last frame of a connection.
struct Close {
  std::string reason;
  static auto fields(auto& it) { return std::tie(it.reason); }
};

struct Ping {
  static auto fields(auto&) { return std::tie(); }
};

/// Opens a stream for one partition of the sender. It replaces an earlier stream of that partition.
struct Open {
  std::uint32_t stream = 0;
  std::string source = {}, target = {};
  TopicId topic = {};
  std::int32_t partition = 0, partitions = 0;
  bool is_compacted = false;
  static auto fields(auto& it) {
    return std::tie(it.stream, it.source, it.target, it.topic, it.partition, it.partitions, it.is_compacted);
  }
};

/// Answers Open. The position is of another topic id if the source is new or was recreated.
struct Resume {
  std::uint32_t stream = 0;
  Position position = {};
  TopicId target = {};
  std::int64_t max_batch_bytes = 0;
  std::int64_t history_end = 0;  ///< As in the last batch that was committed.
  bool is_redefined = false;     ///< The position is from an earlier definition of the link.
  static auto fields(auto& it) { return std::tie(it.stream, it.position, it.target, it.max_batch_bytes); }
  static auto later_fields(auto& it) { return std::tie(it.history_end, it.is_redefined); }
};

/// Ends a stream. The sender opens another one later.
struct Refuse {
  std::uint32_t stream = 0;
  std::string reason = {};
  static auto fields(auto& it) { return std::tie(it.stream, it.reason); }
};

/// The records of the source from `from` up to `next`. A preview has current values instead, and moves no position.
struct Batch {
  std::uint32_t stream = 0;
  bool is_preview = false;
  std::int64_t from = 0, next = 0;
  std::int32_t epoch = -1;
  std::int64_t lost = 0;
  std::vector<Mark> marks = {};
  Bytes records = {};            ///< One record batch, or nothing.
  bool is_history = false;       ///< The records are older than a link on their way, so no subscriber gets them.
  std::int64_t history_end = 0;  ///< The source's history ends at this offset. It is 0 once that is passed.
  static auto fields(auto& it) {
    return std::tie(it.stream, it.is_preview, it.from, it.next, it.epoch, it.lost, it.marks, it.records);
  }
  static auto later_fields(auto& it) { return std::tie(it.is_history, it.history_end); }
};

/// The oldest unacknowledged batches of a stream are committed.
struct Ack {
  std::uint32_t stream = 0, batches = 0;
  std::int64_t rejected = 0;
  static auto fields(auto& it) { return std::tie(it.stream, it.batches, it.rejected); }
};

struct Status {
  std::vector<TopicStatus> topics;
  static auto fields(auto& it) { return std::tie(it.topics); }
};

/// Changes the set of MQTT filters that the sender of this frame has subscribers for.
struct Interest {
  std::vector<std::string> added, removed;
  static auto fields(auto& it) { return std::tie(it.added, it.removed); }
};

/// An MQTT message that belongs to no topic.
struct Live {
  std::string name;
  bool is_at_least_once = false;
  std::int64_t expiry_s = -1;
  Bytes properties = {}, payload = {};
  static auto fields(auto& it) {
    return std::tie(it.name, it.is_at_least_once, it.expiry_s, it.properties, it.payload);
  }
};

/// The sender's two clocks, from which the receiver measures the skew.
struct Clock {
  static constexpr std::int64_t kGapBias = std::int64_t{1} << 48;
  std::int64_t wall_ms = 0, steady_ms = 0;
  /// The least difference between the sender's monotonic clock and the one in a frame that it has received, plus
  /// `kGapBias`. It is 0 before the first such frame.
  std::int64_t gap_ms = 0;
  static auto fields(auto& it) { return std::tie(it.wall_ms, it.steady_ms, it.gap_ms); }
};

// An offer is a number of 8 bytes that identifies a retained message and its target. It falls into the bucket that is
// its remainder by the number of buckets.

/// Begins a comparison of the retained messages that the sender has with those that the receiver has of it.
struct RetainedSums {
  Bytes sums = {};  ///< The sum of each bucket's offers.
  static auto fields(auto& it) { return std::tie(it.sums); }
};

/// Answers RetainedSums, in one or more parts.
struct RetainedHeld {
  Bytes offers = {};     ///< What the receiver has in the buckets that differ.
  Bytes differing = {};  ///< Only the last part has this. It has a byte for each bucket, which is 1 if that differs.
  static auto fields(auto& it) { return std::tie(it.offers, it.differing); }
};

struct RetainedBatch {
  std::string target = {};  ///< It is empty for MQTT topics that belong to no topic.
  Bytes records = {};       ///< The keys are MQTT topics, and an empty value deletes.
  static auto fields(auto& it) { return std::tie(it.target, it.records); }
};

/// The sender no longer has these messages.
struct RetainedWithdrawn {
  Bytes offers = {};
  static auto fields(auto& it) { return std::tie(it.offers); }
};

/// The receiver has finished the oldest unanswered RetainedBatch or RetainedWithdrawn.
struct RetainedAck {
  static auto fields(auto&) { return std::tie(); }
};

/// The receiver has missed something, and asks for another comparison.
struct RetainedAgain {
  static auto fields(auto&) { return std::tie(); }
};

/// A frame's index here is its type on the wire, so new types go at the end.
using Frame = std::variant<Hello, Welcome, Close, Ping, Open, Resume, Refuse, Batch, Ack, Status, Interest, Live, Clock,
                           RetainedSums, RetainedHeld, RetainedBatch, RetainedWithdrawn, RetainedAck, RetainedAgain>;

Bytes encode(const Frame& frame);

struct Decoded {
  std::optional<Frame> frame = {};
  std::size_t bytes = 0;   ///< The size of the frame. Without a frame, it is the size that is known to be needed.
  std::string error = {};  ///< It is empty unless the input is malformed.
};

/// Decodes the frame at the front of `received`. Its byte fields share the input's memory.
Decoded decode(const Bytes& received, std::size_t max_bytes);

/// Moves a position past a batch.
void advance(Position& position, const Batch& batch);

/// What a receiver stores for a partition.
struct StoredPositions {
  std::vector<Position> positions = {};  ///< One for each of its recent topic ids, with the newest first.
  std::int64_t history_end = 0;          ///< It is of the first position.
  std::int64_t defined_ms = 0;           ///< As in the Hello of the connection that has last written.
  static auto fields(auto& it) { return std::tie(it.positions); }
  static auto later_fields(auto& it) { return std::tie(it.history_end, it.defined_ms); }
};
std::string encode_positions(const StoredPositions& stored);
std::optional<StoredPositions> decode_positions(std::string_view stored);

/// These two convert lists of offers or sums. Bytes after the last whole number are ignored.
Bytes pack_numbers(std::span<const std::uint64_t> numbers);
std::vector<std::uint64_t> unpack_numbers(const Bytes& packed);

}  // namespace braid::links
