// Braid, Apache-2.0.
//
// In a cluster the answer of the retained store and live messages come to a session by different ways. A newer
// value of a topic may overtake the older one that the store has returned, which must not be the client's last word.
#pragma once

#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "actors/routing/interface.hpp"

namespace braid::mqtt {

/// It lives from a look-up's request to its answer.
class OvertakingRetained {
 public:
  using Message = std::shared_ptr<const Publication>;

  void note_live(const Message& message) {
    if (!message->retain) return;
    if (const auto before = newest_.extract(message->topic.view())) bytes_ -= bytes_of(*before.mapped());
    newest_.emplace(message->topic.view(), message);
    bytes_ += bytes_of(*message);
  }

  /// Replaces each found message by the last live one of its topic, and removes it if that has cleared the topic.
  void correct(std::vector<Message>& found) const {
    for (Message& each : found)
      if (const auto live = newest_.find(each->topic.view()); live != newest_.end()) each = live->second;
    std::erase_if(found, [](const Message& each) { return each->payload.empty(); });
  }

  std::size_t memory_bytes() const { return bytes_; }

 private:
  static std::size_t bytes_of(const Publication& it) { return 2 * sizeof it + it.topic.size() + it.payload.size(); }

  std::map<std::string_view, Message> newest_;  ///< Each key lies in its message.
  std::size_t bytes_ = 0;
};

}  // namespace braid::mqtt
