// Braid, Apache-2.0.
//
// The consumers of a queue: who is subscribed, which one is active, and who has credit and waits in line. What they
// settle: queue.cpp.
#include <algorithm>
#include <utility>

#include "persistence/queue/queue.hpp"

namespace braid {
namespace {

constexpr std::size_t kMaxHolders = 60000;
constexpr std::int64_t kMaxWindow = INT64_MAX / 4;

}  // namespace

Queue::Consumer* Queue::find_consumer(const ConsumerKey& key) {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? nullptr : &holders_[found->second];
}

Queue::Consumer& Queue::consumer_for(const ConsumerKey& key) {
  if (Consumer* known = find_consumer(key)) return *known;
  Holder number;
  if (free_.empty()) {
    number = static_cast<Holder>(holders_.size());
    holders_.emplace_back();
  } else {
    number = free_.back();
    free_.pop_back();
  }
  Consumer& consumer = holders_[number];
  consumer = Consumer{};
  consumer.key = key;
  consumer.number = number;
  consumer.used = true;
  by_key_.emplace(key, number);
  return consumer;
}

bool Queue::release(Consumer& consumer) {
  if (consumer.subscribed || consumer.held > 0) return false;
  if (std::any_of(gets_.begin(), gets_.end(), [&](const Get& get) { return get.holder == consumer.number; }))
    return false;
  by_key_.erase(consumer.key);
  consumer.used = false;
  free_.push_back(consumer.number);
  return true;
}

Queue::Refusal Queue::consume(const ConsumerKey& key, const ConsumerSettings& settings) {
  if (by_key_.size() >= kMaxHolders) return Refusal::too_many;
  if (exclusive_ != 0 || (settings.exclusive && subscribed_ > 0)) return Refusal::in_use;
  if (const Consumer* known = find_consumer(key); known && known->subscribed) return Refusal::in_use;
  Consumer& consumer = consumer_for(key);
  if (settings.exclusive) exclusive_ = consumer.number;
  consumer.settings = settings;
  consumer.subscribed = true;
  consumer.credit = settings.granted ? settings.prefetch : 0;
  consumer.told = false;
  consumer.readied = consumer.returns = 0;
  if (settings.on_demand || settings.selects) on_demand_.push_back(consumer.number);
  consumer.window = static_cast<std::int64_t>(std::min<std::uint64_t>(settings.window_bytes, kMaxWindow));
  consumer.order = subscriptions_++;
  ++subscribed_;
  note_excess();
  choose_active();
  enlist(consumer);
  return Refusal::none;
}

/// Of the highest priority, and of these who came first.
Queue::Consumer* Queue::first_in_line() {
  Consumer* first = nullptr;
  for (Consumer& consumer : holders_) {
    if (!consumer.used || !consumer.subscribed) continue;
    if (!first || consumer.settings.priority > first->settings.priority ||
        (consumer.settings.priority == first->settings.priority && consumer.order < first->order))
      first = &consumer;
  }
  return first;
}

void Queue::choose_active() {
  yielding_ = false;
  if (!settings_.single_active_consumer) {
    active_ = 0;
    return;
  }
  Consumer* const active =
      active_ != 0 && holders_[active_].used && holders_[active_].subscribed ? &holders_[active_] : nullptr;
  if (active && !settings_.yields_to_priority) return;
  Consumer* const first = first_in_line();
  if (active && first->settings.priority <= active->settings.priority) return enlist(*active);
  yielding_ = active && active->held > 0;
  if (yielding_) return;
  active_ = first ? first->number : Holder{0};
  if (first) enlist(*first);
}

bool Queue::is_active(const ConsumerKey& key) const {
  const auto found = by_key_.find(key);
  return found != by_key_.end() && (!settings_.single_active_consumer || found->second == active_);
}

std::vector<ConsumerKey> Queue::all_known() const {
  std::vector<ConsumerKey> keys;
  for (const auto& [key, number] : by_key_) keys.push_back(key);
  return keys;
}

bool Queue::is_open(const Consumer& consumer) const {
  if (!consumer.subscribed || consumer.window <= 0) return false;
  if (settings_.single_active_consumer && (consumer.number != active_ || yielding_)) return false;
  if (consumer.settings.granted) return true;
  return consumer.settings.no_ack || consumer.settings.prefetch == 0 || consumer.held < consumer.settings.prefetch;
}

bool Queue::can_take(const Consumer& consumer) const {
  const bool needs_credit = consumer.settings.granted || consumer.settings.on_demand;
  return is_open(consumer) && (!needs_credit || consumer.credit > 0);
}

void Queue::enlist(Consumer& consumer) {
  if (consumer.enlisted || !can_take(consumer)) return;
  consumer.enlisted = true;
  std::list<Holder>& line = waiting_[consumer.settings.priority];
  consumer.in_line = line.insert(line.end(), consumer.number);
}

void Queue::delist(Consumer& consumer) {
  if (!std::exchange(consumer.enlisted, false)) return;
  const auto at = waiting_.find(consumer.settings.priority);
  at->second.erase(consumer.in_line);
  if (at->second.empty()) waiting_.erase(at);
}

/// A group moves on when its consumer has no credit and holds nothing: then an idle consumer stalls nobody, and still
/// no two consumers work on one group at a time.
Queue::Consumer* Queue::choose_for_group(std::uint16_t group) {
  const auto assigned = groups_.find(group);
  if (assigned != groups_.end()) {
    Consumer& owner = holders_[assigned->second];
    if (can_take(owner)) return &owner;
    if (owner.held > 0) return nullptr;
  }
  for (const auto& [priority, line] : waiting_)
    for (const Holder number : line)
      if (can_take(holders_[number])) return &holders_[groups_[group] = number];
  return nullptr;
}

void Queue::stop(const ConsumerKey& key, bool requeue, bool counted) {
  Consumer* consumer = find_consumer(key);
  if (!consumer) return;
  if (consumer->subscribed) {
    consumer->subscribed = false;
    --subscribed_;
    if (exclusive_ == consumer->number) exclusive_ = 0;
    delist(*consumer);
    std::erase(on_demand_, consumer->number);
    std::erase_if(groups_, [consumer](const auto& group) { return group.second == consumer->number; });
  }
  if (requeue) {
    std::erase_if(gets_, [&](const Get& get) {
      if (get.holder != consumer->number) return false;
      ended_gets_.push_back(get.token);
      return true;
    });
    for (auto& level : levels_)
      if (level && consumer->held > 0)
        level->cursor.each_held(consumer->number, [&](Offset offset) {
          this->requeue(*consumer, *level, offset, counted ? Settlement::requeue : Settlement::requeue_uncounted);
        });
  }
  release(*consumer);
  choose_active();
}

void Queue::grant(const ConsumerKey& key, std::uint32_t messages, std::uint64_t bytes) {
  Consumer* consumer = find_consumer(key);
  if (!consumer) return;
  consumer->credit += messages;
  if (messages > 0) {
    consumer->told = false;
    note_excess();
  }
  const auto most = static_cast<std::int64_t>(std::min<std::uint64_t>(consumer->settings.window_bytes, kMaxWindow));
  consumer->window += static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, kMaxWindow));
  consumer->window = std::min(consumer->window, most);
  enlist(*consumer);
}

void Queue::drain(const ConsumerKey& key) {
  const Consumer* consumer = find_consumer(key);
  if (consumer && consumer->subscribed &&
      std::find(on_demand_.begin(), on_demand_.end(), consumer->number) == on_demand_.end())
    on_demand_.push_back(consumer->number);
}

std::uint32_t Queue::revoke(const ConsumerKey& key, std::uint32_t messages) {
  Consumer* consumer = find_consumer(key);
  if (!consumer) return 0;
  const auto revoked = static_cast<std::uint32_t>(std::min<std::uint64_t>(messages, consumer->credit));
  consumer->credit -= revoked;
  if (consumer->credit == 0) delist(*consumer);
  return revoked;
}

Queue::Refusal Queue::get(const ConsumerKey& key, bool no_ack, std::uint64_t token) {
  if (settings_.single_active_consumer) return Refusal::single_active;
  if (by_key_.size() >= kMaxHolders) return Refusal::too_many;
  note_excess();
  gets_.push_back({consumer_for(key).number, no_ack, token});
  return Refusal::none;
}

}  // namespace braid
