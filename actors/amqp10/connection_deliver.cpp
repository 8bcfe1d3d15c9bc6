// Braid, Apache-2.0.
//
// Messages to the client. A link's credit is passed on to the host of its queue; what comes is parked, and written at
// the end of the turn as far as credit and the session's window go: sections into one block, large payloads as slices
// of the log's own memory.
//
// A link with a selector, and a browser, leave the queue's order alone: they look through what is ready, and the first
// claims what matches. So what one selector passes over is still there for everybody else.
#include "actors/amqp10/connection.hpp"
#include "actors/core/spans.hpp"

namespace braid::amqp10 {

namespace {

using Reads = Outbound::Reads;
using Drain = Outbound::Drain;

/// Of a frame with a transfer, beside its payload, at most; and of a message's sections, about.
constexpr std::size_t kTransferBytes = 48, kSectionBytes = 96;
/// What a transactional state adds to that.
constexpr std::size_t kStateBytes = 48;
/// Credit that is passed on at a time. A stream has no window in bytes, and a look through a queue costs more.
constexpr std::uint32_t kQueueCredit = 8192, kStreamCredit = 256, kScanCredit = 256;
constexpr std::uint64_t kStepsOfMessage = 400, kStepsOfHeadByte = 4;
/// One message that has cost a selector all its budget ends the turn.
constexpr std::uint64_t kStepsOfTurn = rules::Budget{}.steps;
/// A browser is no consumer and is told of nothing: it looks again when it gets credit, and this often.
constexpr std::int64_t kBrowseMs = 1000;

const Error kShut{condition::not_allowed, "an extension that must check each message is stopped"};

amqp::Held held_of(const Link& link, const MessageRun& run, Offset first, std::uint32_t count) {
  const Outbound& out = link.out;
  return {0, count, run.priority, out.holds() ? out.loop : amqp::stream_loop, true, first, out.queue, link.number};
}

std::string state_in(std::string_view transaction) {
  ByteWriter bytes;
  Writer to(bytes);
  encode(to, State{.transaction = transaction});
  return std::string(bytes.view());
}

}  // namespace

void Connection::take_credit(Link& link, std::uint32_t credit, bool drain) {
  Outbound& out = link.out;
  link.credit = credit;
  out.drain = drain ? Drain::wanted : Drain::no;
  out.scan.has_news |= drain || out.reads == Reads::copies;
  // Less than the queue was given. Its host has this before the client has an echo, so what is published behind that
  // is not sent here, only to go back as if it had been delivered.
  if (credit < out.promised && out.reads == Reads::queue)
    send(access_.queue_host(out.loop),
         GrantCredit{.queue = out.queue, .session = id(), .consumer = link.number, .revokes = out.promised - credit});
}

void Connection::deliver(const DeliverMessages& message) {
  if (const auto stopping = stopping_.find(message.consumer); stopping != stopping_.end()) {
    for (const MessageRun& run : message.runs)
      settle({0, run.count, run.priority, stopping->second, true, run.first, message.queue, message.consumer},
             Settlement::requeue_uncounted);
    return;
  }
  Link* link = find(message.consumer);
  if (!link || link->is_detached || link->session.is_ending || link->out.is_resuming) return;
  Outbound& out = link->out;
  out.promised -= message.messages + message.unused + message.revoked;
  if (out.reads == Reads::queue) out.owed_bytes += message.bytes;
  if (message.unused > 0 && out.drain == Drain::asked && !out.scans()) out.drain = Drain::exhausted;
  out.scan.has_news |= message.wants;
  out.scan.has_returns |= message.returned;
  for (const MessageRun& run : message.runs) park(*link, run);
  touch(*link);
  if (message.runs.empty()) return;
  const bool shares_payloads = message.bytes > message.messages * std::uint64_t{FrameWriter::share_from_bytes};
  this->out(message.messages * kSectionBytes + (shares_payloads ? 0 : message.bytes));
}

void Connection::park(Link& link, MessageRun run) {
  link.out.parked_count += run.count;
  link.out.parked_bytes += run.records.pinned() + run.amendment.size();
  link.out.parked.push_back(std::move(run));
}

void Connection::serve(Link& link) {
  Outbound& out = link.out;
  Session& session = link.session;
  const auto can_send = [&] { return link.credit > 0 && session.can_send() && steps_ < kStepsOfTurn; };
  while (!out.parked.empty() && can_send() && !out.waits_at_gate) write_run(link);
  for (; !out.replies.empty() && can_send(); out.replies.pop_front())
    write_message(link, next_tag(link), {}, out.replies.front(), {});
  if (link.kind == Link::Kind::nothing) return;
  // The client has taken credit back: others may want these.
  if (link.credit == 0 && out.holds()) give_back_parked(link);
  if (!session.can_send() && !std::exchange(link.is_blocked, true)) session.blocked.push_back(link.number);
  if (steps_ >= kStepsOfTurn) {
    postpone(link);
    postponed_timer_ = after(0, [this] { touch_postponed(); });
  }
  if (link.kind == Link::Kind::messages) ask_for_more(link);
  if (out.drain == Drain::no || session.unfinished) return;
  const bool has_nothing = out.parked.empty() && out.replies.empty() && out.promised == 0 &&
                           (out.drain == Drain::exhausted || link.kind != Link::Kind::messages);
  if (link.credit > 0 && !has_nothing) return;
  link.delivery_count += std::exchange(link.credit, 0);
  out.drain = Drain::no;
  write_flow(session, &link, true);
}

// -- writing ----------------------------------------------------------------------------------------------------------

/// Of the first that is parked, as many as may go.
void Connection::write_run(Link& link) {
  Outbound& out = link.out;
  Session& session = link.session;
  MessageRun& run = out.parked.front();
  amqp::Held sent = held_of(link, run, run.first, 0);
  const auto note_sent = [&] {
    if (sent.count == 0) return;
    services_.metrics.amqp_delivered += sent.count;
    if (run.redelivered) services_.metrics.amqp_redelivered += sent.count;
    sent.first_tag = session.next_delivery - sent.count;
    sent.delivered_ms = loop().now_ms();
    sent.timeout_ms = out.timeout_ms;
    note_unsettled(link, sent);
    sent.first.value += std::exchange(sent.count, 0);
  };
  RunWalker walker(run);
  RecordView record;
  amqp::MessageRecord stored;
  std::uint32_t walked = 0;
  bool is_too_large = false, has_ended = false, is_shut = false;
  for (; walked < run.count && link.credit > 0 && session.can_send() && steps_ < kStepsOfTurn; ++walked) {
    if ((has_ended = !walker.next(record))) break;
    const Written composed = compose(link, run, record, stored, services_.delivery_hooks);
    if (fate_ > Fate::dropped) [[unlikely]] {
      is_shut = std::exchange(fate_, Fate::passed) == Fate::kept;
      walker.rewind(walked);
      break;
    }
    if (fate_ == Fate::dropped ||
        (!out.filter.empty() && !out.scans() && !matches(link, record, composed, stored.body))) {
      fate_ = Fate::passed;
      note_sent();
      settle(held_of(link, run, sent.first, 1), Settlement::acknowledge);
      ++sent.first.value;
      continue;
    }
    const std::size_t bytes = scratch_.size() + stored.body.size() + composed.footer.size();
    if ((is_too_large = out.max_message_bytes != 0 && bytes > out.max_message_bytes)) break;
    if (walked == 0 && !run.redelivered && out.holds())
      services_.metrics.amqp_delivery.add_us((loop().wall_clock().value - record.timestamp.value) * 1000);
    if (services_.spans) [[unlikely]]
      services_.spans->note_amqp(SpanRecorder::Step::deliver, stored.exchange, stored.routing_key, stored.properties,
                                 {id(), session.channel, out.sends_settled ? 0 : session.next_delivery});
    // What is copied anyway needs no reference to the log's memory.
    const bool is_copied =
        stored.body.size() < FrameWriter::share_from_bytes && bytes + kTransferBytes + kStateBytes <= max_frame_bytes_;
    const DeliveryTag tag = out.holds() && !out.sends_settled
                                ? DeliveryTag::of_message(DeliveryTag::place_of(out.queue, run.priority, record),
                                                          static_cast<std::uint32_t>(session.next_delivery))
                                : next_tag(link);
    write_message(link, tag, scratch_.view(),
                  is_copied                                           ? Bytes::literal(stored.body)
                  : stored.body.data() == revised_body_.view().data() ? revised_body_
                                                                      : walker.share(stored.body),
                  composed.footer);
    ++sent.count;
  }
  note_sent();
  if (has_ended) walked = run.count;
  MessageRun rest = walker.rest(walked);
  out.parked_count -= walked;
  if (rest.count == 0) out.parked_bytes -= run.records.pinned() + run.amendment.size();
  rest.count == 0 ? out.parked.pop_front() : void(run = std::move(rest));
  if (is_too_large)
    fail(link, {condition::message_size_exceeded, "a message is larger than this link's max-message-size"});
  if (is_shut) fail(link, kShut);
}

/// What is sent settled is accepted: at once, or with the transaction that acquires it.
void Connection::note_unsettled(Link& link, const amqp::Held& sent) {
  Session& session = link.session;
  Transaction* transaction = find_transaction(link.out.transaction);
  if (!link.out.sends_settled) {
    link.out.unsettled += sent.count;
    session.unsettled.add(sent);
    if (transaction) transaction->acquired.push_back(sent);
  } else if (transaction) {
    transaction->retired += sent.count;
    transaction->retirements.push_back(
        {session.channel, session.serial, sent, Settlement::acknowledge, {.settled = true}});
  } else {
    settle(sent, Settlement::acknowledge);
  }
}

DeliveryTag Connection::next_tag(const Link& link) const {
  return DeliveryTag::of_number(static_cast<std::uint32_t>(link.session.next_delivery), link.session.serial,
                                tag_bytes_);
}

/// Into `scratch_`: all that stands before the payload.
Written Connection::compose(Link& link, const MessageRun& run, const RecordView& record, amqp::MessageRecord& stored,
                            bool is_hooked) {
  record_reader_.read(record, run.amendment, stored);
  if (is_hooked) [[unlikely]]
    fate_ = hook_delivery(link, run, record, stored);
  Outgoing message{stored.exchange, stored.routing_key,   stored.properties, stored.envelope,
                   stored.body,     stored.dead_lettered, !run.redelivered,  run.deliveries};
  if (link.out.reads == Reads::stream) message.stream_offset = record.offset.value;
  message.annotates_count = link.out.is_quorum;
  message.arrived_ms = record.timestamp.value;
  scratch_.truncate(0);
  const Written written = write_before_payload(scratch_, message);
  steps_ += kStepsOfMessage + kStepsOfHeadByte * written.head_bytes;
  return written;
}

bool Connection::matches(const Link& link, const RecordView& record, const Written& composed,
                         std::string_view payload) {
  Message head;
  if (decode_own_head(scratch_.view().substr(0, composed.head_bytes), head)) return false;
  const std::int64_t now_ms = loop().wall_clock().value;
  // A queue sees to that for its head only.
  if (link.out.scans() && head.header.ttl_ms &&
      record.timestamp.value < services_.expiry_clock.now().value - *head.header.ttl_ms)
    return false;
  return link.out.filter.matches(SelectedMessage(head, payload), now_ms, steps_);
}

void Connection::write_message(Link& link, const DeliveryTag& tag, std::string_view head, const Bytes& payload,
                               std::string_view footer) {
  Session& session = link.session;
  Transfer transfer;
  transfer.handle = link.handle;
  transfer.delivery_id = static_cast<std::uint32_t>(session.next_delivery++);
  transfer.settled = link.out.sends_settled;
  --link.credit;
  ++link.delivery_count;
  const std::size_t bytes = head.size() + payload.size() + footer.size();
  std::string state;
  if (!link.out.transaction.empty() && find_transaction(link.out.transaction)) state = state_in(link.out.transaction);
  if (bytes + kTransferBytes + (state.empty() ? 0 : kStateBytes) > max_frame_bytes_) {
    session.unfinished =
        Departure{link.number, transfer, tag, state, {Bytes::copy(head), payload, Bytes::copy(footer)}};
    return write_unfinished(session);
  }
  transfer.tag = tag.view();
  if (!state.empty()) transfer.state = Value::of(state);
  write_transfer(session, transfer, bytes);
  out().bytes().raw(head);
  out().slice(payload);
  out().bytes().raw(footer);
}

void Connection::write_transfer(Session& session, const Transfer& transfer, std::size_t payload_bytes) {
  ByteWriter& bytes = out().bytes();
  const std::size_t begun = begin_frame(bytes, FrameType::amqp, session.channel);
  Writer to(bytes);
  encode(to, transfer);
  end_frame(bytes, begun, payload_bytes);
  ++session.next_outgoing_id;
  --session.remote_window;
}

/// And when there is room behind it, the links that have waited go on.
void Connection::write_unfinished(Session& session) {
  while (session.unfinished && session.remote_window > 0) {
    auto& [link, transfer, tag, state, pieces] = *session.unfinished;
    transfer.tag = tag.view();
    if (!state.empty()) transfer.state = Value::of(state);
    const std::size_t left = pieces[0].size() + pieces[1].size() + pieces[2].size();
    std::size_t room = std::min(left, max_frame_bytes_ - kTransferBytes - (state.empty() ? 0 : kStateBytes));
    transfer.more = room < left;
    write_transfer(session, transfer, room);
    for (Bytes& piece : pieces) {
      const std::size_t part = std::min(room, piece.size());
      out().slice(piece.slice(0, part));
      piece = piece.slice(part);
      room -= part;
    }
    if (!transfer.more) session.unfinished.reset();
  }
  if (!session.can_send()) return;
  for (const LinkNumber number : std::exchange(session.blocked, {})) {
    find(number)->is_blocked = false;
    touch(number);
  }
}

void Connection::give_back_parked(Link& link) {
  for (const MessageRun& run : std::exchange(link.out.parked, {}))
    settle(held_of(link, run, run.first, run.count), Settlement::requeue_uncounted);
  link.out.parked_count = 0;
  link.out.parked_bytes = 0;
}

// -- asking for more --------------------------------------------------------------------------------------------------

bool Connection::is_congested() {
  return access_.is_over_quota(Direction::consume) ||
         stream().unsent_bytes() + (out_ ? out_->size() : 0) > services_.settings.limits.max_send_buffer_bytes / 4;
}

/// How many it would like to have parked or on their way.
std::uint32_t Connection::appetite(const Link& link) const {
  const Outbound& out = link.out;
  const std::uint64_t most = settings().max_unacknowledged;
  const auto credit = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(link.credit, most - std::min(most, link.session.unsettled.size())));
  if (out.reads != Reads::stream) return std::min(credit, out.scans() ? kScanCredit : kQueueCredit);
  // Reading ahead takes nothing from anybody, and much may have to be passed over for one that matches.
  return credit > 0 && !out.filter.empty() ? kStreamCredit : std::min(credit, kStreamCredit);
}

