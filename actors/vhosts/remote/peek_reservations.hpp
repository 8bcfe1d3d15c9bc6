// Braid, Apache-2.0.
//
// A peek's reservation is a pointer, which another node cannot watch. So the stand-in watches it, and reports its end.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "actors/queues/interface.hpp"
#include "runtime/pinned.hpp"

namespace braid::amqp {

class PeekReservations {
 public:
  PeekReservations(PinnedBase& actor, std::function<void(QueueId)> ended) : actor_(actor), ended_(std::move(ended)) {}

  void add(QueueId queue, std::weak_ptr<const void> reservation) {
    if (by_queue_.insert_or_assign(queue, std::move(reservation)).second) watch(queue);
  }

 private:
  static constexpr std::int64_t kLookEveryMs = 5;

  void watch(QueueId queue) {
    actor_.loop().after(kLookEveryMs, actor_.guard([this, queue] {
      if (!by_queue_.at(queue).expired()) return watch(queue);
      by_queue_.erase(queue);
      ended_(queue);
    }));
  }

  PinnedBase& actor_;
  const std::function<void(QueueId)> ended_;
  std::map<QueueId, std::weak_ptr<const void>> by_queue_;
};

}  // namespace braid::amqp
