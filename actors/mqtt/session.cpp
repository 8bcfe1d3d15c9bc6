// Braid, Apache-2.0.
#include "actors/mqtt/session.hpp"

#include <algorithm>

#include "codecs/protocol_guess.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"
#include "runtime/turn_time.hpp"

namespace braid::mqtt {

namespace {
/// Room that the next answers begin with: what the last ones took.
constexpr std::size_t kLeastOutBytes = 64, kMostOutBytes = 16u << 10;
/// More packet identifiers than there are, so only a client that repeats itself gets there.
constexpr std::size_t kMaxUnacknowledged = 1u << 17;
/// Subscriptions whose retained messages have not been looked for: past so many no more are taken, until fewer are
/// left.
constexpr std::size_t kMostCursors = 1000, kFewCursors = 500;

/// What is answered by one packet, now or later.
bool wants_answer(const Packet& packet) {
  switch (type_of(packet)) {
    case PacketType::publish:
      return std::get<Publish>(packet).qos != QoS::at_most_once;
    case PacketType::pubrec:
    case PacketType::pubrel:
    case PacketType::subscribe:
    case PacketType::unsubscribe:
    case PacketType::pingreq:
      return true;
    default:
      return false;
  }
}
}  // namespace

DecodeLimits decode_limits(const MqttSettings& settings, bool needs_login) {
  return {
      .max_packet_bytes = std::min(settings.max_packet_bytes, needs_login ? security::kLoginFrameBytes : UINT32_MAX),
      .max_topic_levels = settings.max_topic_levels,
      .max_user_properties = settings.max_user_properties,
      .topic_alias_maximum = settings.topic_alias_maximum};
}

Session::Session(caf::actor_config& config, Loop& loop, Access access, std::unique_ptr<Stream> stream,
                 Extensions& extensions, const NamedListener* listener)
    : ConnectionActor(config, loop, std::move(stream)),
      services_(access.loop_services()),
      access_(std::move(access)),
      extensions_(extensions),
      listener_(listener),
      decoder_(decode_limits(services_.settings.mqtt_protocol, access_.needs_login())),
      budget_(services_.budget),
      kept_(services_.budget) {}

void spawn_session(Access access, std::unique_ptr<Stream> stream, Extensions& extensions,
                   const NamedListener* listener) {
  Loop& loop = access.loop_services().loop;
  spawn_on<Session>(loop, std::move(access), std::move(stream), extensions, listener);
}

Session::behavior_type Session::make_behavior() {
  services_.sessions.add(id(), {DrainTarget(SessionActor(this)), this, loop().wall_clock().value});
  ++services_.metrics.connections;
  ++services_.metrics.connections_accepted;
  stream().set_marks(services_.settings.limits.max_send_buffer_bytes / 4,
                     services_.settings.limits.max_send_buffer_bytes);
  wait_for_peer(this, timer_, services_.settings.limits.handshake_timeout_ms, [this] {
    BRAID_LOG_LIMITED(info, "mqtt", {{"peer", peer()}}, "closed: no CONNECT within limits.handshake_timeout");
    quit();
  });
  return {
      [this](const Deliver& message) {
        for (const auto& delivery : message.deliveries) deliver(delivery);
        work_on_queue();
        flush();
        count_kept();
      },
      [this](const OfferDeliveries& offer) {
        if (phase_ != Phase::connected) return DeliveriesTaken{Errc::shutting_down};
        const bool has_room = std::ranges::all_of(offer.deliveries, std::bind_front(&Session::send_or_enqueue, this));
        work_on_queue();
        flush();
        count_kept();
        return DeliveriesTaken{has_room ? Errc::none : Errc::overloaded};
      },
      [this](const TakenOver& by) { taken_over(by); },
      [this](const DrainSession&) { drain(); },
      [this](const MessagesStored& message) {
        if (!access_.publisher()) return;
        // No room among retained messages may last, and subscribers have it. So a bridge is not to bring it again, nor
        // is a client that cannot be told of the operator's limit.
        const bool is_let_go = message.error == Errc::batch_too_large ? !listener_ || !v5()
                                                                      : !listener_ && message.error == Errc::overloaded;
        access_.publisher()->stored({message.token, is_let_go ? Errc::none : message.error},
                                    [this](const auto& receipts, ReasonCode reason) { finished(receipts, reason); });
        flush();
      },
      [this](const RoutingDelayed& told) {
        told.over ? --routing_delayed_ : ++routing_delayed_;
        put_back_pressure();
      },
      [this](const DeliverMessages& message) { deliver(message); },
      [this](const ConsumerCancelled&) { end(ReasonCode::unspecified_error, "the session's queue is gone"); },
  };
}

void Session::received(ReceiveBuffer& buffer) {
  if (phase_ == Phase::claiming && paused_) [[unlikely]]
    return stream().pause_reading();  // It only watches for the end of the stream.
  last_received_ms_ = loop().now_ms();
  in_read_ = true;

  if (waits_for_memory(buffer.size())) [[unlikely]]
    return finish_read();
  const std::size_t offered = buffer.size();
  const std::uint64_t published = services_.metrics.mqtt_published;
  Packet packet;
  while ((phase_ == Phase::handshake || phase_ == Phase::connected) && !said_goodbye_) {
    if (skipped_bytes_left_ != 0 && !pass_over(buffer)) break;
    const std::string_view unread = buffer.readable();
    const auto step = decoder_.next(unread, packet);
    if (step.status == Decoder::Status::need_more) {
      buffer.want(step.bytes);
      break;
    }
    if (step.status == Decoder::Status::too_large) {
      const auto& publish = std::get<Publish>(packet);
      BRAID_LOG_LIMITED(warning, "mqtt", {{"peer", peer()}, {"client", client_id_}, {"topic", publish.topic}},
                        "a message is rejected: {} bytes are more than mqtt.max_packet_bytes", step.bytes);
      ++services_.metrics.mqtt_too_large;
      // Before MQTT 5 the only way to refuse an acknowledgement is to close the connection.
      if (publish.qos != QoS::at_most_once) {
        end(ReasonCode::packet_too_large, "a message is larger than mqtt.max_packet_bytes");
        break;
      }
      skipped_bytes_left_ = step.bytes;
      continue;
    }
    if (step.status == Decoder::Status::failed) {
      end_after_decode_error(buffer);
      break;
    }
    // The stream offers it again.
    postponed_ = waits(type_of(packet)) ? std::optional(type_of(packet)) : std::nullopt;
    if (postponed_) break;
    ++services_.metrics.mqtt_packets_received;
    services_.metrics.mqtt_bytes_received += step.bytes;
    if (!hold(packet, {unread.data(), step.bytes})) handle_packet(packet);
    if (phase_ == Phase::leaving || phase_ == Phase::ended) break;
    buffer.skip(step.bytes);
  }
  if (services_.metrics.mqtt_published != published) charge(Direction::produce, offered - buffer.size());
  finish_read();
}

/// One that has something on its way waits for that instead, and is woken by it.
bool Session::waits_for_memory(std::size_t read_bytes) {
  if (awaits_memory_) return true;
  if (!services_.budget.holds_back(read_bytes) || budget_.bytes() != 0) return false;
  awaits_memory_ = true;
  wait_until([this, read_bytes] { return !services_.budget.holds_back(read_bytes); },
             [this] {
               awaits_memory_ = false;
               put_back_pressure();
             });
  return true;
}

void Session::finish_read() {
  in_read_ = false;
  // Also what stands in front of a DISCONNECT in the same read.
  publish_read();
  if (phase_ == Phase::leaving) return go_on_leaving();
  if (phase_ == Phase::ended) return;
  acknowledge_ready();
  if (lasting_) {
    note_released();
    tell_queue();
  }
  flush();
  put_back_pressure();
}

/// Returns false while more of the message is to come.
bool Session::pass_over(ReceiveBuffer& buffer) {
  const std::size_t bytes = std::min(skipped_bytes_left_, buffer.size());
  buffer.skip(bytes);
  skipped_bytes_left_ -= bytes;
  return skipped_bytes_left_ == 0;
}

/// While the keeper of retained messages is what is waited for, never while the client is: its acknowledgements must
/// come in.
bool Session::looking_up() const {
  return asking_retained_ && state_.retained.size() > (paused_ ? kFewCursors : kMostCursors);
}

std::string Session::peer() {
  return has_stream() ? stream().peer().text() : std::string();
}

void Session::publish_read() {
  if (!lasting_) return flush_publisher();
  if (!lasting_->noting && !(lasting_->begun.empty() && lasting_->resent.empty())) note_begun();
  if (!lasting_->noting) flush_publisher();
}

bool Session::is_publishing() const {
  return (access_.publisher() && !access_.publisher()->idle()) || (lasting_ && lasting_->noting) || awaits_hook_ ||
         (gates_ && gates_->held != 0) || (access_.delays() && access_.delays()->in_flight_bytes() != 0);
}

void Session::flush_publisher() {
  if (access_.delays()) [[unlikely]]
    access_.delays()->flush(this, std::bind_front(&Session::finished, this));
  if (!access_.publisher()) return;
  access_.publisher()->flush(this, [this, began_us = turn_began_us](const auto& receipts, ReasonCode reason) {
    if (!receipts.empty()) services_.metrics.mqtt_publish.add_us(turn_began_us - began_us);
    finished(receipts, reason);
  });
}

void Session::handle_packet(const Packet& packet) {
  if (phase_ == Phase::handshake && type_of(packet) != PacketType::connect && type_of(packet) != PacketType::auth)
    return refuse(ReasonCode::protocol_error, "a packet other than AUTH before the CONNACK [MQTT-3.1.2-30]");

  if (wants_answer(packet)) ++services_.metrics.mqtt_packets_sent;
  switch (type_of(packet)) {
    case PacketType::connect:
      return handle(std::get<Connect>(packet));
    case PacketType::publish:
      return handle(std::get<Publish>(packet));
    case PacketType::puback:
      return handle(std::get<Puback>(packet));
    case PacketType::pubrec:
      return handle(std::get<Pubrec>(packet));
    case PacketType::pubrel:
      return handle(std::get<Pubrel>(packet));
    case PacketType::pubcomp:
      return handle(std::get<Pubcomp>(packet));
    case PacketType::subscribe:
      return handle(std::get<Subscribe>(packet));
    case PacketType::unsubscribe:
      return handle(std::get<Unsubscribe>(packet));
    case PacketType::pingreq:
      return encode_pingresp(out());
    case PacketType::disconnect:
      return handle(std::get<Disconnect>(packet));
    case PacketType::auth:
      return handle(std::get<Auth>(packet));
    default:
      return end_after_protocol_error(ReasonCode::protocol_error, "a packet that only a server may send");
  }
}

void Session::count_kept() {
  const std::uint64_t bytes =
      state_.memory_bytes() + topic_alias_bytes_ + said_user_.size() + connect_bytes() +
      (outbound_aliases_ ? outbound_aliases_->memory_bytes() : 0) + early_.size() * sizeof(Delivery) +
      (overtaking_ ? overtaking_->memory_bytes() : 0) +
      (access_.is_unlimited() ? 0 : access_.memory_bytes() + shares_.memory_bytes() + resting_shares_.memory_bytes()) +
      (replays_ ? replays_->memory_bytes() : 0) + (gates_ ? gated_bytes() : 0) +
      (births_ ? births_->memory_bytes() : 0) + (lasting_ ? lasting_->window.size() * sizeof(StoredWindow::Sent) : 0);
  kept_.set(this, bytes, [this] {
    // Its state is not all that it keeps.
    const std::uint64_t before = kept_.bytes();
    if (state_.shares_memory(before)) count_kept();
    if (kept_.bytes() <= before / 2) return;
    end(ReasonCode::quota_exceeded, "memory budget exceeded, and this client uses more than others");
  });
}

void Session::put_back_pressure() {
  const auto& limits = services_.settings.limits;
  // A claim may wait for the disk, and what it has brought cannot be given up meanwhile.
  budget_.set(publishing_bytes() + (phase_ == Phase::claiming ? connect_bytes() : 0));
  count_kept();
  if (phase_ == Phase::leaving || phase_ == Phase::ended) return;
  if (may_go()) {
    access_.note_departure("normal");
    return leave("normal");
  }
  // What waits for no answer comes as quickly as it is read, so each such client would have all that it may.
  const std::uint64_t most_bytes = std::min(limits.max_inflight_bytes, services_.budget.limit_bytes() / 16);
  const bool full = publishing_bytes() > most_bytes || budget_.should_wait() || awaits_memory_ ||
                    stream().unsent_bytes() > limits.max_send_buffer_bytes || phase_ == Phase::claiming ||
                    phase_ == Phase::verifying || access_.is_over_quota(Direction::produce) ||
                    (postponed_ && waits(*postponed_)) || (lasting_ && lasting_->noting) || said_goodbye_ ||
                    routing_delayed_ != 0 || looking_up() || holds_enough() ||
                    acknowledger_.waiting() > kMaxUnacknowledged || draining_;
  if (full == paused_) return;
  // With hysteresis, so that a socket is not stopped and started for every batch.
  if (!full && publishing_bytes() > most_bytes / 2) return;
  paused_ = full;
  if (full && phase_ == Phase::connected && !ping_timer_.running()) answer_unread_pings();
  if (full)
    stream().pause_reading();
  else
    stream().resume_reading();
}

void Session::charge(Direction direction, std::size_t bytes) {
  access_.charge(this, direction, bytes, [this] { drained(); });
}

void Session::drained() {
  pump();
  flush();
  put_back_pressure();
}

ByteWriter& Session::out() {
  if (!out_) out_.emplace(out_bytes_);
  return *out_;
}

Bytes Session::take_out() {
  if (!out_) return {};
  out_bytes_ = static_cast<std::uint32_t>(std::clamp(out_->size(), kLeastOutBytes, kMostOutBytes));
  Bytes taken = out_->finish();
  out_.reset();
  return taken;
}

void Session::flush() {
  if (phase_ == Phase::leaving || phase_ == Phase::ended || !has_stream()) return;
  if (!chunks_.empty()) {
    for (const auto& chunk : chunks_) services_.metrics.mqtt_bytes_sent += chunk.size();
    stream().write(std::exchange(chunks_, {}));
  }
  if (Bytes last = take_out(); !last.empty()) {
    services_.metrics.mqtt_bytes_sent += last.size();
    stream().write(std::move(last));
  }
}

}  // namespace braid::mqtt
