// Braid, Apache-2.0.
//
// How the broker is, gathered from all loops so that any thread can answer at once, without asking a loop that may be
// the very one that does not turn. Parts of the broker say what has become of them; `report` makes it a HealthReport.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/log/health/damage_register.hpp"
#include "actors/log/health/report.hpp"
#include "model/ids.hpp"

namespace braid {

class NodeHealth {
 public:
  explicit NodeHealth(std::size_t loops) : loops_(loops) {}

  /// Times are those of the loops' common clock (Loop::now_ms).
  HealthReport report(Probe probe, std::int64_t now_ms) const;

  /// Told by every loop every second (health_watch.hpp).
  void turned(std::size_t loop, std::int64_t now_ms, std::uint64_t failed_writes,
              std::optional<NodeId> contradicted_by);
  /// The nodes that have another history of some shard than this one.
  std::set<NodeId> contradicted_by() const;

  /// Somebody has to read state from the log before he can answer; and has. Calls come in pairs.
  void reads(const std::string& what);
  void has_read(const std::string& what);
  /// They have ended, also those that were still reading.
  void forget_shard_services();
  void listens();
  void stops();
  bool is_stopping() const { return stopping_; }
  void disk_is_low(bool low);
  void journals_are_gone(bool gone);
  /// On a node that is alone: a sentence, or none.
  void catalog_has(std::string trouble);
  /// On a node that has object stores: what is wrong with them, a sentence each.
  void stores_have(std::vector<std::string> problems);

  /// Reports a problem for a minute from now. It replaces an earlier one of the same check and subject.
  void report_for_a_while(const std::string& check, const std::string& subject, std::string problem,
                          std::int64_t now_ms);

  DamageRegister damage;

 private:
  struct LoopState {
    std::int64_t turned_ms = -1;  ///< -1: has not begun
    std::uint64_t failed_writes = 0;
    std::int64_t failed_ms = -1;  ///< when it saw the last of them; -1: never
    std::optional<NodeId> contradicted_by{};
  };
  HealthCheck loops_turn(std::int64_t now_ms) const;
  HealthCheck disk_writes(std::int64_t now_ms) const;
  HealthCheck data_is_whole(std::int64_t now_ms) const;

  mutable std::mutex mutex_;
  std::vector<LoopState> loops_;
  std::map<std::string, std::size_t> reading_;
  std::atomic<bool> stopping_ = false;
  bool listening_ = false, disk_low_ = false, journals_gone_ = false;
  std::string catalog_trouble_;
  std::optional<HealthCheck> stores_;
  struct RecentProblem {
    std::string text;
    std::int64_t until_ms = 0;
  };
  std::map<std::string, std::map<std::string, RecentProblem>> recent_;  ///< By check and subject.
};

}  // namespace braid
