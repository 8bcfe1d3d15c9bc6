// Braid, Apache-2.0.
//
// The node's object stores by their names. Every request passes here, and so is counted for its topic; what keeps
// failing becomes a problem for people. From any thread; requests block.
#pragma once

#include <map>
#include <mutex>

#include "actors/log/tier_figures.hpp"
#include "actors/tier/environment.hpp"
#include "objects/store.hpp"

namespace braid::tier {

using objects::StoreError;
using objects::StoreResult;

/// Where a request goes, and whom it costs. Without a topic it serves many.
struct Errand {
  std::string store;
  std::string topic = {};
  std::map<std::string, std::uint64_t> shares = {};  ///< of what is put, in place of one topic: the bytes of each
};

class Stores {
 public:
  Stores(Environment& environment, const TierSettings& settings, const std::atomic<bool>& stopping);

  /// In the order of the settings.
  const std::vector<std::string>& names() const { return names_; }

  /// With `reads_back` its end is fetched again: a store that takes objects and gives none must not get the only copy.
  /// After an error that `is_lost` the key is spent: its deletion was asked for, and may arrive at any time.
  Outcome<StoreError> put(const Errand& errand, const std::string& key, std::span<const Bytes> parts, bool reads_back);
  StoreResult<Bytes> get(const Errand& errand, const std::string& key, std::uint64_t position, std::size_t length);
  Outcome<StoreError> remove(const Errand& errand, const std::string& key);
  StoreResult<std::vector<objects::ListedObject>> list(const std::string& store, const std::string& folder);

  /// How a try of something has ended: `what` is "cannot be written to". Null: well.
  void note_outcome(const std::string& store, const std::string& what, const StoreError* error);
  void forget_topic(const std::string& topic);

  /// What has failed three times in a row, and lately; a sentence each. Also tells it the time.
  std::vector<std::string> problems(std::int64_t now_ms);
  void add_stores(TierFigures& to) const;
  /// Their requests only.
  std::map<std::string, TierFigures::Topic> topics() const;

 private:
  struct Trouble {
    std::string text;
    std::uint64_t failures = 0, failures_seen = 0;
    std::int64_t since_ms = -1, seen_ms = -1;
  };
  objects::Store& store_named(const std::string& name);
  void count(const std::string& topic, const TierFigures::Topic& more);

  const std::int64_t forget_after_ms_;
  std::vector<std::string> names_;
  std::map<std::string, std::unique_ptr<objects::Store>> stores_;
  mutable std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, Trouble> troubles_;  ///< by store and what
  std::map<std::string, std::uint64_t> failures_;
  std::map<std::string, TierFigures::Topic> topics_;
  std::int64_t now_ms_ = 0;
};

}  // namespace braid::tier
