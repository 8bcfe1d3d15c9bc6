// Braid, Apache-2.0.
//
// A session that outlives its connection, as the actor of a connection sees it: a queue that it consumes, and a
// registry that it tells what changes. Messages come from the queue as the client's window takes them, and go back
// there when the connection ends. What the client has done with them is told once a turn.
//
//   QoS 1   PUBACK: acknowledged
//   QoS 2   PUBREC: received, and that is stored before PUBREL goes out; PUBCOMP: finished
//
// What a client publishes at QoS 2 gets a name that is stored before anything else is done with it, and is released
// before PUBCOMP goes out (actors/log/publish_names.hpp).
#include <algorithm>

#include "actors/mqtt/session.hpp"
#include "actors/routing/shared_groups.hpp"
#include "model/portion.hpp"
#include "persistence/queue/message_run.hpp"

namespace braid::mqtt {

namespace {
/// Messages that the queue may send in one turn, though the client's window is larger.
constexpr std::uint32_t kDeliveredAtOnce = 2500;
/// Messages that a router gives to other members in one go: for each it may have to pass all who are away.
constexpr std::size_t kOfferedAtOnce = 32;
}  // namespace

void Session::take_up(const LastingSession& session) {
  lasting_ = std::make_unique<Lasting>();
  lasting_->queue = queue_of_session(session.number);
  lasting_->consuming = session.may_have_messages;
  lasting_->serving_since = session.serving_since;
  for (const auto& [filter, options] : session.shared_filters) note_shared(filter.view(), options);
  state_.number = session.number;
  state_.unreleased = std::move(*session.unreleased);
  state_.retained = std::move(*session.retained);
}

// -- messages to the client -------------------------------------------------------------------------------------------

void Session::consume() {
  lasting_->consuming = !only_subscribes_;
  if (only_subscribes_) return;
  StartConsuming request;
  request.queue = lasting_->queue;
  request.session = QueueConsumer(SessionActor(this));
  request.granted = true;
  request.window_bytes = services_.settings.mqtt_protocol.queue_memory_bytes;
  ask(
      this, access_.queue(), std::move(request),
      [this](const ConsumeStarted& started) {
        if (phase_ != Phase::connected) return;
        if (started.error != QueueErrc::none)
          return end(ReasonCode::unspecified_error, "the session's queue cannot be read");
        // What was received is in the window, too [MQTT-3.3.4-9].
        for (const Offset offset : started.received) lasting_->window.begin(offset, Outbound::State::wants_pubcomp);
        const std::size_t open = lasting_->window.size();
        const auto resume = [this, open, received = started.received](const SettlementsSynced& reply) {
          if (phase_ != Phase::connected) return;
          if (reply.error != QueueErrc::none)
            return end(ReasonCode::unspecified_error, "what the client received cannot be stored");
          for (const Offset offset : received)
            if (const PacketId id = StoredWindow::packet_id(offset); lasting_->window.find(id))
              encode_acknowledgement(out(), level_, PacketType::pubrel, id);
          lasting_->credit += static_cast<std::int32_t>(receive_maximum_) - static_cast<std::int32_t>(open);
          tell_queue();
          flush();
        };
        if (started.received.empty() || services_.settings.mqtt_protocol.session_durability == Durability::memory)
          return resume({});
        // The connection before may have ended while that was on its way to the disk.
        ask(this, access_.queue(), SyncSettlements{}, resume,
            [this](caf::error) { end(ReasonCode::unspecified_error, "the queue host is gone"); });
      },
      [this](caf::error) { end(ReasonCode::unspecified_error, "the queue host is gone"); });
}

void Session::deliver(const DeliverMessages& message) {
  if (phase_ != Phase::connected) return;  // they go back with the end of the connection
  lasting_->written_bytes += message.bytes;
  // A new leader of the queue has none of the credit, which is granted again.
  lasting_->granted -= std::min(lasting_->granted, message.messages + message.revoked);
  lasting_->credit += static_cast<std::int32_t>(message.revoked);
  for (const MessageRun& run : message.runs) {
    RunWalker walker(run);
    RecordView record;
    while (walker.next(record)) {
      if (record.timestamp < lasting_->serving_since) lasting_->inherited_end = Offset(record.offset.value + 1);
      auto delivery = read_delivery(walker, record);
      if (delivery)
        lasting_->waiting.push_back({record.offset, std::move(*delivery), run.redelivered});
      else
        settle(record.offset, Settlement::acknowledge);
    }
  }
  send_stored();
  tell_queue();
  flush();
  count_kept();
}

void Session::send_stored() {
  auto& waiting = lasting_->waiting;
  while (!waiting.empty() && !delivery_waits_ &&
         (waiting.front().delivery.qos == 0 || lasting_->window.is_free(waiting.front().offset)))
    send_stored(waiting.pop_front());
  if (lasting_->retained_waiting == 0) advance_retained();
}

void Session::send_stored(const Lasting::Message& message, const Publication* judged) {
  const Delivery& delivery = message.delivery;
  const Publication* shown = delivery.publication.get();
  if (delivery.retain && !judged && lasting_->retained_waiting != 0) --lasting_->retained_waiting;
  OutboundPublish publish;
  publish.topic = shown->topic.view();
  if (!access_.receive(publish.topic, *shown)) {
    // A connection that is about to end leaves it for the next.
    if (!is_revoked()) set_aside(message);
    return;
  }
  if (services_.delivery_hooks || judged) [[unlikely]]
    if (!(shown = judged)) return hook_delivery(delivery, publish.topic, std::pair(message.offset, message.again));
  const Publication& publication = *shown;
  publish.qos = static_cast<QoS>(delivery.qos);
  publish.retain = delivery.retain;
  publish.subscription_identifiers = delivery.subscription_identifiers;
  if (publication.expiry_interval_s) {
    publish.message_expiry_interval_s = remaining_expiry_s(publication, services_.expiry_clock.now());
    // [MQTT-3.3.2-5]; not any more when it may have been sent [MQTT-4.3.3-7].
    if (*publish.message_expiry_interval_s == 0 && !message.again) {
      ++services_.metrics.mqtt_expired;
      count_dropped(publication, "expired");
      return drop_stored(message);
    }
  }
  if (delivery.qos != 0) {
    publish.packet_id = StoredWindow::packet_id(message.offset);
    // That a message was sent is written behind it, so a crash may have taken that. Without DUP some clients take it
    // for a new one, though they still hold its identifier [MQTT-3.3.1-1].
    publish.duplicate = message.again || (delivery.qos == 2 && message.offset < lasting_->inherited_end);
  }
  if (!fits(publication, publish)) {
    ++services_.metrics.mqtt_too_large;
    count_dropped(publication, "too_large");
    return drop_stored(message);
  }
  if (delivery.qos == 0) {
    settle(message.offset, Settlement::acknowledge);
  } else {
    auto& sent = lasting_->window.begin(
        message.offset, delivery.qos == 1 ? Outbound::State::wants_puback : Outbound::State::wants_pubrec);
    if (delivery.share != 0 && delivery.qos == 1) sent.shared = std::make_unique<const Delivery>(delivery);
    tell_share_busy();
  }
  write(publication, publish);
  ++services_.metrics.mqtt_delivered;
  if (publish.duplicate) ++services_.metrics.mqtt_redelivered;
}

/// The message stays in the queue, unsettled, and its place in the client's window goes to the next one. Such messages
/// may take half of the session's limits, so that a subscription that is wider than its ACLs crowds out nothing.
void Session::set_aside(const Lasting::Message& message) {
  const MqttSettings& limits = services_.settings.mqtt_protocol;
  const std::uint64_t bytes = queue_cost(message.delivery);
  if (lasting_->set_aside.size() >= (limits.max_queued_messages + 1) / 2 ||
      lasting_->set_aside_bytes + bytes > limits.max_queued_bytes / 2) {
    ++services_.metrics.mqtt_dropped;
    count_dropped(*message.delivery.publication, "not_authorized");
    return drop_stored(message);
  }
  lasting_->set_aside.push_back(message.offset);
  lasting_->set_aside_bytes += bytes;
  ++lasting_->credit;
}

void Session::offer_set_aside() {
  if (lasting_->set_aside.empty()) return;
  for (const Offset offset : std::exchange(lasting_->set_aside, {})) {
    settle(offset, Settlement::requeue_uncounted);
    --lasting_->credit;  // It was given back when the message was set aside.
  }
  lasting_->set_aside_bytes = 0;
  tell_queue();
}

/// A client that has had the message holds its identifier until PUBREL, and would take the next message under it for
/// this one. No PUBCOMP is waited for: some clients give none for an identifier that they do not know.
void Session::drop_stored(const Lasting::Message& message) {
  const bool may_have_been_sent = message.again || message.offset < lasting_->inherited_end;
  if (message.delivery.qos == 2 && may_have_been_sent && phase_ == Phase::connected)
    encode_acknowledgement(out(), level_, PacketType::pubrel, StoredWindow::packet_id(message.offset));
  settle(message.offset, Settlement::acknowledge);
}

void Session::settle(Offset offset, Settlement settlement) {
  // But for what was received the message has left the client's window.
  if (settlement != Settlement::receive) ++lasting_->credit;
  auto& settled = lasting_->settled;
  if (!settled.empty() && settled.back().settlement == settlement &&
      settled.back().first.value + settled.back().count == offset.value) {
    ++settled.back().count;
    return;
  }
  settled.push_back({lasting_->queue, 0, offset, 1, 0, settlement});
}

void Session::finish_stored(PacketId id, Settlement settlement) {
  settle(lasting_->window.find(id)->offset, settlement);
  lasting_->window.finish(id);
  tell_share_busy();
  send_stored();
}

void Session::tell_queue() {
  if (!lasting_->consuming || phase_ != Phase::connected) return;
  const SessionQueue host = access_.queue();
  if (!lasting_->settled.empty()) send(host, Settle{id(), std::exchange(lasting_->settled, {})});
  // What the socket does not take yet holds up what comes next.
  const std::uint64_t bytes = may_send() && !delivery_waits_ ? std::exchange(lasting_->written_bytes, 0) : 0;
  const std::uint32_t grant = std::min(static_cast<std::uint32_t>(std::max(lasting_->credit, 0)),
                                       portion(kDeliveredAtOnce) - lasting_->granted);
  lasting_->credit -= static_cast<std::int32_t>(grant);
  lasting_->granted += grant;
  if (grant != 0 || bytes != 0) send(host, GrantCredit{lasting_->queue, id(), 0, grant, bytes});
  if (lasting_->received.empty()) return;
  ++lasting_->answering;
  const auto release = [this, ids = std::exchange(lasting_->received, {})] {
    --lasting_->answering;
    if (phase_ != Phase::connected) return;
    for (const PacketId id : ids) encode_acknowledgement(out(), level_, PacketType::pubrel, id);
  };
  if (services_.settings.mqtt_protocol.session_durability == Durability::memory) return release();
  ask(
      this, host, SyncSettlements{},
      [this, release](const SettlementsSynced& reply) {
        if (reply.error != QueueErrc::none)
          return end(ReasonCode::unspecified_error, "what the client received cannot be stored");
        release();
        flush();
        put_back_pressure();
      },
      [this](caf::error) { end(ReasonCode::unspecified_error, "the queue host is gone"); });
}

void Session::handle_stored(const Puback& puback) {
  const StoredWindow::Sent* sent = lasting_->window.find(puback.packet_id);
  if (!sent) return;
  if (sent->state != Outbound::State::wants_puback)
    return end_after_protocol_error(ReasonCode::protocol_error, "a PUBACK for a message of QoS 2 [MQTT-4.3.3-4]");
  finish_stored(puback.packet_id, Settlement::acknowledge);
}

void Session::handle_stored(const Pubrec& pubrec) {
  StoredWindow::Sent* sent = lasting_->window.find(pubrec.packet_id);
  if (sent && sent->state == Outbound::State::wants_puback)
    return end_after_protocol_error(ReasonCode::protocol_error, "a PUBREC for a message of QoS 1 [MQTT-4.3.2-3]");
  if (is_failure(pubrec.reason)) {
    // The message is over, and PUBREL has no place in that [MQTT-4.3.3-4].
    if (sent)
      finish_stored(pubrec.packet_id,
                    sent->state == Outbound::State::wants_pubcomp ? Settlement::finish : Settlement::acknowledge);
    return;
  }
  if (!sent)
    return encode_acknowledgement(out(), level_, PacketType::pubrel, pubrec.packet_id,
                                  ReasonCode::packet_identifier_not_found);
  if (std::exchange(sent->state, Outbound::State::wants_pubcomp) != Outbound::State::wants_pubcomp)
    settle(sent->offset, Settlement::receive);
  lasting_->received.push_back(pubrec.packet_id);
}

void Session::handle_stored(const Pubcomp& pubcomp) {
  const StoredWindow::Sent* sent = lasting_->window.find(pubcomp.packet_id);
  if (!sent) return;
  if (sent->state != Outbound::State::wants_pubcomp)
    return end_after_protocol_error(ReasonCode::protocol_error,
                                    "a PUBCOMP for a message that no PUBREL was sent for [MQTT-4.3.3-5]");
  finish_stored(pubcomp.packet_id, Settlement::finish);
}

void Session::tell_share_busy() {
  if (lasting_->share_loops.empty()) return;
  const std::size_t open = lasting_->window.size();
  const bool busy = lasting_->busy ? open > receive_maximum_ / 2u : open >= receive_maximum_;
  if (busy != std::exchange(lasting_->busy, busy)) tell_standing();
}

bool Session::puts_off_retained(const RetainedFound& found) {
  std::uint64_t bytes = 0;
  for (const auto& message : found.messages)
    if (message->qos != 0) bytes += message->topic.size() + message->payload.size() + message->properties.size();
  if (state_.retained.front().qos == 0 || !services_.budget.holds_back(bytes)) return false;
  asking_retained_ = true;
  wait_until([this, bytes] { return !services_.budget.holds_back(bytes); },
             [this] {
               asking_retained_ = false;
               if (phase_ != Phase::connected) return;
               if (!state_.retained.empty() && state_.retained.front().filter.empty()) state_.retained.pop_front();
               advance_retained();
               put_back_pressure();
             });
  return true;
}

void Session::store_retained(const RetainedFound& found) {
  if (puts_off_retained(found)) return;
  RetainedCursor& current = state_.retained.front();
  const RetainedCursor before = current;
  QueueRetained request{lasting_->queue, {}, current.as_of, current.filter, taker_of(current)};
  std::size_t bytes = 0;
  for (const auto& publication : found.messages) {
    if (std::string_view name = publication->topic.view(); !access_.receive(name)) continue;
    Delivery delivery = retained_delivery(publication, current.qos, current.subscription_identifier);
    if (delivery.qos == 0) {
      write_publish(delivery);
      continue;
    }
    bytes += queue_cost(delivery);
    request.deliveries.push_back(std::move(delivery));
  }
  lasting_->retained_waiting = request.deliveries.size();
  // They are on their way, whatever becomes of the connection.
  if (found.more)
    current.position = found.position;
  else
    state_.retained.pop_front();
  const auto sent = [this, filter = before.filter, more = found.more] {
    if (!more) send(access_.registry(), RetainedSent{access_.whole_id(), state_.number, filter});
  };
  if (request.deliveries.empty()) {
    sent();
    flush();  // first, or this lot would not count as unsent
    advance_retained();
  } else {
    const auto answered = [this, sent, before, more = found.more, next = found.position](const RetainedQueued& reply) {
      if (reply.stored.error != QueueErrc::none) {
        // The next connection begins with this lot.
        state_.retained.erase_if([&](const RetainedCursor& cursor) {
          return more && cursor.filter.view() == before.filter.view() && cursor.position.view() == next.view();
        });
        state_.retained.push_back(before);
        return end(ReasonCode::unspecified_error, "retained messages could not be stored for the session");
      }
      sent();
      const std::uint64_t missing = reply.stored.refused + reply.left_out;
      if (missing == 0) return;
      services_.metrics.mqtt_dropped += reply.stored.refused;
      lasting_->retained_waiting -= std::min(lasting_->retained_waiting, missing);
      if (phase_ == Phase::connected) advance_retained();
    };
    // The actor stays until then, or nobody would count them.
    lasting_->retained_bytes += bytes;
    const auto arrived = [this, bytes] {
      lasting_->retained_bytes -= bytes;
      phase_ == Phase::connected ? put_back_pressure() : go_on_leaving();
    };
    ask(
        this, access_.retained_queuing(), std::move(request),
        [answered, arrived](const RetainedQueued& reply) {
          answered(reply);
          arrived();
        },
        [arrived](caf::error) { arrived(); });
  }
  flush();
  put_back_pressure();
}

// -- QoS 2 publishes of the client ------------------------------------------------------------------------------------

void Session::note_begun() {
  lasting_->noting = true;
  NoteIds request{access_.whole_id(), state_.number, std::exchange(lasting_->begun, {}),
                  std::exchange(lasting_->released, {})};
  const auto noted = [this, begun = request.begun](bool stored) {
    lasting_->noting = false;
    if (!stored) {
      // They were not published: the client sends them again, as if for the first time.
      for (const auto& ids : {begun, std::exchange(lasting_->begun, {})})
        for (const auto& [id, name] : ids) state_.unreleased.erase(id);
      lasting_->resent.clear();  // these keep their names
      if (access_.publisher()) access_.publisher()->discard();
      if (access_.delays()) access_.delays()->discard();
      end(ReasonCode::unspecified_error, "a publish could not be stored");
      return go_on_leaving();
    }
    for (const auto& ready : std::exchange(lasting_->withheld, {}))
      if (phase_ == Phase::connected) write_acknowledgement(ready);
    publish_read();
    if (phase_ == Phase::leaving) return go_on_leaving();
    acknowledge_ready();
    flush();
    put_back_pressure();
  };
  for (const auto& each : std::exchange(lasting_->resent, {})) request.begun.push_back(each);
  ask(
      this, access_.registry(), std::move(request), [noted](const IdsNoted& reply) { noted(reply.stored); },
      [noted](caf::error) { noted(false); });
}

void Session::note_released() {
  if (lasting_->completed.empty() && lasting_->released.empty()) return;
  NoteIds request{access_.whole_id(), state_.number, {}, std::exchange(lasting_->released, {})};
  const std::vector<PacketId> completed = std::exchange(lasting_->completed, {});
  request.released.insert(request.released.end(), completed.begin(), completed.end());
  lasting_->completing += completed.size();
  ++lasting_->answering;
  ask(
      this, access_.registry(), std::move(request),
      [this, completed](const IdsNoted& reply) {
        lasting_->completing -= completed.size();
        --lasting_->answering;
        if (phase_ != Phase::connected) return;
        if (!reply.stored) return end(ReasonCode::unspecified_error, "a PUBREL could not be stored");
        for (const PacketId id : completed)
          encode_acknowledgement(out(), level_, PacketType::pubcomp, id, ReasonCode::success);
        flush();
        put_back_pressure();
      },
      [this](caf::error) { end(ReasonCode::unspecified_error, "the registry of clients is gone"); });
}

// -- the end of the connection ----------------------------------------------------------------------------------------

/// Messages of shared subscriptions that the client did not acknowledge are offered to members that are connected.
/// When the session ends as well the registry sees to them.
void Session::leave_lasting() {
  struct Offer {
    std::vector<Offset> offsets;
    std::vector<Delivery> deliveries;
  };
  awaited_ = 1;
  const auto one_done = [this] {
    if (--awaited_ == 0) stop_consuming();
  };
  const auto make = [&](std::uint64_t share, Offer offer) {
    ++awaited_;
    ask(
        this, access_.shared_groups(), Redispatch{share, state_.number, true, std::move(offer.deliveries)},
        [this, one_done, offsets = std::move(offer.offsets)](const Redispatched& reply) {
          if (reply.taken)
            for (const Offset offset : offsets) settle(offset, Settlement::acknowledge);
          one_done();
        },
        [one_done](caf::error) { one_done(); });
  };
  std::vector<const StoredWindow::Sent*> left;
  if (!session_ends())
    lasting_->window.each([&](const StoredWindow::Sent& sent) {
      if (sent.shared) left.push_back(&sent);
    });
  std::ranges::sort(left, {}, &StoredWindow::Sent::offset);
  std::unordered_map<std::uint64_t, Offer> offers;
  for (const StoredWindow::Sent* sent : left) {
    auto& offer = offers[sent->shared->share];
    if (offer.offsets.size() == portion(kOfferedAtOnce)) make(sent->shared->share, std::exchange(offer, {}));
    offer.offsets.push_back(sent->offset);
    offer.deliveries.push_back(*sent->shared);
  }
  for (auto& [share, offer] : offers) make(share, std::move(offer));
  one_done();
}

void Session::stop_consuming() {
  if (!lasting_->consuming) return release_lasting();
  const SessionQueue host = access_.queue();
  if (!lasting_->settled.empty()) send(host, Settle{id(), std::exchange(lasting_->settled, {})});
  ask(
      this, host, StopConsuming{lasting_->queue, id(), 0, true, false},
      [this](const ConsumeStopped&) { release_lasting(); }, [this](caf::error) { release_lasting(); });
}

void Session::release_lasting() {
  auto departure = std::make_shared<Departure>();
  departure->accepted = accepted_;
  departure->ended = session_ends();
  departure->expiry_s = expiry_s_;
  departure->will_waits = will_waits_;
  departure->retained = std::move(state_.retained);
  departure->retained.erase_if([](const RetainedCursor& cursor) { return cursor.filter.empty(); });
  departure->unreleased = std::move(state_.unreleased);
  send(access_.registry(), ReleaseClient{access_.whole_id(), id(), nullptr, std::move(departure)});
  claimed_ = false;
  phase_ = Phase::ended;
  quit();
}

}  // namespace braid::mqtt
