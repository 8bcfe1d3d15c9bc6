// Braid, Apache-2.0.
//
// The frames of a read, the end of each turn, and the bounds of what a client makes us keep.
#include "actors/amqp10/connection.hpp"

#include <tuple>

#include "actors/amqp10/spawn.hpp"
#include "actors/vhosts/traffic/reader_limits.hpp"
#include "runtime/log.hpp"

namespace braid::amqp10 {

namespace {
/// The first block for what is written in a turn.
constexpr std::size_t kSmallOutput = 512, kLargeOutput = 256u << 10;
constexpr std::int64_t kPostponedMs = 50;
/// An entry of a list or a map, beside what it holds.
constexpr std::uint64_t kEntryBytes = 96;
/// A host answers all that waited for the disk at once, in one handler.
constexpr std::size_t kMostConfirmations = 1024;
}  // namespace

Error error_of(const amqp::TopologyError& refusal) {
  if (refusal.is_over_quota) return {condition::resource_limit_exceeded, refusal.text};
  switch (refusal.code) {
    case amqp::ReplyCode::access_refused:
      return {condition::unauthorized_access, refusal.text};
    case amqp::ReplyCode::not_found:
      return {condition::not_found, refusal.text};
    case amqp::ReplyCode::resource_locked:
      return {condition::resource_locked, refusal.text};
    case amqp::ReplyCode::resource_error:
      return {condition::resource_limit_exceeded, refusal.text};
    case amqp::ReplyCode::not_allowed:
      return {condition::not_allowed, refusal.text};
    case amqp::ReplyCode::internal_error:
      return {condition::internal_error, refusal.text};
    default:
      return {condition::precondition_failed, refusal.text};
  }
}

Connection::Connection(caf::actor_config& config, Loop& loop, amqp::Access access, std::shared_ptr<Ledgers> ledgers,
                       std::unique_ptr<Stream> stream)
    : ConnectionActor(config, loop, std::move(stream)),
      services_(access.loop_services()),
      access_(std::move(access)),
      ledgers_(std::move(ledgers)),
      budget_(services_.budget),
      kept_(services_.budget) {}

void spawn_connection(amqp::Access access, std::shared_ptr<Ledgers> ledgers, std::unique_ptr<Stream> stream) {
  Loop& loop = access.loop_services().loop;
  spawn_on<Connection>(loop, std::move(access), std::move(ledgers), std::move(stream));
}

Connection::behavior_type Connection::make_behavior() {
  peer_ = stream().peer().text();
  services_.sessions.add(id(), {DrainTarget(ConnectionHandle(this)), this, loop().wall_clock().value});
  ++services_.metrics.connections;
  const std::uint64_t most = services_.settings.limits.max_send_buffer_bytes;
  stream().set_marks(most / 8, most / 4);
  last_received_ms_ = last_sent_ms_ = loop().now_ms();
  watch_handshake();
  set_down_handler([this](const caf::down_msg&) { go_on([this] { --abandoned_readers_; }); });
  return {
      [this](const DeliverMessages& message) { go_on([&] { deliver(message); }); },
      [this](const ConsumerCancelled& message) {
        go_on([&] {
          if (Link* link = find(message.consumer)) fail(*link, {condition::resource_deleted, "the queue is deleted"});
        });
      },
      [this](const DrainSession&) { turn([this] { drain(); }); },
  };
}

void Connection::on_exit() {
  phase_ = Phase::ended;
  LoopMetrics& metrics = services_.metrics;
  --metrics.connections;
  if (is_counted_) --metrics.amqp_connections;
  metrics.amqp_channels -= sessions_.size();
  metrics.amqp_consumers -= consumers_;
  services_.sessions.remove(id());
  // Now, and on this loop: others may hold on to the actor.
  if (has_ledgers_)
    for (const auto& [number, link] : links_) link->in.ledger.reset();
  ledgers_.reset();
  free_elsewhere();
  // The hosts of queues see the end, and take back what was delivered and not settled.
  access_.leave();
  ConnectionActor::on_exit();
}

void Connection::free_elsewhere() {
  std::size_t runs = 0;
  for (const auto& [channel, session] : sessions_) runs += session->unsettled.runs() + session->taken_back.runs();
  for (const auto& [name, each] : transactions_) runs += each.retirements.size();
  for (const Transaction& each : undone_) runs += each.retirements.size();
  if (runs <= amqp::runs_in_turn && !commit_) return;
  auto all = std::make_shared<std::vector<amqp::Unacknowledged>>();
  for (const auto& [channel, session] : sessions_) {
    all->push_back(std::exchange(session->unsettled, {}));
    all->push_back(std::exchange(session->taken_back, {}));
  }
  auto more = std::make_shared<std::tuple<decltype(transactions_), decltype(undone_), decltype(commit_)>>(
      std::exchange(transactions_, {}), std::exchange(undone_, {}), std::move(commit_));
  loop().offload([gone = std::move(all), more = std::move(more)]() mutable { gone.reset(), more.reset(); }, [] {});
}

void Connection::closed(CloseReason reason) {
  if (phase_ != Phase::ended)
    log::debug("amqp", {{"peer", peer_}, {"client", container_}}, "connection ended: {}", reason.text());
  is_lost_ = is_open() && (commit_ || (has_ledgers_ && flights_ > 0));
  if (is_lost_) return;
  phase_ = Phase::ended;
  quit();
}

// -- frames -----------------------------------------------------------------------------------------------------------

void Connection::received(ReceiveBuffer& buffer) {
  last_received_ms_ = loop().now_ms();
  turn([&] {
    const std::size_t before = buffer.size();
    take_frames(buffer);
    services_.metrics.amqp_bytes_received += before - buffer.size();
    if (has_published_) charge(Direction::produce, before - buffer.size());
    is_commit_followed_ = commit_ && buffer.size() > 0 && !is_draining_;
    if (is_draining_ && is_open()) drain();
  });
}

bool Connection::awaits_lease() {
  if (!is_open() || !access_.lacks_lease()) return false;
  lease_timer_ = when([this] { return !access_.lacks_lease(); },
                      [this] {
                        lease_timer_.cancel();
                        go_on([this] { awaits_lease(); });
                      });
  return true;
}

void Connection::take_frames(ReceiveBuffer& buffer) {
  if (awaits_lease()) return;
  while (waits_ == 0 && tasks_.empty()) {
    if (phase_ == Phase::ended) return buffer.clear();
    if (phase_ == Phase::first_header || phase_ == Phase::second_header) {
      if (buffer.size() < amqp_header.size()) return;
      take_header(buffer.take(amqp_header.size()).view());
      continue;
    }
    Frame frame;
    const std::uint32_t most = phase_ < Phase::open ? security::kLoginFrameBytes : settings().max_frame_bytes;
    const FrameStep step = decode_frame(buffer.readable(), most, frame);
    if (step.status == FrameStep::Status::need_more) return buffer.want(step.bytes);
    if (step.status == FrameStep::Status::failed) {
      fail({condition::framing_error, std::string(step.problem)});
      end();  // its answer could not be told from the rest
    } else if (!frame.performative.is_null()) {
      take_frame(frame);
    }
    buffer.skip(step.bytes);
    if (is_draining_ && is_open()) return;
  }
}

void Connection::take_frame(const Frame& frame) {
  if ((frame.type == FrameType::sasl) != (phase_ < Phase::open))
    return fail({condition::framing_error, "a frame of another layer"});
  if (phase_ < Phase::open) return take_sasl(frame);
  const Descriptor kind = frame.performative.descriptor();
  if (kind == Descriptor::close) return take_close();
  if (phase_ == Phase::closing) return;
  if (phase_ == Phase::open) {
    if (Open open; kind == Descriptor::open && decode(frame.performative, open)) return take_open(open);
    return fail({condition::decode_error, "a connection begins with open"});
  }
  if (vhost_->deleted()) return end_with_vhost();
  if (kind == Descriptor::begin) {
    if (Begin begin; decode(frame.performative, begin)) return take_begin(frame.channel, begin);
    return fail({condition::decode_error, "a malformed begin"});
  }
  const auto found = sessions_.find(frame.channel);
  if (found == sessions_.end()) return fail({condition::illegal_state, "a frame on a channel without a session"});
  if (kind == Descriptor::end) return take_end(*found->second);
  if (!found->second->is_ending) take_session_frame(*found->second, kind, frame);
  if (is_open() && found->second->is_ending) doom_transaction_of(frame);
}

void Connection::end_with_vhost() {
  fail({condition::connection_forced, fmt::format("vhost '{}' is deleted", vhost_->name())});
}

void Connection::take_session_frame(Session& session, Descriptor kind, const Frame& frame) {
  const Value& said = frame.performative;
  if (Transfer transfer; kind == Descriptor::transfer && decode(said, transfer)) {
    if (Link* link = find_attached(session, transfer.handle)) take_transfer(*link, transfer, frame.payload);
  } else if (Disposition disposition; kind == Descriptor::disposition && decode(said, disposition)) {
    take_disposition(session, disposition, said);
  } else if (Flow flow; kind == Descriptor::flow && decode(said, flow)) {
    take_flow(session, flow);
  } else if (Detach detach; kind == Descriptor::detach && decode(said, detach)) {
    if (Link* link = find_attached(session, detach.handle)) take_detach(*link, detach.closed);
  } else if (kind == Descriptor::attach) {
    take_attach(session, said);
  } else {
    fail({condition::decode_error, "a performative that is malformed, or none of a session"});
  }
}

FrameWriter& Connection::out(std::size_t expected_bytes) {
  if (!out_) out_.emplace(std::clamp(expected_bytes, kSmallOutput, kLargeOutput));
  return *out_;
}

void Connection::finish_frame(std::size_t begun) {
  ByteWriter& bytes = out().bytes();
  if (phase_ >= Phase::closing) return bytes.truncate(begun);  // nothing comes behind `close`
  if (bytes.size() - begun <= max_frame_bytes_) return end_frame(bytes, begun);
  bytes.truncate(begun);
  fail({condition::frame_size_too_small, "an answer does not fit into max-frame-size"});
}

// -- the end of a turn ------------------------------------------------------------------------------------------------

void Connection::go_on(const std::function<void()>& work) {
  if (is_open()) turn(work);
}

void Connection::work_on_later() {
  loop().post(guard([this] {
    go_on([this] {
      while (!tasks_.empty()) {
        // Off the list while it runs: it may add to that, or fail the connection.
        std::function<bool()> step = std::move(tasks_.front());
        tasks_.pop_front();
        if (step() || !is_open()) continue;
        tasks_.push_front(std::move(step));
        return work_on_later();
      }
      if (is_draining_ && is_open()) drain();
    });
  }));
}

void Connection::send_what_waits() {
  arrived_ = Timestamp(-1);
  if (!batches_.empty())
    for (amqp::SealedBatch& sealed : batches_.take()) send_batch(std::move(sealed));
  settlements_.take([this](std::uint32_t host, std::vector<Settle::Range> ranges) {
    send(access_.queue_host(host), Settle{id(), std::move(ranges)});
  });
}

void Connection::finish_turn() {
  runs_left_ = portion(amqp::runs_in_turn);
  if (phase_ == Phase::ended || !has_stream()) return;
  send_what_waits();  // a drain has to find what came before it
  if (is_lost_) return (flights_ == 0 && !commit_) || !is_open() ? end() : void();
  // Serving one may touch others.
  for (std::size_t i = 0; i < due_.size(); ++i) {
    Link* link = find(due_[i]);
    if (!link) continue;
    if (link->kind != Link::Kind::nothing && is_open()) link->is_outbound ? serve(*link) : grant_credit(*link);
    link->is_due = false;
    count_kept(*link);
  }
  due_.clear();
  steps_ = 0;
  send_what_waits();
  if (!unconfirmed_.empty()) confirm_settlements();
  flush();
  put_back_pressure();
}

void Connection::flush() {
  if (!out_ || !has_stream() || is_lost_) return;
  const std::size_t bytes = out_->size();
  stream().write(out_->finish());
  out_.reset();
  last_sent_ms_ = loop().now_ms();
  services_.metrics.amqp_bytes_sent += bytes;
  // Not an empty frame: each would put the connection behind all others that share its quota.
  if (has_consumed_ && bytes > frame_header_bytes) charge(Direction::consume, bytes);
}

void Connection::touch(Link& link) {
  if (!std::exchange(link.is_due, true)) due_.push_back(link.number);
}

void Connection::touch(LinkNumber number) {
  if (Link* link = find(number)) touch(*link);
}

void Connection::postpone(Link& link) {
  if (!std::exchange(link.is_postponed, true)) postponed_.push_back(link.number);
  if (!postponed_timer_.running()) postponed_timer_ = after(kPostponedMs, [this] { touch_postponed(); });
}

void Connection::touch_postponed() {
  postponed_timer_.cancel();
  const auto touch_all = [this] {
    for (const LinkNumber number : std::exchange(postponed_, {}))
      if (Link* link = find(number)) {
        link->is_postponed = false;
        touch(*link);
      }
  };
  // All timers that are due are one handler, and each connection may have work for milliseconds.
  loop().post(guard([this, touch_all] { turn(touch_all); }));
}

void Connection::drained() {
  touch_postponed();
}

// -- bounds -----------------------------------------------------------------------------------------------------------

void Connection::count_kept(Link& link) {
  std::uint64_t bytes = link.fixed_bytes + link.in.unfinished_bytes.capacity() + link.out.parked_bytes +
                        (link.in.in_parts.size() + link.out.parked.size()) * kEntryBytes;
  for (const Bytes& reply : link.out.replies) bytes += reply.pinned() + kEntryBytes;
  if (link.in.ledger) bytes += link.in.ledger->memory_bytes();
  kept_bytes_ += bytes - std::exchange(link.kept_bytes, bytes);
  Session& session = link.session;
  bytes = session.unsettled.memory_bytes() + session.taken_back.memory_bytes() + session.detached.memory_bytes() +
          session.remembered.size() * Ledgers::entry_bytes;
  if (session.unfinished)
    for (const Bytes& piece : session.unfinished->pieces) bytes += piece.pinned();
  kept_bytes_ += bytes - std::exchange(session.kept_bytes, bytes);
}

void Connection::put_back_pressure() {
  const LimitSettings& limits = services_.settings.limits;
  budget_.set(in_flight_bytes_);
  std::uint64_t kept = kept_bytes_ + sessions_.size() * (sizeof(Session) + kEntryBytes) + scratch_.capacity();
  for (const auto& [name, each] : transactions_) kept += each.memory_bytes();
  for (const Transaction& each : undone_) kept += each.memory_bytes();
  if (commit_) kept += commit_->transaction.memory_bytes();
  kept_.set(this, kept, [this] {
    turn([this] {
      fail({condition::resource_limit_exceeded, "memory budget exceeded: this connection uses the most memory"});
      end();
    });
  });
  if (overdrawn_bytes_ > 0 && !is_node_short()) overdrawn_bytes_ = 0;
  // Nobody tells when the shortage is over, and the links that would look may have failed.
  if (overdrawn_bytes_ > 0 && !postponed_timer_.running())
    postponed_timer_ = after(kPostponedMs, [this] { touch_postponed(); });
  // With hysteresis, so that a socket is not stopped and started for every batch.
  const bool is_full = lease_timer_.running() || in_flight_bytes_ > limits.max_inflight_bytes / (is_paused_ ? 2 : 1) ||
                       budget_.is_past_window() ||
                       overdrawn_bytes_ > limits.max_inflight_bytes ||  // more than can have been on its way
                       confirmations_ >= kMostConfirmations || abandoned_readers_ >= amqp::kMostAbandonedReaders ||
                       access_.is_over_any_quota() || stream().unsent_bytes() > limits.max_send_buffer_bytes;
  const bool pauses = waits_ > 0 || !tasks_.empty() || (is_open() && (is_draining_ ? !is_commit_followed_ : is_full));
  if (pauses == std::exchange(is_paused_, pauses)) return;
  last_received_ms_ = loop().now_ms();  // who is not listened to is not silent
  pauses ? stream().pause_reading() : stream().resume_reading();
}

void Connection::charge(Direction direction, std::size_t bytes) {
  access_.charge(this, direction, bytes, [this] {
    if (is_open()) put_back_pressure();  // what the client has sent is read before more deliveries begin the next pause
    loop().after(2, guard([this] { touch_postponed(); }));
  });
}

// -- what an operator sees --------------------------------------------------------------------------------------------

bool Connection::describe_client(ClientFacts& facts, bool with_details) {
  if (!is_open() || is_lost_) return false;
  access_.describe(facts);
  facts.version = "1.0";
  facts.client_id = container_;
  facts.software = software_;
  facts.properties = properties_;
  facts.vhost = vhost_->name();
  facts.keep_alive_s = peer_idle_ms_ / 1000;
  facts.channel_count = sessions_.size();
  facts.consumer_count = consumers_;
  if (!with_details) return true;
  facts.in_flight = 0;
  for (const auto& [channel, session] : sessions_) {
    ClientFacts::Channel seen{.number = channel, .unacknowledged = session->unsettled.size(), .confirms = true};
    for (const auto& [handle, link] : session->links) {
      seen.transactional |= link->kind == Link::Kind::coordinator;
      if (link->kind != Link::Kind::messages) continue;
      if (!link->is_outbound) {
        if (facts.senders.size() < ClientFacts::kMostDetails)
          facts.senders.push_back(
              {link->name, link->in.node ? address_of(*link->in.node) : "", link->in.is_stopped ? 0 : link->credit});
        continue;
      }
      ++seen.consumers;
      if (facts.consumers.size() < ClientFacts::kMostDetails)
        facts.consumers.push_back({link->name, link->out.queue_name, channel, link->credit, !link->out.sends_settled});
    }
    *facts.in_flight += seen.unacknowledged;
    if (facts.channels.size() < ClientFacts::kMostDetails) facts.channels.push_back(seen);
  }
  return true;
}

void Connection::kick(std::string_view reason) {
  enter([&] { turn([&] { fail({condition::connection_forced, std::string(reason)}); }); });
}

}  // namespace braid::amqp10
