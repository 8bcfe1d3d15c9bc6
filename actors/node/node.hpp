// Braid, Apache-2.0.
//
// A broker, put together: opens what is stored, spawns the actors of every loop, listens, and ends all of it in order.
// It knows loops by their interface only, so the simulated world runs the same node as production.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/access/services.hpp"
#include "actors/admin/http_session.hpp"
#include "actors/amqp10/spawn.hpp"
#include "actors/core/connection_gate.hpp"
#include "actors/core/listener.hpp"
#include "actors/door/door.hpp"
#include "actors/member/member.hpp"
#include "actors/node/shard_runner.hpp"
#include "cluster/growing_catalog.hpp"
#include "config/settings.hpp"
#include "model/internal_topics.hpp"
#include "model/result.hpp"
#include "persistence/catalog/store.hpp"
#include "persistence/journal/journal.hpp"
#include "runtime/loop.hpp"
#include "runtime/stream.hpp"
#include "runtime/terminator.hpp"

namespace braid::tier {
class Environment;
}

namespace braid {

class NodeAdmin;
class Extension;
class NodeExtensions;
class SpanRecorder;
class StallGuard;
namespace mqtt {
class Extensions;
}
namespace kafka {
class FetchSessions;
}

/// Where each protocol is listening.
struct NodeAddresses {
  std::vector<std::pair<std::string, Address>> listeners;
};

/// What a node leaves to the next of its process: the files may be unfit by then.
struct NodeCertificates {
  std::shared_ptr<const tls::LoadedFiles> of_listeners;
  std::map<std::string, std::shared_ptr<const tls::LoadedFiles>> of_bridges;  ///< by name
};

/// As it is set, or half of the machine's memory.
std::uint64_t memory_budget_bytes(const Settings& settings);

class Node {
 public:
  /// A node alone; `loops` outlive it. `store` is open, and initialized at the first start. Over `link` it may grow.
  Node(const Settings& settings, std::vector<Loop*> loops, std::unique_ptr<CatalogStore> store,
       std::shared_ptr<cluster::MemberLink> link = std::make_shared<cluster::MemberLink>());
  /// One of a cluster.
  Node(const Settings& settings, std::vector<Loop*> loops, member::Handover start);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Reads catalog and journals, blocking, and spawns the actors. Before the loops run, from one thread. The error is
  /// a sentence. `certificates`: of the node before it in the process; without, the files are read.
  Outcome<std::string> open(NodeCertificates certificates = {});
  /// Runs work on the loop with that number, and waits for it.
  using RunOn = std::function<void(std::size_t, const std::function<void()>&)>;
  /// Runs work while no loop turns.
  using RunAlone = std::function<void(const std::function<void()>&)>;
  /// Binds the listeners of all loops: those that its duty and its roles have.
  Result<NodeAddresses, std::string> listen(const RunOn& run_on);
  /// Calls its argument with a function, and waits until that function has been called or dropped.
  using WaitFor = std::function<void(const std::function<void(std::function<void()>)>&)>;
  /// Starts the cluster's services (cluster/service_host.hpp). It returns false if that tenure of shard 0 is over, of
  /// which the member hears. Not from a loop.
  bool start_services(member::ServiceStart start, const WaitFor& wait_for, const RunAlone& run_alone);
  /// On loop 0: hands the shards over, stops accepting, lets sessions answer what is in flight, finishes appends,
  /// syncs and closes the journals; then calls `done` on loop 0. Actors still live afterwards; the runtime ends them.
  void stop(std::function<void(bool in_time)> done);

  /// On loop 0, once, for a node alone: from now on the catalog is behind its link. `closed` when the file is free.
  void give_up_store(std::function<void()> closed);

  /// Called, on any thread, when an actor that the node cannot do without has failed: what it knew is gone, and only a
  /// restart brings it back from the log. The process should end; what was acknowledged is safe.
  void on_broken(std::function<void(const std::string&)> broken) { broken_ = std::move(broken); }
  /// Before `open`. Called, on any thread and perhaps often, when the node has users.
  void on_secrets(std::function<void()> has_secrets) { has_secrets_ = std::move(has_secrets); }
  /// Before `open`. Without it, the node has real threads and object stores.
  void set_tier_environment(tier::Environment& environment) { tier_environment_ = &environment; }

