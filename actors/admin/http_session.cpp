// Braid, Apache-2.0.
#include "actors/admin/http_session.hpp"

#include <algorithm>
#include <optional>

#include "actors/admin/conditional.hpp"
#include "actors/admin/http_login.hpp"
#include "actors/admin/http_response.hpp"
#include "actors/admin/live_list.hpp"
#include "actors/admin/openapi/calls.hpp"
#include "actors/admin/page.hpp"
#include "actors/admin/routes.hpp"
#include "codecs/http/request_parser.hpp"
#include "codecs/protocol_guess.hpp"
#include "codecs/websocket/handshake.hpp"
#include "config/address.hpp"
#include "runtime/connection_actor.hpp"
#include "runtime/log.hpp"
#include "runtime/take_over.hpp"

namespace braid {
namespace {

constexpr std::size_t kMaxPathBytes = 2048;
/// Of a body that a route has no use for.
constexpr std::size_t kIgnoredBodyBytes = 16 << 10;
/// What is longer is parsed beside the loop.
constexpr std::size_t kParsedHereBytes = 16 << 10;
/// How much of the memory budget a byte of JSON takes, as the tree that it becomes.
constexpr std::size_t kTreeBytesPerByte = 8;
/// Slower than this a peer is given up, in either direction.
constexpr std::int64_t kLeastBytesPerMs = 64;
/// Further requests wait while more than this is unsent.
constexpr std::size_t kLowMark = 64 << 10, kHighMark = 256 << 10;
/// Through a change of the data node a request waits as long as a client of any other protocol.
constexpr std::int64_t kAwaitDataNodeMs = 3000, kLookForDataNodeMs = 50;

/// Also all that the page asks, and whatever has to do with a cookie: only the node that has given one knows it. And
/// changes with If-Match, which take turns there. But who says `self` means the node that it has dialled.
bool is_for_data_node(const http::RequestHead& head) {
  const std::string_view path = std::string_view(head.target).substr(0, head.target.find('?'));
  if (path.starts_with("/api/v1/nodes/self")) return false;
  const auto claim = claim_of(head);
  return find_route(head.method, path).needs_data_node || path == "/api/v1/session" ||
         (claim && claim->by == security::Claim::By::session) || !head.field("x-requested-with").empty() ||
         !head.field("if-match").empty();
}

class HttpSession final : public ConnectionActor<DrainTarget::base> {
 public:
  HttpSession(caf::actor_config& config, Loop& loop, const AdminPort& port, Caller caller,
              std::unique_ptr<Stream> stream)
      : ConnectionActor(config, loop, std::move(stream)),
        port_(port),
        services_(caller.loop_services()),
        caller_(std::move(caller)),
        kept_(services_.budget),
        memory_(services_.budget),
        kept_unparsed_(services_.budget) {}

  const char* name() const override { return "http-session"; }

 protected:
  behavior_type make_behavior() override {
    services_.sessions.add(id(), {DrainTarget(this)});
    stream().set_marks(kLowMark, kHighMark);
    enter_phase(Phase::reading, port_.request_ms);
    return {[this](const DrainSession&) {
      draining_ = true;
      if (phase_ == Phase::idle || phase_ == Phase::streaming) end();
    }};
  }
  void on_exit() override {
    services_.sessions.remove(id());
    close_outlet();
    caller_.leave();
    ConnectionActor::on_exit();
  }

  void received(ReceiveBuffer& buffer) override {
    spoke_ = true;
    if (phase_ == Phase::streaming) return buffer.clear();
    if (!known_ && !is_http(buffer.readable())) return;
    unparsed_ = buffer.take(buffer.size());
    parse();
  }
  void drained() override {
    if (phase_ == Phase::idle) read_on();
    if (const auto outlet = outlet_; outlet && std::exchange(outlet->is_full, false)) outlet->drained();
  }

 private:
  enum class Phase : std::uint8_t { idle, reading, verifying, answering, streaming, ended };

  void enter_phase(Phase phase, std::int64_t ms) {
    phase_ = phase;
    phase_began_ms_ = loop().now_ms();
    phase_ms_ = ms;
    received_bytes_ = 0;
    deadline_ = after(ms, [this] { late(); });
  }

