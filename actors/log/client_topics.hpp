// Braid, Apache-2.0.
//
// The directory as clients see it. What the broker keeps in topics of its own (queues, retained messages, what sessions
// did not take) would only confuse who lists topics, and break what copies or deletes all of them. So whatever a client
// asks for, by name or by id, is looked up here and not in the directory.
#pragma once

#include <string_view>
#include <utility>

#include "cluster/directory.hpp"
#include "model/internal_topics.hpp"

namespace braid {

inline bool is_for_clients(const Topic& topic) {
  return !topic.internal || !is_hidden_topic_name(topic.name);
}

class ClientTopics {
 public:
  explicit ClientTopics(const Directory& directory) : directory_(directory) {}

  /// Null when there is none that clients may know of.
  TopicRef find(std::string_view name) const { return seen(directory_.find(name)); }
  TopicRef find(const TopicId& id) const { return seen(directory_.find(id)); }
  /// In no particular order.
  template <class F>
  void for_each(F&& visit) const {
    directory_.for_each([&](const TopicRef& topic) {
      if (is_for_clients(*topic)) visit(topic);
    });
  }
  /// At least as many as there are.
  std::size_t size_hint() const { return directory_.size(); }

 private:
  static TopicRef seen(TopicRef topic) { return topic && is_for_clients(*topic) ? std::move(topic) : nullptr; }

  const Directory& directory_;
};

}  // namespace braid
