// Braid, Apache-2.0.
//
// The memory that all clients of the node take together. Each connection has its own limits; ten thousand connections
// at their limits would still be more than the machine has. Three kinds are counted, because three things can be done:
//
// - What is on its way (BudgetShare): the broker finishes it without the client's help. Past the budget a connection
//   with some of it is not read until that is done, so the node as a whole takes no more than it finishes. One with
//   much of it waits sooner, past the node's *window*: journals take less at once than a large budget holds.
// - What is kept (KeptMemory) until a client does something, or for ever: bytes that it does not read, requests that it
//   has begun, deliveries that it does not acknowledge, subscriptions, wills, what members of groups say of themselves.
//   All of it may take half of the budget, and less while definitions and caches take more than a quarter. Past that
//   whoever keeps most is asked to give it up, then the next, until it is enough: who keeps little never pays for who
//   keeps much. Holders can form groups, one for each tenant. Then the group that keeps most is asked first.
// - What was defined (DefinedMemory) and is nobody's in particular any more: topics, queues and bindings, retained
//   messages, committed offsets. The broker has promised to keep it, so all that can be done is to refuse more of it,
//   once it takes a quarter.
//
// What a start finds of the second kind, stored sessions, is *inherited*: it was granted under another budget, perhaps
// another node's and a larger one, so nobody is asked for it. It takes from the room of all that is kept, down to three
// sixteenths of the budget; and while it is over a half by itself, none of its kind may grow large.
//
// How to count what a client makes you keep: one KeptMemory for each thing that can be given up alone (a connection, a
// session that is away, a group), told the total where it changes, once per message or read:
//
//     kept_.set(this, bytes, [this] { end(ReasonCode::quota_exceeded, "it keeps too much memory"); });
//
// The function runs in the actor's context, in a later turn, and not at all once the KeptMemory is gone. It should free
// the bytes soon and tell the new total (or destroy the KeptMemory), and may be called again when there are as many
// again. Count what lies behind small slices too: `Bytes::pinned()`. What waits in a socket's buffers is counted by its
// stream (Stream::limit_backlog), for all protocols.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/memory_reserve.hpp"

namespace braid {

class Loop;

enum class MemoryOf : std::uint8_t { topics, retained_messages, queues, offsets, transactions, schemas, producers };
inline constexpr std::size_t kKindsOfDefined = 7;

class MemoryBudget {
 public:
  explicit MemoryBudget(std::uint64_t limit_bytes) : limit_bytes_(limit_bytes) {}
  MemoryBudget(const MemoryBudget&) = delete;
  MemoryBudget& operator=(const MemoryBudget&) = delete;

