// Braid, Apache-2.0.
#include "actors/admin/upkeep/step_watch.hpp"

#include <map>
#include <mutex>

#include "actors/admin/call/clients.hpp"
#include "actors/core/spans.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/mqtt/topic.hpp"
#include "config/json.hpp"
#include "runtime/machine_facts.hpp"

namespace braid {
namespace {

using Passage = SpanRecorder::Passage;

constexpr std::size_t kMostWaitingSteps = 1000;
constexpr std::int64_t kForgetWatchMs = 10'000;

struct SeenStep {
  Passage passage;
  std::int64_t time_us;
  std::string client_id, peer;
};

struct RemoteWatch {
  StepWatch watch;
  std::int64_t fetched_at_ms = 0;
};
using RemoteWatches = std::map<std::uint64_t, RemoteWatch>;

void forget_when_unused(Loop& loop, const std::shared_ptr<RemoteWatches>& watches, std::uint64_t id) {
  const std::int64_t left_ms = watches->at(id).fetched_at_ms + kForgetWatchMs - loop.now_ms();
  if (left_ms <= 0) return void(watches->erase(id));
  loop.after(left_ms, [&loop, watches, id] { forget_when_unused(loop, watches, id); });
}

}  // namespace

/// The loops and the reader share it.
class StepWatch::Steps {
 public:
  Steps(std::string filter, std::string client_id) : filter_(std::move(filter)), client_id_(std::move(client_id)) {}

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

  /// It runs on another thread.
  calls::StepsFetched take(const std::string& id_prefix, std::optional<std::int32_t> node) {
    std::unique_lock lock(mutex_);
    const std::vector<SeenStep> steps = std::exchange(steps_, {});
    calls::StepsFetched fetched{{}, std::exchange(left_out_, 0)};
    lock.unlock();
    for (const SeenStep& step : steps)
      fetched.steps.emplace_back(step.time_us, to_json(step_json(step, id_prefix, node)));
    return fetched;
  }

 private:
  /// A batch is not opened, so it is matched by the name of its topic.
  bool is_named(const Passage& passage) const {
    if (filter_ == "#") return true;
    if (passage.partition >= 0) return mqtt::matches(mqtt::first_level(filter_), passage.destination);
    if (passage.protocol == "mqtt") return mqtt::matches(filter_, passage.destination);
    const auto name = amqp::to_topic_name(passage.routing_key);
    return filter_ == passage.destination || filter_ == passage.routing_key || (name && mqtt::matches(filter_, *name));
  }

  static Json step_json(const SeenStep& step, const std::string& id_prefix, std::optional<std::int32_t> node) {
    const Passage& it = step.passage;
    Json::Object object{{"time", step.time_us / 1000},
                        {"step", SpanRecorder::name_of(it.step)},
                        {"destination", it.destination},
                        {"messages", it.messages},
                        {"protocol", Json()}};
    if (!it.protocol.empty()) object.back().second = it.protocol;
    if (node) object.emplace_back("node", *node);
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

StepWatch::StepWatch(const calls::FetchSteps& request)
    : steps_(std::make_shared<Steps>(request.filter, request.client_id)) {}

void StepWatch::fetch(AdminAgent& agent, const TakeReply<calls::FetchSteps>& done) {
  if (!watchers_) {
    const auto watchers = std::make_shared<std::vector<std::shared_ptr<SpanRecorder::Watcher>>>();
    watchers_ = watchers;
    const auto watch_loop = [steps = steps_, watchers](Services& there) {
      there.recorder->watch(watchers->emplace_back(std::make_shared<SpanRecorder::Watcher>(
          [steps, &there](const Passage& passage) { return steps->see(there, passage); })));
      return false;
    };
    return agent.on_every_loop(watch_loop, [done] { done({}); });
  }
  if (!steps_->has_news()) return done({});
  const Services& services = agent.services;
  const auto node = services.is_replicated() ? std::optional(services.settings.node_id) : std::nullopt;
  const auto fetched = std::make_shared<calls::StepsFetched>();
  agent.elsewhere(
      [steps = steps_, fetched, prefix = client_id_prefix(services), node] { *fetched = steps->take(prefix, node); },
      [fetched, done] { done(*fetched); });
}

void serve_step_watches(const std::vector<Services*>& all, Services& services) {
  const auto fetch = [watches = std::make_shared<RemoteWatches>()](AdminAgent& agent, const calls::FetchSteps& request,
                                                                   const TakeReply<calls::FetchSteps>& done) {
    const auto [at, is_new] = watches->try_emplace(request.watch, RemoteWatch{StepWatch(request)});
    at->second.fetched_at_ms = agent.loop().now_ms();
    if (is_new) forget_when_unused(agent.loop(), watches, request.watch);
    at->second.watch.fetch(agent, done);
  };
  serve_with_agent<calls::FetchSteps>(all, services, fetch);
}

}  // namespace braid
