// Braid, Apache-2.0.
//
// While a proxy's publishes wait for shards, this refuses those that have waited too long for the memory they take.
#pragma once

#include <functional>

#include "actors/vhosts/remote/shard_requests.hpp"
#include "actors/vhosts/services.hpp"
#include "runtime/pinned.hpp"

namespace braid::amqp {

class StallWatch {
 public:
  StallWatch(PinnedBase& actor, VhostServices& services, ShardRequests& requests,
             std::function<bool(std::uint64_t)> has_session)
      : actor_(actor),
        requests_(requests),
        has_session_(std::move(has_session)),
        stalls_(actor.loop(), services.budget, services.loops),
        of_ended_sessions_(services.budget) {}

  void note_publish() {
    if (!timer_.running()) timer_ = actor_.after(stalls_.look_again_ms(), [this] { refuse_stalled(); });
  }

 private:
  void refuse_stalled() {
    const auto waiting_bytes = requests_.refuse_stalled(stalls_, actor_.loop().now_ms());
    std::uint64_t without_session = 0;
    for (const auto& [session, bytes] : waiting_bytes) without_session += has_session_(session) ? 0 : bytes;
    of_ended_sessions_.set(without_session);
    if (!waiting_bytes.empty()) timer_ = actor_.after(stalls_.look_again_ms(), [this] { refuse_stalled(); });
  }

  PinnedBase& actor_;
  ShardRequests& requests_;
  const std::function<bool(std::uint64_t)> has_session_;
  calls::StalledPublishes stalls_;
  BudgetShare of_ended_sessions_;  ///< Their publishes still wait, and nobody else counts them.
  Timer timer_;
};

}  // namespace braid::amqp
