// Braid, Apache-2.0.
#include "actors/admin/local_request.hpp"

#include <memory>
#include <utility>

#include "actors/access/services.hpp"
#include "actors/admin/forward/forwarder.hpp"
#include "actors/admin/route_runner.hpp"
#include "actors/core/work_elsewhere.hpp"

namespace braid {
namespace {

class LocalRequest final : public Pinned<WakeTarget::base>, private RouteRunner {
 public:
  using Done = std::function<void(int, const Json&)>;

  LocalRequest(caf::actor_config& config, Loop& loop, Services& services, AdminApi& api, Caller caller,
               LocalAdminRequest request, Done then)
      : Pinned(config, loop),
        RouteRunner(*this, api, std::move(caller)),
        services_(services),
        node_(api),
        body_(request.body.get<std::nullptr_t>() ? std::string() : to_json(request.body)),
        done_(std::move(then)) {
    head_.method = std::move(request.method);
    for (const std::string& segment : request.path) (path_ += '/') += escaped(segment);
    query_values_ = std::move(request.query);
  }
  const char* name() const override { return "admin-local-request"; }

 protected:
  behavior_type make_behavior() override {
    deadline_ = after(kLongestMs, [this, alive = WakeTarget(this)] {
      respond(error_response(504, "timed_out", "the broker did not answer in time"));
    });
    route_ = find_route(head_.method, path_);
    node_.catch_up(guard([this](const Outcome<AdminError>& caught_up) {
      if (!route_.route) return respond(std::move(route_.refusal));
      caught_up ? run_or_forward() : respond(error_response(caught_up.error()));
    }));
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    deadline_ = {};
    done_ = nullptr;
    caller_.leave();
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kLongestMs = 56'000;

  const http::RequestHead& request_head() const override { return head_; }

  void run_or_forward() {
    if (route_.runs_at_shard_zero) forwarder_ = std::make_shared<RequestForwarder>(services_);
    if (!forwarder_ || !forwarder_->is_needed()) return run_route(std::move(body_));
    forwarder_->forward(caller_, head_, path_, std::move(query_values_), body_,
                        guard([this](AdminResponse response) { respond(std::move(response)); }), true);
  }

  void respond(AdminResponse response) override {
    if (answers_++ != 0) return;
    if (!response.make_body) return finish(response);
    const auto whole = std::make_shared<AdminResponse>(std::move(response));
    work_elsewhere(
        this, [whole] { whole->make_body(*whole); }, [this, whole] { finish(*whole); },
        [this] { finish(error_response(503, "overloaded", "there is not enough memory for the response")); });
  }

  void finish(const AdminResponse& response) {
    // An extension, the Schema Registry and another node answer with JSON as text.
    Json body = response.text_type.ends_with("json") ? parse_json(response.text).value_or({}) : response.body;
    loop().post([then = std::move(done_), status = response.status, body = std::move(body)] { then(status, body); });
    quit();
  }

  Services& services_;
  AdminApi& node_;
  std::string body_;
  Done done_;
  http::RequestHead head_;
  Timer deadline_;
  std::shared_ptr<RequestForwarder> forwarder_;
};

}  // namespace

void run_local_request(Services& services, AdminApi& api, Caller caller, LocalAdminRequest request,
                       std::function<void(int, const Json&)> done) {
  spawn_on<LocalRequest>(services.loop, services, api, std::move(caller), std::move(request), std::move(done));
}

}  // namespace braid
