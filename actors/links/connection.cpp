// Braid, Apache-2.0.
#include "actors/links/connection.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/core/work_elsewhere.hpp"
#include "actors/links/lag_report.hpp"
#include "actors/links/live_exchange.hpp"
#include "actors/links/record_receiver.hpp"
#include "actors/links/record_sender.hpp"
#include "config/units.hpp"
#include "runtime/catching_up.hpp"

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
  terms_ = std::move(terms);
  topics_.emplace(caller_.deputy(), services).reach_all_leaders();
  sender_ = std::make_unique<RecordSender>(*this);
  receiver_ = std::make_unique<RecordReceiver>(*this);
  if (!terms_.live.empty()) live_ = std::make_unique<LiveExchange>(*this);
  sender_->start();
  tick();
}

void Connection::on_exit() {
  is_ending_ = true;
  live_.reset();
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
  end(fmt::format("protocol error: a frame of type {} is not expected now", frame.index()));
}

void Connection::take_status(Status status) {
  if (status.topics.size() > kMaxTopics) return end("protocol error: a status has too many topics");
  for (TopicStatus& each : status.topics) {
    each.topic = each.topic.substr(0, kMaxReasonBytes);
    each.error = each.error.substr(0, kMaxReasonBytes);
  }
  peer_status_ = std::move(status.topics);
  peer_status_ms_ = loop().now_ms();
}

std::vector<TopicStatus> Connection::peer_status() const {
  std::vector<TopicStatus> all = peer_status_;
  for (TopicStatus& each : all)
    if (each.lag_records > 0) each.lag_ms += loop().now_ms() - peer_status_ms_;
  return all;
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
  sender_->tick();
  if (live_) live_->tick();
  send_status();
  if (loop().now_ms() - sent_ms_ >= terms_.keep_alive_ms) send_frame(Ping{});
  reconsider_flow();
  if (is_open()) report();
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