  /// The first bytes of a connection say whether it is ours. Until they are enough they stay in the buffer.
  bool is_http(std::string_view start) {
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
    if (!port_.is_entrance()) return known_ = true;
    is_last_ = true;
    http::RequestParser ahead;
    const auto event = ahead.advance(start);
    if (event == http::RequestParser::Event::need_more) return false;
    if (event == http::RequestParser::Event::failed || !is_for_data_node(ahead.head())) return known_ = true;
    if (port_.reaches_data_node()) return give_to(port_.pass_on);
    if (draining_ || !port_.expects_data_node() || loop().now_ms() - phase_began_ms_ >= kAwaitDataNodeMs)
      return known_ = true;
    stream().pause_reading();
    look_again_ = after(kLookForDataNodeMs, [this] { stream().resume_reading(); });
    return false;
  }
  bool give_to(const std::function<void(std::unique_ptr<Stream>)>& taker) {
    taker(take_over(stream()));
    quit();
    return false;
  }

  /// One request at most. The stream is paused, or closed, when something is left.
  void parse() {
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

  bool may_read() {
    return phase_ == Phase::reading || (phase_ == Phase::idle && stream().unsent_bytes() <= kHighMark);
  }

  /// The stream rests until all that it has brought is parsed: a read brings more requests than the one that is then
  /// answered, or the client's end, which would cut off the others.
  void read_on() {
    loop().post(guard([this] {
      if (may_read()) parse();
      if (may_read() && unparsed_.empty()) stream().resume_reading();
    }));
  }

  void advance(std::string_view& bytes) {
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

  void begin_request() {
    const auto& head = parser_.head();
    std::string_view target = head.target;
    if (target.starts_with("http://")) target.remove_prefix(std::min(target.find('/', 7), target.size()));
    path_ = target.substr(0, target.find('?'));
    query_ = target.substr(std::min(path_.size() + 1, target.size()));
    route_ = find_route(head.method, path_);
    caller_.leave();
    const auto claim = is_cross_site(head) || is_page_path(path_) ? std::nullopt : claim_of(head);
    session_ = claim && claim->by == security::Claim::By::session ? claim->secret : "";
    if (!claim) return await_body(caller_.enter_unnamed() ? std::optional(Login::accepted) : std::nullopt);
    caller_.log_in(this, *claim, [this](Login login) {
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

  /// `login`: nothing when the request does not say who it is, and should.
  void await_body(std::optional<Login> login) {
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
  std::size_t most_body_bytes() const {
    const std::size_t room = services_.budget.largest_request_bytes() / kTreeBytesPerByte;
    return std::min<std::size_t>(route_.route->max_body_bytes,
                                 std::max<std::size_t>(room, AdminRoute::kUsualBodyBytes));
  }

  std::optional<AdminResponse> check_head(std::optional<Login> login) {
    const auto& head = parser_.head();
    const auto refused = [&](int status, std::string_view code, std::string message) {
      return error_at(path_, status, code, std::move(message));
    };
    if (path_.size() > kMaxPathBytes)
      return refused(414, "path_too_long", "the path is longer than " + std::to_string(kMaxPathBytes) + " bytes");
    if (!is_addressed_to_us(head.field("host")))
      return refused(421, "wrong_host", "this port answers to an address or to localhost, not to other names");
    if (const std::string own = std::to_string(services_.settings.node_id);
        !head.field("braid-node").empty() && head.field("braid-node") != own)
      return refused(421, "wrong_node", "it is meant for another node, and has come to node " + own);
    // A link to the page may stand anywhere.
    if (is_cross_site(head) && path_ != "/")
      return refused(403, "cross_site", "a page of another site has no business here");
    if (login != Login::accepted && !(route_.route && route_.route->need.of == Need::Of::nothing && !head.has_body)) {
      if (login == Login::unavailable) return refused(503, "login_unavailable", "the log-in cannot be checked now");
      if (!login) caller_.note_unnamed();
      auto refusal = refused(401, "not_authorized", login ? "the log-in is refused" : "this broker needs a log-in");
      // Or a browser would come with it for ever, also to a broker that asks for none.
      if (!session_.empty()) refusal.session = "";
      return refusal;
    }
    if (!route_.route) return std::move(route_.refusal);
    if (const Need need = route_.route->need; need.of == Need::Of::cluster && !caller_.allow(need.verb, kCluster))
      return denied(need.verb, kCluster);
    if (route_.route->body == AdminRoute::Body::none) return {};
    if (!head.has_body && !head.length && route_.route->body == AdminRoute::Body::needed)
      return refused(411, "length_required", "the request has no length");
    if (!head.has_body) return {};
    if (!is_json(head.field("content-type")) || !head.field("content-encoding").empty())
      return refused(415, "wrong_content_type", "the content type has to be application/json, uncompressed");
    if (head.length.value_or(0) > most_body_bytes())
      return refused(413, "too_large", "the body is longer than " + std::to_string(most_body_bytes()) + " bytes");
    if (head.length.value_or(most_body_bytes()) > AdminRoute::kUsualBodyBytes && services_.budget.exceeded())
      return overloaded();
    return {};
  }

  bool is_json(std::string_view type) const {
    type = type.substr(0, type.find(';'));
    return type == "application/json" || is_extension_path(path_) ||
           (is_registry_path(path_) && (type == kRegistryType || type == "application/vnd.schemaregistry+json" ||
                                        type == "application/octet-stream"));
  }

  /// Audits what is refused, and what is allowed to change something.
  bool allows(Verb verb, const Resource& resource) {
    if (caller_.allow(verb, resource)) return true;
    respond(denied(verb, resource));
    return false;
  }

  AdminResponse denied(Verb verb, const Resource& resource) const {
    const std::string& user = caller_.principal().name;
    return denial_at(path_, user, fmt::format("{} may not {} {}", user, to_string(verb), to_string(resource)));
  }

  AdminResponse overloaded() const {
    return error_at(path_, 503, "overloaded", "the broker's memory is taken; try again later");
  }

  /// When memory is short the longest body is not waited for.
  void count_body(std::size_t bytes) {
    kept_.set(this, bytes, [this] {
      if (phase_ == Phase::reading) refuse(overloaded());
    });
  }

  bool is_addressed_to_us(std::string_view host) {
    const bool is_local = port_.is_behind_entrance ? is_loopback(stream().local_address().ip) : port_.local_only;
    if (!is_local || host.empty()) return true;
    const auto name = host.front() == '[' ? host.substr(1, host.find(']') - 1) : host.substr(0, host.find(':'));
    return name == "localhost" || is_ip_address(std::string(name));
  }

  void finish_request() {
    enter_phase(Phase::answering, port_.answer_ms);
    stream().pause_reading();
    body_bytes_ = kTreeBytesPerByte * parser_.body().size();
    count_body(0);
    if (parser_.body().size() > AdminRoute::kUsualBodyBytes && !services_.budget.has_room_for(body_bytes_))
      refusal_ = overloaded();
    memory_.set(body_bytes_);
    if (refusal_) return respond(std::move(*refusal_));
    auto query = parse_query(query_);
    if (!query) return respond(error_at(path_, 400, "bad_request", "the query is not in percent form"));
    query_values_ = std::move(*query);
    // From a browser that has lost its stream of events.
    if (const auto last = parser_.head().field("last-event-id"); !last.empty()) query_values_["after"] = last;
    if (!route_.asks_cluster) return parse_body();
    port_.api.catch_up(guard([this, number = answers_](const Outcome<AdminError>& caught) {
      if (number != answers_) return;
      // The news may be that it has to log in.
      if (caller_.is_unlimited() ? caller_.needs_login()
                                 : caller_.principal().name == security::kAnonymous && !caller_.takes_anonymous())
        return respond(error_at(path_, 401, "not_authorized", "this broker needs a log-in"));
      caught ? parse_body() : respond(error_at(path_, 503, "unavailable", caught.error().text));
    }));
  }

  void parse_body() {
    auto text = std::make_shared<std::string>(parser_.take_body());
    const auto wanted = route_.route->body;
    if (wanted == AdminRoute::Body::none || (wanted == AdminRoute::Body::optional && text->empty())) return run(Json());
    if (is_extension_path(path_)) return run(Json(std::move(*text)));
    if (text->size() <= kParsedHereBytes) return run(parse_json(*text));
    auto json = std::make_shared<Result<Json, std::string>>(Json());
    loop().offload([text, json] { *json = parse_json(*text); }, guard([this, json, number = answers_] {
                     if (number == answers_) run(std::move(*json));
                   }));
  }

  void run(Result<Json, std::string> body) {
    if (!body) return respond(error_at(path_, 400, "bad_request", "the body is not JSON: " + body.error()));
    // Of the cluster once more: a body may take its time.
    const Need need = route_.route->need;
    if (!meets(need, route_.names.empty() ? body->text("name") : route_.names.front())) return;
    if (need.of >= Need::Of::cluster &&
        (need.verb == Verb::alter ||
         (need.of == Need::Of::subject && need.verb != Verb::describe && need.verb != Verb::write)))
      caller_.note_change(parser_.head().method + ' ' + path_);
    rights_changed_ = false;
    caller_.watch(this, [this] {
      rights_changed_ = true;
      if (outlet_) end();
    });
    const AdminAnswer reply = guard([this, number = answers_](AdminResponse response) {
      // It may come behind the answer that its time was up.
      if (number != answers_) return;
      const auto& denial = response.denial;
      if (!denial || allows(denial->verb, denial->topic ? Resource{Kind::topic, *denial->topic} : kCluster))
        respond(std::move(response));
    });
    auto given = std::make_shared<const Json>(std::move(*body));
    const auto& head = parser_.head();
    if (route_.route->method != "GET" && !head.field("if-match").empty()) return run_if_matches(given, reply);
    if (head.field("accept").starts_with("text/event-stream") && is_paged(route_.route->method, route_.route->path))
      return answer_live(
          loop(), guard([this, given](AdminAnswer to) { call(route_, query_values_, given, std::move(to)); }), reply);
    call(route_, std::move(query_values_), std::move(given), reply);
  }

  /// False: it is denied, and that is answered.
  bool meets(Need need, const std::string& name) {
    if (need.of < Need::Of::cluster) return true;
    const std::string_view topic = need.of == Need::Of::subject ? schemas::topic_of(name) : std::string_view(name);
    return allows(need.verb, need.of == Need::Of::cluster ? kCluster : Resource{Kind::topic, topic});
  }

  void call(const FoundRoute& found, std::map<std::string, std::string> query, std::shared_ptr<const Json> body,
            AdminAnswer reply) {
    const bool is_of_cluster = found.route->need.of == Need::Of::cluster;
    const AdminRequest request{.names = found.names,
                               .query = std::move(query),
                               .body = std::move(body),
                               .rights = caller_.rights(),
                               .accounts = is_of_cluster ? caller_.read_accounts() : nullptr,
                               .change_accounts = guard([this](const AccountsRoute& edit, const AdminAnswer& to) {
                                 change_accounts(edit, to);
                               }),
                               .iterations = services_.settings.security.scram_iterations,
                               .caller = &caller_,
                               .session = session_,
                               .body_bytes = body_bytes_,
                               .route = found.route,
                               .head = &parser_.head()};
    if (is_of_cluster && !request.accounts) return reply(denied(Verb::describe, kCluster));
    found.route->answer(port_.api, request, std::move(reply));
  }

  void run_if_matches(const std::shared_ptr<const Json>& body, const AdminAnswer& reply) {
    if (!has_entity_tag(route_.route->path))
      return respond(error_at(path_, 412, "no_tag", "this path has no ETag", "leave If-Match out"));
    if (port_.is_entrance()) return respond(error_at(path_, 503, "not_leader", "the data node is not in reach"));
    const FoundRoute getter = find_route("GET", path_);
    if (!meets(getter.route->need, getter.names.empty() ? "" : getter.names.front())) return;
    const auto look = guard([this, getter, number = answers_](AdminAnswer to) {
      if (number == answers_) call(getter, {}, std::make_shared<const Json>(), std::move(to));
    });
    const auto change = guard([this, body, number = answers_](AdminAnswer to) {
      if (number != answers_) return;
      // Its turn may have been long in coming.
      if (rights_changed_ && !meets(route_.route->need, route_.names.empty() ? "" : route_.names.front())) return;
      call(route_, std::move(query_values_), body, std::move(to));
    });
    change_if_matches(loop(), {path_, std::string(parser_.head().field("if-match")), look, change, reply});
  }

  using AccountsRoute = std::function<AdminResponse(security::Accounts&)>;
  void change_accounts(const AccountsRoute& edit, const AdminAnswer& reply) {
    const auto response = std::make_shared<AdminResponse>();
    const bool allowed = caller_.change_accounts(
        [edit, response](security::Accounts& accounts) -> Outcome<std::string> {
          *response = edit(accounts);
          if (response->status >= 400) return Unexpected{"refused"};
          return ok;
        },
        [reply, response, path = path_](Errc error, const std::string& reason) {
          const bool is_its_own = error == Errc::none || response->status >= 400;
          reply(is_its_own ? std::move(*response) : error_at(path, status_of(error), "not_changed", reason));
        });
    if (!allowed) reply(denied(Verb::alter, kCluster));
  }

  void count_answer(int status) {
    ++answers_;
    parser_.take_body();  // a refusal has left it there, and the connection may stay
    memory_.set(0);
    LoopMetrics& counted = services_.metrics;
    ++(status >= 500 ? counted.http_failed : status >= 400 ? counted.http_refused : counted.http_done);
  }

  void respond(AdminResponse response) {
    count_answer(response.status);
    if (response.outlet) return open_outlet(response);
    if (const auto accepted = parser_.head().field("accept");
        response.text_type == kRegistryType && accepted.find("application/json") != std::string_view::npos &&
        accepted.find(kRegistryType) == std::string_view::npos)
      response.text_type = "application/json";
    if (!response.make_body && is_soon_written(response.body)) return send(http_response(response, framing(true)));
    auto answer = std::make_shared<AdminResponse>(std::move(response));
    auto chunks = std::make_shared<std::vector<Bytes>>();
    loop().offload(
        [answer, chunks, how = framing(true)] {
          if (answer->make_body) answer->make_body(*answer);
          *chunks = http_response(*answer, how);
          *answer = {};  // a large tree takes its time to fall, too
        },
        guard([this, chunks, number = answers_] {
          if (number == answers_) send(std::move(*chunks));
        }));
  }

  void open_outlet(const AdminResponse& response) {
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

  void close_outlet() {
    if (!outlet_) return;
    --services_.metrics.http_streams;
    std::exchange(outlet_, nullptr)->closed();
  }

  /// Answers in the middle of a request, whose rest nobody reads.
  void refuse(AdminResponse response) {
    count_answer(response.status);
    phase_ = Phase::answering;
    draining_ = true;
    send(http_response(response, framing(false)));
  }

  HttpFraming framing(bool may_stay) {
    const auto& head = parser_.head();
    return {.keep_alive = may_stay && head.keep_alive && !draining_ && !is_last_,
            .is_1_0 = head.is_1_0,
            .without_body = head.method == "HEAD",
            .encrypted = stream().tls() != nullptr,
            .now = loop().wall_clock(),
            .is_for_script = !head.field("x-requested-with").empty(),
            .node = services_.settings.node_id};
  }

  void send(std::vector<Bytes> chunks) {
    if (phase_ != Phase::answering) return;
    stream().write(std::move(chunks));
    if (!parser_.head().keep_alive || draining_ || is_last_) return end();
    enter_phase(Phase::idle, port_.idle_ms);
    read_on();
  }

  void end() {
    phase_ = Phase::ended;
    deadline_.cancel();
    close_outlet();
    stream().close(port_.request_ms + static_cast<std::int64_t>(stream().unsent_bytes()) / kLeastBytesPerMs);
  }

  void late() {
    const std::int64_t allowed_ms = phase_ms_ + received_bytes_ / kLeastBytesPerMs;
    const std::int64_t left_ms = phase_began_ms_ + allowed_ms - loop().now_ms();
    if (phase_ == Phase::reading && left_ms > 0) {
      deadline_ = after(left_ms, [this] { late(); });
      return;
    }
    if (phase_ == Phase::idle) return end();
    if (phase_ == Phase::answering)
      return respond(error_at(path_, 504, "timed_out", "the broker did not answer in time"));
    if (!spoke_) return end();
    report("the request took too long");
    refuse(error_at(path_, 408, "timed_out", "the request took too long"));
  }

  void report(std::string_view reason) {
    BRAID_LOG_LIMITED(warning, "http", {{"peer", stream().peer().text()}}, "refused: {}", reason);
  }

  const AdminPort& port_;
  LoopServices& services_;
  Caller caller_;
  KeptMemory kept_;     ///< what has come of a body
  BudgetShare memory_;  ///< that, and what is made of it
  Bytes unparsed_;      ///< of the last read
  KeptMemory kept_unparsed_;
  http::RequestParser parser_;
  Phase phase_ = Phase::reading;
  std::int64_t phase_began_ms_ = 0, phase_ms_ = 0, received_bytes_ = 0;
  Timer deadline_, look_again_;
  bool spoke_ = false;                       ///< something was received
  bool known_ = false;                       ///< to speak HTTP
  bool draining_ = false;                    ///< no request is taken behind this one
  bool is_last_ = port_.is_behind_entrance;  ///< likewise, but it may stream
  std::uint64_t answers_ = 0;

  // Of the request that is under way.
  std::string path_, query_, session_;
  std::size_t body_bytes_ = 0;  ///< of its tree
  FoundRoute route_{};
  std::optional<AdminResponse> refusal_;
  std::map<std::string, std::string> query_values_;
  std::shared_ptr<AdminOutlet> outlet_;
  bool rights_changed_ = false;  ///< since its route was called
};

}  // namespace

DrainTarget spawn_http_session(const AdminPort& port, Caller caller, std::unique_ptr<Stream> stream) {
  Loop& loop = caller.loop_services().loop;
  return spawn_on<HttpSession>(loop, port, std::move(caller), std::move(stream));
}

}  // namespace braid
