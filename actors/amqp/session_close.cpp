// Braid, Apache-2.0.
//
// How channels and connections end. A mistake ends the channel or the connection that made it (1.1's soft and hard
// errors), with RabbitMQ's texts; what the client has sent meanwhile is passed over until it confirms. A client that
// closes its connection in order is answered when its publishes have arrived, its deliveries are back in their queues
// and its exclusive queues are gone, so whoever connects next finds it so.
#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "actors/amqp/session.hpp"
#include "actors/hooks/gate.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {
/// For the client to confirm connection.close; less when the node stops.
constexpr std::int64_t kCloseMs = 5000, kStopMs = 1000;
/// For the client to end the socket when both sides have said that the connection is over. Some wait for the broker to
/// do it (amqp091-go).
constexpr std::int64_t kLingerMs = 200;
/// Consumers. Each is a message to its host.
constexpr std::uint32_t kEndedInTurn = 250;
/// Consumers and runs of deliveries.
constexpr std::size_t kFreedOnLoop = 1000;
/// Exclusive queues, with a request for each.
constexpr std::size_t kDroppedAtOnce = 256;

/// The client's own channel.close among what waits on its channel.
bool has_close(const std::deque<Bytes>& backlog) {
  return std::any_of(backlog.begin(), backlog.end(), [](const Bytes& frame) {
    if (frame.size() < frame_header_bytes + 4 || frame[0] != static_cast<std::uint8_t>(FrameType::method)) return false;
    const auto* method = frame.data() + frame_header_bytes;
    return MethodId{load_big<std::uint16_t>(method), load_big<std::uint16_t>(method + 2)} == ChannelClose::info.id;
  });
}
}  // namespace

void Session::fail_connection(ReplyCode code, std::string_view sentence, MethodId method) {
  if (phase_ == Phase::closing || phase_ == Phase::leaving || phase_ == Phase::ended) return;
  if (code != ReplyCode::connection_forced) ++services_.metrics.protocol_errors;
  const std::string text = reply_text(code, sentence);
  BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}, {"client", client_name_}}, "closed: {} {}",
                    static_cast<unsigned>(code), text);
  // What is in front of the mistake counts.
  send_what_waits();
  for (auto& [number, channel] : channels_) release(*channel);
  write(0, ConnectionClose{code, text, method.class_id, method.method_id});
  phase_ = Phase::closing;
  leave_due_ = false;
  shortage_timer_.cancel();
  if (paused_) {
    paused_ = false;
    stream().resume_reading();
  }
  timer_ = after(code == ReplyCode::connection_forced || draining_ ? kStopMs : kCloseMs, [this] { end(); });
}

void Session::end() {
  if (phase_ == Phase::ended) return;
  flush();
  phase_ = Phase::ended;
  quit();
}

// -- channels ---------------------------------------------------------------------------------------------------------

void Session::fail(Channel& channel, ReplyCode code, std::string_view sentence, MethodId method) {
  if (closes_connection(code)) return fail_connection(code, sentence, method);
  if (channel.closing || !is_open()) return;
  const std::string text = reply_text(code, sentence);
  BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}, {"client", client_name_}}, "channel {} closed: {} {}",
                    channel.number, static_cast<unsigned>(code), text);
  const bool closed_by_client = channel.backlog && has_close(*channel.backlog);
  release(channel);
  write(channel.number, ChannelClose{code, text, method.class_id, method.method_id});
  if (closed_by_client) write(channel.number, ChannelCloseOk{});
  channel.closing = true;
}

void Session::release(Channel& channel) {
  channel.content.reset();
  if (channel.backlog)
    for (const Bytes& frame : *channel.backlog) backlog_bytes_ -= memory_of(frame);
  channel.backlog.reset();
  channel.busy = channel.stalled = false;
  if (channel.gates && channel.gates->out) channel.gates->out->give_up();  // nobody would count it any more
  const bool is_first = !are_channels_ending();                            // else a turn for them is on its way
  take_deliveries_from(channel);
  channel.transaction.reset();
  channel.parked.reset();
  channel.parked_bytes = 0;
  touch(channel);
  stop_replies(channel);
  if (is_first) give_back_deliveries();
  send_what_waits();
  if (!channel.consumers.empty()) ending_.push_back(std::exchange(channel.consumers, {}));
  if (is_first) end_consumers();
  channel.wanting.clear();
  channel.promised = channel.stream_bytes = 0;
  finish_deletion(channel);
}

void Session::take_deliveries_from(Channel& channel) {
  // A transaction that was not committed never was.
  const bool has_uncommitted = channel.transaction && !channel.transaction->settlements.empty();
  if (channel.unacknowledged.empty() && !has_uncommitted) return;
  Returning& held = returning_.emplace_back();
  std::swap(held.unacknowledged, channel.unacknowledged);
  if (has_uncommitted) held.uncommitted.swap(channel.transaction->settlements);
}

void Session::give_back_deliveries() {
  const auto give_back = [this](const Held& held) { settlements_.add(held, Settlement::requeue_uncounted); };
  while (!returning_.empty() && take_outcomes(returning_.front().uncommitted, [&](const Held& held, Settlement) {
    give_back(held);
  }) && returning_.front().unacknowledged.take_all(runs_left_, give_back))
    returning_.pop_front();
}

