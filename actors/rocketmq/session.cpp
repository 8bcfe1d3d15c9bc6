// Braid, Apache-2.0.
#include "actors/rocketmq/session.hpp"

#include "actors/core/work_elsewhere.hpp"
#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/memberships.hpp"
#include "actors/rocketmq/offsets.hpp"
#include "actors/rocketmq/pulls.hpp"
#include "actors/rocketmq/sends.hpp"
#include "actors/rocketmq/spawn.hpp"
#include "codecs/rocketmq/names.hpp"
#include "config/address.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::int64_t kTickMs = 1000;
/// This is what the session and a partition keep for a request beside its bytes.
constexpr std::size_t kBytesOfCall = 1024, kMaxJsonBytes = 256 << 10;

}  // namespace

Session::Session(caf::actor_config& config, Loop& loop, Access its_access, std::unique_ptr<Stream> stream)
    : ConnectionActor(config, loop, std::move(stream)),
      access(std::move(its_access)),
      services(access.log().loop_services()),
      sends_(std::make_unique<Sends>(*this)),
      pulls_(std::make_unique<Pulls>(*this)),
      offsets_(std::make_unique<Offsets>(*this)),
      memberships_(std::make_unique<Memberships>(*this)),
      in_flight_(services.budget) {}

Session::~Session() = default;

Session::behavior_type Session::make_behavior() {
  services.sessions.add(id(), {DrainTarget(SessionActor(this)), this, loop().wall_clock().value});
  ++services.metrics.connections;
  ++services.metrics.connections_accepted;
  ++services.metrics.rocketmq_connections;
  const RocketMqSettings& settings = services.settings.rocketmq_protocol;
  const Address own = stream().local_address(), other = stream().peer();
  const auto advertised = parse_host_port(stream().tls() ? settings.advertised_tls : settings.advertised);
  broker_address_ = advertised ? Address{advertised->host, advertised->port}.text() : own.text();
  store_host_ = advertised ? Host::of(advertised->host, advertised->port) : Host();
  if (store_host_.ip == Host().ip) store_host_ = Host::of(own.ip, own.port);
  client_host_ = Host::of(other.ip, other.port);
  peer_ = other.text();
  heard_ms_ = loop().now_ms();
  tick();
  return {
      [this](const Wake& message) { pulls_->wake(PartitionId(message.token)); },
      [this](const RoutingDelayed& message) {
        message.over ? --routing_delays_ : ++routing_delays_;
        reconsider_flow();
      },
      [this](const DrainSession&) {
        is_draining_ = true;
        reconsider_flow();
      },
  };
}

void Session::on_exit() {
  is_ending_ = true;
  timer_.cancel();
  memberships_->leave_all();
  pulls_->stop();
  hook_passes_.clear();
  in_flight_.set(0);
  --services.metrics.connections;
  --services.metrics.rocketmq_connections;
  services.sessions.remove(id());
  access.log().leave();
  ConnectionActor::on_exit();
}

bool Session::describe_client(ClientFacts& facts, bool with_details) {
  access.log().describe(facts);
  facts.client_id = client_id_;
  facts.software = language_;
  memberships_->describe(facts, with_details);
  return access.log().is_in() && !is_ending_;
}

void Session::kick(std::string_view reason) {
  loop().post(guard([this, text = std::string(reason)] { end(text); }));
}

void Session::set_client_id(const std::string& id) {
  if (std::exchange(client_id_, id).empty()) access.log().announce(id);
}

// -- requests ---------------------------------------------------------------------------------------------------------

void Session::received(ReceiveBuffer& buffer) {
  const std::size_t max_bytes = std::min<std::size_t>(kMaxFrameBytes, services.budget.largest_request_bytes());
  while (!is_ending_ && !buffer.empty() && !must_pause()) {
    const Decoded decoded = decode(buffer.shared(), max_bytes);
    if (!decoded.error.empty()) {
      ++services.metrics.protocol_errors;
      sends_->flush();
      return end(decoded.error);
    }
    if (!decoded.command) {
      // A signature covers the body, so a first request may be large. But strangers must not use up the budget.
      if (decoded.bytes > security::kLoginFrameBytes && !access.log().is_in() && access.log().needs_login() &&
          services.budget.kept_bytes() > services.budget.limit_bytes() / 4)
        return end("a large frame has come before a login, and memory is short");
      buffer.want(decoded.bytes);
      break;
    }
    buffer.skip(decoded.bytes);
    services.metrics.rocketmq_bytes_received += decoded.bytes;
    const Command& request = *decoded.command;
    if (request.is_response) continue;
    if (language_.empty()) language_ = request.language;
    uses_binary_ = request.is_binary;
    Call call{request.opaque, request.is_binary, request.is_oneway};
    recount(call, kBytesOfCall + decoded.bytes);
    access.log().is_in() ? take(call, request) : log_in(call, request);
  }
  if (is_ending_) return;
  if (access.log().is_in()) heard_ms_ = loop().now_ms();
  sends_->flush();
  reconsider_flow();
}

