// Braid, Apache-2.0.
//
// What the tiers of all loops have in common: stores, cache, and the threads that wait for them. One for the node,
// from any thread.
#pragma once

#include "actors/groups/interface.hpp"
#include "actors/tier/block_cache.hpp"
#include "actors/tier/holds.hpp"
#include "actors/tier/inventory.hpp"
#include "config/json.hpp"
#include "persistence/catalog/topic.hpp"

namespace braid {
struct LogServices;
}

namespace braid::tier {

class Keeper;
class Packer;

/// What a person has asked for: its answer, or a sentence.
using Report = Result<Json, std::string>;

class Archive {
 public:
  /// `own` belongs to the calling thread. All that it is given outlives `end`.
  Archive(Environment& around, const LogServices& own, std::vector<LogServices*> all,
          std::vector<GroupCoordinator> of_groups);
  ~Archive();
  /// When the loops stand still: gives requests up, and waits for its threads.
  void end();

  /// Each kind has threads of its own, so that none waits for another.
  enum class Work : std::uint8_t { upload, ahead, removal, upkeep, job };
  void run(Work kind, std::function<void()> work) { threads_[static_cast<std::size_t>(kind)]->run(std::move(work)); }

  std::string store_of(const Topic& topic) const {
    return topic.settings.store.empty() && !stores.names().empty() ? stores.names().front() : topic.settings.store;
  }

  /// These two block, in a job: check.cpp, restore.cpp.
  Report check(bool mends);
  Report restore(const std::string& store, const std::string& folder, bool is_dry_run);

  /// What a loop's partitions have in stores, and have not yet.
  struct Holdings {
    std::map<std::string, TierFigures::Topic> topics;
    std::uint64_t loose_objects = 0;
    bool are_counted = false;
  };
  /// Also says what is wrong, for the node's health.
  std::vector<std::string> note_holdings(std::size_t loop, Holdings holdings, std::int64_t now_ms);
  /// Each loop has told its holdings once. Until then the figures are too small.
  bool has_counted() const;
  TierFigures figures(std::int64_t now_ms) const;

  Environment& environment;
  const std::vector<LogServices*> loops;
  const std::vector<GroupCoordinator> coordinators;
  const TierSettings settings;
  std::atomic<bool> stopping = false;
  std::atomic<bool> is_restoring = false;
  /// The file that `braid restore` leaves, until a manifest says the same for all nodes.
  const std::string backup_mark;
  std::atomic<bool> has_backup_mark;
  std::atomic<std::int64_t> serial_number = 0;  ///< of the last SerialName
  Stores stores;
  BlockCache cache;
  const std::unique_ptr<Keeper> keeper;
  Inventory inventory;
  const std::unique_ptr<Packer> packer;

 private:
  std::string outlook(std::uint64_t waiting_bytes, std::int64_t now_ms);

  const std::int64_t began_ms_;
  mutable std::mutex mutex_;
  std::vector<Holdings> holdings_;                                   ///< by loop
  std::optional<std::pair<std::int64_t, std::uint64_t>> at_outage_;  ///< when it was noticed, and what waited then
  std::vector<std::unique_ptr<ThreadPool>> threads_;
};

}  // namespace braid::tier
