// Braid, Apache-2.0.
//
// A peek's reservation is a pointer, which another node cannot watch. So the proxy watches it, and reports its end.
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
  void watch(QueueId queue) {
    actor_.wait_until([this, queue] { return by_queue_.at(queue).expired(); },
                      [this, queue] {
                        by_queue_.erase(queue);
                        ended_(queue);
                      });
  }

  PinnedBase& actor_;
  const std::function<void(QueueId)> ended_;
  std::map<QueueId, std::weak_ptr<const void>> by_queue_;
};

}  // namespace braid::amqp
