// Braid, Apache-2.0.
//
// One machine's blocking threads, and its way to the scenario's object store, in virtual time.
#pragma once

#include "actors/simulation/stage.hpp"
#include "actors/tier/environment.hpp"

namespace braid::simulation {

class TierEnvironment final : public tier::Environment {
 public:
  TierEnvironment(Stage& stage, SimNode& node) : stage_(stage), node_(node) {}

  /// How many faults of each kind affect this machine's requests at present.
  struct StoreFaults {
    int slow = 0, failing = 0, hanging = 0;
  } faults;

  std::unique_ptr<tier::ThreadPool> make_pool(std::size_t most_threads) override;
  std::unique_ptr<objects::Store> open_store(const StoreSetting& setting, objects::Patience patience) override;
  bool wait_for(const Begin& begin, const std::atomic<bool>& stopping) override;
  bool has_files() const override { return false; }

 private:
  struct Job;
  class Pool;
  class Store;

  /// The job goes on by way of the machine's loop, so it pauses and ends with the machine.
  void wake(const std::weak_ptr<Job>& job);
  void resume(const std::shared_ptr<Job>& job);

  Stage& stage_;
  SimNode& node_;
  std::shared_ptr<Job> running_;
};

}  // namespace braid::simulation