  /// Definitions and sessions of a time with a larger budget don't stop the node.
  bool exceeded() const { return moving_bytes() + standing_bytes() + charged_inherited_bytes() > limit_bytes_; }
  bool has_inherited_too_much() const { return inherited_bytes() > limit_bytes_ / 2; }
  /// Whether one more request may begin that takes `bytes`. All that are on their way have a quarter together; a large
  /// one waits for others, and when there are hardly any it begins, however large it is.
  bool has_room_for(std::uint64_t bytes) const {
    const std::uint64_t there = in_flight_bytes_.load(std::memory_order_relaxed);
    return there + bytes <= limit_bytes_ / 4 || there <= limit_bytes_ / 16;
  }
  /// Whether a connection that has nothing on its way, as each new one, is to wait with the `bytes` that it has sent:
  /// past the budget it waits for what others have, and nobody wakes it. Pings, log-ins and their like go on.
  bool holds_back(std::uint64_t bytes) const { return bytes > kSmallBytes && !has_room_for(0) && exceeded(); }
  std::uint64_t used_bytes() const { return moving_bytes() + cached_bytes() + defined_bytes() + inherited_bytes(); }
  std::uint64_t inherited_bytes() const { return inherited_bytes_.load(std::memory_order_relaxed); }
  std::uint64_t kept_bytes() const { return kept_bytes_.load(std::memory_order_relaxed); }
  std::uint64_t defined_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& kind : defined_bytes_) bytes += kind.load(std::memory_order_relaxed);
    return bytes;
  }
  std::uint64_t limit_bytes() const { return limit_bytes_; }
  /// What one of `count` that keep messages in memory to be quick (journals, queues) may take: a sixteenth together.
  std::uint64_t cache_bytes(std::size_t count = 1) const { return limit_bytes_ / 16 / count; }
  /// The largest single request or answer: whatever is counted, it is there at once, and often twice.
  std::uint64_t largest_request_bytes() const { return limit_bytes_ / 8; }
  /// See BudgetShare::is_past_window. There is none at first.
  void set_window(std::uint64_t bytes) { window_bytes_.store(bytes, std::memory_order_relaxed); }

 private:
  friend class BudgetShare;
  friend class DefinedMemory;
  friend class KeptMemory;
  static constexpr std::uint64_t kSmallBytes = 4 << 10;
  /// Somebody who keeps enough to be asked.
  struct Group;
  struct Holder {
    Holder(Loop& on, std::function<void()> ask, Group& in) : loop(on), give_up(std::move(ask)), group(&in) {}
    Loop& loop;
    const std::function<void()> give_up;
    Group* group;  ///< Guarded by the mutex.
    std::atomic<std::uint64_t> bytes{0};
    std::atomic<std::uint64_t> filed{0};     ///< its place in its group; 0: it has none
    std::atomic<std::uint64_t> promised{0};  ///< it was asked, and had so many
  };
  using HolderRef = std::shared_ptr<Holder>;
  struct Group {
    std::atomic<std::uint64_t> bytes{0};  ///< Not counted for `others_`.
    std::uint64_t promised = 0;
    std::set<std::pair<std::uint64_t, HolderRef>> by_size;  ///< none of them was asked
  };

  std::uint64_t moving_bytes() const { return in_flight_bytes_.load(std::memory_order_relaxed) + kept_bytes(); }
  std::uint64_t cached_bytes() const { return cached_bytes_.load(std::memory_order_relaxed); }
  std::uint64_t standing_bytes() const { return cached_bytes() + std::min(defined_bytes(), limit_bytes_ / 4); }
  /// A largest request always fits.
  std::uint64_t least_room_to_keep() const { return limit_bytes_ / 16 * 3; }
  /// What is on its way has a quarter, and overshoots it by what has been read already.
  std::uint64_t room_to_keep() const {
    return limit_bytes_ - std::clamp(2 * standing_bytes(), limit_bytes_ / 2, limit_bytes_ - least_room_to_keep());
  }
  std::uint64_t charged_inherited_bytes() const {
    return std::min(inherited_bytes(), room_to_keep() - least_room_to_keep());
  }
  /// Not counting what holders that were asked have yet to free. With the reserve gone the limit was too high: then a
  /// holder after the other goes until there is room for it.
  bool keeps_too_much() const;
  void ask_the_largest();
  /// Null if no group has a holder that can be asked.
  Group* largest_group();
  void promise(Holder& holder, std::uint64_t bytes);
  void file(const HolderRef& holder);
  void forget(const HolderRef& holder);
  void take_out(const HolderRef& holder);

  const std::uint64_t limit_bytes_;
  std::atomic<std::uint64_t> in_flight_bytes_{0}, cached_bytes_{0}, kept_bytes_{0}, promised_bytes_{0};
  std::atomic<std::uint64_t> inherited_bytes_{0}, window_bytes_{UINT64_MAX};
  std::array<std::atomic<std::uint64_t>, kKindsOfDefined> defined_bytes_{};
  std::mutex mutex_;  ///< taken when a holder has grown to twice its size, when memory is short, and at its end
  std::map<std::string, Group, std::less<>> groups_;
  Group others_;
};

/// One connection's part of what is on its way, given back when it is destroyed. Told the connection's total once per
/// read or completion, not per message.
class BudgetShare {
 public:
  /// `cached`: nobody waits for it to end, it is only counted.
  explicit BudgetShare(MemoryBudget& budget, bool cached = false)
      : budget_(budget), total_(cached ? budget.cached_bytes_ : budget.in_flight_bytes_) {}
  ~BudgetShare() { set(0); }
  BudgetShare(const BudgetShare&) = delete;
  BudgetShare& operator=(const BudgetShare&) = delete;

  void set(std::uint64_t bytes) {
    const std::uint64_t before = std::exchange(bytes_, bytes);
    if (bytes != before) total_.fetch_add(bytes - before, std::memory_order_relaxed);
  }
  std::uint64_t bytes() const { return bytes_; }
  /// Whether this connection should wait: it can, since what it has in flight will wake it.
  bool should_wait() const { return bytes_ != 0 && (budget_.exceeded() || is_past_window()); }
  /// All together have more on their way than the node's window, and this one has much. It counts from the read on: a
  /// loop that is slow to take its messages knows nothing of those in its mailboxes.
  bool is_past_window() const {
    return bytes_ > kOwnWindowBytes &&
           total_.load(std::memory_order_relaxed) > budget_.window_bytes_.load(std::memory_order_relaxed);
  }

