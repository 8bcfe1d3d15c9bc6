// Braid, Apache-2.0.
//
// What of the stored data is damaged. A broker passes over damage and serves the rest, so somebody has to remember it:
// `/healthz` is not well until the damage has left the log (retention, a snapshot, the end of a topic) or an operator
// has accepted the loss.
//
// Whoever meets damage reports it. The register itself is not stored, since damage is met again after a restart; only
// what was accepted is (accepted_damage.hpp), by the names of the places. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "model/ids.hpp"
#include "persistence/journal/damaged_range.hpp"

namespace braid {

class DamageRegister {
 public:
  struct Damage {
    std::string text;           ///< a sentence: what is damaged, and what may be lost with it
    std::int64_t since_ms = 0;  ///< by the loops' clock
    bool accepted = false;
    ShardId shard = {};                      ///< whose journal has it
    std::optional<DamagedRange> range = {};  ///< nothing when it is not known whose records were there
  };
  /// More are counted, and not kept one by one.
  static constexpr std::size_t kMostKept = 10'000;

  /// `place` names the damage in the same words after every restart. True when it was not known yet.
  bool report(const std::string& place, Damage damage);
  /// Forgets the damage that has left the log, as `has_left` sees it.
  void forget(const std::function<bool(ShardId, const DamagedRange&)>& has_left);

  /// From now on nobody is alarmed by what is known now; how many damages that are. `places` is what to store.
  struct Accepted {
    std::size_t damages = 0;
    std::vector<std::string> places;
  };
  Accepted accept();
  /// Places that were accepted before a restart.
  void restore_accepted(std::vector<std::string> places);

  struct Open {
    std::vector<Damage> shown;  ///< not accepted; at most `limit`
    std::size_t damages = 0;    ///< with those that are left out
  };
  Open open(std::size_t limit) const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, Damage> damages_;  ///< by place
  std::set<std::string> accepted_;         ///< places; more than are known now: some damage is met late
  std::size_t not_kept_ = 0;               ///< reported beyond kMostKept, not accepted
};

}  // namespace braid
