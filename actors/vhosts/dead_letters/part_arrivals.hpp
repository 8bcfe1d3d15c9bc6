// Braid, Apache-2.0.
//
// A dead letter that has to arrive may be for several queues, of which some take it and one is full. It stays where it
// is and is tried again; so that the others do not get it each time, it is remembered who has it. Only in memory, and
// for so many letters: after a restart, or beyond that, a copy may come twice.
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
  void add(QueueId from, const Letter& letter, const std::vector<QueueId>& takers) {
    if (letters_ >= max_letters || takers.empty()) return;
    auto& known = queues_[from][letter];
    if (known.empty()) ++letters_;
    known.insert(known.end(), takers.begin(), takers.end());
  }
  void erase(QueueId from, const Letter& letter) {
    const auto queue = queues_.find(from);
    if (queue == queues_.end()) return;
    letters_ -= queue->second.erase(letter);
    if (queue->second.empty()) queues_.erase(queue);
  }
  void erase(QueueId from) {
    if (const auto queue = queues_.extract(from)) letters_ -= queue.mapped().size();
  }

 private:
  static constexpr std::size_t max_letters = 1u << 16;
  std::map<QueueId, std::map<Letter, std::vector<QueueId>>> queues_;
  std::size_t letters_ = 0;
};

}  // namespace braid::amqp
