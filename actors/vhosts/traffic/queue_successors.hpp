// Braid, Apache-2.0.
//
// A transaction's message is routed when it is published, and stored at the commit. As in RabbitMQ it is for the queues
// that have those *names* then: one may have been deleted and declared again meanwhile.
#pragma once

#include <string>
#include <unordered_map>

#include "actors/vhosts/definitions/interface.hpp"

namespace braid::amqp {

class QueueSuccessors {
 public:
  /// A message has been routed to it.
  void note(const VhostView& vhost, QueueNumber number) {
    if (routed_.empty()) version_ = vhost.version();
    const QueuePlace& place = vhost.place(number);
    const auto [at, is_new] = routed_.try_emplace(place.queue.value);
    if (!is_new) return;
    at->second = {std::string(vhost.topology().queue_name(number)), place.type == QueueType::stream};
    bytes_ += kEntryBytes + at->second.name.size();
  }
  bool may_have_any(const VhostView& vhost) const { return version_ != vhost.version(); }
  /// The queue that has the name now, of one that was noted; mostly itself. Null when there is none, or a stream in the
  /// place of another kind: nobody has asked whether the publisher may write to its topic.
  const QueuePlace* find(const VhostView& vhost, QueueId queue) const {
    const Noted& noted = routed_.at(queue.value);
    const QueuePlace* place = vhost.find_queue(noted.name);
    return place && (noted.is_stream || place->type != QueueType::stream) ? place : nullptr;
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  static constexpr std::uint64_t kEntryBytes = 80;
  struct Noted {
    std::string name;
    bool is_stream = false;
  };
  std::unordered_map<std::uint64_t, Noted> routed_;  ///< by id
  std::uint64_t version_ = 0;                        ///< of the virtual host, at the first of them
  std::uint64_t bytes_ = 0;
};

}  // namespace braid::amqp