bool Session::is_signed(const Command& request) {
  return access.log().is_signed_by(request.text("AccessKey"), request.signed_fields(), request.body.view(),
                                   request.text("Signature"));
}

void Session::log_in(const Call& call, const Command& request) {
  kafka::Access& caller = access.log();
  const std::string key(request.text("AccessKey").substr(0, kMaxNameBytes));
  if (key.empty()) {
    if (caller.enter_unnamed()) return note_entered(), take(call, request);
    caller.note_unnamed();
    return refuse(call, {ResponseCode::no_permission,
                         "authentication is required; give the client an access key and a secret key"});
  }
  hold();
  caller.log_in(
      this, {security::Claim::By::signature, key, is_signed(request) ? "signed" : ""}, [=, this](Login login) {
        if (login == Login::accepted) {
          if (access.log().has_name()) access_key_ = key;
          note_entered();
          take(call, request);
          if (!is_ending_) sends_->flush();
        } else if (login == Login::refused) {
          refuse(call,
                 {ResponseCode::no_permission, "authentication failed: the access key or the signature is wrong"});
        } else {
          refuse(call, {ResponseCode::not_available, "authentication is temporarily unavailable"});
        }
        release();
      });
}

void Session::note_entered() {
  kafka::Access& caller = access.log();
  heard_ms_ = loop().now_ms();
  if (const auto excess = caller.owner() ? caller.count_connection(caller.owner()) : std::nullopt)
    return end(excess->text());
  caller.watch(this, [this] {
    if (access.log().rights().is_revoked()) end("the user was deleted, disabled or disconnected");
  });
}

void Session::take(const Call& call, const Command& request) {
  if (is_ending_) return;
  // Otherwise whoever has overheard one request could make any other.
  if (!access_key_.empty() && (request.text("AccessKey") != access_key_ || !is_signed(request)))
    return refuse(call,
                  {ResponseCode::no_permission, "authentication failed: the access key or the signature is wrong"});
  if (!request.body.empty())
    access.log().charge(this, Direction::produce, request.body.size(), [this] { reconsider_flow(); });
  handle(*this, call, request);
}

std::optional<Json> Session::read_json(const Call& call, const Command& request) {
  if (request.body.size() <= kMaxJsonBytes)
    if (auto body = parse_json(request.body.view(), 8); body && body->get<Json::Object>()) return std::move(*body);
  refuse(call, {ResponseCode::invalid_parameter, "the body must be a JSON object of at most 256 KiB"});
  return std::nullopt;
}

// -- answers ----------------------------------------------------------------------------------------------------------

void Session::write(const Command& command) {
  if (is_ending_) return;
  Bytes head = encode_head(command);
  services.metrics.rocketmq_bytes_sent += head.size() + command.body.size();
  stream().write(std::move(head));
  if (!command.body.empty()) stream().write(command.body);
}

void Session::respond(const Call& call, ResponseCode code, Fields fields, Bytes body) {
  if (!call.is_oneway)
    write({.code = static_cast<std::int32_t>(code),
           .opaque = call.opaque,
           .is_response = true,
           .is_binary = call.is_binary,
           .fields = std::move(fields),
           .body = std::move(body)});
  drop(call);
}

void Session::refuse(const Call& call, const Refusal& refusal) {
  if (call.is_oneway)
    BRAID_LOG_LIMITED(warning, "rocketmq", {{"peer", peer_}}, "rejected a one-way request: {}", refusal.text);
  else
    write({.code = static_cast<std::int32_t>(refusal.code),
           .opaque = call.opaque,
           .is_response = true,
           .is_binary = call.is_binary,
           .remark = refusal.text});
  drop(call);
}