  /// Of the administrator that `open` has made, if nobody chose it; else empty.
  std::string take_first_password() { return std::exchange(first_password_, {}); }

  /// From any thread.
  NodeCertificates certificates_in_use() const;

  Services& services(std::size_t loop) { return *services_.at(loop); }
  std::size_t loops() const { return loops_.size(); }

 private:
  /// What follows from the catalog on one loop, beside its directory.
  struct LoopView {
    Settings settings;
    RouteTable routes{settings.routes, settings.mqtt_protocol.max_topic_levels};
    cluster::Facts facts{};
  };

  bool starts_alone() const { return start_.duty == cluster::Duty::alone; }
  bool has_journals() const { return start_.duty != cluster::Duty::waiting; }
  static LeaderEpoch epoch_at(const CatalogState& state);
  Outcome<std::string> open_tls(std::shared_ptr<const tls::LoadedFiles> in_use);
  /// Puts a handshake on that loop in front of `start`.
  SessionFactory behind_tls(std::size_t loop, SessionFactory start);
  Outcome<std::string> read_store();
  Outcome<std::string> open_catalog();
  void follow(std::size_t loop, const CatalogChange& change);
  void follow_assignments(std::size_t loop);
  void follow_service_host(std::size_t loop);
  void report_heir(const cluster::DefaultSet& set);
  CatalogActor spawn_catalog(DirectoryActor accounts);
  /// Users and rules; an administrator if one is needed and there is none.
  Outcome<std::string> open_doors();
  Outcome<std::string> open_data();
  Outcome<std::string> open_journals();
  /// One for each loop, and those of loops that were there at an earlier start.
  Result<std::size_t, std::string> count_journals() const;
  /// storage.file_bytes, and less on a small volume.
  std::uint64_t journal_file_bytes(std::size_t journals) const;
  Outcome<std::string> forget_deleted_partitions();
  void open_lanes();
  cluster::LoopLinks& open_loop_links(Loop& loop);
  /// Each shard lives where its records are, and one without any wherever there is room (shard_places.hpp).
  Outcome<std::string> place_shards();
  /// For the start of a single node: it clears old spills, and skips the offsets of records that were only in memory.
  void tidy_logs(Services& services);
  void spawn_actors();
  void spawn_hosts();
  void spawn_routers();
  /// The actors through which this node's publishers and sessions reach other nodes.
  void spawn_forwarders();
  /// The actors that serve whichever shards this node leads.
  void spawn_shard_hosts();
  void spawn_session_hosts();
  void spawn_schema_checks();
  /// With a `former_host`, the nodes may have definitions that the catalog lacks, and are asked for them.
  void spawn_cluster_services(std::optional<NodeId> former_host = std::nullopt);
  /// The actor is one of the cluster's services. It ends with their epoch, and the node cannot do without it until
  /// then.
  template <class Handle>
  void add_shard_service(std::string name, const Handle& actor);
  void open_admin_ports();
  void open_traces();
  /// Before any other actor, so that no message passes them by.
  Outcome<std::string> open_extensions();
  Caller caller_of(const Services& services, const char* protocol, const Stream& stream, Admission admission);
  ConnectionGate& gate_of(const std::string& listener) { return listener.ends_with("http") ? admin_gate_ : gate_; }
  /// On all loops; where it is.
  Result<Address, std::string> open_listener(const NamedListener& listener, bool is_further, const RunOn& run_on);
  SessionFactory session_factory(std::size_t loop, const NamedListener& listener, bool is_further);
  /// By what `start_session` is told; null when that is none for MQTT.
  const NamedListener* find_mqtt_listener(std::string_view listener) const;
  Outcome<std::string> open_bridge_certificates();
  /// Returns null in a simulation without links.
  std::shared_ptr<Extension> make_federation_service();
  Result<std::unique_ptr<Stream>, std::string> connect_to_itself(Services& services);
  /// The session for a connection to that listener.
  void start_session(Services& services, const std::string& listener, std::unique_ptr<Stream> stream,
                     Admission admission);
  /// Starts the session, unless this node rejects clients.
  void take_connection(Services& services, const std::string& listener, std::unique_ptr<Stream> stream,
                       Admission admission);
  std::unique_ptr<Stream> behind_websocket(Services& services, std::unique_ptr<Stream> stream, bool carries_amqp);
  /// For a connection of the AMQP port that does not speak 0-9-1.
  void start_amqp10(Services& services, std::unique_ptr<Stream> stream, Admission admission, bool is_websocket);
  /// A connection to the admin port that is for another listener: MQTT over WebSocket.
  void take_from_admin_port(Services& services, const std::string& listener, std::unique_ptr<Stream> stream);

