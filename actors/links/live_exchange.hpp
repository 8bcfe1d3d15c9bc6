// Braid, Apache-2.0.
//
// Carries MQTT messages that belong to no topic, in both directions and at most once.
//
// Each end tells the other which filters have subscribers within the link's patterns. The other end subscribes to
// exactly those, so a message that nobody wants is never even delivered to the link.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "actors/access/mqtt_access.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/links/connection.hpp"

namespace braid::links {

/// It is a part of its connection's actor.
class LiveExchange {
 public:
  explicit LiveExchange(Connection& connection);
  ~LiveExchange();

  void tick();
  void take(const Interest& frame);
  void take(const Live& frame);
  /// Sends what `take` has published since the last call.
  void flush();
  void note_stored(const MessagesStored& message);
  void deliver(const Deliver& message);
  /// Returns whether the connection should stop reading.
  bool has_enough() const;

 private:
  void ask_for_subscribers();
  void announce(const std::vector<ext::Response>& answers);
  void send(const Delivery& delivery, const HookedMessage& message);
  void publish(const HookedMessage& message);
  void count_memory();
  bool is_within_patterns(std::string_view filter) const;
  const RouterActor& router() const;

  Connection& connection_;
  mqtt::Access access_;
  const CallerView client_;
  mqtt::Acknowledger acknowledger_;
  std::shared_ptr<Gate> in_gate_, out_gate_;
  std::set<std::string> announced_;   ///< The filters that this side has subscribers for.
  std::set<std::string> subscribed_;  ///< The filters that the other side has subscribers for.
  std::uint64_t incarnation_ = 0;
  std::size_t open_changes_ = 0;
  std::int64_t ask_at_ms_ = 0;
  bool is_asking_ = false;
  BudgetShare memory_;
  KeptMemory kept_;
};

}  // namespace braid::links
