// Braid, Apache-2.0.
#include "actors/extensions/actors/activations.hpp"

#include <optional>
#include <stdexcept>
#include <utility>

#include "actors/extensions/actors/letter.hpp"

namespace braid {

Activations::Activations(const ActorCatalog& catalog, ext::Shard& shard, MemoryBudget& budget)
    : shard_(shard), idle_ms_(catalog.idle_ms), most_bytes_(budget.limit_bytes() / 64), memory_(budget, true) {
  for (const auto& [name, prepare] : catalog.types) types_.emplace(name, prepare(shard));
}

Activations::Entry& Activations::activate(std::string_view type, std::string_view key, std::int64_t now_ms) {
  scratch_.clear();
  actor_keys::write_actor(scratch_, type, key);
  if (const auto known = by_key_.find(scratch_); known != by_key_.end()) {
    entries_.splice(entries_.end(), entries_, known->second);
  } else {
    const auto added = entries_.insert(entries_.end(), Entry{scratch_});
    by_key_.emplace(added->state_key, added);
    if (const auto stored = shard_.state().find(scratch_); stored != shard_.state().end()) {
      added->state = stored->second;
      added->has_state = true;
    }
    count(*added);
  }
  Entry& entry = entries_.back();
  entry.used_ms = now_ms;
  if (entry.actor) return entry;
  const auto found = types_.find(type);
  if (found == types_.end()) throw std::runtime_error("the extension has no actors of this type");
  entry.actor = found->second(entry.has_state ? std::optional<std::string_view>(entry.state) : std::nullopt);
  if (entry.has_state) return entry;
  entry.state.clear();
  entry.actor->save(entry.state);
  return entry;
}

void Activations::save(Entry& entry) {
  scratch_.clear();
  entry.actor->save(scratch_);
  if (scratch_ == entry.state) return;
  entry.state = scratch_;
  entry.has_state = true;
  mark_changed(entry);
}

void Activations::forget(Entry& entry) {
  entry.actor.reset();
  entry.state.clear();
  if (std::exchange(entry.has_state, false)) mark_changed(entry);
}

void Activations::mark_changed(Entry& entry) {
  if (!std::exchange(entry.is_changed, true)) changed_.push_back(&entry);
  count(entry);
}

/// The actor's own object is taken to be as large as its encoded state.
void Activations::count(Entry& entry) {
  constexpr std::size_t kEntryBytes = 256;
  const std::size_t bytes = kEntryBytes + entry.state_key.size() + 2 * entry.state.size();
  bytes_ += bytes - std::exchange(entry.counted_bytes, bytes);
}

void Activations::erase(Entries::iterator entry) {
  bytes_ -= entry->counted_bytes;
  by_key_.erase(entry->state_key);
  entries_.erase(entry);
}

void Activations::write(ext::Transaction& transaction) const {
  for (const Entry* each : changed_)
    transaction.put(each->state_key, each->has_state ? std::optional(each->state) : std::nullopt);
}

void Activations::conclude(bool is_committed) {
  for (Entry* each : changed_) {
    each->is_changed = false;
    if (!is_committed) erase(by_key_.at(each->state_key));
  }
  changed_.clear();
}

bool Activations::unload(std::int64_t now_ms) {
  constexpr int kMostAtOnce = 6000;
  const auto is_due = [&] {
    return !entries_.empty() && !entries_.front().is_changed &&
           (bytes_ > most_bytes_ || now_ms - entries_.front().used_ms >= idle_ms_);
  };
  for (int left = kMostAtOnce; left > 0 && is_due(); --left) erase(entries_.begin());
  memory_.set(bytes_);
  return is_due();
}

}  // namespace braid