void Connection::ask_for_more(Link& link) {
  Outbound& out = link.out;
  if (is_congested()) return postpone(link);
  const std::uint32_t wanted = appetite(link), has = out.promised + out.parked_count;
  if (wanted == 0 && link.credit > 0) {  // too much is unsettled
    if (out.drain != Drain::no) out.drain = Drain::exhausted;
    postpone(link);
  }
  if (out.scans()) return has < wanted && out.parked.empty() ? scan(link) : void();
  GrantCredit grant{out.queue, id(), link.number};
  if (out.drain != Drain::exhausted && has < wanted && (out.promised <= wanted / 2 || out.drain == Drain::wanted))
    grant.messages = wanted - has;
  // Less than a quarter of a window is not worth a message of its own.
  if (out.parked.empty() && (grant.messages > 0 || out.owed_bytes >= settings().delivery_window_bytes / 4))
    grant.bytes = std::exchange(out.owed_bytes, 0);
  out.promised += grant.messages;
  const bool begins_drain = out.drain == Drain::wanted || (out.drain == Drain::exhausted && out.promised > 0);
  if (out.drain == Drain::wanted) out.drain = Drain::asked;
  grant.drain = out.drain != Drain::no;
  if (grant.messages == 0 && grant.bytes == 0 && !begins_drain) return;
  out.stream ? send(out.stream, grant) : send(access_.queue_host(out.loop), grant);
}

