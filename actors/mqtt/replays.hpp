// Braid, Apache-2.0.
//
// The subscriptions of one connection to `$stream/`, and the messages that they have read and the client has not been
// sent. Each reads on only when its messages are gone.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/access/mqtt_access.hpp"

namespace braid::mqtt {

class Replays {
 public:
  static constexpr std::size_t kMaxOfConnection = 32;

  struct Request {
    std::string_view whole_filter;  ///< It includes the prefix and the topic.
    TopicRef topic;
    std::string_view filter;
    std::int64_t start = 0;
    std::uint8_t qos = 0;
    std::uint32_t subscription_identifier = 0;
  };
  /// They run in the session's context.
  struct Callbacks {
    std::function<void()> on_messages;
    std::function<void(std::string_view reason)> on_failed;  ///< The replay had started.
  };

  Replays(PinnedBase& session, Access& access, Callbacks callbacks)
      : session_(session), access_(access), callbacks_(std::move(callbacks)) {}

  bool has_room_for(std::string_view whole_filter) const {
    return by_filter_.size() < kMaxOfConnection || by_filter_.contains(whole_filter);
  }
  /// Replaces a replay with the same filter. `started` runs once and later, with false if the replay could not start.
  void add(const Request& request, std::function<void(bool)> started);
  bool remove(std::string_view whole_filter);
  /// The ACLs have changed.
  void follow_rights();

  /// Returns the next message of any replay, in turn. Those of QoS 1 wait unless the client's window is open.
  std::optional<Delivery> take_next(bool is_window_open);
  /// The connection has no room. `on_messages` runs again after a pause, which grows until a message is taken.
  void try_later();
  std::uint64_t memory_bytes() const;

 private:
  struct Entry {
    std::uint64_t number = 0;  ///< It tells the callbacks of a replaced replay from those of the present one.
    std::uint8_t qos = 0;
    std::uint32_t subscription_identifier = 0;
    std::function<void(bool)> started;
    std::unique_ptr<Replay> replay = {};
    Replay::Messages messages = {};
    std::size_t taken = 0;
    std::uint64_t bytes = 0;
    TopicRef topic = {};
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  Entries::iterator find(std::uint64_t number);
  void note_started(Entry& entry);
  void take_messages(Entry& entry, Replay::Messages messages) const;
  void note_failed(Entries::iterator at, std::string_view reason);

  PinnedBase& session_;
  Access& access_;
  const Callbacks callbacks_;
  Entries by_filter_;
  std::uint64_t last_number_ = 0;
  std::size_t turn_ = 0;
  Timer pause_;
  std::int64_t pause_ms_ = 1;
};

}  // namespace braid::mqtt
