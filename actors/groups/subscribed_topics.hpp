// Braid, Apache-2.0.
//
// Which topics the members of a consumer group read. Members of a group mostly say the same, so their lists are counted
// as they are, unread: with a thousand members, a thousand topics each, a rebalance would have a million names to look
// at.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

#include "model/bytes.hpp"

namespace braid {

using TopicNames = std::unordered_set<std::string>;

/// Members of a tenant's group `dev.g` say `orders` of the topic `dev.orders` (model/tenant.hpp).
inline bool is_among(const TopicNames& said, std::string_view group, const std::string& topic) {
  const std::string_view tenant = group.substr(0, group.find('.') + 1);
  return said.contains(topic) ||
         (!tenant.empty() && topic.starts_with(tenant) && said.contains(topic.substr(tenant.size())));
}

class SubscribedTopics {
 public:
  /// What a consumer says of itself in JoinGroup.
  void add(const Bytes& subscription);
  /// As it was added.
  void remove(const Bytes& subscription);
  /// Null when they cannot be known: a subscription cannot be read, or they are too many to be read at once.
  std::shared_ptr<const TopicNames> names();
  std::size_t bytes() const { return 2 * list_bytes_; }

 private:
  /// Some ten thousand topics: milliseconds of work.
  static constexpr std::size_t kMostReadBytes = 512 << 10;
  struct Hash : std::hash<std::string_view> {
    using is_transparent = void;
  };

  std::unordered_map<std::string, std::uint32_t, Hash, std::equal_to<>> lists_;  ///< how many members have each
  std::size_t list_bytes_ = 0;
  std::size_t unreadable_ = 0;
  std::shared_ptr<const TopicNames> names_;  ///< as they were asked for last, while that is true
};

}  // namespace braid
