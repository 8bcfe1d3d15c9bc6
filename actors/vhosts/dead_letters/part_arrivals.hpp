// Braid, Apache-2.0.
//
// A dead letter that has to arrive may be for several queues, of which some take it and one is full. It stays where it
// is and is tried again; so that the others do not get it each time, it is remembered who has it. Only in memory:
// after a restart a copy may come twice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "model/ids.hpp"
#include "persistence/queue/types.hpp"

namespace braid::amqp {

class PartArrivals {
 public:
  /// In a queue: priority and offset.
  using Letter = std::pair<std::uint8_t, Offset>;

  /// Who has it; null when nobody does.
  const std::vector<QueueId>* find(QueueId from, const Letter& letter) const {
    const auto queue = queues_.find(from);
    if (queue == queues_.end()) return nullptr;
    const auto found = queue->second.find(letter);
    return found == queue->second.end() ? nullptr : &found->second;
  }
  bool has_any(QueueId from) const { return queues_.contains(from); }
  std::size_t bytes() const { return bytes_; }
  void add(QueueId from, const Letter& letter, const std::vector<QueueId>& takers) {
    if (takers.empty()) return;
    auto& known = queues_[from][letter];
    bytes_ += (known.empty() ? letter_bytes : 0) + takers.size() * sizeof(QueueId);
    known.insert(known.end(), takers.begin(), takers.end());
  }
  void erase(QueueId from, const Letter& letter) {
    const auto queue = queues_.find(from);
    if (queue == queues_.end()) return;
    if (const auto known = queue->second.extract(letter)) bytes_ -= bytes_of(known.mapped());
    if (queue->second.empty()) queues_.erase(queue);
  }
  void erase(QueueId from) {
    if (const auto queue = queues_.extract(from))
      for (const auto& [letter, takers] : queue.mapped()) bytes_ -= bytes_of(takers);
  }

 private:
  static constexpr std::size_t letter_bytes = 112;
  static std::size_t bytes_of(const std::vector<QueueId>& takers) {
    return letter_bytes + takers.size() * sizeof(QueueId);
  }

  std::map<QueueId, std::map<Letter, std::vector<QueueId>>> queues_;
  std::size_t bytes_ = 0;
};

}  // namespace braid::amqp
