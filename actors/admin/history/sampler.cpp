// Braid, Apache-2.0.
#include "actors/admin/history/sampler.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <utility>

#include "actors/admin/history/node_rates.hpp"
#include "actors/admin/history/surveys.hpp"
#include "actors/admin/node_admin.hpp"
#include "runtime/rounds.hpp"

namespace braid::history {
namespace {

constexpr std::size_t kRecorders = 3;
/// A survey is repeated only after it has rested a millisecond for this much effort. It takes a few percent of a core.
constexpr std::uint64_t kEffortPerRestMs = 4;

class Sampler final : public AdminAgent {
 public:
  Sampler(caf::actor_config& config, Loop& loop, const std::vector<Services*>& all, NodeAdmin& admin, Door& door)
      : AdminAgent(config, loop, all, *all.front()),
        loops_(all),
        admin_(admin),
        door_(door),
        interval_ms_(services.settings.history.interval_ms) {}
  const char* name() const override { return "history-sampler"; }

 protected:
  behavior_type make_behavior() override {
    // The first measurement comes soon, because rates need two.
    timer_ = after(until_next_round(loop(), kRoundEveryMs), [this] { tick(); });
    return AdminAgent::make_behavior();
  }

 private:
  struct Job {
    Scope scope;
    std::shared_ptr<Ranking> ranking = std::make_shared<Ranking>(scope);
    bool is_running = false;
    std::int64_t rests_until_ms = 0;
    std::int64_t recorded_ms = 0;  ///< This is the wall time of the last sample, or 0 after a gap.
  };

  void tick() {
    timer_ = after(until_next_round(loop(), interval_ms_), [this] { tick(); });
    const std::vector<NodeId> recorders = find_recorders(services);
    const bool records = std::ranges::count(recorders, NodeId{services.settings.node_id}) != 0;
    for (Job& job : jobs_) {
      if (job.is_running || loop().now_ms() < job.rests_until_ms) continue;
      if (records && (job.scope == Scope::nodes || services.duty != cluster::Duty::waiting))
        run(job);
      else
        job.recorded_ms = 0;
    }
  }

  /// A job runs as an admin call with all rights, so that it has the same deadline and sees what the routes see.
  void run(Job& job) {
    job.is_running = true;
    Caller caller = Caller::of_extension(door_, "history", "");
    const auto no_body = std::make_shared<const Json>();
    const AdminRequest request{.names = {},
                               .query = {},
                               .body = no_body,
                               .rights = caller.rights(),
                               .caller = &caller,
                               .route = &history_routes().front()};
    const AdminAnswer ended = guard([&job](const AdminResponse& response) {
      job.is_running = false;
      if (response.status >= 400) job.recorded_ms = 0;
    });
    const auto handle =
        spawn_on<AdminCall>(loop(), loops_, services, admin_, request, CallArguments(Json::Object{}, no_body), ended);
    AdminCall& call = *static_cast<AdminCall*>(caf::actor_cast<caf::abstract_actor*>(handle));
    call.begin({[](AdminCall&) {}}, false);
    call.enter([&] { job.scope == Scope::nodes ? measure_nodes(call, job) : run_survey(call, job); });
  }

  void measure_nodes(AdminCall& call, Job& job) {
    const std::function<void(const ClusterTotals&)> record = guard([this, &job](const ClusterTotals& totals) {
      const NodeRates::Samples samples = node_rates_.advance(totals.nodes);
      record_samples(job, samples.nodes, {samples.cluster});
    });
    measure_all_nodes(call, [&call, record](const ClusterTotals& totals) {
      record(totals);
      call.answer(Json(), 204);
    });
  }

  void run_survey(AdminCall& call, Job& job) {
    using Record = std::function<void(const Surveyed&, const std::vector<Sample>&)>;
    const Record record = guard([this, &job](const Surveyed& result, const std::vector<Sample>& samples) {
      job.rests_until_ms = loop().now_ms() + static_cast<std::int64_t>(result.effort / kEffortPerRestMs);
      Sample total{{"cluster", ""}, std::vector(std::size(kClusterMetrics), kUnknown)};
      if (job.scope == Scope::groups) total.values[kLagOfCluster] = static_cast<float>(result.backlog);
      if (job.scope == Scope::queues) total.values[kDepthOfCluster] = static_cast<float>(result.backlog);
      record_samples(job, samples, {total});
    });
    job.ranking->begin(loop().now_ms(), admin_.history()->keys(job.scope));
    survey(job.scope, call, job.ranking, [&call, record, ranking = job.ranking](const Surveyed& result) {
      const auto samples = std::make_shared<std::vector<Sample>>();
      const auto finish = [ranking, samples] { *samples = ranking->finish(); };
      const auto end = [&call, record, result, samples] {
        record(result, *samples);
        call.answer(Json(), 204);
      };
      if (ranking->offered() > kPerStep) return call.elsewhere(finish, end);
      finish();
      end();
    });
  }

  void record_samples(Job& job, const std::vector<Sample>& samples, const std::vector<Sample>& of_cluster) {
    const std::int64_t now_ms = loop().wall_clock().value;
    const std::int64_t from_ms = job.recorded_ms == 0 ? now_ms : job.recorded_ms;
    job.recorded_ms = now_ms;
    admin_.history()->record(job.scope, from_ms, now_ms, samples);
    admin_.history()->record(Scope::cluster, from_ms, now_ms, of_cluster);
  }

  const std::vector<Services*> loops_;
  NodeAdmin& admin_;
  Door& door_;
  const std::int64_t interval_ms_;
  std::array<Job, 5> jobs_{{{Scope::nodes}, {Scope::topics}, {Scope::queues}, {Scope::groups}, {Scope::connectors}}};
  NodeRates node_rates_;
  Timer timer_;
};

}  // namespace

std::vector<NodeId> find_recorders(Services& services) {
  std::vector<NodeId> nodes = find_live_nodes(services);
  std::ranges::sort(nodes);
  nodes.resize(std::min(nodes.size(), kRecorders));
  return nodes;
}

AdminActor spawn_sampler(const std::vector<Services*>& all, NodeAdmin& admin, Door& door) {
  return spawn_on<Sampler>(all.front()->loop, all, admin, door);
}

}  // namespace braid::history
