// Braid, Apache-2.0.
//
// Who has proved something a while ago, by a secret that is not kept: a password that need not be stretched or sent to
// a source again, the cookie of a session. When it is full the older half goes. From any thread.
#pragma once

#include <mutex>
#include <unordered_map>
#include <utility>
#include <vector>

#include "security/rights.hpp"

namespace braid::security {

class Remembered {
 public:
  struct Entry {
    Principal principal;
    std::int64_t since_ms = 0;
    std::string stamp = {};  ///< of the user or its password then, or the URL of the source that took the password
  };
  /// With `most_of_a_name` a user who goes on proving pushes out what is its own, and nobody else's.
  explicit Remembered(std::size_t most, std::size_t most_of_a_name = 0)
      : half_(most / 2), most_of_a_name_(most_of_a_name) {}

  void put(std::string_view secret, Entry entry) {
    std::string key = key_of(secret);
    const std::lock_guard lock(mutex_);
    // One by one, since a loop waits.
    if (!oldest_.empty()) oldest_.erase(oldest_.begin());
    if (std::max(newer_.size(), newer_keys_.size()) >= half_) {
      oldest_ = std::exchange(older_, std::exchange(newer_, {}));
      newer_keys_.clear();
    }
    if (most_of_a_name_ != 0) {
      auto& own = newer_keys_[entry.principal.name];
      if (own.size() == most_of_a_name_) {
        newer_.erase(own.front());
        own.erase(own.begin());
      }
      own.push_back(key);
    }
    newer_.insert_or_assign(std::move(key), std::move(entry));
  }
  std::optional<Entry> find(std::string_view secret) const {
    const std::string key = key_of(secret);
    const std::lock_guard lock(mutex_);
    for (const Entries* entries : {&newer_, &older_})
      if (const auto at = entries->find(key); at != entries->end()) return at->second;
    return std::nullopt;
  }
  void forget(std::string_view secret) {
    const std::string key = key_of(secret);
    const std::lock_guard lock(mutex_);
    newer_.erase(key);
    older_.erase(key);
  }

 private:
  using Entries = std::unordered_map<std::string, Entry>;
  std::string key_of(std::string_view secret) const { return hmac_of(Hash::sha256, pepper_, secret); }

  const std::size_t half_, most_of_a_name_;
  const std::string pepper_ = random_bytes(32);
  mutable std::mutex mutex_;
  Entries newer_, older_, oldest_;
  std::unordered_map<std::string, std::vector<std::string>> newer_keys_;  ///< by name, the oldest first
};

}  // namespace braid::security
