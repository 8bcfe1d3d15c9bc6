// Braid, Apache-2.0.
//
// Who has proved something a while ago, by a secret that is not kept: a password that need not be stretched or sent to
// a source again, the cookie of a session. When it is full the older half goes. From any thread.
#pragma once

#include <mutex>
#include <unordered_map>
#include <utility>

#include "security/rights.hpp"

namespace braid::security {

class Remembered {
 public:
  struct Entry {
    Principal principal;
    std::int64_t since_ms = 0;
    std::string stamp = {};  ///< of the user's password then
  };
  explicit Remembered(std::size_t most) : half_(most / 2) {}

  void put(std::string_view secret, Entry entry) {
    std::string key = key_of(secret);
    const std::lock_guard lock(mutex_);
    // One by one, since a loop waits.
    if (!oldest_.empty()) oldest_.erase(oldest_.begin());
    if (newer_.size() >= half_) oldest_ = std::exchange(older_, std::exchange(newer_, {}));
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

  const std::size_t half_;
  const std::string pepper_ = random_bytes(32);
  mutable std::mutex mutex_;
  Entries newer_, older_, oldest_;
};

}  // namespace braid::security
