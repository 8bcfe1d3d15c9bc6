// Braid, Apache-2.0.
//
// How a connection ends, and what becomes of its session. The actor ends last: first what it has published is finished,
// so that the state that it leaves behind is settled. A session that outlives the connection is in the log already; how
// it is left is in session_lasting.cpp. Of one that ends others may get what it did not deliver for a shared
// subscription: then routers are told to send to the registry of clients, and what waits is handed to it. The session
// that ends with nothing in flight, which most do, takes none of these steps.
#include <cassert>

#include "actors/mqtt/session.hpp"
#include "codecs/protocol_guess.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

namespace {
/// What stands before the properties.
constexpr std::size_t kDisconnectBytes = 1;
}  // namespace

void Session::end_after_decode_error(ReceiveBuffer& buffer) {
  const auto& error = decoder_.error();
  if (phase_ == Phase::handshake) {
    ++services_.metrics.protocol_errors;
    const auto guess = guess_protocol(buffer.readable());
    if (guess != WireProtocol::unknown && guess != WireProtocol::mqtt) {
      BRAID_LOG_LIMITED(warning, "mqtt", {{"peer", peer()}}, "closed: this is the MQTT port; the client speaks {}",
                        to_string(guess));
      phase_ = Phase::ended;
      return quit();
    }
    if (decoder_.announced_level() && !decoder_.level()) {
      encode_unsupported_level(out(), *decoder_.announced_level());
      flush();
    } else if (decoder_.level()) {
      level_ = *decoder_.level();
      return refuse(error.reason, error.sentence);
    }
    BRAID_LOG_LIMITED(warning, "mqtt", {{"peer", peer()}}, "closed: {}", describe(error));
    phase_ = Phase::ended;
    return quit();
  }
  end_after_protocol_error(error.reason, error.sentence);
}

void Session::handle(const Disconnect& disconnect) {
  if (disconnect.properties.has(PropertyId::session_expiry_interval)) {
    const std::uint32_t wanted_s = disconnect.properties.session_expiry_interval_s;
    if (wanted_s != 0 && asked_expiry_s_ == 0)
      return end_after_protocol_error(ReasonCode::protocol_error,
                                      "DISCONNECT raises a Session Expiry Interval of 0 (3.14.2.2.2)");
    expiry_s_ = std::min(wanted_s, services_.settings.mqtt_protocol.max_session_expiry_s);
  }
  // Only 0x00 drops the will [MQTT-3.14.4-3].
  const bool drops_will = disconnect.reason == ReasonCode::normal_disconnection && std::exchange(will_, nullptr);
  said_goodbye_ = true;
  if (!lasting_ || (expiry_s_ == granted_expiry_s_ && !drops_will)) return;
  // The client may take the end of the connection for an answer, so the session is as it wants it before.
  ++lasting_->answering;
  const auto stored = [this] {
    --lasting_->answering;
    put_back_pressure();
  };
  ask(
      this, access_.registry(),
      ClaimClient{access_.whole_id(), id(), false, expiry_s_, will_, TakeoverTarget(SessionActor(this))},
      [stored](const ClientClaimed&) { stored(); }, [stored](caf::error) { stored(); });
}

/// What a client sent before its DISCONNECT is answered before the connection ends.
bool Session::may_go() const {
  return said_goodbye_ && acknowledger_.waiting() == 0 && subscribing_ + unsubscribing_ == 0 &&
         (!lasting_ || (lasting_->answering == 0 && lasting_->withheld.empty()));
}

/// Returns the `reason` that rules see, which is EMQX's word for it.
static const char* departure_for(ReasonCode reason, bool is_discarded) {
  switch (reason) {
    case ReasonCode::administrative_action:
      return "kicked";
    case ReasonCode::keep_alive_timeout:
      return "keepalive_timeout";
    case ReasonCode::not_authorized:
    case ReasonCode::maximum_connect_time:
      return "not_authorized";
    case ReasonCode::session_taken_over:
      return is_discarded ? "discarded" : "takenover";
    default:
      return "internal_error";
  }
}

void Session::end(ReasonCode reason, std::string_view sentence) {
  if (phase_ == Phase::leaving || phase_ == Phase::ended) return;

  BRAID_LOG_LIMITED(info, "mqtt", {{"peer", peer()}, {"client", client_id_}}, "closed: {}",
                    describe(DecodeError{reason, sentence}));
  // A server says DISCONNECT only after a good CONNACK, and only in MQTT 5 [MQTT-3.14.0-1].
  if (v5() && phase_ == Phase::connected) {
    Disconnect disconnect;
    disconnect.reason = reason;
    const PropertyWriter properties = explain(reason, sentence, kDisconnectBytes);
    disconnect.properties.block = properties.view();
    encode(out(), level_, disconnect);
  }
  flush();
  access_.note_departure(departure_for(reason, discarded_));
  if (phase_ == Phase::connected) return leave(to_string(reason));
  if (phase_ == Phase::claiming) {
    if (reason == ReasonCode::quota_exceeded && !closed_early_) send_refusal(reason, sentence);
    // The registry's answer may bring a session, so it is waited for.
    closed_early_ = true;
    return stream().close();
  }
  phase_ = Phase::ended;
  quit();
}

