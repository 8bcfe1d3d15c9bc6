// Braid, Apache-2.0.
//
// How far a sender has come in each of its partitions, and how much is left. At the edge a backlog outlives the
// link's connections, so that lag and loss are known during an outage too.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/access/kafka_access.hpp"
#include "codecs/link/frames.hpp"
#include "config/json.hpp"

namespace braid::links {

struct PartitionProgress {
  std::int64_t acknowledged = -1;  ///< The receiver has everything before it. It is -1 until the log was looked at.
  std::int64_t sent = -1;
  std::int64_t lost = 0, rejected = 0;
  /// The receiver has confirmed `acknowledged` since this process started. A stored value may be of another log.
  bool is_confirmed = false;
  bool is_caught_up = false;  ///< The sender waits at the end of the log, so there is nothing to measure.
  std::string error;

  // These are as measured last.
  std::int64_t log_start = 0, log_end = 0, log_bytes = 0;
  std::int64_t oldest_offset = -1, oldest_ms = -1;  ///< The first record that is not acknowledged, and its time.

  void note_log_start(std::int64_t offset) {
    log_start = std::max(log_start, offset);
    log_end = std::max(log_end, offset);
  }
};

struct TopicProgress {
  TopicId id;
  std::vector<PartitionProgress> partitions;
  std::int64_t resets = 0;  ///< How often the source was found recreated or restored.
  std::string error;
};

class Backlog : public std::enable_shared_from_this<Backlog> {
 public:
  /// With `starts_at_end`, what a partition has when it is first measured does not count as lag.
  explicit Backlog(std::vector<Flow> flows = {}, bool starts_at_end = false)
      : flows_(std::move(flows)), starts_at_end_(starts_at_end) {}

  /// Returns the backlog of a changed link, with the progress of the sources that stay.
  std::shared_ptr<Backlog> continued(std::vector<Flow> flows, bool starts_at_end) const;
  const std::map<std::string, TopicProgress>& topics() const { return topics_; }

  /// Returns the progress of a source, which starts again if the topic has been recreated.
  TopicProgress& follow(const std::string& source, const kafka::OpenTopic& topic);
  /// Returns null if the source is no longer that topic.
  PartitionProgress* find(const std::string& source, const TopicId& id, std::int32_t partition);

  void note_reset(const std::string& source) { ++topics_[source].resets; }

  /// Asks the partitions for their bounds, unless the answers to an earlier call are still missing.
  void measure(PinnedBase& self, kafka::Access& access);
  std::vector<TopicStatus> status(Timestamp now) const;

  Json::Object to_stored() const;
  void restore(const Json& stored);

 private:
  /// Identifies a partition in a callback.
  struct Place {
    std::string source;
    TopicId topic;
    std::int32_t index;
    kafka::OpenPartition partition;
  };
  void measure_partition(PinnedBase& self, const Place& place);
  void find_oldest(PinnedBase& self, const Place& place, std::int64_t offset);

  std::vector<Flow> flows_;
  bool starts_at_end_;
  std::map<std::string, TopicProgress> topics_;
  std::size_t open_requests_ = 0;
  std::int64_t next_measure_ms_ = INT64_MIN;
};

}  // namespace braid::links