  /// Makes a step of a Terminator that runs `work` on every loop, and ends on the first when all have called back.
  std::function<void(Terminator::Done)> everywhere(std::function<void(Services&, std::function<void()>)> work);
  void open_shard_runners();
  /// The loop of shard 0 calls these two. `done` runs on the first loop.
  void drain_services(std::function<void()> done);
  void end_services();
  /// On the loop of a lane that has ended: the clients are disconnected if the node cannot restart.
  void await_new_start(Services& services);
  void open_stall_guards();
  template <class Handle>
  void guard_against_failure(std::string name, const Handle& actor) {
    watch_for_failure(std::move(name), *caf::actor_cast<caf::abstract_actor*>(actor));
  }
  void watch_for_failure(std::string name, caf::abstract_actor& actor);

  const Settings& settings_;  ///< its own; those in force are in `views_`
  std::vector<Loop*> loops_;
  std::unique_ptr<CatalogStore> store_;  ///< until the catalog service has it
  member::Handover start_;               ///< its contents only until the actors have them
  std::weak_ptr<GrowingCatalog> growing_;
  std::shared_ptr<interest::RoutingLink> routing_;
  std::deque<LoopView> views_;  ///< by loop
  MemoryBudget budget_;
  std::shared_ptr<amqp10::Ledgers> amqp10_ledgers_ = amqp10::make_ledgers(budget_);
  ConnectionGate gate_, admin_gate_;  ///< who steers the broker gets in when it is full of clients
  std::list<ListenerTerms> listener_terms_;
  std::vector<std::unique_ptr<Journal>> journals_;   ///< number i is on loop i modulo the number of loops
  std::vector<std::unique_ptr<Services>> services_;  ///< by loop
  std::set<const Journal*> with_lost_entries_;
  std::vector<std::shared_ptr<cluster::Lane>> lanes_;            ///< of the loops that have shards
  std::vector<std::shared_ptr<cluster::LoopLinks>> loop_links_;  ///< One for each lane.
  Gatehouse gatehouse_{settings_};
  std::vector<std::unique_ptr<Door>> doors_;                           ///< by loop
  std::vector<std::unique_ptr<kafka::FetchSessions>> fetch_sessions_;  ///< by loop
  std::vector<std::unique_ptr<NodeAdmin>> admins_;                     ///< by loop
  std::vector<AdminPort> admin_ports_;                                 ///< by loop
  std::vector<std::unique_ptr<StallGuard>> stall_guards_;              ///< by loop
  std::vector<std::vector<ListenerActor>> listeners_;                  ///< by loop
  caf::actor_addr schema_registry_;
  std::deque<ShardRunner> runners_;                                 ///< by loop, of a node with journals
  std::vector<caf::actor_addr> carriers_;                           ///< likewise
  std::unique_ptr<tls::CertificateWatch> certificates_;             ///< null without TLS
  std::vector<std::unique_ptr<tls::Acceptor>> acceptors_;           ///< by loop, with TLS
  std::vector<std::unique_ptr<SpanRecorder>> span_recorders_;       ///< by loop
  std::vector<std::unique_ptr<mqtt::Extensions>> mqtt_extensions_;  ///< by loop
  std::map<std::string, std::shared_ptr<const tls::LoadedFiles>> bridge_files_;
  std::unique_ptr<NodeExtensions> extensions_;
  std::string first_password_;
  bool first_start_ = false;
  /// The cluster's services have lost shard 0. It is reset when they have ended on all loops.
  std::atomic<bool> are_services_ending_ = false;
  std::atomic<bool> has_lane_ended_ = false;
  std::atomic<bool> cannot_commit_ = false;  ///< A lane has ended, or the node stops and has lost its links.
  std::atomic<bool> has_stopped_accepting_ = false;
  std::unique_ptr<Terminator> terminator_;
  std::function<void(const std::string&)> broken_;
  std::function<void()> has_secrets_ = [] {};
  tier::Environment* tier_environment_ = nullptr;
};

}  // namespace braid
