// Braid, Apache-2.0.
//
// A session routes by its node's definitions, so it opens a virtual host only while the service host is feeding those.
#pragma once

#include "actors/vhosts/services.hpp"
#include "runtime/pinned.hpp"

namespace braid::amqp {

class HeldOpenings {
 public:
  /// `incarnation` is the node's, as far as the owner has followed it.
  HeldOpenings(PinnedBase& owner, VhostServices& services, const std::uint64_t& incarnation)
      : owner_(owner), services_(services), incarnation_(incarnation) {}

  /// Calls `open` now or later, unless the session ends before.
  void add(std::uint64_t session, std::function<void()> open) {
    held_.emplace_back(session, std::move(open));
    if (has_definitions())
      release();
    else if (!timer_.running())
      timer_ = owner_.when([this] { return has_definitions(); }, [this] { release(); });
  }
  void end_session(std::uint64_t session) {
    std::erase_if(held_, [session](const auto& each) { return each.first == session; });
  }
  void clear() { held_.clear(); }

 private:
  bool has_definitions() const {
    return incarnation_ != 0 && !services_.lacks_lease() &&
           (services_.shard_life.is_here() || services_.follower->synced_incarnation == incarnation_);
  }
  void release() {
    for (const auto& [session, open] : std::exchange(held_, {})) open();
  }

  PinnedBase& owner_;
  VhostServices& services_;
  const std::uint64_t& incarnation_;
  std::vector<std::pair<std::uint64_t, std::function<void()>>> held_;
  Timer timer_;
};

}  // namespace braid::amqp