void Session::end_after_protocol_error(ReasonCode reason, std::string_view sentence) {
  ++services_.metrics.protocol_errors;
  end(reason, sentence);
}

void Session::taken_over(const TakenOver& by) {
  if (by.is_lost) return abandon();
  if (by.memory_is_short)
    return end(ReasonCode::quota_exceeded, "memory budget exceeded, and this client uses more than others");
  constexpr std::int64_t longest_ms = 250;
  ++services_.metrics.mqtt_takeovers;
  discarded_ = discarded_ || by.clean_start;
  hear_out(loop().now_ms() + longest_ms, 0);
}

/// A client that says DISCONNECT and is back at once may overtake its own last packets, which come by another loop or
/// node: they would be lost, and its will published. Two looks, since a timer may come before the sockets' turn.
void Session::hear_out(std::int64_t until_ms, int quiet_looks) {
  constexpr std::int64_t look_ms = 2;
  const std::int64_t now_ms = loop().now_ms();
  if (phase_ != Phase::connected || quiet_looks == 2 || now_ms >= until_ms)
    return end(ReasonCode::session_taken_over, "another connection has the client identifier");
  loop().after(look_ms,
               guard([=, this] { hear_out(until_ms, paused_ || last_received_ms_ >= now_ms ? 0 : quiet_looks + 1); }));
}

void Session::abandon() {
  will_.reset();
  if (phase_ == Phase::connected) end(ReasonCode::server_shutting_down, "this node has lost its place in the cluster");
  if (phase_ == Phase::ended) return;
  if (!lasting_) forget_subscriptions();
  phase_ = Phase::ended;
  quit();
}

void Session::drain() {
  // What was read is answered first: publishes that wait for the disk hold the end back, until the node loses patience.
  const auto may_end = [this] {
    const bool owes = acknowledger_.waiting() != 0 || (lasting_ && !lasting_->withheld.empty());
    return phase_ != Phase::connected || access_.is_cut_off() || services_.abandons_sessions || !owes;
  };
  if (!may_end()) {
    draining_ = true;
    timer_ = when(may_end, [this] { drain(); });
    return put_back_pressure();
  }
  end(ReasonCode::server_shutting_down,
      access_.is_cut_off() ? "this node cannot reach a quorum" : "the broker is stopping");
  // Thousands may stand in line, and each would be let in before it ends. One that ends for another reason keeps its
  // place: so the line is never longer than there are connections.
  if (phase_ == Phase::claiming) withdraw_claim();
}

void Session::withdraw_claim() {
  auto departure = std::make_shared<Departure>();
  departure->withdraws = true;
  send(access_.registry(), ReleaseClient{access_.whole_id(), id(), nullptr, std::move(departure)});
}

void Session::closed(CloseReason reason) {
  if (phase_ == Phase::leaving || phase_ == Phase::ended) return;
  BRAID_LOG_LIMITED(debug, "mqtt", {{"peer", peer()}, {"client", client_id_}}, "connection ended: {}", reason.text());
  access_.note_departure(said_goodbye_ ? "normal" : "tcp_closed");
  if (phase_ == Phase::connected) return leave("connection lost");
  if (phase_ == Phase::claiming) {
    closed_early_ = true;
    return withdraw_claim();
  }
  phase_ = Phase::ended;
  quit();
}

void Session::leave(std::string_view why) {
  flush();
  if (services_.settings.mqtt_protocol.client_events) {
    const auto order = std::make_shared<char>();
    last_events_ = order;
    tell_event("client/disconnected", {{"reason", why}, {"connected_at", accepted_at_.value}}, order);
  }
  phase_ = Phase::leaving;
  timer_.cancel();
  if (delivery_waits_) give_up_deliveries();
  held_.reset();  // never acknowledged: the client sends it again
  stream().close();
  if (state_.dropped != 0)
    log::warning("mqtt", {{"peer", peer()}, {"client", client_id_}},
                 "{} messages were not delivered: the client did not keep up", std::exchange(state_.dropped, 0));
  // Inside a read the publishes in front of this have not been sent yet.
  if (!in_read_) go_on_leaving();
}

