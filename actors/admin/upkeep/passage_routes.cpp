// Braid, Apache-2.0.
//
// The steps of messages as they are taken, on all nodes: what makes spans (core/spans.hpp), for whoever has no
// collector and no traceparent.
#include <algorithm>

#include "actors/admin/call/call.hpp"
#include "actors/admin/upkeep/step_watch.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid {
namespace {

constexpr std::int64_t kSendStepsMs = 100;

class StepStream {
 public:
  StepStream(AdminCall& call, calls::FetchSteps request) : call_(call), request_(std::move(request)), own_(request_) {}

  /// The stream is ready when all nodes watch.
  void begin() {
    fetch([this](const std::shared_ptr<calls::StepsFetched>&) {
      call_.open_events([this] { return call_.caller.may(Verb::alter, kCluster); });
      named_ = call_.unanswered;
      send_later();
    });
  }

 private:
  void fetch(const std::function<void(const std::shared_ptr<calls::StepsFetched>&)>& then) {
    const auto all = std::make_shared<calls::StepsFetched>();
    call_.unanswered.clear();
    ask_all_nodes(
        call_, request_,
        [this](AdminAgent& agent, const calls::FetchSteps&, const auto& done) { own_.fetch(agent, done); },
        [all](NodeId, const calls::StepsFetched& its) {
          all->steps.insert(all->steps.end(), its.steps.begin(), its.steps.end());
          all->left_out += its.left_out;
        },
        [all, then] { then(all); });
  }

  void send_later() {
    call_.loop().after(kSendStepsMs, call_.guard([this] { fetch(std::bind_front(&StepStream::send, this)); }));
  }

  void send(const std::shared_ptr<calls::StepsFetched>& fetched) {
    if (std::exchange(named_, call_.unanswered) != call_.unanswered) {
      Json::Array ids;
      for (const NodeId node : named_) ids.emplace_back(node.value);
      call_.send_piece(event_of("unanswered", Json::Object{{"nodes", std::move(ids)}}));
    }
    if (fetched->steps.empty()) return send_later();
    const auto events = std::make_shared<Bytes>();
    call_.elsewhere([fetched, events] { *events = to_events(*fetched); },
                    [this, events] { call_.send_piece(*events, [this] { send_later(); }); });
  }

  static Bytes to_events(calls::StepsFetched& fetched) {
    std::ranges::stable_sort(fetched.steps, {}, [](const auto& step) { return step.first; });
    std::string events;
    for (const auto& [time_us, json] : fetched.steps) events.append("data: ").append(json) += "\n\n";
    if (fetched.left_out != 0)
      events += event_of("dropped", Json::Object{{"messages", count_json(fetched.left_out)}}).view();
    return Bytes::copy(events);
  }

  AdminCall& call_;
  const calls::FetchSteps request_;
  StepWatch own_;
  std::set<NodeId> named_;  ///< The reader has been told that these nodes do not answer.
};

void follow_steps(AdminCall& call) {
  const std::string filter = call.given.has("name") ? call.given.text("name") : "#";
  if (!mqtt::valid_topic_filter(filter)) return call.invalid("'name' is not a valid MQTT filter");
  call.keep<StepStream>(call, calls::FetchSteps{call.loop().random(), filter, call.given.text("client_id")}).begin();
}

constexpr AdminRoute kPassageRoutes[] = {{"GET", "/api/v1/trace/steps", kAdminister, task<follow_steps>}};

}  // namespace

std::span<const AdminRoute> passage_routes() {
  return kPassageRoutes;
}

}  // namespace braid
