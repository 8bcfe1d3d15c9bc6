// Braid, Apache-2.0.
//
// How a connection begins (2.2, 5.3, 2.4.1), is kept alive (2.4.5) and ends (2.4.3). A client may send all up to its
// first transfer without waiting for an answer: frames wait in the socket while one is asked for.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"
#include "config/version.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"

namespace braid::amqp10 {

namespace {

/// What clients say when they are told nothing. A broker that asks nobody takes it for just that.
constexpr std::string_view kGuest = "guest";
/// Clients that look for RabbitMQ choose by its version which filters they dare to ask for.
constexpr std::string_view kRabbitmq = "RabbitMQ", kRabbitmqVersion = "4.2.0";
/// For the client to answer `close`.
constexpr std::int64_t kCloseMs = 1000;
constexpr std::uint32_t kLeastIdleMs = 100;
constexpr std::int64_t kLongestTickMs = 30'000, kSubscriptionTickMs = 2000, kTimeoutTickMs = 500;
constexpr std::size_t kMostFactBytes = 128, kMostProperties = 16;
/// What is cut off there is too long for a subscription's name, so two containers never meet in one.
constexpr std::size_t kMostContainerBytes = amqp::max_short_string_bytes;

enum class SaslCode : std::uint8_t { ok = 0, auth = 1, sys_temp = 4 };

}  // namespace

void Connection::take_header(std::string_view header) {
  const bool is_first = phase_ == Phase::first_header;
  if (is_first && header == sasl_header) {
    std::vector<std::string_view> mechanisms;
    if (!access_.transport_user().empty()) mechanisms.push_back("EXTERNAL");
    mechanisms.push_back("PLAIN");
    if (access_.takes_anonymous()) mechanisms.push_back("ANONYMOUS");
    out().bytes().raw(sasl_header);
    write_sasl(Descriptor::sasl_mechanisms, [&](Writer& to) { to.symbols(mechanisms); });
    phase_ = Phase::sasl;
  } else if (header == amqp_header && (!is_first || access_.enter_unnamed())) {
    out().bytes().raw(amqp_header);
    phase_ = Phase::open;
    user_ = !access_.has_name() && !access_.needs_login() ? (user_.empty() ? std::string(kGuest) : user_)
                                                          : access_.principal().name;
    access_.watch(this, [this] { turn([this] { rights_changed(); }); });
  } else {
    if (header == amqp_header) access_.note_unnamed();
    out().bytes().raw(is_first ? sasl_header : amqp_header);
    fail({condition::not_allowed, "unexpected protocol header"});
  }
}

// -- who the client is ------------------------------------------------------------------------------------------------

void Connection::write_sasl(Descriptor kind, const std::function<void(Writer&)>& fields) {
  ByteWriter& bytes = out().bytes();
  const std::size_t begun = begin_frame(bytes, FrameType::sasl, 0);
  Writer to(bytes);
  const auto list = to.open_list(kind);
  fields(to);
  to.close(list);
  end_frame(bytes, begun);
}

void Connection::take_sasl(const Frame& frame) {
  const bool is_init = phase_ == Phase::sasl;
  Fields fields(frame.performative);
  const std::string_view mechanism = is_init ? fields.typed(Type::symbol).text() : "PLAIN";
  const std::string_view response = fields.typed(Type::binary).bytes();
  if (fields.failed() ||
      frame.performative.descriptor() != (is_init ? Descriptor::sasl_init : Descriptor::sasl_response))
    return fail({condition::decode_error, "unexpected SASL frame"});
  if (mechanism == "PLAIN" && is_init && response.empty()) {
    phase_ = Phase::sasl_response;
    return write_sasl(Descriptor::sasl_challenge, [](Writer& to) { to.binary({}); });
  }
  if (mechanism == "PLAIN") return log_in(response);
  const bool is_offered = mechanism == "EXTERNAL" ? !access_.transport_user().empty()
                                                  : mechanism == "ANONYMOUS" && access_.takes_anonymous();
  if (is_offered && access_.enter_unnamed()) return verified(Login::accepted);
  if (access_.needs_login()) access_.note_unnamed();
  verified(Login::refused);
}

void Connection::log_in(std::string_view plain_response) {
  security::Claim claim = security::read_plain(plain_response);
  // As a fresh RabbitMQ, a fresh broker knows one user.
  const bool is_fresh = !access_.needs_login() && services_.settings.security.authentication != Authentication::off;
  if (is_fresh && (claim.by == security::Claim::By::nothing || !access_.can_judge(claim)) &&
      (claim.user != kGuest || claim.secret != kGuest))
    return verified(Login::refused);
  user_ = claim.user;
  ++waits_;
  timer_.cancel();  // the client has done its part; behind a fleet ours may take longer
  access_.log_in(this, std::move(claim), [this](Login login) {
    if (phase_ == Phase::ended) return;
    --waits_;
    watch_handshake();
    turn([&] { verified(login); });
  });
}

void Connection::verified(Login login) {
  const SaslCode code = login == Login::accepted  ? SaslCode::ok
                        : login == Login::refused ? SaslCode::auth
                                                  : SaslCode::sys_temp;
  write_sasl(Descriptor::sasl_outcome, [code](Writer& to) { to.ubyte(static_cast<std::uint8_t>(code)); });
  phase_ = Phase::second_header;
  if (code == SaslCode::ok) return;
  BRAID_LOG_LIMITED(warning, "amqp", {{"peer", peer_}}, "refused: authentication {}",
                    code == SaslCode::auth ? "failed" : "is temporarily unavailable");
  end();
}

void Connection::rights_changed() {
  if (access_.has_run_out()) return fail({condition::unauthorized_access, "credential expired"});
  if (access_.rights().is_revoked())
    return fail({condition::unauthorized_access, fmt::format("user '{}' is deleted", user_)});
  if (!is_open()) return;
  if (!access_.may_stay())
    return fail({condition::unauthorized_access,
                 fmt::format("access to vhost '{}' refused for user '{}'", vhost_->name(), user_)});
  for (const auto& [number, link] : links_) {
    const std::string& queue = link->out.queue_name;
    const bool is_about_to_read = attaching_ && &attaching_->link == link && !queue.empty();
    if (!link->is_outbound || (link->kind != Link::Kind::messages && !is_about_to_read)) continue;
    if (!access_.consume(queue) || (link->out.stream && !access_.allow_stream(queue)))
      fail(*link, error_of(access_.refusal()));
  }
}

// -- open -------------------------------------------------------------------------------------------------------------

void Connection::take_open(const Open& open) {
  container_ = open.container_id.substr(0, kMostContainerBytes);
  software_ = open.properties.find("product").text().substr(0, kMostFactBytes);
  for (Items items(open.properties); !items.empty() && properties_.size() < kMostProperties;)
    if (const Value name = items.next(), value = items.next(); name.is_text() && value.is_text())
      properties_.emplace_back(name.text().substr(0, kMostFactBytes), value.text().substr(0, kMostFactBytes));
  if (open.max_frame_bytes < least_max_frame_bytes)
    return fail({condition::invalid_field, "max-frame-size must be at least 512"});
  if (open.idle_timeout_ms != 0 && open.idle_timeout_ms < kLeastIdleMs)
    return fail({condition::not_allowed, "idle-time-out must be at least 100 ms"});
  max_frame_bytes_ = std::min(open.max_frame_bytes, settings().max_frame_bytes);
  peer_idle_ms_ = open.idle_timeout_ms;
  constexpr std::string_view prefix = "vhost:";
  amqp::OpenVhost request{
      std::string(open.hostname.starts_with(prefix) ? open.hostname.substr(prefix.size(), 256) : amqp::default_vhost)};
  const auto definitions = access_.open(request);
  if (!definitions) return fail({condition::unauthorized_access, definitions.error().text});
  const auto opened = [this, name = request.name](const amqp::Defined& reply) {
    if (phase_ != Phase::open) return;
    --waits_;
    turn([&] {
      if (!reply.refusal) vhost_ = access_.opened();
      // RabbitMQ sends no `close` here. Its Python client would answer one by reconnecting without end.
      if (!vhost_ && settings().product == kRabbitmq) {
        BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}}, "refused: {}", amqp::no_vhost(name).text);
        return end();
      }
      if (!vhost_) return fail({condition::not_found, amqp::no_vhost(name).text});
      if (const amqp::Refusal refused = access_.admit_connection()) return fail(error_of(*refused));
      if (!access_.tenant().empty()) kept_.join(access_.tenant());
      phase_ = Phase::running;
      is_counted_ = true;
      access_.announce(container_);
      ++services_.metrics.amqp_connections;
      write_open();
      watch();
    });
  };
  ++waits_;
  ask(this, **definitions, std::move(request), opened, [this](const caf::error&) { end(); });
}

