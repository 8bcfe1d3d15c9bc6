// Braid, Apache-2.0.
//
// One request of the admin port, from its head until it is run or forwarded: who sends it, whether it is let in, and
// its body.
#include <algorithm>
#include <optional>

#include "actors/admin/forward/forwarder.hpp"
#include "actors/admin/http_login.hpp"
#include "actors/admin/http_session_actor.hpp"
#include "actors/admin/live_list.hpp"
#include "actors/admin/mcp/authorization_routes.hpp"
#include "actors/admin/openapi/calls.hpp"
#include "actors/admin/page.hpp"
#include "actors/admin/streams/cors.hpp"
#include "config/address.hpp"
#include "runtime/log.hpp"
#include "runtime/machine_facts.hpp"

namespace braid {
namespace {

constexpr std::size_t kMaxPathBytes = 2048;
/// Of a body that a route has no use for.
constexpr std::size_t kIgnoredBodyBytes = 16 << 10;

}  // namespace

void HttpSession::begin_request() {
  const auto& head = parser_.head();
  std::string_view target = head.target;
  if (target.starts_with("http://")) target.remove_prefix(std::min(target.find('/', 7), target.size()));
  path_ = target.substr(0, target.find('?'));
  query_ = target.substr(std::min(path_.size() + 1, target.size()));
  route_ = streams::is_stream_path(path_) ? streams::find_stream_route(head, query_)
           : path_ == mcp::kPath          ? mcp::find_mcp_route(head)
                                          : find_route(head.method, path_);
  rights_changed_ = false;
  log_in([this](std::optional<Login> login) {
    if (phase_ == Phase::verifying) {
      enter_phase(Phase::reading, port_.request_ms);
      read_on();
    }
    if (phase_ == Phase::reading) await_body(login);
  });
  if (!caller_.is_logging_in()) return;
  enter_phase(Phase::verifying, port_.answer_ms);
  stream().pause_reading();
}

/// `then` at once or later; with nothing when the request does not say who it is, and should.
void HttpSession::log_in(std::function<void(std::optional<Login>)> then) {
  const auto& head = parser_.head();
  caller_.leave();
  if (!port_.knows_users && caller_.needs_login()) return then(Login::unavailable);
  // PyIceberg sends this when it has no token.
  const bool lacks_token = is_iceberg_path(path_) && head.field("authorization") == "Bearer None";
  const bool is_for_stream = streams::is_stream_path(path_);
  // A preflight has no credentials, and a read token is checked with its stream.
  const bool needs_none = is_for_stream ? route_.route && route_.route->need.of == Need::Of::nothing
                                        : is_cross_site(head) || is_page_path(path_) || lacks_token;
  auto claim = needs_none ? std::nullopt : claim_of(head);
  if (claim && claim->by == security::Claim::By::session && (is_for_stream || path_ == mcp::kPath)) claim.reset();
  // A browser shows its certificate whichever page makes it send a request.
  if (!claim && is_for_stream && is_cross_site(head) && !caller_.transport_user().empty()) return then(std::nullopt);
  session_ = claim && claim->by == security::Claim::By::session ? claim->secret : "";
  if (!claim) return then(caller_.enter_unnamed() ? std::optional(Login::accepted) : std::nullopt);
  caller_.log_in(this, *claim, std::move(then));
}

void HttpSession::await_body(std::optional<Login> login) {
  const auto& head = parser_.head();
  refusal_ = check_head(login);
  // Behind a refused head nobody reads on, unless nothing more comes of that request.
  if (refusal_ && head.has_body) return refuse(std::move(*refusal_));
  const bool wanted = route_.route && route_.route->body != AdminRoute::Body::none;
  parser_.allow_body(wanted ? most_body_bytes() : kIgnoredBodyBytes);
  if (head.has_body && head.field("expect") == "100-continue")
    stream().write(Bytes::copy("HTTP/1.1 100 Continue\r\n\r\n"));
}

/// What a route takes, as far as a small broker has room for its tree.
std::size_t HttpSession::most_body_bytes() const {
  const std::size_t room = services_.budget.largest_request_bytes() / kTreeBytesPerByte;
  return std::min<std::size_t>(route_.route->max_body_bytes, std::max<std::size_t>(room, AdminRoute::kUsualBodyBytes));
}

std::optional<AdminResponse> HttpSession::check_head(std::optional<Login> login) {
  const auto& head = parser_.head();
  const auto refused = [&](int status, std::string_view code, std::string message) {
    return error_at(path_, status, code, std::move(message));
  };
  if (path_.size() > kMaxPathBytes)
    return refused(414, "path_too_long", "the path is longer than " + std::to_string(kMaxPathBytes) + " bytes");
  if (!is_addressed_to_us(head.field("host")))
    return refused(421, "wrong_host", "this port accepts only an IP address or localhost as the host name");
  if (const std::string own = std::to_string(services_.settings.node_id);
      !head.field("braid-node").empty() && head.field("braid-node") != own)
    return refused(421, "wrong_node", "the request is for another node, but reached node " + own);
  const bool is_for_stream = streams::is_stream_path(path_);
  if (const auto problem = is_for_stream ? streams::check_origin(head, services_.settings.streams.cors_origins) : "";
      !problem.empty())
    return refused(403, "cross_site", std::string(problem));
  // A link to the page may stand anywhere.
  if (!is_for_stream && is_cross_site(head) && path_ != "/")
    return refused(403, "cross_site", "cross-site requests are not allowed");
  if (login != Login::accepted && !(route_.route && route_.route->need.of == Need::Of::nothing && !head.has_body)) {
    if (login == Login::unavailable)
      return refused(503, "login_unavailable", "authentication is temporarily unavailable; try again later");
    if (!login) caller_.note_unnamed();
    auto refusal =
        refused(401, "not_authorized", login ? "authentication failed" : "this broker requires authentication");
    // Or a browser would come with it for ever, also to a broker that asks for none.
    if (!session_.empty()) refusal.session = "";
    if (path_ == mcp::kPath)
      refusal.fields = mcp::bearer_challenge(services_.settings.security, head, caller_.is_encrypted());
    return refusal;
  }
  if (!route_.route) return std::move(route_.refusal);
  if (const Need need = route_.route->need; need.of == Need::Of::cluster && !is_within_tenant(need) &&
                                            !has_tag_for(need) && !caller_.allow(need.verb, kCluster))
    return denied(need.verb, kCluster);
  if (route_.route->body == AdminRoute::Body::none) return {};
  if (!head.has_body && !head.length && route_.route->body == AdminRoute::Body::needed)
    return refused(411, "length_required", "the request has no Content-Length");
  if (!head.has_body) return {};
  if (is_for_stream && !head.field("content-encoding").empty())
    return refused(415, "wrong_content_type", "the body must not be compressed");
  if (!is_for_stream && (!is_json(head.field("content-type")) || !head.field("content-encoding").empty()))
    return refused(415, "wrong_content_type", "the content type has to be application/json, uncompressed");
  if (head.length.value_or(0) > most_body_bytes())
    return refused(413, "too_large", "the body is longer than " + std::to_string(most_body_bytes()) + " bytes");
  if (head.length.value_or(most_body_bytes()) > AdminRoute::kUsualBodyBytes && services_.budget.exceeded())
    return overloaded();
  return {};
}

bool HttpSession::is_json(std::string_view type) const {
  type = type.substr(0, type.find(';'));
  return type == "application/json" || is_extension_path(path_) ||
         (is_registry_path(path_) && (type == kRegistryType || type == "application/vnd.schemaregistry+json" ||
                                      type == "application/octet-stream"));
}

AdminResponse HttpSession::overloaded() const {
  return error_at(path_, 503, "overloaded", "the broker's memory budget is exceeded; try again later");
}

/// When memory is short the longest body is not waited for.
void HttpSession::count_body(std::size_t bytes) {
  kept_.set(this, bytes, [this] {
    if (phase_ == Phase::reading) refuse(overloaded());
  });
}

bool HttpSession::is_addressed_to_us(std::string_view host) {
  if (!port_.local_only || host.empty()) return true;
  const auto name = host.front() == '[' ? host.substr(1, host.find(']') - 1) : host.substr(0, host.find(':'));
  return name == "localhost" || is_ip_address(std::string(name));
}

void HttpSession::finish_request() {
  enter_phase(Phase::answering, port_.answer_ms);
  stream().pause_reading();
  body_bytes_ = kTreeBytesPerByte * parser_.body().size();
  count_body(0);
  if (parser_.body().size() > AdminRoute::kUsualBodyBytes && !services_.budget.has_room_for(body_bytes_))
    refusal_ = overloaded();
  memory_.set(body_bytes_);
  if (refusal_) return respond(std::move(*refusal_));
  if (streams::is_stream_path(path_)) return run_stream_request();
  if (path_ == mcp::kPath) return run_mcp_request();
  auto query = parse_query(query_);
  if (!query) return respond(error_at(path_, 400, "bad_request", "the query is not correctly percent-encoded"));
  query_values_ = std::move(*query);
  // From a browser that has lost its stream of events.
  if (const auto last = parser_.head().field("last-event-id"); !last.empty()) query_values_["after"] = last;
  check_rights_and_run();
}

bool HttpSession::count_as_client() {
  if (client_admission_ || !port_.client_gate) return true;
  const std::string& ip = stream().peer().ip;
  if (!has_spare_descriptors(1) || port_.client_gate->admit(ip) != ConnectionGate::Verdict::admitted) return false;
  client_admission_.emplace(*port_.client_gate, ip);
  caller_.give_up_admission();
  return true;
}

void HttpSession::run_stream_request() {
  if (!port_.services || !port_.knows_users)
    return respond(error_at(path_, 503, "unavailable", "this node does not serve yet"));
  if (!count_as_client())
    return refuse(error_at(path_, 503, "overloaded", "the node has reached its limit on connections or open files"));
  const std::uint64_t number = answers_;
  const AdminAnswer reply = [this, number](AdminResponse response) {
    if (number == answers_) respond(std::move(response));
  };
  auto exchange =
      streams::begin_exchange(*this, *port_.services, caller_,
                              {parser_.head(), path_, query_, parser_.take_body(), stream().tls() != nullptr}, reply);
  if (number == answers_) exchange_ = std::move(exchange);
}

void HttpSession::run_mcp_request() {
  auto messages = mcp::read_messages(parser_.head(), parser_.take_body());
  if (!messages) return respond(std::move(messages.error()));
  if (messages->is_batch) tool_batch_ = std::make_unique<ToolBatch>(ToolBatch{messages->all});
  run_mcp_message(messages->all.front());
}

bool HttpSession::completes_batch(AdminResponse& answer) {
  tool_batch_->answers.push_back(std::move(answer));
  if (tool_batch_->answers.size() == tool_batch_->messages.size()) {
    answer = mcp::to_batch_result(std::exchange(tool_batch_, nullptr)->answers);
    return true;
  }
  // A late answer to the previous message must not count for the next one.
  ++answers_;
  enter_phase(Phase::answering, port_.answer_ms);
  loop().post(guard([this, number = answers_] {
    if (number == answers_ && phase_ == Phase::answering)
      run_mcp_message(Json(tool_batch_->messages.at(tool_batch_->answers.size())));
  }));
  return false;
}

void HttpSession::run_mcp_message(const Json& message) {
  auto step = mcp::take_message(parser_.head(), message, services_.settings.mcp, caller_.rights());
  if (auto* const answer = std::get_if<AdminResponse>(&step)) return respond(std::move(*answer));
  auto& [route, envelope] = std::get<mcp::ToolCall>(step);
  ++services_.metrics.mcp_tool_calls;
  tool_call_ = std::make_unique<ToolRequest>(ToolRequest{{}, std::move(route.body), std::move(envelope)});
  tool_call_->head.method = route.method;
  path_ = std::move(route.path);
  query_values_ = std::move(route.query);
  route_ = find_route(route.method, path_);
  route_.route ? check_rights_and_run() : respond(std::move(route_.refusal));
}

void HttpSession::check_rights_and_run() {
  constexpr std::int64_t kRepeatReadsMs = 5000;
  const bool is_probe =
      path_ == "/livez" || path_ == "/readyz" || path_ == "/healthz" || path_.starts_with("/api/health");
  if (!read_ && route_.route->method == "GET" && !is_probe && services_.is_in_cluster && port_.knows_users)
    read_ = std::make_unique<Read>(Read{query_values_, loop().now_ms() + kRepeatReadsMs});
  // A node that waits for its cluster cannot tell that nobody has to log in: it may have only its own file to go by.
  const bool doubts_rights =
      !port_.knows_users && (route_.route->need.verb == Verb::alter || route_.route->method != "GET");
  if (!route_.asks_cluster && !doubts_rights) return run_or_forward();
  port_.api.catch_up(guard([this, number = answers_](const Outcome<AdminError>& caught) {
    if (number != answers_) return;
    // The news may be that it has to log in.
    if (caller_.is_unlimited() ? caller_.needs_login()
                               : caller_.principal().name == security::kAnonymous && !caller_.takes_anonymous())
      return respond(error_at(path_, 401, "not_authorized", "this broker requires authentication"));
    if (!caught) return respond(error_at(path_, 503, "unavailable", caught.error().text));
    if (!caller_.has_changed()) return run_or_forward();
    // Or that its password or its token is another by now.
    log_in([this, number](std::optional<Login> login) {
      if (number != answers_) return;
      auto refusal = check_head(login);
      refusal ? respond(std::move(*refusal)) : run_or_forward();
    });
  }));
}

void HttpSession::run_or_forward() {
  const auto& head = request_head();
  std::string body = tool_call_ ? std::move(tool_call_->body) : parser_.take_body();
  // Conditional changes take turns, which needs a single node.
  const bool takes_turn = is_conditional() && (has_entity_tag(route_.route->path) ||
                                               can_require_new(route_.route->method, route_.route->path));
  if (!(route_.runs_at_shard_zero || takes_turn) || !port_.forwarder || !port_.forwarder->is_needed())
    return run_route(std::move(body));
  const AdminAnswer reply = guard([this, number = answers_](AdminResponse response) {
    if (number == answers_) respond(std::move(response));
  });
  if (wants_live_list()) return forward_live_list(reply);
  port_.forwarder->forward(caller_, head, path_, std::move(query_values_), body, reply);
}

bool HttpSession::repeats_read(const AdminResponse& answer) {
  constexpr std::int64_t kPauseMs = 50;
  if (!read_ || answer.status != 503 || loop().now_ms() >= read_->until_ms) return false;
  // These do not pass in a moment.
  if (!answer.unanswered.empty() || services_.lacks_quorum || services_.budget.exceeded() || draining_) return false;
  loop().after(kPauseMs, guard([this, number = ++answers_] {
                 if (number != answers_ || phase_ != Phase::answering) return;
                 query_values_ = read_->query;
                 check_rights_and_run();
               }));
  return true;
}

/// The stream runs on this node, and forwards an ordinary request for each of its pages.
void HttpSession::forward_live_list(AdminAnswer reply) {
  watch_rights();
  const auto ask_for_page = [this](const AdminAnswer& to) {
    http::RequestHead plain;
    plain.method = "GET";
    port_.forwarder->forward(caller_, plain, path_, query_values_, {}, [to](AdminResponse page) {
      page.make_body = [copy_text = std::move(page.make_body)](AdminResponse& made) {
        if (copy_text) copy_text(made);
        made.body = parse_json(made.text).value_or({});
      };
      to(std::move(page));
    });
  };
  answer_live(loop(), guard(ask_for_page), std::move(reply));
}

void HttpSession::on_rights_changed() {
  if (outlet_) end();
}

}  // namespace braid
