// Braid, Apache-2.0.
//
// What is to happen in a simulation: its nodes, its clients, its faults (docs/simulation.md). Times count from the
// start of the machines.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/simulation/experiment.hpp"
#include "cluster/nodes/identity.hpp"
#include "model/result.hpp"

namespace braid {
struct Settings;
}

namespace braid::simulation {

enum class Protocol : std::uint8_t { mqtt, kafka, amqp, rocketmq, streams };
/// Why the broker must not serve a client.
enum class Denial : std::uint8_t { none, password, acls };
/// How the members of a group share a topic: as of KIP-848, by JoinGroup, as of KIP-932.
enum class Sharing : std::uint8_t { consumer, classic, share };

/// An exclusive or auto-delete queue lasts as long as its subscriber's connection.
enum class QueueKind : std::uint8_t { durable, single_active, exclusive, auto_delete };

struct ClientPlan {
  std::string name;
  Protocol protocol = Protocol::mqtt;
  bool publishes = false;
  std::string address;    ///< a topic, a queue, MQTT's name or filter
  std::int32_t node = 0;  ///< whom it dials; 0: any
  std::int64_t qos = 1;
  bool retain = false;  ///< a subscriber asks again and again for what is retained, and keeps no session
  bool transactions = false, is_pipelined = false;
  std::string group{};
  std::int64_t every_ms = 100, burst = 1, count = INT64_MAX, size_bytes = 0;
  std::string value = "$client:$n";
  std::int64_t away_ms = 0;    ///< not 0: it goes about so often, for at most so long
  bool will = false;           ///< its messages are the wills of its connections
  bool clean = false;          ///< with `will`: it keeps no session
  bool member = false;         ///< of its group, whose members share the partitions
  std::int64_t from_ms = 0;    ///< not 0: it comes then, and no publisher waits for it
  std::string exchange{};      ///< a fanout or amq.topic, between its publishers and its subscribers' queues
  std::int64_t keys = 0;       ///< not 0: so many are in use at a time, and its topic is compacted
  std::string dead_letters{};  ///< the queue for what the consumers of its own reject
  bool at_least_once = false;  ///< the strategy for these
  Sharing sharing = Sharing::consumer;
  QueueKind queue = QueueKind::durable;
  bool speaks_amqp10 = false;
  bool is_at_edge = false;
  std::int64_t work_ms = 0;  ///< An AMQP subscriber takes this long for each message, one after the other.
  std::uint16_t prefetch = 16;
  Denial denial = Denial::none;

  std::string value_of(std::int64_t number) const;
  /// Under which MQTT's subscribers get a publisher's messages; also their key in Kafka.
  std::string mqtt_name() const { return names_whole_topic() ? address + '/' + name : address; }
  bool names_whole_topic() const { return protocol == Protocol::kafka || protocol == Protocol::rocketmq; }
  /// Whether it reads by offsets, and reads everything again at the end.
  bool reads_log() const { return !publishes && (names_whole_topic() || protocol == Protocol::streams); }
  /// The first level of its address.
  std::string topic() const { return address.substr(0, address.find('/')); }
  std::string stream_path() const { return "/streams/" + topic() + '/' + address; }
  /// An AMQP subscriber whose queue gets what all publishers of MQTT and Kafka send.
  bool is_bound_to_topics() const { return !publishes && exchange == "amq.topic"; }
  bool has_transient_queue() const { return queue == QueueKind::exclusive || queue == QueueKind::auto_delete; }
  /// Of an MQTT subscriber, without `$share/GROUP/`.
  std::string_view filter() const {
    const std::size_t group_end = address.starts_with("$share/") ? address.find('/', 7) + 1 : 0;
    return std::string_view(address).substr(address.starts_with("$exclusive/") ? 11 : group_end);
  }
};

struct FaultPlan {
  static constexpr std::int32_t leader = -1, any_node = 0;

  std::vector<std::string> kinds{};  ///< one, unless it is drawn
  std::int64_t at_ms = 0;
  std::int64_t every_ms = 0;  ///< not 0: again and again, at about that distance, all of it drawn from the seed
  std::int64_t for_ms = 3000;
  std::int32_t node = any_node;
  std::string line{}, body{};  ///< of a request
  bool is_at_edge = false;
};

/// The extra delay of all packets in one direction between two nodes.
struct LinkPlan {
  std::int32_t from = 0, to = 0;
  std::int64_t delay_ms = 0;
};

/// A second cluster, which has a link to the first.
struct EdgePlan {
  static constexpr std::int32_t kFirstNode = 101;
  std::int32_t nodes = 1;
  std::int64_t delay_ms = 0;  ///< The further delay between the two clusters, in each direction.
  std::set<std::string> push{}, pull{};
  std::string link{};  ///< The link's definition as JSON.
};

struct Scenario {
  std::uint64_t seed = 1;
  std::int32_t nodes = 3;
  std::uint32_t shards = 256;
  std::int64_t duration_ms = 10'000;
  std::optional<std::int64_t> count_from_ms{};   ///< The verdict has the costs from then until the end of the duration.
  std::int64_t delay_ms = 2, disk_delay_ms = 3;  ///< at most
  std::int64_t link_delay_ms = 0;                ///< the most that the seed adds to a link that `links` does not name
  std::vector<LinkPlan> links{};
  std::uint32_t loss_per_million = 0;
  std::uint64_t portion = 0;  ///< `largest_portion`; 0: as in a real broker
  std::string settings_file{};
  std::vector<std::string> settings_flags{}, extensions{};
  std::map<std::string, std::int64_t> topics{};  ///< and their partitions
  std::set<std::string> compacted{};             ///< of these
  std::set<std::string> in_memory{};             ///< likewise
  std::set<std::string> tiered{}, in_objects{};  ///< likewise
  std::int64_t store_delay_ms = 50;              ///< at most
  bool has_login = false;
  std::optional<EdgePlan> edge{};
  std::vector<ClientPlan> clients{};
  std::vector<FaultPlan> faults{};
  std::set<std::string, std::less<>> ignored{};  ///< rules of the checker
  bool checks_undisturbed = false;
  std::vector<MeasurePlan> measures{};
  SweepPoint sweep{};

  bool has_store() const { return !tiered.empty() || !in_objects.empty(); }
  bool has_client_of(Protocol protocol) const;
  /// The longest that a packet between two nodes can take.
  std::int64_t longest_delay_ms() const;
  /// The first client that names dead letters for it, whom all others of that queue follow; or null.
  const ClientPlan* rejecter_of(std::string_view queue) const;
  bool has_single_active_consumer(std::string_view queue) const;
  /// Whether the two are on one side, or the link carries the writer's topic to the reader's side.
  bool can_reach(const ClientPlan& writer, const ClientPlan& reader) const;
  /// The error is a sentence.
  Result<Settings, std::string> settings_of(std::int32_t node) const;
};

inline constexpr std::int32_t kMostNodes = cluster::max_nodes;
inline std::string host_of(std::int32_t node) {
  return "n" + std::to_string(node);
}

/// What the command line says.
struct Choices {
  std::uint64_t seed = 1;
  std::int32_t nodes = 0;  ///< 0: as the file says
  std::vector<std::string> settings{}, extensions{};
  std::size_t point = 0;  ///< Of the sweep.
};

/// Where the text offers several values the seed takes one. The error is a sentence that begins with the line.
Result<Scenario, std::string> read_scenario(std::string_view text, const Choices& choices);

}  // namespace braid::simulation
