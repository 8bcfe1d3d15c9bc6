// Braid, Apache-2.0.
//
// The cluster that a mirror copies from. All calls block, and throw Failure.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "actors/mirrors/definition.hpp"
#include "config/topic_settings.hpp"
#include "model/bytes.hpp"

namespace braid::mirrors {

/// One request brings about this much from one server.
inline constexpr std::int32_t kFetchBytes = 16 << 20;
inline constexpr std::int32_t kPartitionFetchBytes = 4 << 20;
inline constexpr std::size_t kMaxAnswerBytes = 128 << 20;
inline constexpr std::int64_t kTimeoutMs = 15'000;

/// For these the source's default follows too, since the copy's own would keep or accept other records.
inline constexpr std::string_view kEffectiveSettings[] = {
    "retention.ms",      "retention.bytes",     "cleanup.policy",        "message.timestamp.type",
    "max.message.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms"};

struct TopicFacts {
  std::string id;
  std::int32_t partitions = 0;
  TopicConfig config = {};

  std::string mirror() const { return config.contains(kMirrorSetting) ? config.at(kMirrorSetting) : ""; }
};
using Topics = std::map<std::string, TopicFacts>;

struct Position {
  std::string topic, topic_id;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
};

/// An offset outside of the log is not an error. The answer then has the log's bounds and no batches.
struct Fetched {
  std::string error = "the source has not answered for a partition";
  std::int32_t leader_epoch = -1;
  std::int64_t start = 0, end = 0;
  Bytes batches = {};  ///< The last one may be incomplete.
};

struct GroupOffset {
  std::int64_t offset = -1;
  std::string metadata = {};
  friend bool operator==(const GroupOffset&, const GroupOffset&) = default;
};
/// The key is a topic and a partition.
using GroupOffsets = std::map<std::pair<std::string, std::int32_t>, GroupOffset>;

class JsonApi;

class Source {
 public:
  virtual ~Source() = default;
  /// Internal topics are left out.
  virtual Topics topics(const NamePattern& pattern) = 0;
  /// There is an answer for each position, all of them of topics from the last call of `topics`.
  virtual std::vector<Fetched> fetch(std::span<const Position> positions) = 0;
  virtual std::map<std::string, GroupOffsets> groups(const NamePattern& pattern) = 0;
  /// They have the form of the admin API.
  virtual std::vector<Json> acls() = 0;
  /// Returns null unless the source is reached as a Braid.
  virtual JsonApi* api() { return nullptr; }
};

/// Both arguments outlive the source. Its calls fail soon after `is_ending` is set.
std::unique_ptr<Source> open_kafka_source(const Definition& definition, const std::atomic<bool>& is_ending);
std::unique_ptr<Source> open_braid_source(const Definition& definition, const std::atomic<bool>& is_ending);
inline std::unique_ptr<Source> open_source(const Definition& definition, const std::atomic<bool>& is_ending) {
  return (definition.is_of_kafka() ? open_kafka_source : open_braid_source)(definition, is_ending);
}

}  // namespace braid::mirrors
