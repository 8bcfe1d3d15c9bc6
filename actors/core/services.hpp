// Braid, Apache-2.0.
//
// What every actor finds on its loop, a client's session too: nothing here reads or changes anybody's data. Each room
// above adds its own (`services.hpp` there), and an actor is given those of its room and no more.
//
// All of it is used from that loop's thread only; what is shared with other loops is immutable, atomic, or a handle to
// send messages to. The node makes them before any actor runs and destroys them after the last.
//
// Nearly every actor includes this header or one built on it, so these headers declare a class where they only point to
// it. A source file that uses the class includes its header.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/core/disk_space.hpp"
#include "actors/core/metrics.hpp"
#include "actors/core/session_registry.hpp"
#include "actors/core/shard_life.hpp"
#include "cluster/service_host.hpp"
#include "config/settings.hpp"
#include "runtime/expiry_clock.hpp"
#include "runtime/loop.hpp"
#include "runtime/memory_budget.hpp"

namespace braid {

class Hooks;
class Json;
class SpanRecorder;
namespace cluster {
struct Loans;
}
namespace usage {
class Ledger;
}

struct LoopServices {
  LoopServices(Loop& own_loop, std::size_t number_of_loops, const Settings& node_settings, MemoryBudget& memory_budget);
  ~LoopServices();

  Loop& loop;
  std::size_t loops;
  ExpiryClock expiry_clock{loop};  ///< for what is deleted by its age
  const Settings& settings;        ///< as in force: shared ones change between two handlers
  MemoryBudget& budget;
  std::shared_ptr<DiskSpace> disk_space = std::make_shared<DiskSpace>();  ///< of all loops
  std::shared_ptr<usage::Ledger> usage;                                   ///< Never null, and shared by all loops.
  std::string cluster_id;
  bool is_in_cluster = false;  ///< The catalog assigns the shards.
  /// It is this node for as long as `shard_life` is here, and follows the catalog otherwise.
  cluster::ServiceHost service_host;
  /// The node misses most of the catalog's voters, or of the default replica set.
  bool lacks_quorum = false;
  /// It has told its sessions to end some time ago. They are to wait for no more answers.
  bool abandons_sessions = false;
  /// Whether MQTT and AMQP publishers have to wait for space here. In a cluster they wait for their shards' leaders.
  bool has_no_room_for_publishers() const { return !is_in_cluster && disk_space->low(); }
  /// The node has started alone, and lets no client in until what they publish finds all who are to have it.
  bool is_starting_alone() const {
    return shard_life.phase() == ShardLife::Phase::loading && shard_life.leadership()->is_initial;
  }
  std::shared_ptr<const cluster::Loans> loans;  ///< never null
  ShardLife shard_life{loop};                   ///< Of the cluster's services.
  ShardLives shard_lives;
  SessionRegistry sessions;
  LoopMetrics metrics;
  std::vector<FilterCounts> filter_counts;
  /// Publishes the facts, an object, under "$events/" and the name (actors/sessions/events.hpp). `held` is
  /// kept until that is done.
  std::function<void(std::string_view name, const Json& facts, std::shared_ptr<const void> held)> publish_event =
      [](std::string_view, const Json&, std::shared_ptr<const void>) {};
  std::shared_ptr<Hooks> all_hooks;  ///< for Hooks::of
  Hooks* hooks = nullptr;            ///< the same, but null without extensions
  /// The same while anybody wants to see messages before they are stored, or delivered; else null. They change at any
  /// time, but are not null while a message waits at a gate.
  Hooks *store_hooks = nullptr, *delivery_hooks = nullptr;
  SpanRecorder* recorder = nullptr;
  SpanRecorder* spans = nullptr;  ///< the same while it has to be told of messages, else null
};

}  // namespace braid
