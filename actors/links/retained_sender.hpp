// Braid, Apache-2.0.
//
// Sends the retained messages of a link's topics and live filters. It first compares them with what the receiver has,
// and sends the difference. Then it follows the changes of the retained store. Nothing of this is stored, so any doubt
// leads to another comparison.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/access/mqtt_access.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/links/connection.hpp"
#include "actors/routing/link_mark.hpp"
#include "runtime/backoff.hpp"

namespace braid::links {

/// It is a part of its connection's actor.
class RetainedSender {
 public:
  explicit RetainedSender(Connection& connection);

  void tick();
  /// Returns false if the frame is not for a sender of retained messages.
  bool take(const Frame& frame);
  /// Calls `then` once the changes until now are sent. If that takes long, it does not wait for them.
  void when_current(std::function<void()> then);

 private:
  enum class Phase : std::uint8_t { resting, summing, comparing, offering, following };

  struct Item {
    std::string target, name;  ///< The name is as this side's user says it.
    std::shared_ptr<const Publication> message;
    LinkMark mark;
  };

  void step();
  void ask_store(FindRetained request, void (RetainedSender::*take_found)(const RetainedFound&));
  void rest();
  /// Returns nothing if the message does not cross.
  std::optional<Item> item_of(const std::shared_ptr<const Publication>& message, std::string_view mark);
  std::vector<Bytes> filters() const;

  // The comparison.
  void begin_comparison(const RetainedFound& found);
  void scan();
  void take_page(const RetainedFound& found);
  void finish_scan();
  void take_held(const RetainedHeld& frame);

  // Sending.
  void take_changes(const RetainedFound& found);
  void pass_hooks(Item item);
  void send_ready();
  void send(const Frame& frame);
  void release(std::size_t count);

  Connection& connection_;
  mqtt::Access access_;
  const CallerView client_;
  const std::shared_ptr<Gate> gate_;
  const std::uint64_t peer_;
  Phase phase_ = Phase::resting;
  bool is_asking_ = false, must_compare_ = true;
  std::int64_t compare_at_ms_ = 0, poll_at_ms_ = 0, polled_soon_until_ms_ = 0;
  Backoff backoff_{{.first_ms = 200, .longest_ms = 30'000}};
  std::uint64_t rights_version_ = 0;
  RetainedCursor cursor_;

  std::vector<Bytes> unscanned_;  ///< The last filter is being scanned, and `position_` is its position.
  Bytes position_;
  std::size_t buckets_ = 0;
  /// These are sorted after the first scan. The comparison leaves what the receiver lacks, and what it has in excess.
  std::vector<std::uint64_t> offers_, held_;

  std::deque<Item> ready_;
  std::size_t at_gate_ = 0, unanswered_ = 0;
  std::vector<std::function<void()>> waiting_;  ///< The first `covered_` of them came before the last poll.
  std::size_t covered_ = 0;
  Timer pause_, patience_;
  BudgetShare memory_;
};

}  // namespace braid::links
