// Braid, Apache-2.0.
//
// What a session does because time passes: it gives up on a handshake, sends and expects heartbeats (4.2.7), ends
// channels that sit on their deliveries, and looks whether memory and disk have room again.
#include <fmt/format.h>

#include <algorithm>

#include "actors/amqp/session.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {
constexpr std::int64_t kShortageCheckMs = 100;
/// Only a tick notices that the virtual host is deleted.
constexpr std::int64_t kLongestTickMs = 30'000;
}  // namespace

void Session::watch_handshake() {
  wait_for_peer(this, timer_, services_.settings.limits.handshake_timeout_ms, [this] {
    BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}}, "closed: no connection.open within limits.handshake_timeout");
    phase_ = Phase::ended;
    quit();
  });
}

void Session::watch() {
  std::int64_t period_ms = kLongestTickMs;
  // Half of the heartbeat's interval: a frame comes in each, and two of them missing are the end.
  if (heartbeat_s_ > 0) period_ms = std::min(period_ms, heartbeat_s_ * std::int64_t{1000} / 2);
  if (shortest_timeout_ms_ > 0) period_ms = std::min(period_ms, std::max<std::int64_t>(shortest_timeout_ms_ / 4, 100));
  timer_ = after(period_ms, [this] { turn([this] { tick(); }); });
}

void Session::tick() {
  if (!is_open()) return;
  const std::int64_t now_ms = loop().now_ms(), interval_ms = heartbeat_s_ * std::int64_t{1000};
  if (interval_ms > 0) {
    // A socket that is not read because it brought too much is alive. A commit is finished for a dead client too.
    if (!paused_ && now_ms - last_received_ms_ > 2 * interval_ms && catching_up_ms(loop()) == 0 && !is_committing()) {
      BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}, {"client", client_name_}},
                        "closed: missed heartbeats from client, timeout: {}s", heartbeat_s_);
      phase_ = Phase::ended;
      stream().abort();
      return quit();
    }
    if (now_ms - last_sent_ms_ >= interval_ms / 2) encode_heartbeat(out().bytes());
  }
  if (vhost_->deleted()) return end_with_vhost();
  if (!awaits_lease()) check_consumer_timeouts();
  watch();
}

/// Before it does anything more: what it routes would go to queues that are gone, and what it names to a successor.
void Session::end_with_vhost() {
  fail_connection(ReplyCode::connection_forced, fmt::format("vhost '{}' is deleted", vhost_->name()));
}

/// The timer may have to look more often from now on.
void Session::note_timeout(std::int64_t timeout_ms) {
  if (timeout_ms == 0 || (shortest_timeout_ms_ > 0 && shortest_timeout_ms_ <= timeout_ms)) return;
  shortest_timeout_ms_ = timeout_ms;
  watch();
}

void Session::check_consumer_timeouts() {
  if (shortest_timeout_ms_ == 0 || catching_up_ms(loop()) > 0) return;
  if (access_.is_over_any_quota()) return;  // its acknowledgements are not read
  const std::int64_t now_ms = loop().now_ms();
  for (auto& [number, channel] : channels_) {
    // One that is busy may just be getting more; it is looked at the next time.
    if (channel->closing || channel->busy) continue;
    std::optional<Held> late;
    channel->unacknowledged.each_from_oldest([&](const Held& held) {
      const std::int64_t age_ms = now_ms - held.delivered_ms - Unacknowledged::join_within_ms;
      if (held.timeout_ms > 0 && age_ms > held.timeout_ms) late = held;
      return !late && age_ms > shortest_timeout_ms_;
    });
    if (!late) continue;
    if (settings().timeout_cancels_consumer && wants_cancel_notice_ && late->by_consumer) {
      cancel_late_consumer(*channel, *late);
      continue;
    }
    fail(*channel, ReplyCode::precondition_failed,
         fmt::format("delivery acknowledgement on channel {} timed out. Timeout value used: {} ms. This timeout value "
                     "can be configured, see amqp.consumer_timeout",
                     number, late->timeout_ms),
         {});
  }
}