std::string Connection::node_name() const {
  return fmt::format("braid@{}", services_.settings.node_id);
}

void Connection::write_open() {
  has_said_open_ = true;
  const std::string& product = settings().product;
  ByteWriter said;
  Writer to(said);
  constexpr std::string_view capabilities[] = {"LINK_PAIR_V1_0", "ANONYMOUS-RELAY", "SHARED-SUBS", "DELAYED_DELIVERY"};
  const auto properties = to.symbols(capabilities).open_map();
  to.symbol("product").string(product).symbol("version").string(product == kRabbitmq ? kRabbitmqVersion : version);
  to.symbol("platform").string("C++").symbol("cluster_name").string(services_.cluster_id);
  const std::string container = node_name();
  to.symbol("node").string(container).close(properties);
  std::string_view values = said.view();
  Open open{container,
            {},
            settings().max_frame_bytes,
            UINT16_MAX,
            settings().heartbeat_s * 1000u,
            Value::take(values),
            Value::take(values)};
  if (settings().max_channels != 0) open.channel_max = settings().max_channels - 1;
  write(0, open);
}

// -- time -------------------------------------------------------------------------------------------------------------

void Connection::watch_handshake() {
  wait_for_peer(this, timer_, services_.settings.limits.handshake_timeout_ms, [this] {
    BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}}, "closed: no open within limits.handshake_timeout");
    end();
  });
}

