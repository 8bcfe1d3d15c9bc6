// Braid, Apache-2.0.
//
// A simulated machine, with a supervisor that keeps `braid serve` running on it. The broker's own thread blocks, so it
// is a real thread here too, which runs only while the world waits for it.
#pragma once

#include "actors/node/process.hpp"
#include "actors/simulation/stage.hpp"
#include "actors/simulation/stepped_thread.hpp"
#include "actors/simulation/tier_environment.hpp"

namespace braid::simulation {

/// None of its functions from a turn.
class Machine final : Process {
 public:
  Machine(Stage& stage, std::int32_t number);
  ~Machine();

  const std::int32_t id;
  SimNode& node;
  /// Faults of some kinds, which may overlap.
  struct Spells {
    int lasting = 0;
    std::int64_t ended_ms = -1;
    bool any_since(std::int64_t ms) const { return lasting > 0 || ended_ms >= ms; }
  };
  /// A process that its disk has refused anything may end as it likes. One that was held up, by its disk or a pause,
  /// may not stop in time.
  Spells refusals, standstills;
  TierEnvironment storage;

  /// Nothing if it runs; if it is on its way out, again afterwards.
  void start();
  // After each of these it stays down until `start`.
  void kill();
  void cut_power();
  /// SIGTERM. If all is well, and stays so, it has to be quick.
  void stop(bool is_all_well);

  bool is_running() const { return thread_.has_value(); }
  /// As its member sees things; null unless its node listens.
  std::shared_ptr<const cluster::MemberStatus> status() const;
  /// While it runs the cluster's services: a number that is another with each time that it does.
  std::optional<std::int64_t> term() const;

 private:
  std::unique_ptr<Loops> make_loops(std::uint16_t count) override;
  void wait_for_wake() override;
  void wake() override;
  const ThisMachine& machine() const override;
  std::uint32_t shards_to_form() const override { return stage_.scenario.shards; }
  tier::Environment& tier_environment() override { return storage; }
  Result<std::shared_ptr<void>, std::string> lock(const std::string&) override { return std::shared_ptr<void>(); }
  Result<std::unique_ptr<member::MemberNetwork>, std::string> open_member_network(Loop& loop) override;
  std::unique_ptr<Signals> watch(Loop& loop, std::function<void(int)> first) override;
  void node_listens(std::shared_ptr<cluster::MemberLink> link) override;
  void notify(const std::string& state) override { is_signalled_ &= !state.starts_with("STOPPING"); }
  void keep_secrets() override {}
  void abandon(const std::string& actor) override;
  /// For a signal while the broker's thread works, and here the world stands still then.
  void end_at_once() override { abandon("the simulation"); }

  void run_thread();
  void resume_broker();
  void end_process();
  /// It has ended, and nobody has killed it.
  void supervise(const std::string& how);
  void judge_end(const std::string& how);
  void deliver_signal();

  Stage& stage_;
  const Settings settings_;
  std::optional<SteppedThread> thread_;
  bool is_woken_ = false, is_killed_ = false;
  std::optional<int> exit_code_;
  bool is_wanted_ = false, is_stopping_ = false, is_signalled_ = false;
  std::int64_t started_ms_ = 0, signalled_ms_ = 0;
  std::optional<std::int64_t> faults_when_well_;  ///< how many there had been, if all was well at the signal
  std::function<void()> signal_;
  std::weak_ptr<cluster::MemberLink> link_;
  std::int64_t node_starts_ = 0;  ///< also within one process
};

}  // namespace braid::simulation