void Connection::scan(Link& link) {
  Outbound& out = link.out;
  Scan& scan = out.scan;
  if (scan.is_asking || out.waits_at_gate) return;
  if (std::exchange(scan.has_returns, false)) std::fill(scan.next.begin(), scan.next.end(), Offset(0));
  if (std::exchange(scan.has_news, false)) scan.priority = static_cast<int>(scan.next.size()) - 1;
  if (scan.priority < 0) {
    if (out.drain != Drain::no) out.drain = Drain::exhausted;
    return out.reads == Reads::copies ? browse_later(link) : void();
  }
  scan.is_asking = true;
  const auto priority = static_cast<std::uint8_t>(scan.priority);
  inquire<QueuePeeked>((*hosts_)[out.loop], PeekQueue{out.queue, priority, scan.next[priority], kScanCredit},
                       [this, number = link.number](const QueuePeeked& peeked) {
                         if (Link* still = find(number); still && still->kind != Link::Kind::nothing)
                           scanned(*still, peeked);
                         else
                           --abandoned_readers_;
                       });
}

void Connection::browse_later(Link& link) {
  if (!std::exchange(link.out.scan.is_resting, true)) browsing_.push_back(link.number);
  if (browse_timer_.running()) return;
  browse_timer_ = after(kBrowseMs, [this] {
    browse_timer_.cancel();
    go_on([this] {
      for (const LinkNumber number : std::exchange(browsing_, {}))
        if (Link* browser = find(number)) {
          browser->out.scan.is_resting = false;
          browser->out.scan.has_news = true;
          touch(*browser);
        }
    });
  });
}