 private:
  /// Each has so much whatever others have, so that those who wait for a slow store hold up nobody else.
  static constexpr std::uint64_t kOwnWindowBytes = 256 << 10;

  const MemoryBudget& budget_;
  std::atomic<std::uint64_t>& total_;
  std::uint64_t bytes_ = 0;
};

/// One actor's part of what was defined, told when it changes.
class DefinedMemory {
 public:
  DefinedMemory(MemoryBudget& budget, MemoryOf kind)
      : budget_(budget), all_of_kind_(budget.defined_bytes_[static_cast<std::size_t>(kind)]) {}
  ~DefinedMemory() { set(0); }
  DefinedMemory(const DefinedMemory&) = delete;
  DefinedMemory& operator=(const DefinedMemory&) = delete;

  void set(std::uint64_t bytes) {
    all_of_kind_.fetch_add(bytes - std::exchange(bytes_, bytes), std::memory_order_relaxed);
  }
  std::uint64_t bytes() const { return bytes_; }
  /// Whether more is to be refused. A kind that has little of all that there is may go on.
  bool is_full() const {
    return budget_.defined_bytes() > budget_.limit_bytes() / 4 &&
           all_of_kind_.load(std::memory_order_relaxed) > budget_.limit_bytes() / 16;
  }

 private:
  const MemoryBudget& budget_;
  std::atomic<std::uint64_t>& all_of_kind_;
  std::uint64_t bytes_ = 0;
};

/// What one holder keeps. Used on one loop; may be destroyed on any thread.
class KeptMemory {
 public:
  /// Without a budget nothing is counted.
  explicit KeptMemory(MemoryBudget* budget = nullptr) : budget_(budget) {}
  explicit KeptMemory(MemoryBudget& budget) : budget_(&budget) {}
  ~KeptMemory();
  KeptMemory(const KeptMemory&) = delete;
  KeptMemory& operator=(const KeptMemory&) = delete;

  /// `self` is the actor (Pinned) in whose context `give_up` runs.
  template <class Self, class GiveUp>
  void set(Self* self, std::uint64_t bytes, GiveUp give_up) {
    bytes = beyond_inherited(bytes);
    if (bytes == bytes_ || !budget_) return;
    if (!holder_ && bytes >= kLeastAskedBytes) hold(self->loop(), self->guard(std::move(give_up)));
    tell(bytes);
  }
  /// For what belongs to a loop and is no actor; destroyed on that loop.
  template <class GiveUp>
  void set(Loop& loop, std::uint64_t bytes, GiveUp give_up) {
    bytes = beyond_inherited(bytes);
    if (bytes == bytes_ || !budget_) return;
    if (!holder_ && bytes >= kLeastAskedBytes) hold(loop, std::move(give_up));
    tell(bytes);
  }
  /// Joins the group of that name, unless it is in one.
  void join(std::string_view group) {
    if (!group_ && budget_) enter(group);
  }
  /// In place of the first `set`, with a budget. From then on it is judged only by what it keeps beyond so much.
  void inherit(std::uint64_t bytes) { beyond_inherited(found_ = bytes); }
  /// For what the next start would inherit, or each start would make room for more.
  bool may_grow_to(std::uint64_t bytes) const {
    return bytes < found_ + kLeastAskedBytes || !budget_->has_inherited_too_much();
  }
  /// Beyond what is inherited.
  std::uint64_t bytes() const { return bytes_; }
  MemoryBudget* budget() const { return budget_; }

  /// Whoever keeps less is counted and never asked.
  static constexpr std::uint64_t kLeastAskedBytes = 4 << 10;

 private:
  /// Counts the rest as inherited.
  std::uint64_t beyond_inherited(std::uint64_t bytes) {
    if (found_ == 0) return bytes;
    // Tables grow in steps, and the little that `may_grow_to` grants must not be the end of it.
    const std::uint64_t now = std::min(bytes, budget_->has_inherited_too_much() ? 2 * found_ : found_);
    budget_->inherited_bytes_.fetch_add(now - std::exchange(inherited_, now), std::memory_order_relaxed);
    return bytes - inherited_;
  }
  void hold(Loop& loop, std::function<void()> give_up);
  void tell(std::uint64_t bytes);
  void enter(std::string_view group);

  MemoryBudget* budget_;
  MemoryBudget::Group* group_ = nullptr;
  std::uint64_t bytes_ = 0, found_ = 0, inherited_ = 0;
  MemoryBudget::HolderRef holder_;  ///< once there was enough to be asked for
};

}  // namespace braid