void Session::drop(const Call& call) {
  if (is_ending_) return;
  in_flight_.set(in_flight_.bytes() - call.bytes);
  if (is_paused_) reconsider_flow();
}

void Session::recount(Call& call, std::size_t bytes) {
  if (!is_ending_) in_flight_.set(in_flight_.bytes() + bytes - std::exchange(call.bytes, bytes));
}

void Session::notify(RequestCode code, Fields fields, Bytes body) {
  last_opaque_ = last_opaque_ % INT32_MAX + 1;
  write({.code = static_cast<std::int32_t>(code),
         .opaque = last_opaque_,
         .is_oneway = true,
         .is_binary = uses_binary_,
         .fields = std::move(fields),
         .body = std::move(body)});
}

// -- work that takes longer -------------------------------------------------------------------------------------------

void Session::release() {
  --holds_;
  reconsider_flow();
}

void Session::compute(bool is_small, std::function<void()> work, std::function<void()> then) {
  if (!is_small) return work_elsewhere(this, std::move(work), std::move(then));
  work();
  then();
}

HookPass::Done Session::ending_pass(std::uint64_t number, HookPass::Done then) {
  return [this, number, then = std::move(then)](HookedRecords result) {
    const auto pass = hook_passes_.extract(number);
    then(std::move(result));
  };
}

void Session::admit(const kafka::OpenTopic& topic, Feedback feedback, const Bytes& plain, HookPass::Done then) {
  const std::uint64_t number = ++last_hook_pass_;
  if (auto pass = braid::admit(*this, access.log(), topic, feedback, plain, ending_pass(number, std::move(then))))
    hook_passes_[number] = std::move(pass);
}

void Session::show_to_delivery_hooks(const Topic& topic, const Bytes& plain, HookPass::Done then) {
  const std::uint64_t number = ++last_hook_pass_;
  hook_passes_[number] =
      HookPass::begin(*this, access.log(), {Gate::Way::out, std::string(access.log().name_of(topic))}, plain,
                      ending_pass(number, std::move(then)));
}

// -- flow and time ----------------------------------------------------------------------------------------------------

bool Session::may_deliver() {
  return !is_ending_ && stream().unsent_bytes() <= services.settings.limits.max_send_buffer_bytes / 2 &&
         !access.log().is_over_quota(Direction::consume);
}

bool Session::must_pause() {
  const LimitSettings& limits = services.settings.limits;
  return holds_ != 0 || routing_delays_ != 0 || is_draining_ || in_flight_.should_wait() ||
         in_flight_.bytes() > limits.max_inflight_bytes || stream().unsent_bytes() > limits.max_send_buffer_bytes ||
         access.log().is_over_quota(Direction::produce);
}

void Session::reconsider_flow() {
  if (is_ending_) return;
  if (is_draining_ && in_flight_.bytes() == 0) loop().post(guard([this] { quit(); }));
  const bool pauses = must_pause();
  if (std::exchange(is_paused_, pauses) != pauses) pauses ? stream().pause_reading() : stream().resume_reading();
}

void Session::drained() {
  pulls_->resume();
  reconsider_flow();
}

void Session::tick() {
  timer_ = after(kTickMs, [this] { tick(); });
  const LimitSettings& limits = services.settings.limits;
  const bool is_in = access.log().is_in();
  if (is_paused_ && is_in) heard_ms_ = loop().now_ms();
  if (loop().now_ms() - heard_ms_ > (is_in ? limits.idle_timeout_ms : limits.handshake_timeout_ms) &&
      catching_up_ms(loop()) == 0)
    return end(is_in ? "no request within limits.idle_timeout" : "no login within limits.handshake_timeout");
  memberships_->tick();
  offsets_->tick();
  pulls_->tick();
  reconsider_flow();
}

/// One-way requests that are still being prepared get their turn before the session ends.
void Session::closed(CloseReason) {
  if (holds_ == 0) return quit();
  is_draining_ = true;
}

void Session::end(std::string_view reason) {
  if (is_ending_) return;
  BRAID_LOG_LIMITED(warning, "rocketmq", {{"peer", peer_}}, "closed: {}", reason);
  is_ending_ = true;
  quit();
}

void spawn_session(Access access, std::unique_ptr<Stream> stream) {
  Loop& loop = access.log().loop_services().loop;
  spawn_on<Session>(loop, std::move(access), std::move(stream));
}

}  // namespace braid::rocketmq