void Session::end_consumers() {
  for (; !ending_.empty() && ended_in_turn_ < portion(kEndedInTurn); ++ended_in_turn_) {
    ConsumersByTag& left = ending_.front();
    const auto consumer = consumers_.extract(left.extract(left.begin()).mapped());
    if (left.empty()) ending_.pop_front();
    if (!consumer) continue;
    stop_consuming(*consumer.mapped(), true);
    --services_.metrics.amqp_consumers;
  }
  if (!are_channels_ending()) return;
  loop().post(guard([this] {
    turn([this] {
      give_back_deliveries();
      send_settlements();
      end_consumers();
      go_on_leaving();
    });
  }));
}

void Session::free_elsewhere() {
  for (auto& [number, channel] : channels_) take_deliveries_from(*channel);
  std::size_t things = consumers_.size();
  for (const Returning& held : returning_) things += held.unacknowledged.runs() + held.uncommitted.size();
  if (things <= kFreedOnLoop) return;
  for (auto& [number, channel] : channels_) ending_.push_back(std::exchange(channel->consumers, {}));
  auto all = std::make_shared<std::tuple<decltype(consumers_), decltype(ending_), decltype(returning_)>>(
      std::exchange(consumers_, {}), std::exchange(ending_, {}), std::exchange(returning_, {}));
  loop().offload([gone = std::move(all)]() mutable { gone.reset(); }, [] {});
}

void Session::stop_consuming(const Consumer& consumer, bool requeue) {
  if (consumer.stream) return stop_stream(consumer.stream);
  // No request: there may be thousands in one handler (runtime/open_requests.hpp).
  tell_from_outside(access_.queue_host(consumer.loop),
                    StopConsuming{consumer.queue, id(), consumer.number, requeue, false});
}

void Session::forget(ChannelNumber number) {
  const auto found = channels_.find(number);
  if (found == channels_.end()) return;
  if (last_channel_ == found->second.get()) last_channel_ = nullptr;
  kept_bytes_ -= found->second->kept_bytes;
  channels_.erase(found);
  access_.count_channels(channels_.size());
  --services_.metrics.amqp_channels;
}

void Session::handle(Channel& channel, const ChannelClose&) {
  // Answered when what it published has arrived: others may count on that.
  after_publishes(channel, [this](Channel& there) { close_channel(there); });
}

void Session::close_channel(Channel& channel) {
  release(channel);
  write_confirms();
  write(channel.number, ChannelCloseOk{});
  forget(channel.number);
}

// -- the connection, by its client ------------------------------------------------------------------------------------

void Session::leave() {
  if (phase_ == Phase::leaving || phase_ == Phase::closing || phase_ == Phase::ended) return;
  leave_due_ = std::any_of(channels_.begin(), channels_.end(), [](const auto& each) { return each.second->waits(); });
  if (leave_due_) return;
  send_what_waits();
  for (auto& [number, channel] : channels_) release(*channel);
  phase_ = Phase::leaving;
  timer_.cancel();
  shortage_timer_.cancel();
  go_on_leaving();
}

void Session::go_on_leaving() {
  if (phase_ == Phase::leaving && flights_.empty() && !are_channels_ending()) drop_exclusive_queues();
}

bool Session::is_own_queue(const std::string& name) const {
  const QueuePlace* place = vhost_->find_queue(name);
  return !vhost_->deleted() && place && place->exclusive_to == access_.connection(id());
}

void Session::forget_gone_exclusive_queues() {
  std::erase_if(exclusive_queues_, [this](const std::string& name) { return !is_own_queue(name); });
  exclusive_before_next_look_ = 2 * exclusive_queues_.size();
}

/// What is left when the session ends meanwhile, the hosts delete.
void Session::drop_exclusive_queues() {
  std::vector<std::string> names;
  while (!exclusive_queues_.empty() && names.size() < portion(kDroppedAtOnce))
    if (auto next = exclusive_queues_.extract(exclusive_queues_.begin()); is_own_queue(next.value()))
      names.push_back(std::move(next.value()));
  if (names.empty()) return finish_leaving();
  const auto one_less = [this, left = std::make_shared<std::size_t>(names.size())] {
    if (--*left == 0) turn([this] { drop_exclusive_queues(); });
  };
  for (const std::string& name : names) {
    const DropQueue request{vhost_->name(), name, false, false, access_.connection(id())};
    if (const auto definitions = access_.define(request))
      ask(
          this, **definitions, request, [one_less](const QueueDropped&) { one_less(); },
          [one_less](caf::error) { one_less(); });
    else
      one_less();
  }
}

void Session::finish_leaving() {
  if (phase_ != Phase::leaving) return;
  write(0, ConnectionCloseOk{});
  flush();
  phase_ = Phase::ended;
  // The client ends the socket. Several of its threads may be closing at once, and each wants its answer first.
  timer_ = after(kLingerMs, [this] { quit(); });
}

// -- the connection, by the broker ------------------------------------------------------------------------------------

void Session::drain() {
  const bool was_draining = std::exchange(draining_, true);
  if (phase_ == Phase::ended) return quit();
  if (phase_ == Phase::leaving) return;
  if (phase_ == Phase::closing) {
    // It may be asked again and again, which must not put the end off.
    if (!was_draining) timer_ = after(kStopMs, [this] { end(); });
    return;
  }
  if (!is_open()) return end();
  // What was begun is finished first: publishes that wait for the disk hold the end back, and so does half a commit.
  if (!flights_.empty() || settling_ > 0 || is_committing()) return;
  write_confirms();
  // A client may wait for this beyond the connection's end.
  if (std::exchange(is_told_of_no_quorum_, false)) write(0, ConnectionUnblocked{});
  fail_connection(ReplyCode::connection_forced, "broker forced connection closure with reason 'shutdown'");
}

}  // namespace braid::amqp
