// Braid, Apache-2.0.
//
// The steps of messages as they are taken, on all loops: what makes spans (core/spans.hpp), for whoever has no
// collector and no traceparent. No loop waits for the reader; what that does not take is left out and counted.
#include <mutex>

#include "actors/admin/call/clients.hpp"
#include "actors/core/spans.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/mqtt/topic.hpp"
#include "runtime/machine_facts.hpp"

namespace braid {
namespace {

using Passage = SpanRecorder::Passage;

constexpr std::int64_t kSendStepsMs = 100;
constexpr std::size_t kMostWaitingSteps = 1000;

struct SeenStep {
  Passage passage;
  std::int64_t time_us;
  std::string client_id, peer;
};

/// Shared by the loops and the call.
class StepWatch {
 public:
  StepWatch(std::string filter, std::string client_id) : filter_(std::move(filter)), client_id_(std::move(client_id)) {}

  /// On the loop of `there`.
  bool see(Services& there, const Passage& passage) {
    if (!is_named(passage)) return false;
    ClientFacts client;
    const auto& sessions = there.sessions.all();
    if (const auto at = sessions.find(passage.connection); at != sessions.end() && at->second.client)
      at->second.client->describe_client(client, false);
    if (!client_id_.empty() && client.client_id != client_id_) return false;
    const std::lock_guard lock(mutex_);
    if (steps_.size() < kMostWaitingSteps)
      steps_.push_back({passage, real_time_us(), client.client_id.substr(0, 255), peer_of(client)});
    else
      ++left_out_;
    return true;
  }

  bool has_news() {
    const std::lock_guard lock(mutex_);
    return !steps_.empty();
  }

  /// On another thread.
  std::string take_events(const std::string& id_prefix) {
    std::unique_lock lock(mutex_);
    const std::vector<SeenStep> steps = std::exchange(steps_, {});
    const std::uint64_t left_out = std::exchange(left_out_, 0);
    lock.unlock();
    std::string events;
    for (const SeenStep& step : steps) events.append("data: ").append(to_json(step_json(step, id_prefix))) += "\n\n";
    if (left_out != 0) events += event_of("dropped", Json::Object{{"messages", count_json(left_out)}}).view();
    return events;
  }

 private:
  /// Nobody looks into a batch, so it goes by the name of its topic.
  bool is_named(const Passage& passage) const {
    if (filter_ == "#") return true;
    if (passage.partition >= 0) return mqtt::matches(mqtt::first_level(filter_), passage.destination);
    if (passage.protocol == "mqtt") return mqtt::matches(filter_, passage.destination);
    const auto name = amqp::to_topic_name(passage.routing_key);
    return filter_ == passage.destination || filter_ == passage.routing_key || (name && mqtt::matches(filter_, *name));
  }

  static Json step_json(const SeenStep& step, const std::string& id_prefix) {
    const Passage& it = step.passage;
    Json::Object object{{"time", step.time_us / 1000},
                        {"step", SpanRecorder::name_of(it.step)},
                        {"destination", it.destination},
                        {"messages", it.messages},
                        {"protocol", Json()}};
    if (!it.protocol.empty()) object.back().second = it.protocol;
    if (it.protocol == "amqp") object.emplace_back("routing_key", it.routing_key);
    if (it.partition >= 0) object.emplace_back("partition", it.partition);
    if (it.offset >= 0) object.emplace_back("offset", it.offset);
    if (!it.outcome.empty()) object.emplace_back("outcome", it.outcome);
    if (it.connection == 0) return object;
    object.emplace_back("client", id_prefix + std::to_string(it.connection));
    object.emplace_back("client_id", step.client_id);
    object.emplace_back("peer", step.peer);
    return object;
  }

  const std::string filter_, client_id_;
  std::mutex mutex_;
  std::vector<SeenStep> steps_;
  std::uint64_t left_out_ = 0;
};

void send_steps(AdminCall& call, const std::shared_ptr<StepWatch>& watch) {
  call.loop().after(kSendStepsMs, call.guard([&call, watch] {
    if (!watch->has_news()) return send_steps(call, watch);
    const auto events = std::make_shared<Bytes>();
    call.elsewhere([watch, events,
                    prefix = client_id_prefix(call.services)] { *events = Bytes::copy(watch->take_events(prefix)); },
                   [&call, watch, events] { call.send_piece(*events, [&call, watch] { send_steps(call, watch); }); });
  }));
}

void follow_steps(AdminCall& call) {
  const std::string filter = call.given.has("name") ? call.given.text("name") : "#";
  if (!mqtt::valid_topic_filter(filter)) return call.invalid("'name' is not a valid MQTT filter");
  const auto watch = call.share<StepWatch>(filter, call.given.text("client_id"));
  // Recorders forget them when the call has ended.
  const auto watchers = call.share<std::vector<std::shared_ptr<SpanRecorder::Watcher>>>();
  call.on_every_loop(
      [watch, watchers](Services& there) {
        there.recorder->watch(watchers->emplace_back(std::make_shared<SpanRecorder::Watcher>(
            [watch, &there](const Passage& passage) { return watch->see(there, passage); })));
        return false;
      },
      [&call, watch] {
        call.open_events([&call] { return call.caller.may(Verb::alter, kCluster); });
        send_steps(call, watch);
      });
}

constexpr AdminRoute kPassageRoutes[] = {{"GET", "/api/v1/trace/steps", kAdminister, task<follow_steps>}};

}  // namespace

std::span<const AdminRoute> passage_routes() {
  return kPassageRoutes;
}

}  // namespace braid
