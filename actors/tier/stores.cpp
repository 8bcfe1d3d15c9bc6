// Braid, Apache-2.0.
#include "actors/tier/stores.hpp"

#include "runtime/log.hpp"

namespace braid::tier {
namespace {

constexpr std::uint64_t kFailuresOfProblem = 3;
constexpr std::size_t kReadBackBytes = 64, kMostTroubles = 100;
/// Lengths come from a store's lists and indexes, and room is made before anything is read.
constexpr std::size_t kLongestReadBytes = (1u << 30) + (128u << 20);

/// For objects in a store that has left the settings.
class UnknownStore final : public objects::Store {
  static Unexpected<StoreError> refusal() { return {{"tier.stores does not name it"}}; }
  Outcome<StoreError> put(const std::string&, std::span<const Bytes>) override { return refusal(); }
  StoreResult<Bytes> get(const std::string&, std::uint64_t, std::size_t) override { return refusal(); }
  Outcome<StoreError> remove(const std::string&) override { return refusal(); }
  StoreResult<std::vector<objects::ListedObject>> list(const std::string&) override { return refusal(); }
};

}  // namespace

Stores::Stores(Environment& environment, const TierSettings& settings, const std::atomic<bool>& stopping)
    : forget_after_ms_(2 * settings.timeout_ms + 60000) {
  for (const StoreSetting& store : settings.stores) {
    names_.push_back(store.name);
    stores_[store.name] = environment.open_store(store, {settings.timeout_ms, &stopping});
  }
}

objects::Store& Stores::store_named(const std::string& name) {
  static UnknownStore unknown;
  const auto at = stores_.find(name);
  return at == stores_.end() ? unknown : *at->second;
}

Outcome<StoreError> Stores::put(const Errand& errand, const std::string& key, std::span<const Bytes> parts,
                                bool reads_back) {
  objects::Store& store = store_named(errand.store);
  std::uint64_t bytes = 0;
  for (const Bytes& part : parts) bytes += part.size();
  Outcome<StoreError> outcome = store.put(key, parts);
  std::uint64_t own_bytes = outcome ? bytes : 0;
  for (const auto& [topic, its_bytes] : errand.shares)
    if (outcome) count(topic, {.put_bytes = its_bytes}), own_bytes -= its_bytes;
  count(errand.shares.size() == 1 ? errand.shares.begin()->first : errand.topic,
        {.puts = 1, .gets = outcome && reads_back, .put_bytes = own_bytes});
  bool is_removed = false;
  if (outcome && reads_back) {
    const Bytes end = parts.back().slice(parts.back().size() - std::min(kReadBackBytes, parts.back().size()));
    const auto again = store.get(key, bytes - end.size(), end.size());
    if (!again || *again != end)
      outcome =
          Unexpected{StoreError{"does not return what was written to it" + (again ? "" : ": " + again.error().text)}};
    // Not all stores replace what they have.
    is_removed = !outcome && (again || again.error().is_lost);
    if (is_removed) static_cast<void>(store.remove(key));
  }
  note_outcome(errand.store, "cannot be written to", outcome ? nullptr : &outcome.error());
  if (outcome) return outcome;
  return Unexpected{StoreError{outcome.error().text, is_removed}};
}

StoreResult<Bytes> Stores::get(const Errand& errand, const std::string& key, std::uint64_t position,
                               std::size_t length) {
  if (length > kLongestReadBytes) return Unexpected{StoreError{"it is longer than any that Braid writes", true}};
  auto got = store_named(errand.store).get(key, position, length);
  count(errand.topic, {.gets = 1, .got_bytes = got ? length : 0});
  note_outcome(errand.store, "cannot be read", got || got.error().is_lost ? nullptr : &got.error());
  return got;
}

Outcome<StoreError> Stores::remove(const Errand& errand, const std::string& key) {
  const auto outcome = store_named(errand.store).remove(key);
  count(errand.topic, {.deletes = 1});
  note_outcome(errand.store, "deletes nothing", outcome ? nullptr : &outcome.error());
  return outcome;
}

StoreResult<std::vector<objects::ListedObject>> Stores::list(const std::string& store, const std::string& folder) {
  constexpr std::size_t kPage = 1000;
  auto listed = store_named(store).list(folder);
  count({}, {.lists = 1 + (listed ? listed->size() / kPage : 0)});
  note_outcome(store, "cannot be listed", listed ? nullptr : &listed.error());
  return listed;
}

void Stores::count(const std::string& topic, const TierFigures::Topic& more) {
  using It = TierFigures::Topic;
  const std::lock_guard lock(mutex_);
  It& all = topics_[topic];
  for (const auto figure : {&It::puts, &It::gets, &It::deletes, &It::lists, &It::put_bytes, &It::got_bytes})
    all.*figure += more.*figure;
}

void Stores::forget_topic(const std::string& topic) {
  const std::lock_guard lock(mutex_);
  topics_.erase(topic);
}

void Stores::note_outcome(const std::string& store, const std::string& what, const StoreError* error) {
  if (error) BRAID_LOG_LIMITED(warning, "tier", {{"store", store}}, "the object store {}: {}", what, error->text);
  const std::lock_guard lock(mutex_);
  const std::pair key(store, what);
  if (!error) return static_cast<void>(troubles_.erase(key));
  ++failures_[store];
  if (error->is_lost && troubles_.size() >= kMostTroubles && !troubles_.contains(key)) return;
  troubles_[key].text = error->text;
  ++troubles_[key].failures;
}

std::vector<std::string> Stores::problems(std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  now_ms_ = std::max(now_ms_, now_ms);
  for (auto& [key, trouble] : troubles_) {
    if (trouble.since_ms < 0) trouble.since_ms = now_ms_;
    if (std::exchange(trouble.failures_seen, trouble.failures) != trouble.failures) trouble.seen_ms = now_ms_;
  }
  std::erase_if(troubles_, [this](const auto& it) { return now_ms_ - it.second.seen_ms > forget_after_ms_; });
  std::vector<std::string> sentences;
  for (const auto& [key, trouble] : troubles_)
    if (trouble.failures >= kFailuresOfProblem)
      sentences.push_back(fmt::format("the object store '{}' {} (for {} s): {}", key.first, key.second,
                                      (now_ms_ - trouble.since_ms) / 1000, trouble.text));
  return sentences;
}

void Stores::add_stores(TierFigures& to) const {
  const std::lock_guard lock(mutex_);
  for (const std::string& name : names_) {
    TierFigures::Store& store = to.stores.emplace_back(TierFigures::Store{name});
    if (const auto at = failures_.find(name); at != failures_.end()) store.failures = at->second;
    for (const auto& [key, trouble] : troubles_) {
      if (key.first != name || trouble.failures < kFailuresOfProblem || trouble.since_ms < 0) continue;
      store.failing_s = std::max(store.failing_s, static_cast<std::uint64_t>(now_ms_ - trouble.since_ms) / 1000 + 1);
      store.problem = "it " + key.second + ": " + trouble.text;
    }
  }
}

std::map<std::string, TierFigures::Topic> Stores::topics() const {
  const std::lock_guard lock(mutex_);
  return topics_;
}

}  // namespace braid::tier