void Session::go_on_leaving() {
  if (phase_ != Phase::leaving) return;
  budget_.set(publishing_bytes());  // its last read may have ended it

  switch (leaving_) {
    case Leaving::publishing:
      if (is_publishing() || (lasting_ && lasting_->retained_bytes != 0)) return;
      acknowledger_.drain([this](const Acknowledger::Ready& ready) {
        if (ready.qos != QoS::exactly_once || ready.repeated || (gates_ && note_failed_hold(ready))) return;
        if (!is_failure(ready.reason))
          state_.unreleased.acknowledge(ready.packet_id);
        else if (!lasting_)
          state_.unreleased.erase(ready.packet_id);
      });
      // What has failed, or was never handed on, comes again; its name says then how far it came.
      state_.unreleased.each([this](PacketId id, const UnreleasedIds::Publish& publish) {
        if (lasting_ && !publish.acknowledged) state_.unreleased.find(id)->uncertain = true;
      });
      if (services_.hooks) {
        const std::shared_ptr<const void> order =
            last_events_.expired() ? std::make_shared<char>() : last_events_.lock();
        last_events_ = order;
        access_.announce_departure(order);
      }
      leaving_ = Leaving::announcing;
      return await_last_events();
    case Leaving::announcing:
      return;
    case Leaving::announced:
      assert(!is_publishing() && "a will and a release follow the session's publishes");
      settle_will();
      if (lasting_) {
        leaving_ = Leaving::done;
        return leave_lasting();
      }
      if (!state_.queue && !has_shared_filters(state_.filters) && state_.outbound.publishes().empty()) {
        forget_subscriptions();
        phase_ = Phase::ended;
        return quit();
      }
      leaving_ = Leaving::rebinding;
      rebind_to_registry();
      [[fallthrough]];
    case Leaving::rebinding:
      if (awaited_ != 0) return;
      leaving_ = Leaving::settling;
      if (state_.queue) access_.work_on(*state_.queue, this, [this] { go_on_leaving(); });
      [[fallthrough]];
    case Leaving::settling:
      if (state_.queue && !state_.queue->quiet()) return;
      leaving_ = Leaving::done;
      return hand_over();
    case Leaving::done:
      return;
  }
}

void Session::await_last_events() {
  constexpr std::int64_t kLongestMs = 4000;
  const auto are_out = [this] { return last_events_.expired() || services_.abandons_sessions; };
  const auto go_on = [this] {
    leaving_ = Leaving::announced;
    go_on_leaving();
  };
  are_out() ? go_on() : void(timer_ = when(are_out, go_on, kLongestMs));
}

void Session::settle_will() {
  // Of a connection that was never accepted there is none, and that of the one before it still counts.
  if (will_ && !access_.has_room_for_will(will_->topic.view(), will_->retain)) will_.reset();
  if (!will_) return;
  if (session_ends() || will_->delay_s == 0) {
    // By who lets the client's next connection in, or that one's "online" would overtake it.
    send(access_.registry(), PublishWill{std::move(will_), std::string(access_.whole_id())});
  } else {
    will_waits_ = true;  // behind a take-over too: only a connection that comes to its CONNACK cancels it
  }
  will_.reset();
}

void Session::rebind_to_registry() {
  const auto answered = [this] {
    --awaited_;
    go_on_leaving();
  };
  state_.routers().each([&](std::size_t i) {
    ++awaited_;
    ask(
        this, access_.router(i), Rebind{state_.number, SubscriberActor(access_.registry()), false},
        [answered](const Rebound&) { answered(); }, [answered](caf::error) { answered(); });
  });
}

void Session::hand_over() {
  send(access_.registry(),
       ReleaseClient{access_.whole_id(), id(), std::make_shared<SessionState>(std::move(state_)), nullptr});
  state_ = SessionState{};
  claimed_ = false;
  phase_ = Phase::ended;
  quit();
}

void Session::forget_subscriptions() {
  for (auto& [router, request] : state_.forget_requests(services_.loops))
    send(access_.router(router), std::move(request));
  state_.filters.clear();
}

void Session::on_exit() {
  // An actor that failed takes a session that does not last with it.
  if (phase_ != Phase::ended) {
    // Until the client is accepted its will is only what somebody has said.
    if (will_ && accepted_) send(access_.registry(), PublishWill{std::move(will_), std::string(access_.whole_id())});
    if (!lasting_) forget_subscriptions();
  }
  phase_ = Phase::ended;
  if (claimed_) send(access_.registry(), ReleaseClient{access_.whole_id(), id(), nullptr, nullptr});
  --services_.metrics.connections;
  if (accepted_) --services_.metrics.mqtt_connections;
  replays_.reset();
  services_.sessions.remove(id());
  access_.leave();
  ConnectionActor::on_exit();
}

}  // namespace braid::mqtt
