// Braid, Apache-2.0.
//
// What one MQTT session is counted as, for its owner.
#pragma once

#include "actors/sessions/session_state.hpp"
#include "model/usage/owner.hpp"

namespace braid::mqtt {

class SessionUsage {
 public:
  /// Only a session that outlives its connection counts as a session. Others count for their subscriptions.
  SessionUsage(usage::OwnerRef owner, bool is_persistent) : owner_(std::move(owner)), is_persistent_(is_persistent) {
    owner_->add(usage::Resource::sessions, is_persistent_);
  }
  SessionUsage(const SessionUsage&) = delete;
  SessionUsage& operator=(const SessionUsage&) = delete;
  ~SessionUsage() {
    set(0, 0);
    set_disk_bytes(0);
    owner_->add(usage::Resource::sessions, -std::int64_t{is_persistent_});
  }

  const usage::OwnerRef& owner() const { return owner_; }
  void set(std::size_t subscriptions, std::uint64_t bytes) {
    update(usage::Resource::subscriptions, subscriptions_, subscriptions);
    update(usage::Resource::session_bytes, bytes_, bytes);
  }
  void set_disk_bytes(std::uint64_t bytes) { update(usage::Resource::disk_bytes, disk_bytes_, bytes); }
  /// Counts one more subscription, unless it does not fit.
  bool add_subscription(std::string_view filter) {
    const std::uint64_t more_bytes = 2 * filter.size() + indexed_filter_bytes;
    if (owner_->check(usage::Resource::subscriptions) ||
        owner_->check(usage::Resource::session_bytes, static_cast<std::int64_t>(more_bytes)))
      return false;
    set(subscriptions_ + 1, bytes_ + more_bytes);
    return true;
  }

 private:
  void update(usage::Resource resource, std::uint64_t& counted, std::uint64_t now) {
    owner_->add(resource, static_cast<std::int64_t>(now - std::exchange(counted, now)));
  }

  const usage::OwnerRef owner_;
  const bool is_persistent_;
  std::uint64_t subscriptions_ = 0, bytes_ = 0, disk_bytes_ = 0;
};

}  // namespace braid::mqtt
