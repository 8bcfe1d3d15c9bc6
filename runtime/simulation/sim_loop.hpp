// Braid, Apache-2.0.
//
// A loop in virtual time. It owns no thread: the core gives it turns. Which of its actors goes first, and how many
// messages it handles at once, is chosen by the seed; functions that were posted keep their order, as on a real loop.
#pragma once

#include <memory>
#include <vector>

#include "persistence/disk.hpp"
#include "runtime/loop.hpp"
#include "runtime/simulation/sim_core.hpp"
#include "runtime/simulation/sim_network.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "runtime/timer_wheel.hpp"

namespace braid {

class SimDisk;

class SimLoop final : public Loop {
 public:
  struct Host {  ///< what the loops of a node share
    std::size_t node = 0;
    std::string name;
    bool paused = false, disk_hangs = false, reads_hang = false;
    std::int64_t clock_offset_ms = 0;
    std::int64_t most_lag_us = 0;
    bool measures = false;
    SimHandler longest;
    std::int64_t offloaded_us = 0;  ///< of the handler that runs
  };

  SimLoop(caf::actor_system& system, SimCore& core, SimSwitch& network, Host& host, LoopIndex index,
          std::uint64_t number, SimDisk& disk);
  ~SimLoop() override;

  LoopIndex index() const override { return index_; }
  std::int64_t now_us() const override { return core_.now_us; }
  Timestamp wall_clock() const override;
  std::uint64_t random() override { return random_.next(); }
  TimerId after(std::int64_t delay_ms, std::function<void()> fire) override;
  void cancel(TimerId id) override;
  Disk& disk() override { return *disk_; }
  Network& network() override { return network_; }
  void post(std::function<void()> work) override;
  bool is_current() const override { return core_.current == this; }
  void offload(std::function<void()> work, std::function<void()> done) override;
  void at_turn_end(std::function<void()> work) override;
  void exec_later(caf::resumable* job) override;

  std::uint64_t number() const { return number_; }
  const Host& host() const { return host_; }
  bool paused() const { return host_.paused || is_held_ || lags_until_us_ > core_.now_us; }
  std::int64_t lags_until_us() const { return lags_until_us_; }
  void hold(bool is_held) { is_held_ = is_held; }
  bool alive() const { return alive_; }
  bool ready() const { return !jobs_.empty() || !posted_.empty() || !turn_end_.empty(); }
  /// INT64_MAX when there is none.
  std::int64_t next_timer_us() const { return next_timer_us_; }

  void turn();
  void fire_timers();
  /// A read or a completion.
  void happen(const std::function<void()>& event);
  /// Runs `work` as what came from outside, and the turn's end behind it.
  void run_turn(const std::function<void()>& work);
  /// The machine is off: actors end, nothing that was under way ever completes.
  void kill();
  /// See sim_faults.hpp. For all loops of its machine.
  void hang_disk(bool hangs);
  void hang_reads(bool hang);
  void lag(std::int64_t most_ms) { host_.most_lag_us = 1000 * most_ms; }
  /// For this loop alone, until `hang_disk` is called.
  void hang_own_disk() { own_disk_hangs_ = true; }
  SimSwitch& network_switch() { return network_.network_switch(); }

 private:
  class Turn;
  void call(const std::function<void()>& work);
  void perhaps_lag();
  void find_next_timer();
  void follow_reads();
  void complete_later(SimEvent kind, std::function<void()> task);
  /// Runs what is one handler.
  template <class Work>
  void measure(const char* name, Work&& work);

  SimCore& core_;
  Host& host_;
  const LoopIndex index_;
  const std::uint64_t number_;
  Random random_;
  TimerWheel wheel_;
  std::int64_t next_timer_us_ = INT64_MAX;  ///< each step of the world asks every loop
  std::int64_t lags_until_us_ = 0, next_lag_us_ = 0;
  std::vector<caf::resumable*> jobs_;
  std::vector<std::function<void()>> posted_, posted_later_, turn_end_;
  SimNetwork network_;
  std::unique_ptr<Disk> disk_;
  std::vector<std::function<void()>> hung_;
  bool alive_ = true, is_held_ = false, own_disk_hangs_ = false;
};

}  // namespace braid
