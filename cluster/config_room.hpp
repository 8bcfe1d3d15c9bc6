// Braid, Apache-2.0.
//
// What is set on topics may be twenty times what a topic costs without it, in memory and in the catalog's file, which
// the nodes of a cluster copy as a whole.
#pragma once

#include <algorithm>
#include <map>

#include "cluster/directory.hpp"
#include "persistence/catalog/room.hpp"

namespace braid {

class ConfigRoom {
 public:
  void note(const Topic& topic) {
    forget(topic.id);
    std::uint64_t bytes = 0;
    for (const auto& [key, value] : topic.config) bytes += bytes_in_catalog(key.size() + value.size());
    if (bytes > 0) bytes_ += of_topics_[topic.id] = bytes;
  }
  void follow(const CatalogChange& change) {
    for (const auto& topic : change.removed) forget(topic.id);
    for (const TopicRef& topic : change.upserts) note(*topic);
  }
  std::uint64_t bytes() const { return bytes_; }

  /// Not for one number in the place of another.
  static bool is_needed(const Topic& topic, const std::string& key, const std::string& value) {
    constexpr std::size_t longest_number = 20;
    const auto former = topic.config.find(key);
    return former == topic.config.end() || value.size() > std::max(former->second.size(), longest_number);
  }

 private:
  void forget(const TopicId& topic) {
    if (const auto former = of_topics_.extract(topic)) bytes_ -= former.mapped();
  }

  std::uint64_t bytes_ = 0;
  std::map<TopicId, std::uint64_t> of_topics_;
};

}  // namespace braid
