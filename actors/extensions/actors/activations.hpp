// Braid, Apache-2.0.
//
// The actors of one shard that are loaded. One that is not loaded is only an entry of the shard's state.
#pragma once

#include <braid/actor_interface.hpp>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "actors/extensions/actors/catalog.hpp"
#include "runtime/memory_budget.hpp"

namespace braid {

class Activations {
 public:
  struct Entry {
    std::string state_key;
    std::unique_ptr<ext::Activation> actor = {};  ///< It is null after a turn that was rolled back.
    std::string state = {};                       ///< It is the state after the last turn that counts.
    bool has_state = false;                       ///< Otherwise the state is the default one, and is not stored.
    bool is_changed = false;
    std::int64_t used_ms = 0;
    std::size_t counted_bytes = 0;
  };

  Activations(const ActorCatalog& catalog, ext::Shard& shard, MemoryBudget& budget);

  bool has_type(std::string_view type) const { return types_.contains(type); }
  /// Throws if the type is unknown, or cannot read the state.
  Entry& activate(std::string_view type, std::string_view key, std::int64_t now_ms);
  /// One of these two ends a turn that counts.
  void save(Entry& entry);
  void forget(Entry& entry);

  void write(ext::Transaction& transaction) const;
  void conclude(bool is_committed);
  /// Unloads some actors that are idle or over the memory limit, and returns whether there are more. It stops at one
  /// whose change is not committed yet.
  bool unload(std::int64_t now_ms);
  std::size_t size() const { return by_key_.size(); }

 private:
  using Entries = std::list<Entry>;

  void mark_changed(Entry& entry);
  void count(Entry& entry);
  void erase(Entries::iterator entry);

  const ext::Shard& shard_;
  const std::int64_t idle_ms_;
  const std::uint64_t most_bytes_;
  std::map<std::string, ext::Definition::Actors::Activate, std::less<>> types_;
  Entries entries_;  ///< The one that was used longest ago comes first.
  std::unordered_map<std::string_view, Entries::iterator> by_key_;
  std::vector<Entry*> changed_;
  std::string scratch_;
  std::uint64_t bytes_ = 0;
  BudgetShare memory_;
};

}  // namespace braid