void Connection::scanned(Link& link, const QueuePeeked& peeked) {
  Outbound& out = link.out;
  out.scan.is_asking = false;
  if (peeked.error == QueueErrc::unknown_queue)
    return fail(link, {condition::resource_deleted, "the queue is deleted"});
  if (peeked.error != QueueErrc::none) return postpone(link);
  touch(link);
  Offset& next = out.scan.next[static_cast<std::size_t>(out.scan.priority)];
  next = peeked.next;
  ClaimMessages claim{out.queue, id(), link.number, {}};
  for (const MessageRun& one : peeked.runs) {
    if (out.promised + out.parked_count + claim.runs.size() >= appetite(link) || steps_ >= kStepsOfTurn) {
      next = one.first;
      break;
    }
    RecordView record;
    amqp::MessageRecord stored;
    if (!RunWalker(one).next(record)) continue;
    // A selector may not find out what a hook hides.
    const Written composed = compose(link, one, record, stored, services_.delivery_hooks && !out.filter.empty());
    const Fate fate = std::exchange(fate_, Fate::passed);
    if (fate == Fate::kept) return fail(link, kShut);
    if (fate == Fate::open) {
      next = one.first;
      break;
    }
    if (fate == Fate::dropped || !matches(link, record, composed, stored.body)) continue;
    out.reads == Reads::copies ? park(link, one) : claim.runs.push_back(one);
  }
  if (next >= peeked.end) --out.scan.priority;
  if (claim.runs.empty()) return;
  out.promised += static_cast<std::uint32_t>(claim.runs.size());
  send((*hosts_)[out.loop], std::move(claim));
}

