// Braid, Apache-2.0.
//
// A connection of the admin port: whose it is, reading, writing answers, and the time that each may take. What becomes
// of a request: http_request.cpp.
#include "actors/admin/http_session.hpp"

#include <utility>

#include "actors/admin/http_login.hpp"
#include "actors/admin/http_session_actor.hpp"
#include "actors/admin/streams/cors.hpp"
#include "actors/core/work_elsewhere.hpp"
#include "codecs/protocol_guess.hpp"
#include "codecs/websocket/handshake.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"
#include "runtime/take_over.hpp"

namespace braid {
namespace {

/// Slower than this a peer is given up, in either direction.
constexpr std::int64_t kLeastBytesPerMs = 64;
/// Further requests wait while more than this is unsent.
constexpr std::size_t kLowMark = 64 << 10, kHighMark = 256 << 10;

}  // namespace

HttpSession::HttpSession(caf::actor_config& config, Loop& loop, const AdminPort& port, Caller caller,
                         std::unique_ptr<Stream> stream)
    : ConnectionActor(config, loop, std::move(stream)),
      RouteRunner(*this, port.api, std::move(caller)),
      port_(port),
      services_(caller_.loop_services()),
      kept_(services_.budget),
      memory_(services_.budget),
      kept_unparsed_(services_.budget) {}

HttpSession::behavior_type HttpSession::make_behavior() {
  services_.sessions.add(id(), {.session = DrainTarget(this), .is_admin = true});
  stream().set_marks(kLowMark, kHighMark);
  enter_phase(Phase::reading, port_.request_ms);
  return {[this](const DrainSession&) {
    if (std::exchange(draining_, true)) return give_up();
    if (phase_ == Phase::idle || phase_ == Phase::streaming) end();
    // A long poll would hold up the stop.
    if (phase_ == Phase::answering && exchange_ && parser_.head().method == "GET")
      respond(error_at(path_, 503, "unavailable", "this node is stopping or restarting"));
  }};
}

/// Told a second time: the node waits no more.
void HttpSession::give_up() {
  if (phase_ == Phase::answering)
    respond(error_at(path_, 504, "timed_out", "this node is stopping or restarting, so the outcome is unknown"));
  else if (phase_ != Phase::ended && spoke_)
    refuse(error_at(path_, 503, "unavailable", "this node is stopping or restarting"));
  phase_ = Phase::ended;
  quit();
}

void HttpSession::on_exit() {
  services_.sessions.remove(id());
  close_outlet();
  exchange_.reset();
  client_admission_.reset();
  caller_.leave();
  ConnectionActor::on_exit();
}

void HttpSession::received(ReceiveBuffer& buffer) {
  spoke_ = true;
  if (phase_ == Phase::streaming) return buffer.clear();
  if (!known_ && !is_http(buffer.readable())) return;
  unparsed_ = buffer.take(buffer.size());
  parse();
}

void HttpSession::drained() {
  if (phase_ == Phase::idle) read_on();
  if (const auto outlet = outlet_; outlet && std::exchange(outlet->is_full, false)) outlet->drained();
}

void HttpSession::enter_phase(Phase phase, std::int64_t ms) {
  phase_ = phase;
  phase_began_ms_ = loop().now_ms();
  phase_ms_ = ms;
  received_bytes_ = 0;
  deadline_ = after(ms, [this] { late(); });
}

/// The first bytes of a connection say whether it is ours. Until they are enough they stay in the buffer.
bool HttpSession::is_http(std::string_view start) {
  constexpr std::string_view mqtt = "GET /mqtt";
  const auto protocol = guess_protocol(start);
  const bool other = start.front() < 'A' || start.front() > 'Z' || protocol == WireProtocol::amqp_0_9_1 ||
                     protocol == WireProtocol::amqp_1_0;
  if (other) {
    report(protocol == WireProtocol::unknown
               ? "this is the HTTP port; what the client sent is not HTTP"
               : "this is the HTTP port; the client speaks " + std::string(to_string(protocol)));
    phase_ = Phase::ended;
    stream().close();
    return false;
  }
  if (start.size() < 4) return false;
  if (port_.take_mqtt && mqtt.starts_with(start)) return false;
  if (port_.take_mqtt && websocket::is_for_mqtt(start)) return give_to(port_.take_mqtt);
  if (port_.take_link && std::string_view("GET /link").starts_with(start)) return false;
  if (port_.take_link && websocket::is_for_link(start)) return give_to(port_.take_link);
  return known_ = true;
}

bool HttpSession::give_to(const std::function<void(std::unique_ptr<Stream>)>& taker) {
  taker(take_over(stream()));
  quit();
  return false;
}

/// One request at most. The stream is paused, or closed, when something is left.
void HttpSession::parse() {
  std::string_view bytes = unparsed_.view();
  received_bytes_ += static_cast<std::int64_t>(bytes.size());
  if (phase_ == Phase::idle && !bytes.empty()) enter_phase(Phase::reading, port_.request_ms);
  while (phase_ == Phase::reading && !bytes.empty()) advance(bytes);
  received_bytes_ -= static_cast<std::int64_t>(bytes.size());
  unparsed_ = bytes.empty() ? Bytes() : unparsed_.slice(unparsed_.size() - bytes.size());
  kept_unparsed_.set(this, unparsed_.pinned(), [this] {
    if (!unparsed_.empty()) stream().abort();
  });
}

bool HttpSession::may_read() {
  return phase_ == Phase::reading || (phase_ == Phase::idle && stream().unsent_bytes() <= kHighMark);
}

/// The stream rests until all that it has brought is parsed: a read brings more requests than the one that is then
/// answered, or the client's end, which would cut off the others.
void HttpSession::read_on() {
  loop().post(guard([this] {
    if (may_read()) parse();
    if (may_read() && unparsed_.empty()) stream().resume_reading();
  }));
}

void HttpSession::advance(std::string_view& bytes) {
  using Event = http::RequestParser::Event;
  switch (parser_.advance(bytes)) {
    case Event::need_more:
      return count_body(parser_.body().size());
    case Event::head:
      return begin_request();
    case Event::complete:
      return finish_request();
    case Event::failed:
      const auto& refusal = parser_.refusal();
      report(refusal.reason);
      return refuse(error_at(path_, refusal.status, refusal.code, refusal.reason));
  }
}

void HttpSession::count_answer(int status) {
  ++answers_;
  parser_.take_body();  // a refusal has left it there, and the connection may stay
  memory_.set(0);
  LoopMetrics& counted = services_.metrics;
  ++(status >= 500 ? counted.http_failed : status >= 400 ? counted.http_refused : counted.http_done);
}

void HttpSession::respond(AdminResponse response) {
  if (repeats_read(response)) return;
  read_.reset();
  if (const auto call = std::move(tool_call_))
    response = mcp::to_tool_result(std::move(response), call->envelope, services_.settings.mcp.max_answer_bytes);
  if (tool_batch_ && !completes_batch(response)) return;
  count_answer(response.status);
  if (response.outlet) return open_outlet(response);
  exchange_.reset();
  if (const auto accepted = parser_.head().field("accept");
      response.text_type == kRegistryType && accepted.find("application/json") != std::string_view::npos &&
      accepted.find(kRegistryType) == std::string_view::npos)
    response.text_type = "application/json";
  if (!response.make_body && is_soon_written(response.body)) return send(http_response(response, framing(true)));
  auto answer = std::make_shared<AdminResponse>(std::move(response));
  auto chunks = std::make_shared<std::vector<Bytes>>();
  work_elsewhere(
      this,
      [answer, chunks, how = framing(true)] {
        if (answer->make_body) answer->make_body(*answer);
        *chunks = http_response(*answer, how);
        *answer = {};  // a large tree takes its time to fall, too
      },
      [this, chunks, number = answers_] {
        if (number == answers_) send(std::move(*chunks));
      });
}

void HttpSession::open_outlet(const AdminResponse& response) {
  const HttpFraming how = framing(false);
  stream().write(http_response(response, how));
  if (how.without_body || draining_ || rights_changed_) return end();
  phase_ = Phase::streaming;
  deadline_.cancel();
  stream().resume_reading();  // or nobody would notice that the client is gone
  outlet_ = response.outlet;
  ++services_.metrics.http_streams;
  outlet_->write = guard([this, chunked = !how.is_1_0](Bytes piece) {
    if (!outlet_ || piece.empty()) return;
    if (chunked) stream().write(Bytes::copy(fmt::format("{:x}\r\n", piece.size())));
    stream().write(std::move(piece));
    if (chunked) stream().write(Bytes::literal("\r\n"));
    outlet_->is_full = outlet_->is_full || stream().unsent_bytes() > kHighMark;
  });
  outlet_->end = guard([this, chunked = !how.is_1_0](bool is_whole) {
    if (!outlet_) return;
    if (chunked && is_whole) stream().write(Bytes::literal("0\r\n\r\n"));
    end();
  });
}

void HttpSession::close_outlet() {
  if (!outlet_) return;
  --services_.metrics.http_streams;
  std::exchange(outlet_, nullptr)->closed();
  exchange_.reset();
}

/// Answers in the middle of a request, whose rest nobody reads.
void HttpSession::refuse(AdminResponse response) {
  count_answer(response.status);
  phase_ = Phase::answering;
  draining_ = true;
  send(http_response(response, framing(false)));
}

HttpFraming HttpSession::framing(bool may_stay) {
  const auto& head = parser_.head();
  const bool is_for_stream = streams::is_stream_path(path_);
  return {.keep_alive = may_stay && head.keep_alive && !draining_,
          .is_1_0 = head.is_1_0,
          .without_body = head.method == "HEAD",
          .encrypted = stream().tls() != nullptr,
          .now = loop().wall_clock(),
          .is_for_script = !head.field("x-requested-with").empty() || (is_for_stream && is_cross_site(head)),
          .node = services_.settings.node_id,
          .fields = is_for_stream ? streams::cors_fields(head, services_.settings.streams.cors_origins) : ""};
}

void HttpSession::send(std::vector<Bytes> chunks) {
  if (phase_ != Phase::answering) return;
  stream().write(std::move(chunks));
  if (!parser_.head().keep_alive || draining_) return end();
  enter_phase(Phase::idle, port_.idle_ms);
  read_on();
}

void HttpSession::end() {
  phase_ = Phase::ended;
  deadline_.cancel();
  close_outlet();
  stream().close(port_.request_ms + static_cast<std::int64_t>(stream().unsent_bytes()) / kLeastBytesPerMs);
}

void HttpSession::late() {
  const std::int64_t allowed_ms = phase_ms_ + received_bytes_ / kLeastBytesPerMs;
  const std::int64_t left_ms = phase_began_ms_ + allowed_ms - loop().now_ms();
  if (const auto more_ms = std::max(phase_ == Phase::reading ? left_ms : 0, catching_up_ms(loop())); more_ms > 0) {
    deadline_ = after(more_ms, [this] { late(); });
    return;
  }
  if (phase_ == Phase::idle) return end();
  if (phase_ == Phase::answering)
    return respond(error_at(path_, 504, "timed_out", "the broker did not answer in time"));
  if (!spoke_) return end();
  report("the request took too long");
  refuse(error_at(path_, 408, "timed_out", "the request took too long"));
}

void HttpSession::report(std::string_view reason) {
  BRAID_LOG_LIMITED(warning, "http", {{"peer", stream().peer().text()}}, "refused: {}", reason);
}

DrainTarget spawn_http_session(const AdminPort& port, Caller caller, std::unique_ptr<Stream> stream) {
  Loop& loop = caller.loop_services().loop;
  return spawn_on<HttpSession>(loop, port, std::move(caller), std::move(stream));
}

}  // namespace braid
