// Braid, Apache-2.0.
//
// Simulated machines that run the replicated catalog, their clients, and their operator. All that happens goes through
// the checker. BRAID_TEST_LOG=1 shows what the nodes say.
#pragma once

#include <deque>

#include "history.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"

namespace braid::cluster::test {

inline const std::string votes_path = "/data/catalog.votes", log_path = "/data/catalog.log",
                         db_path = "/data/catalog.db";

using Files = std::map<std::string, std::string>;
/// Empty until it is answered.
using Pending = std::shared_ptr<std::optional<Errc>>;

struct Machine {
  SimNode& node;
  ReplicaOptions options;
  std::unique_ptr<Directory> directory{};
  ReplicatedCatalog actors{};
  caf::actor client{};
  ReplicaStatus status{};
  bool is_stranger = false;  ///< of another cluster, which the checker is not to see
  /// The power fails right behind so many more writes, before their sync.
  std::uint64_t writes_left = UINT64_MAX;

  bool leads() const { return status.leader == status.replica; }
  /// In its status, of itself or of a peer.
  bool says(std::string_view words) const;
  Files copy_files() const;
};

class SimCluster {
 public:
  /// So many machines, n1, n2, ..., each with all as its seeds; none runs yet.
  SimCluster(SimOptions options, std::size_t seeds);
  ~SimCluster();

  History history;
  SimWorld world;
  std::deque<Machine> machines;

  /// With the options of the first.
  Machine& add_machine();
  /// Unless it runs.
  void start(Machine& machine);
  void start_all();
  void crash(Machine& machine, bool loses_cache = true);
  /// It is down afterwards.
  void put_files(Machine& machine, const Files& files);
  void isolate(Machine& machine);
  /// Network, disks and pauses; who is down stays down.
  void heal();

  Pending create_topic(Machine& at);
  Pending delete_topic(Machine& at, const std::string& name);
  Pending allocate_producer_id(Machine& at);
  Pending read(Machine& at);
  Pending remove_node(Machine& at, NodeId node);
  Pending close(Machine& at);

  bool run_until(const std::function<bool()>& condition, std::int64_t at_most_ms = 20'000);
  void run_for(std::int64_t ms);
  std::optional<Errc> await(const Pending& answer);
  /// Of the newest term; null if there is none.
  Machine* leader();
  /// Who runs is a member, nobody else is, enough of them vote, and all have the same catalog and leader.
  bool is_whole();
  /// Liveness: in bounded time it is whole, and each node has made a change and read those of all.
  bool settles();
  std::string describe() const;

 private:
  template <class Reply, class Handle, class Request, class Check>
  Pending request(Machine& at, const Handle& receiver, Request message, Check check);

  std::uint64_t topics_ = 0;
};

}  // namespace braid::cluster::test