/// The queue takes back all that the consumer holds. The tags stay valid, so that a late acknowledgement is harmless.
void Session::cancel_late_consumer(Channel& channel, const Held& late) {
  BRAID_LOG_LIMITED(warning, "amqp", {{"peer", peer_}, {"client", client_name_}},
                    "cancelled a consumer on channel {}, because it left a delivery unsettled for {} ms",
                    channel.number, late.timeout_ms);
  if (const auto found = consumers_.find(late.consumer); found != consumers_.end()) {
    const std::string tag = found->second->tag;
    access_.announce_unsubscription(found->second->queue_name);
    give_back_parked(channel, late.consumer);
    if (found->second->stream) stop_consuming(*found->second, false);
    erase_consumer(channel, late.consumer);
    write(channel.number, BasicCancel{tag, true});
  }
  // What the client has settled so far must not come back.
  send_settlements();
  if (late.loop != stream_loop)
    tell_from_outside(access_.queue_host(late.loop), StopConsuming{late.queue, id(), late.consumer, true, false});
  forget_held(channel, late.consumer, 0);
}

void Session::forget_held(Channel& channel, std::uint64_t consumer, std::uint64_t from_tag) {
  std::vector<Held> taken;
  const bool is_done =
      channel.unacknowledged.take_of(consumer, from_tag, runs_left_, [&](const Held& held) { taken.push_back(held); });
  for (Held& held : taken) {
    // No queue hears of the settlement of a stream's delivery, and the stream's consumer is gone.
    held.loop = stream_loop;
    held.by_consumer = false;
    held.timeout_ms = 0;
    channel.unacknowledged.put_back(held);
  }
  if (is_done) return deliver_parked(channel);
  settle_in_next_turn(channel, [this, consumer, from_tag](Channel& there) { forget_held(there, consumer, from_tag); });
}

// -- alarms -----------------------------------------------------------------------------------------------------------

/// What is short, as RabbitMQ calls it; empty when nothing is.
std::string_view Session::shortage() const {
  const bool memory = access_.is_memory_short(), disk = access_.is_disk_short();
  if (memory && disk) return "low on memory & disk";
  return memory ? "low on memory" : disk ? "low on disk" : std::string_view{};
}

bool Session::awaits_lease() {
  const bool lacks_lease = access_.lacks_lease();
  if (!lacks_lease && !is_told_of_no_quorum_) [[likely]]
    return false;
  const bool is_cut_off = lacks_lease && access_.is_cut_off();
  if (wants_blocked_notice_ && !blocked_ && std::exchange(is_told_of_no_quorum_, is_cut_off) != is_cut_off)
    is_cut_off ? write(0, ConnectionBlocked{"the node has no quorum"}) : write(0, ConnectionUnblocked{});
  if (lacks_lease)
    lease_timer_ = when([this, is_cut_off] { return !access_.lacks_lease() || access_.is_cut_off() != is_cut_off; },
                        [this] {
                          lease_timer_.cancel();
                          turn([this] {
                            if (is_open()) awaits_lease();
                          });
                        });
  return lacks_lease;
}

void Session::watch_shortage() {
  if (!has_published_ || blocked_) return;
  const std::string_view what = shortage();
  if (what.empty()) return;
  blocked_ = true;
  if (wants_blocked_notice_) {
    write(0, ConnectionBlocked{what});
    flush();
  }
  shortage_timer_ = after(kShortageCheckMs, [this] { turn([this] { unblock(); }); });
}

void Session::unblock() {
  if (!is_open()) return;
  if (!shortage().empty()) {
    shortage_timer_ = after(kShortageCheckMs, [this] { turn([this] { unblock(); }); });
    return;
  }
  blocked_ = false;
  if (wants_blocked_notice_) write(0, ConnectionUnblocked{});
  std::vector<ChannelNumber> stalled;
  for (const auto& [number, channel] : channels_)
    if (channel->stalled) stalled.push_back(number);
  for (const ChannelNumber number : stalled) {
    Channel* channel = find(number);
    if (!channel) continue;
    channel->stalled = false;
    go_on(*channel);
  }
}

}  // namespace braid::amqp
