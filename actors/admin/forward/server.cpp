// Braid, Apache-2.0.
#include "actors/admin/forward/server.hpp"

#include <fmt/format.h>

#include "actors/admin/forward/forwarded_request.hpp"
#include "actors/admin/http_response.hpp"
#include "actors/admin/route_runner.hpp"
#include "actors/core/work_elsewhere.hpp"

namespace braid {
namespace {

/// Afterwards the response has its body as text.
void write_body(AdminResponse& response) {
  if (response.make_body) response.make_body(response);
  if (!response.text_type.empty() || response.body.get<std::nullptr_t>()) return;
  response.text = to_json(response.body) + "\n";
  response.text_type = response.is_problem ? "application/problem+json" : "application/json";
}

calls::ForwardedResponse pack_response(AdminResponse response, std::string_view path, std::int32_t own_node) {
  write_body(response);
  if (response.outlet || response.text.size() > calls::ForwardedResponse::kMostBodyBytes) {
    response =
        error_at(path, 503, "too_large",
                 fmt::format("the response is too large to be forwarded: ask node {}, which leads shard 0", own_node));
    write_body(response);
  }
  return {true,
          response.status,
          Bytes::copy(response.text),
          std::string(response.text_type),
          std::move(response.location),
          std::move(response.tag),
          {response.unanswered.begin(), response.unanswered.end()}};
}

/// One request, from its arrival to its answer.
class ServedRequest final : public Pinned<WakeTarget::base>, private RouteRunner {
 public:
  ServedRequest(caf::actor_config& config, Loop& loop, LogServices& services, Door& door, AdminApi& api,
                calls::ForwardedRequest request, calls::Respond respond)
      : Pinned(config, loop),
        RouteRunner(*this, api, Caller::of_other_node(door, "http")),
        services_(services),
        node_(api),
        request_(std::move(request)),
        respond_(std::move(respond)),
        memory_(services.budget) {
    head_.method = request_.method;
    head_.fields = std::move(request_.headers);
    path_ = request_.path;
    query_values_ = std::move(request_.query);
    body_bytes_ = kTreeBytesPerByte * request_.body.size();
  }
  const char* name() const override { return "admin-forwarded-request"; }

 protected:
  behavior_type make_behavior() override {
    deadline_ = after(kLongestRequestMs, [this, alive = WakeTarget(this)] {
      if (answers_ == 0) respond(error_at(path_, 504, "timed_out", "the broker did not answer in time"));
    });
    begin();
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    deadline_ = {};
    lifetime_.reset();
    memory_.set(0);
    caller_.leave();
    Pinned::on_exit();
  }

 private:
  /// The node that has forwarded the request waits a little longer.
  static constexpr std::int64_t kLongestRequestMs = 56'000;
  static constexpr std::size_t kCopiedOnLoopBytes = 256 << 10;

  bool is_serving() const { return services_.shard_life.phase() == ShardLife::Phase::serving; }

  void begin() {
    if (!is_serving()) return finish({});
    route_ = find_route(request_.method, path_);
    if (!route_.route) return respond(std::move(route_.refusal));
    if (request_.body.size() > AdminRoute::kUsualBodyBytes && !services_.budget.has_room_for(body_bytes_))
      return respond(error_at(path_, 503, "overloaded", "the broker's memory budget is exceeded; try again later"));
    memory_.set(body_bytes_);
    if (!route_.asks_cluster) return authorize_and_run();
    // A node that cannot confirm that it still leads shard 0 leaves the request to its successor.
    node_.catch_up(guard([this](const Outcome<AdminError>& caught_up) {
      if (answers_ == 0) caught_up&& is_serving() ? authorize_and_run() : finish({});
    }));
  }

  void authorize_and_run() {
    const auto address = security::AddressRange::parse(request_.address).value_or(security::AddressRange{});
    if (request_.address == calls::kAddressOfBroker && !request_.principal)
      caller_.enter_as_broker();
    else if (!caller_.enter_as_vouched(request_.principal, address))
      return respond(error_at(path_, 401, "not_authorized", "authentication failed"));
    services_.shard_life.wait_in_drain_for([] { return false; }, lifetime_);
    run_route(std::exchange(request_.body, {}).str());
  }

  const http::RequestHead& request_head() const override { return head_; }

  void respond(AdminResponse response) override {
    ++answers_;
    const std::int32_t own_node = services_.settings.node_id;
    if (!response.make_body && is_soon_written(response.body) && response.text.size() <= kCopiedOnLoopBytes)
      return finish(pack_response(std::move(response), path_, own_node));
    const auto whole = std::make_shared<AdminResponse>(std::move(response));
    const auto packed = std::make_shared<calls::ForwardedResponse>();
    work_elsewhere(
        this,
        [whole, packed, own_node, path = path_] { *packed = pack_response(std::exchange(*whole, {}), path, own_node); },
        [this, packed] { finish(*packed); },
        [this] { respond(error_at(path_, 503, "overloaded", "there is not enough memory for the response")); });
  }

  void finish(const calls::ForwardedResponse& response) {
    ++answers_;
    respond_(Errc::none, calls::encode(response));
    quit();
  }

  LogServices& services_;
  AdminApi& node_;
  calls::ForwardedRequest request_;
  const calls::Respond respond_;
  http::RequestHead head_;
  BudgetShare memory_;
  Timer deadline_;
  std::shared_ptr<const void> lifetime_ = std::make_shared<char>();
};

}  // namespace

void serve_forwarded_requests(LogServices& services, Door& door, AdminApi& api) {
  services.call_handlers[static_cast<std::size_t>(calls::Kind::forward_admin_request)] =
      [&services, &door, &api](const calls::Caller&, const cluster::CallBody& body, const calls::Respond& respond) {
        auto request = calls::decode<calls::ForwardedRequest>(body);
        if (!request) return false;
        spawn_on<ServedRequest>(services.loop, services, door, api, *std::move(request), respond);
        return true;
      };
}

}  // namespace braid
