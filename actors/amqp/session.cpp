// Braid, Apache-2.0.
#include "actors/amqp/session.hpp"

#include <algorithm>

#include "runtime/log.hpp"

namespace braid::amqp {

namespace {
/// Until connection.tune-ok; nothing that a client says before needs more.
constexpr std::uint32_t kHandshakeFrameMax = 8192;
/// The frame of connection.close-ok: all that is looked for when frames cannot be told apart any more.
constexpr std::string_view kCloseOk{"\1\0\0\0\0\0\4\0\x0a\0\x33\xce", 12};
/// What waits on channels while memory or disk is short.
constexpr std::uint64_t kBlockedBacklogBytes = 64u << 10;
/// The first block for what is written in a turn.
constexpr std::size_t kSmallOutput = 512, kLargeOutput = 256u << 10;
}  // namespace

Session::Session(caf::actor_config& config, Loop& loop, Access access, std::unique_ptr<Stream> stream,
                 HandOver hand_over)
    : ConnectionActor(config, loop, std::move(stream)),
      services_(access.loop_services()),
      access_(std::move(access)),
      hand_over_(std::move(hand_over)),
      budget_(services_.budget),
      kept_(services_.budget),
      decoder_(kHandshakeFrameMax) {
  content_limits_.max_body_bytes = settings().max_message_bytes;
}

void spawn_session(Access access, std::unique_ptr<Stream> stream, HandOver hand_over) {
  Loop& loop = access.loop_services().loop;
  spawn_on<Session>(loop, std::move(access), std::move(stream), std::move(hand_over));
}

Session::behavior_type Session::make_behavior() {
  peer_ = stream().peer().text();
  services_.sessions.add(id(), {DrainTarget(SessionActor(this)), this, loop().wall_clock().value});
  ++services_.metrics.connections;
  ++services_.metrics.connections_accepted;
  // Past it consumers get no credit, and nothing but the stream may tell when that is over.
  const std::uint64_t mark = services_.settings.limits.max_send_buffer_bytes / 4;
  stream().set_marks(mark, mark);
  last_received_ms_ = last_sent_ms_ = loop().now_ms();
  watch_handshake();
  set_down_handler([this](const caf::down_msg&) { turn([this] { stream_stopped(); }); });
  return {
      [this](const DeliverMessages& message) { turn([&] { deliver(message); }); },
      [this](const ConsumerCancelled& message) { turn([&] { cancelled(message); }); },
      [this](const DirectReplies& message) { turn([&] { take_replies(message); }); },
      [this](const DrainSession&) { turn([&] { drain(); }); },
  };
}

void Session::on_exit() {
  phase_ = Phase::ended;
  --services_.metrics.connections;
  if (counted_) --services_.metrics.amqp_connections;
  services_.metrics.amqp_channels -= channels_.size();
  services_.metrics.amqp_consumers -= consumers_.size();
  free_elsewhere();
  services_.sessions.remove(id());
  // The hosts of queues see the end and take back what was delivered and not settled.
  access_.leave();
  ConnectionActor::on_exit();
}

// -- frames -----------------------------------------------------------------------------------------------------------

void Session::received(ReceiveBuffer& buffer) {
  last_received_ms_ = loop().now_ms();
  const std::size_t before = buffer.size();
  turn([&] {
    take_frames(buffer);
    if (has_published_) charge(Direction::produce, before - buffer.size());
  });
  services_.metrics.amqp_bytes_received += before - buffer.size();
}

void Session::take_frames(ReceiveBuffer& buffer) {
  const Bytes read = buffer.shared();
  if (is_open() && awaits_lease()) return;
  for (;;) {
    if (deaf_ && phase_ == Phase::closing && read.view().ends_with(kCloseOk)) return end();
    if (deaf_ || leave_due_ || phase_ == Phase::leaving || phase_ == Phase::ended) return buffer.clear();
    if (phase_ == Phase::opening) break;  // what the client did not wait with is looked at when it is open
    if (is_open() && is_between_portions()) break;
    Frame frame;
    const auto step = decoder_.next(buffer.readable(), frame);
    switch (step.status) {
      case Decoder::Status::need_more:
        buffer.want(step.bytes);
        break;
      case Decoder::Status::wrong_protocol:
        return handle_wrong_protocol(buffer);
      case Decoder::Status::failed:
        deaf_ = true;
        if (phase_ == Phase::closing) return end();
        fail_connection(decoder_.error().code, decoder_.error().sentence, decoder_.error().method);
        continue;
      case Decoder::Status::header:
        say_start();
        buffer.skip(step.bytes);
        continue;
      case Decoder::Status::frame:
        take_frame(frame, read);
        buffer.skip(step.bytes);
        continue;
    }
    break;
  }
  // Messages that go on in the next read look into this one.
  std::shared_ptr<const Bytes> pinned;
  for (const ChannelNumber number : touched_) {
    Channel* channel = find(number);
    if (!channel || !channel->content.active() || !channel->content.shows_read()) continue;
    if (!pinned) pinned = pin(read);
    channel->content.keep(pinned);
  }
}

void Session::take_frame(const Frame& frame, const Bytes& read) {
  if (frame.channel == 0) return take_connection_frame(frame);
  if (is_open()) return take_channel_frame(frame, read);
  if (phase_ == Phase::closing) return;
  fail_connection(ReplyCode::channel_error, "a frame of a channel before connection.open");
}

void Session::take_connection_frame(const Frame& frame) {
  if (frame.type == FrameType::heartbeat) return;
  Method method;
  if (const auto error = decode_method(frame.payload, content_limits_.table, method)) {
    if (phase_ != Phase::closing) fail_connection(error->code, error->sentence, error->method);
    return;
  }
  if (std::holds_alternative<ConnectionClose>(method)) {
    if (phase_ == Phase::closing) {
      write(0, ConnectionCloseOk{});
      return end();
    }
    return leave();
  }
  if (phase_ == Phase::closing) {
    if (std::holds_alternative<ConnectionCloseOk>(method)) end();
    return;
  }
  if (const auto* start_ok = std::get_if<ConnectionStartOk>(&method); start_ok && phase_ == Phase::start)
    return handle(*start_ok);
  if (const auto* secure_ok = std::get_if<ConnectionSecureOk>(&method); secure_ok && phase_ == Phase::secure)
    return handle(*secure_ok);
  if (const auto* tune_ok = std::get_if<ConnectionTuneOk>(&method); tune_ok && phase_ == Phase::tune)
    return handle(*tune_ok);
  if (const auto* open = std::get_if<ConnectionOpen>(&method); open && phase_ == Phase::open) return handle(*open);
  if (const auto* secret = std::get_if<ConnectionUpdateSecret>(&method); secret && is_open()) return handle(*secret);
  const MethodInfo& info = info_of(method);
  fail_connection(ReplyCode::command_invalid, std::string("unexpected method ") + std::string(info.name), info.id);
}

FrameWriter& Session::out(std::size_t expected_bytes) {
  if (!out_) out_.emplace(std::clamp(expected_bytes, kSmallOutput, kLargeOutput));
  return *out_;
}

// -- the end of a turn ------------------------------------------------------------------------------------------------

void Session::finish_turn() {
  ended_in_turn_ = 0;
  runs_left_ = portion(runs_in_turn);
  if (phase_ == Phase::ended || !has_stream()) return;
  if (leave_due_) leave();
  send_what_waits();
  if (!replies_.empty()) send_replies();
  if (is_lost_) return is_committing() ? out_.reset() : end();  // nobody takes what is written, or counts it
  if (draining_ && is_open()) drain();
  if (!rooms_due_.empty()) grant_room();
  write_confirms();
  if (!is_between_portions()) flush();
  if (phase_ == Phase::ended) return;
  if (!is_between_portions()) grant_all();
  count_kept();
  put_back_pressure();
}

void Session::flush() {
  if (!out_ || !has_stream() || is_lost_) return;
  auto chunks = out_->finish();
  out_.reset();
  last_sent_ms_ = loop().now_ms();
  std::size_t bytes = 0;
  for (const Bytes& chunk : chunks) bytes += chunk.size();
  services_.metrics.amqp_bytes_sent += bytes;
  // Not a heartbeat: each would put the connection behind all others that share its quota.
  if (has_consumed_ && bytes > frame_overhead_bytes) charge(Direction::consume, bytes);
  stream().write(std::move(chunks));
}

void Session::put_back_pressure() {
  const auto& limits = services_.settings.limits;
  // What a client lets us keep is another matter: session_memory.cpp.
  budget_.set(in_flight_bytes_);
  if (phase_ != Phase::running) return;
  watch_shortage();
  // Acknowledgements come through even when memory or disk is short: publishes wait on their channels, not in the
  // socket.
  const std::uint64_t backlog_limit =
      blocked_ ? std::min(kBlockedBacklogBytes, limits.max_inflight_bytes) : limits.max_inflight_bytes;
  const bool full = in_flight_bytes_ > limits.max_inflight_bytes || budget_.is_past_window() ||
                    backlog_bytes_ > backlog_limit || access_.is_over_any_quota() ||
                    stream().unsent_bytes() > limits.max_send_buffer_bytes || draining_ || is_between_portions() ||
                    lease_timer_.running();
  if (full == paused_) return;
  // With hysteresis, so that a socket is not stopped and started for every batch.
  if (!full && (in_flight_bytes_ > limits.max_inflight_bytes / 2 || backlog_bytes_ > backlog_limit / 2)) return;
  paused_ = full;
  last_received_ms_ = loop().now_ms();  // who is not listened to is not silent
  if (full)
    stream().pause_reading();
  else
    stream().resume_reading();
}

void Session::drained() {
  turn([] {});
}

void Session::closed(CloseReason reason) {
  if (phase_ != Phase::ended)
    log::debug("amqp", {{"peer", peer_}, {"client", client_name_}}, "connection ended: {}", reason.text());
  is_lost_ = is_open() && is_committing();
  if (is_lost_) return;
  phase_ = Phase::ended;
  quit();
}

}  // namespace braid::amqp