void Connection::watch() {
  if (!is_open()) return;
  std::int64_t period_ms = has_timeouts_ ? kTimeoutTickMs : has_subscriptions_ ? kSubscriptionTickMs : kLongestTickMs;
  if (peer_idle_ms_ != 0) period_ms = std::min<std::int64_t>(period_ms, peer_idle_ms_ / 3);
  if (settings().heartbeat_s != 0) period_ms = std::min<std::int64_t>(period_ms, settings().heartbeat_s * 500);
  timer_ = after(period_ms, [this] { go_on([this] { tick(); }); });
}

void Connection::tick() {
  const std::int64_t now_ms = loop().now_ms();
  // What `open` has said is half of the patience, 2.4.5.
  const std::int64_t patience_ms = settings().heartbeat_s * std::int64_t{2000};
  if (patience_ms > 0 && !is_paused_ && now_ms - last_received_ms_ > patience_ms && catching_up_ms(loop()) == 0)
    return fail({condition::resource_limit_exceeded, "no frame within the idle time-out"});
  if (vhost_->deleted()) return end_with_vhost();
  if (has_subscriptions_) detach_orphans();
  if (peer_idle_ms_ != 0 && now_ms - last_sent_ms_ >= peer_idle_ms_ / 3)
    end_frame(out().bytes(), begin_frame(out().bytes(), FrameType::amqp, 0));
  if (has_timeouts_ && !lease_timer_.running() && catching_up_ms(loop()) == 0 && !access_.is_over_any_quota())
    for (const auto& [channel, session] : sessions_) check_timeouts(*session);
  watch();
}

// -- the end ----------------------------------------------------------------------------------------------------------

/// Answered when its publishes have arrived and its deliveries are on their way back.
void Connection::take_close() {
  if (!is_open()) return end();
  after_publishes([this] {
    for (const auto& [channel, session] : sessions_) release(*session);
    after_portions([this] {
      send_what_waits();
      write(0, Ending{Descriptor::close});
      end();
    });
  });
}

void Connection::drain() {
  is_draining_ = true;
  if (!is_open()) return end();
  // What was read is answered first: publishes that wait for the disk hold the end back, and so does half a
  // disposition or commit.
  send_what_waits();
  if (flights_ == 0 && tasks_.empty() && !commit_ && !is_commit_followed_)
    fail({condition::connection_forced, "the broker is shutting down"});
}

void Connection::give_no_answer(std::string why) {
  fail({condition::connection_forced, std::move(why)});
}

void Connection::fail(const Error& error) {
  if (phase_ >= Phase::closing) return;
  is_sent_away_ = error.condition == condition::connection_forced ||
                  (is_open() && error.condition == condition::unauthorized_access);
  if (!is_sent_away_) ++services_.metrics.protocol_errors;
  BRAID_LOG_LIMITED(info, "amqp", {{"peer", peer_}, {"client", container_}}, "closed: {}: {}", error.condition,
                    error.description);
  if (phase_ < Phase::open) return end();
  if (!has_said_open_) write_open();
  write(0, Ending{Descriptor::close, &error});
  phase_ = Phase::closing;
  waits_ = 0;
  // The client may have said another outcome of what waits here: all goes back, and nothing gets the default one.
  if (!tasks_.empty()) runs_left_ = 0;
  tasks_.clear();
  // What is in front of the mistake counts.
  for (const auto& [channel, session] : sessions_) release(*session);
  send_what_waits();
  timer_ = after(kCloseMs, [this] { end(); });
}

void Connection::end() {
  if (std::exchange(phase_, Phase::ended) == Phase::ended) return;
  flush();
  quit();
}

}  // namespace braid::amqp10