void Connection::stop_consuming(Link& link) {
  Outbound& out = link.out;
  --consumers_;
  --services_.metrics.amqp_consumers;
  give_back_parked(link);
  const bool comes_again = out.holds() && (out.default_outcome == Settlement::requeue ||
                                           out.default_outcome == Settlement::requeue_uncounted);
  in_portions([this, &link, comes_again, from_tag = std::uint64_t{0}]() mutable {
    const auto each = [&](const amqp::Held& held) {
      settle_by_default(held);
      if (comes_again && link.is_detached) link.session.taken_back.put_back(held);
      if (comes_again && link.is_suspended) remember_detached(link.session, held);
    };
    return link.out.unsettled == 0 || link.session.unsettled.take_of(link.number, from_tag, runs_left_, each);
  });
  if (out.stream || out.scan.is_asking) ++abandoned_readers_;
  if (out.stream) {
    monitor(out.stream);
    send(out.stream, amqp::StopStream{});
  }
  if (!out.holds()) return;
  // What a transaction has retired stays the consumer's until that ends, and so does what waits for its portion.
  send_what_waits();
  stopping_.emplace(link.number, out.loop);
  inquire<ConsumeStopped>(access_.queue_host(out.loop), StopConsuming{out.queue, id(), link.number, !is_open(), false},
                          [this, number = link.number](const ConsumeStopped&) { stopping_.erase(number); });
}

}  // namespace braid::amqp10
