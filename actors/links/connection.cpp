// Braid, Apache-2.0.
#include "actors/links/connection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <cstdlib>

#include "actors/core/work_elsewhere.hpp"
#include "actors/links/lag_report.hpp"
#include "actors/links/live_exchange.hpp"
#include "actors/links/record_receiver.hpp"
#include "actors/links/record_sender.hpp"
#include "actors/links/retained_receiver.hpp"
#include "actors/links/retained_sender.hpp"
#include "config/units.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"

namespace braid::links {
namespace {

constexpr std::int64_t kTickMs = 500, kStatusEveryMs = 2000;
/// The edge's patience covers a slow line, a password hash and the other side's first use of links.
constexpr std::int64_t kAwaitWelcomeMs = 30'000;
constexpr std::size_t kMaxReasonBytes = 500, kMaxFrameBytes = 256 << 20;
/// Beside its window and one large frame, an honest sender has little waiting.
constexpr std::size_t kSpareUnsentBytes = 4 * SendWindow::kMaxBytes;

}  // namespace

Connection::Connection(caf::actor_config& config, Loop& loop, Services& its_services, Caller caller,
                       std::unique_ptr<Stream> stream, std::shared_ptr<Traffic> traffic)
    : ConnectionActor(config, loop, std::move(stream)),
      services(its_services),
      caller_(std::move(caller)),
      traffic_(std::move(traffic)) {}

Connection::~Connection() = default;

Connection::behavior_type Connection::make_behavior() {
  heard_ms_ = loop().now_ms();
  const std::int64_t patience_ms = caller_.is_in() ? kAwaitWelcomeMs : services.settings.limits.handshake_timeout_ms;
  wait_for_peer(this, timer_, patience_ms, [this] { end("the greeting did not finish in time"); });
  begin();
  return {
      [this](const Deliver& message) {
        if (is_open() && live_) live_->deliver(message);
      },
      [this](const MessagesStored& message) {
        if (retained_receiver_ && retained_receiver_->note_stored(message)) return;
        if (live_) live_->note_stored(message);
      },
      [this](const RoutingDelayed& message) {
        message.over ? --routing_delays_ : ++routing_delays_;
        reconsider_flow();
      },
      [this](const Wake& message) {
        if (is_open()) sender_->wake(PartitionId(message.token));
      },
      [this](const DrainSession&) { end(terms_.site.empty() ? "the link is stopped" : "the node is stopping"); },
  };
}

void Connection::open(Terms terms) {
  if (is_ending_) return;
  assert(caller_.is_in() && "a connection reaches topics only with its caller's rights");
  terms_ = std::move(terms);
  topics_.emplace(caller_.deputy(), services).reach_all_leaders();
  sender_ = std::make_unique<RecordSender>(*this);
  receiver_ = std::make_unique<RecordReceiver>(*this);
  if (!terms_.live.empty()) live_ = std::make_unique<LiveExchange>(*this);
  if (terms_.version >= 2 && terms_.carries_retained) {
    retained_sender_ = std::make_unique<RetainedSender>(*this);
    retained_receiver_ = std::make_unique<RetainedReceiver>(*this);
  }
  send_clock();
  sender_->start();
  tick();
}

void Connection::on_exit() {
  is_ending_ = true;
  live_.reset();
  retained_receiver_.reset();
  retained_sender_.reset();
  receiver_.reset();
  sender_.reset();
  terms_.backlog.reset();
  topics_.reset();
  caller_.leave();
  ConnectionActor::on_exit();
}

// -- frames -----------------------------------------------------------------------------------------------------------

std::size_t Connection::max_frame_bytes() const {
  if (!sender_) return kMaxHelloBytes;
  return std::clamp<std::size_t>(services.budget.largest_request_bytes(), 2 * kMaxPlainBytes, kMaxFrameBytes);
}

void Connection::received(ReceiveBuffer& buffer) {
  heard_ms_ = loop().now_ms();
  while (!is_ending_ && !buffer.empty()) {
    if (must_pause()) {
      if (!std::exchange(is_paused_, true)) stream().pause_reading();
      break;
    }
    Decoded decoded = decode(buffer.shared(), max_frame_bytes());
    if (!decoded.error.empty()) return end("protocol error: " + decoded.error);
    if (!decoded.frame) {
      buffer.want(decoded.bytes);
      break;
    }
    buffer.skip(decoded.bytes);
    traffic_->received_bytes += static_cast<std::int64_t>(decoded.bytes);
    if (topics_) topics_->charge(this, Direction::produce, decoded.bytes, [this] { reconsider_flow(); });
    take_frame(*decoded.frame);
  }
  if (is_open() && live_) live_->flush();
}

void Connection::take_frame(Frame& frame) {
  if (const auto* close = std::get_if<Close>(&frame))
    return finish("the other side closed the link: " + close->reason.substr(0, kMaxReasonBytes));
  if (!std::exchange(is_greeted_, true)) return greet(frame);
  if (std::holds_alternative<Ping>(frame)) return;
  if (auto* it = std::get_if<Open>(&frame)) return receiver_->take(std::move(*it));
  if (auto* it = std::get_if<Batch>(&frame)) return receiver_->take(std::move(*it));
  if (const auto* it = std::get_if<Resume>(&frame)) return sender_->take(*it);
  if (const auto* it = std::get_if<Ack>(&frame)) return sender_->take(*it);
  if (const auto* it = std::get_if<Refuse>(&frame))
    return sender_->take(Refuse{it->stream, it->reason.substr(0, kMaxReasonBytes)});
  if (auto* it = std::get_if<Status>(&frame)) return take_status(std::move(*it));
  if (const auto* it = std::get_if<Interest>(&frame); it && live_) return live_->take(*it);
  if (const auto* it = std::get_if<Live>(&frame); it && live_) return live_->take(*it);
  if (const auto* it = std::get_if<Clock>(&frame)) return take_clock(*it);
  if (retained_sender_ && (retained_sender_->take(frame) || retained_receiver_->take(frame))) return;
  end(fmt::format("protocol error: a frame of type {} is not expected now", frame.index()));
}

void Connection::take_status(Status status) {
  if (status.topics.size() > kMaxTopics) return end("protocol error: a status has too many topics");
  for (TopicStatus& each : status.topics) {
    each.topic = each.topic.substr(0, kMaxReasonBytes);
    each.error = each.error.substr(0, kMaxReasonBytes);
  }
  const bool is_first = !std::exchange(peer_status_, std::move(status.topics));
  peer_status_ms_ = loop().now_ms();
  if (is_first) report();
}

std::vector<TopicStatus> Connection::peer_status() const {
  // Before the first status the lag is unknown, and not zero.
  std::vector<TopicStatus> all = peer_status_.value_or(std::vector{aged({}, 0)});
  for (TopicStatus& each : all)
    if (each.lag_records > 0) each.lag_ms += loop().now_ms() - peer_status_ms_;
  return all;
}

Json Connection::incoming_flows() const {
  if (!peer_status_) return {};
  std::map<std::string, std::string> flows = receiver_->open_flows();
  for (const TopicStatus& each : *peer_status_) flows.try_emplace(each.topic, receiver_->waiting_target(each.topic));
  return Json::Object(flows.begin(), flows.end());
}

std::size_t Connection::send_frame(const Frame& frame) {
  if (is_ending_) return 0;
  Bytes bytes = encode(frame);
  const std::size_t size = bytes.size();
  stream().write(std::move(bytes));
  sent_ms_ = loop().now_ms();
  traffic_->sent_bytes += static_cast<std::int64_t>(size);
  return size;
}

bool Connection::must_pause() {
  if (!sender_) return is_greeted_;
  return routing_delays_ != 0 || receiver_->has_enough() || (live_ && live_->has_enough()) ||
         topics_->is_over_quota(Direction::produce) || unsent_bytes() > max_frame_bytes() + kSpareUnsentBytes;
}

void Connection::reconsider_flow() {
  if (is_ending_) return;
  const bool pauses = must_pause();
  if (std::exchange(is_paused_, pauses) == pauses) return;
  heard_ms_ = loop().now_ms();
  pauses ? stream().pause_reading() : stream().resume_reading();
}

void Connection::compute(bool is_small, std::function<void()> work, std::function<void()> then) {
  if (!is_small) return work_elsewhere(this, std::move(work), std::move(then));
  work();
  then();
}

// -- time -------------------------------------------------------------------------------------------------------------

void Connection::tick() {
  timer_ = after(std::min(kTickMs, terms_.keep_alive_ms), [this] { tick(); });
  const std::int64_t patience_ms = kSilentIntervals * terms_.keep_alive_ms;
  if (!is_paused_ && silent_ms() > patience_ms && catching_up_ms(loop()) == 0)
    return end("nothing has arrived for " + format_duration(patience_ms));
  send_clock();
  sender_->tick();
  if (retained_sender_) retained_sender_->tick();
  if (retained_receiver_) retained_receiver_->tick();
  if (live_) live_->tick();
  send_status();
  if (loop().now_ms() - sent_ms_ >= terms_.keep_alive_ms) send_frame(Ping{});
  reconsider_flow();
  if (is_open() && peer_status_) report();
}

void Connection::send_clock() {
  if (terms_.version < 2) return;
  if (const auto frame = skew_.next_frame(loop().wall_clock().value, loop().now_ms(), terms_.keep_alive_ms))
    send_frame(*frame);
}

void Connection::take_clock(const Clock& frame) {
  constexpr std::int64_t kLoggedSkewMs = 5000;
  skew_.take(frame, loop().now_ms());
  send_clock();
  const std::int64_t ahead_ms = peer_ahead_ms().value_or(0);
  if (frame.gap_ms != 0 && std::abs(ahead_ms) >= kLoggedSkewMs && !std::exchange(has_logged_skew_, true))
    BRAID_LOG_LIMITED(warning, "link", {{"link", terms_.name}}, "the other side's clock is {} s {} this one",
                      std::abs(ahead_ms) / 1000, ahead_ms > 0 ? "ahead of" : "behind");
}

std::optional<std::int64_t> Connection::peer_ahead_ms() const {
  return skew_.peer_ahead_ms(loop().wall_clock().value, loop().now_ms());
}

std::int64_t Connection::clock_shift_ms() const {
  constexpr std::int64_t kMeasurableMs = 500;
  const std::int64_t ahead_ms = peer_ahead_ms().value_or(0);
  return std::abs(ahead_ms) < kMeasurableMs ? 0 : -ahead_ms;
}

std::int64_t Connection::defined_ms() const {
  if (terms_.defined_ms <= 0 || terms_.site.empty()) return terms_.defined_ms;
  return std::max<std::int64_t>(terms_.defined_ms + clock_shift_ms(), 1);
}

void Connection::send_status() {
  if (loop().now_ms() < next_status_ms_) return;
  std::vector<TopicStatus> status = terms_.backlog->status(loop().wall_clock());
  if (status == sent_status_) return;
  // A status of many topics takes at most a hundredth of a line of 256 kbit/s.
  const auto bytes = static_cast<std::int64_t>(send_frame(Status{status}));
  next_status_ms_ = loop().now_ms() + std::max(kStatusEveryMs, 3 * bytes);
  sent_status_ = std::move(status);
}

// -- the end ----------------------------------------------------------------------------------------------------------

void Connection::end(const std::string& reason) {
  send_frame(Close{reason});
  finish(reason);
}

void Connection::closed(CloseReason reason) {
  finish(reason.text());
}

void Connection::finish(const std::string& reason) {
  if (std::exchange(is_ending_, true)) return;
  ended(reason);
  quit();
}

}  // namespace braid::links
