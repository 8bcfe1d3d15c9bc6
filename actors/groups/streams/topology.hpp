// Braid, Apache-2.0.
//
// What an application of Kafka Streams says of itself (KIP-1071), and what follows from that and from the topics that
// there are: how many tasks each subtopology has, and how many partitions each of its internal topics needs.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "codecs/kafka/messages/streams_group_heartbeat.hpp"
#include "model/result.hpp"
#include "persistence/catalog/topic.hpp"

namespace braid {

using StreamsWire = kafka::StreamsGroupHeartbeatRequest;
/// Topologies and what members say of their processes are kept as the request that has nothing but them.
Bytes encode_streams(const StreamsWire& request);
StreamsWire decode_streams(const Bytes& encoded);

struct StreamsTopology {
  static constexpr std::size_t kMostTopics = 2000, kMostBytes = 1u << 20;
  /// The error is a sentence. Takes some milliseconds of the largest.
  static Result<std::shared_ptr<const StreamsTopology>, std::string> read(Bytes encoded);

  Bytes encoded;
  std::int32_t epoch = 0;
  std::vector<StreamsWire::Subtopology> parts;
  std::map<std::string_view, std::size_t> part_by_id;
  std::shared_ptr<const std::set<std::string>> topics;  ///< all that it names
};
using StreamsTopologyRef = std::shared_ptr<const StreamsTopology>;

/// Kafka's numbers.
enum class StreamsStatus : std::int8_t {
  missing_source_topics = 1,
  incorrectly_partitioned_topics = 2,
  missing_internal_topics = 3,
  shutdown_application = 4
};

struct ResolvedTopology {
  StreamsTopologyRef topology;
  std::optional<StreamsStatus> hindrance;  ///< while there is one nobody has a task
  std::string detail;
  // Empty unless nothing but internal topics is missing.
  std::map<std::string_view, std::int32_t> partitions;  ///< of each topic
  std::vector<std::int32_t> tasks;                      ///< of each part
  std::vector<const StreamsWire::TopicInfo*> missing;
  std::map<TopicId, std::size_t> part_by_source;
};
/// `find` yields a topic by the name that the application has for it, or null.
ResolvedTopology resolve(StreamsTopologyRef topology, const std::function<TopicRef(std::string_view)>& find);

}  // namespace braid
