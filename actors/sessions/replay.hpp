// Braid, Apache-2.0.
//
// A subscription to `$stream/TOPIC/FILTER`. It reads the topic's log from a start and then follows it, so there is no
// change from history to live messages at which one could be missed or repeated. It reads only as fast as its client.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/log/grant.hpp"
#include "actors/log/services.hpp"
#include "actors/routing/interface.hpp"

namespace braid::mqtt {

struct ReplayName {
  std::string_view topic, filter;  ///< The filter is "#" if the subscription has none.
};
/// Returns nothing unless the subscription's filter begins with `$stream/`.
std::optional<ReplayName> split_replay(std::string_view filter);

/// Reads the user property `stream-offset`. Returns kEarliestTimestamp, kLatestTimestamp or a time in milliseconds.
std::optional<std::int64_t> parse_replay_start(std::string_view text);

/// It belongs to the loop of its session. Destroying it ends the reading.
class Replay {
 public:
  static constexpr std::size_t kMaxPartitions = 1000;
  using Messages = std::vector<std::shared_ptr<const Publication>>;
  /// The session guards these. They never run inside a call of this class.
  struct Callbacks {
    std::function<void()> on_started;  ///< All that is published from now on will be read.
    std::function<void(Messages)> on_messages;
    std::function<void(std::string_view reason)> on_failed;
  };

  /// The filter is matched against names as the topic's tenant sees them.
  Replay(LogServices& services, const TopicRef& topic, Grant grant, std::string tenant, std::string filter,
         std::int64_t start, Callbacks callbacks);
  ~Replay() { stop_(); }
  Replay(const Replay&) = delete;
  Replay& operator=(const Replay&) = delete;

  /// `on_messages` runs once more, as soon as there is a message.
  void request_more() { request_more_(); }
  /// It applies from the next read on.
  void set_grant(const Grant& grant) { set_grant_(grant); }

 private:
  std::function<void()> request_more_, stop_;
  std::function<void(const Grant&)> set_grant_;
};

}  // namespace braid::mqtt
