// Braid, Apache-2.0.
//
// What a broker has from the system that it runs on, beyond its loops' clock, disk and network: threads, signals, a
// lock. It has two bodies, this_process.cpp and actors/simulation/machine.cpp, so that a simulated node starts, changes
// its duty and ends by the very code of a real one.
#pragma once

#include "actors/member/member_network.hpp"
#include "actors/tier/environment.hpp"
#include "cluster/member_link.hpp"
#include "cluster/replica/options.hpp"
#include "config/settings.hpp"
#include "runtime/signals.hpp"
#include "runtime/this_machine.hpp"

namespace braid {

/// Loops that begin and end together. Destroying them stops them.
class Loops {
 public:
  virtual ~Loops() = default;
  virtual const std::vector<Loop*>& all() const = 0;
  Loop& first() const { return *all().front(); }
  /// Actors may be spawned before.
  virtual void start() = 0;
  /// Runs work while none of them turns.
  virtual void run_alone(const std::function<void()>& work) = 0;
  /// Ends all their actors.
  virtual void stop() = 0;
};

/// For the process's own thread, unless it says otherwise.
class Process {
 public:
  /// 0: one for each core.
  virtual std::unique_ptr<Loops> make_loops(std::uint16_t count) = 0;
  /// Blocks until `wake` has been called since it last returned.
  virtual void wait_for_wake() = 0;
  /// From any thread.
  virtual void wake() = 0;

  virtual const ThisMachine& machine() const = 0;
  /// Of a cluster that this node forms. With few, a simulation's few clients meet in a shard as a real cluster's many
  /// do.
  virtual std::uint32_t shards_to_form() const { return cluster::default_shards; }
  virtual tier::Environment& tier_environment() { return tier::real_environment(); }
  /// As `lock_directory`.
  virtual Result<std::shared_ptr<void>, std::string> lock(const std::string& directory) = 0;
  virtual Result<std::unique_ptr<member::MemberNetwork>, std::string> open_member_network(Loop& loop) = 0;
  /// As `watch_signals`, on that loop.
  virtual std::unique_ptr<Signals> watch(Loop& loop, std::function<void(int signal)> first) = 0;

  /// Another node of this process listens, and is at that link.
  virtual void node_listens(std::shared_ptr<cluster::MemberLink> link) = 0;

  // These four from any thread.
  /// As `notify_supervisor`.
  virtual void notify(const std::string& state) = 0;
  /// There are secrets in its memory from now on.
  virtual void keep_secrets() = 0;
  /// Ends it without any order, because that actor has failed.
  virtual void abandon(const std::string& actor) = 0;
  /// Ends it well, whatever its own thread is in the middle of.
  virtual void end_at_once() = 0;

 protected:
  ~Process() = default;
};

/// `run_broker` in that process, on the calling thread.
int run_broker(const Settings& settings, Process& process);

}  // namespace braid
