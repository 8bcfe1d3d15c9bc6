// Braid, Apache-2.0.
#include "actors/simulation/simulation.hpp"

#include "actors/extensions/output_tap.hpp"
#include "actors/node/broker.hpp"
#include "actors/simulation/client.hpp"
#include "actors/simulation/costs.hpp"
#include "actors/simulation/faults.hpp"
#include "actors/simulation/login.hpp"
#include "model/portion.hpp"
#include "runtime/log_control.hpp"
#include "runtime/simulation/sim_faults.hpp"

namespace braid::simulation {
namespace {

constexpr std::int64_t kLookMs = 100, kRecoveryMs = 60'000;
/// At the end: for what comes though it should not, and for what nobody is owed.
constexpr std::int64_t kLingerMs = 500;
/// Tombstones are to go within a run, but not while a reader of a healthy cluster is on its way.
constexpr std::int64_t kTombstonesStayMs = 2000;

std::unique_ptr<Client> make_client(Stage& stage, const ClientPlan& plan, const Settings& settings) {
  const auto make = [&](auto maker, const auto& listener) {
    return maker(stage, plan, static_cast<std::uint16_t>(listener.port));
  };
  if (plan.protocol == Protocol::mqtt) return make(make_mqtt_client, settings.mqtt);
  if (plan.protocol == Protocol::kafka) return make(make_kafka_client, settings.kafka);
  if (plan.protocol == Protocol::rocketmq) return make(make_rocketmq_client, settings.rocketmq);
  if (plan.protocol == Protocol::streams) return make(make_streams_client, settings.http);
  return make(plan.speaks_amqp10 ? make_amqp10_client : make_amqp_client, settings.amqp);
}

std::deque<SetupRequest> requests_for_topics(const Scenario& scenario) {
  std::deque<SetupRequest> requests;
  for (const auto& [name, partitions] : scenario.topics) {
    Json::Object topic{{"name", name}, {"partitions", partitions}};
    if (scenario.compacted.contains(name))
      topic.emplace_back("config", Json::Object{{"cleanup.policy", "compact"},
                                                {"min.cleanable.dirty.ratio", "0.01"},
                                                {"segment.ms", "1"},
                                                {"delete.retention.ms", kTombstonesStayMs}});
    if (scenario.in_memory.contains(name)) topic.emplace_back("config", Json::Object{{"durability", "memory"}});
    if (scenario.tiered.contains(name))
      topic.emplace_back("config", Json::Object{{"remote.storage.enable", "true"}, {"local.retention.bytes", "0"}});
    if (scenario.in_objects.contains(name)) topic.emplace_back("config", Json::Object{{"storage", "object"}});
    requests.push_back({"POST /api/v1/topics", to_json(topic)});
  }
  return requests;
}

std::deque<SetupRequest> requests_for_clients(const Scenario& scenario) {
  std::deque<SetupRequest> requests = scenario.has_login ? requests_for_users(scenario) : std::deque<SetupRequest>();
  std::set<std::string> streams;
  for (const ClientPlan& client : scenario.clients)
    if (client.protocol == Protocol::streams && streams.insert(client.address).second)
      requests.push_back({"PUT " + client.stream_path(), ""});
  return requests;
}

class Run {
 public:
  Run(const Scenario& scenario, const Settings& settings, std::ostream* history)
      : stage_(scenario, history),
        operator_(stage_, static_cast<std::uint16_t>(settings.http.port)),
        edge_operator_(stage_, static_cast<std::uint16_t>(settings.http.port), true) {
    log::stamp_lines([this] {
      const std::string_view turn = stage_.world.whose_turn();
      return fmt::format("{:6} {:3}", stage_.loop.now_ms(), turn.empty() ? stage_.thread_at_work : turn);
    });
    if (!settings.extensions.values.empty() || settings.extensions.load.size() > (scenario.edge ? 1U : 0U))
      extension_output_tap = std::bind_front(&Checker::see_extension_output, &stage_.checker);
    for (const ClientPlan& plan : scenario.clients) clients_.push_back(make_client(stage_, plan, settings));
  }
  ~Run() {
    stage_.outside.kill();
    log::stamp_lines(nullptr);
    extension_output_tap = nullptr;
  }

  Json play() {
    const Scenario& scenario = stage_.scenario;
    for (std::int32_t i = 0; i < scenario.nodes; ++i) cluster_.add_machine();
    for (Machine* machine : cluster_.machines()) machine->start();
    if (scenario.edge) start_edge();
    operator_.set_up(requests_for_topics(scenario), [this] { stage_.scenario.edge ? link_edge() : begin_clients(); });
    faults_.begin();
    stage_.before_receipt = [this] { look_for_leader(); };
    go_on_until(scenario.count_from_ms.value_or(scenario.duration_ms));
    if (scenario.count_from_ms) {
      const Costs costs(stage_);
      go_on_until(scenario.duration_ms);
      costs_ = costs.to_json();
    }
    faults_.heal();
    edge_faults_.heal();
    const std::int64_t healed_ms = stage_.loop.now_ms();
    if (recover()) {
      recovery_ms_ = stage_.loop.now_ms() - healed_ms;
      for (const auto& client : clients_) client->rewind();
      if (!scenario.in_memory.empty()) recover();  // its producers have one more
      while ((stage_.checker.is_anything_owed() || !stage_.measures.find_unmet().empty()) &&
             stage_.loop.now_ms() < healed_ms + recovery_ms_ + kRecoveryMs)
        go_on();
      for (std::int64_t ms = 0; ms < kLingerMs; ms += kLookMs) go_on();
      stage_.checker.finish();
      for (const std::string& each : stage_.measures.find_unmet()) stage_.checker.violate("unexpected", each);
    }
    return verdict();
  }

 private:
  void start_edge() {
    const EdgePlan& plan = *stage_.scenario.edge;
    for (std::int32_t i = 0; i < plan.nodes; ++i) edge_.add_machine();
    for (Machine* near : edge_.machines()) {
      for (Machine* far : cluster_.machines()) {
        delay_link(near->node, far->node, 1000 * plan.delay_ms);
        delay_link(far->node, near->node, 1000 * plan.delay_ms);
      }
      near->start();
    }
    edge_faults_.begin();
  }

  void link_edge() {
    edge_operator_.set_up(requests_for_topics(stage_.scenario), [this] {
      edge_operator_.insist("POST /api/v1/links", stage_.scenario.edge->link, 409, [this] { begin_clients(); });
    });
  }

  void begin_clients() {
    operator_.set_up(requests_for_clients(stage_.scenario), [this] {
      for (const auto& client : clients_) client->begin();
    });
  }

  void go_on() {
    stage_.run_for(kLookMs);
    stage_.may_publish =
        std::ranges::all_of(clients_, [](const auto& it) { return it->is_ready() || it->plan.from_ms != 0; });
    look_for_leader();
    if (cluster_.problem().empty()) faults_.note_whole();
    if (edge_.problem().empty()) edge_faults_.note_whole();
    most_kept_elsewhere_ = std::max(most_kept_elsewhere_, cluster_.shards_kept_elsewhere());
  }

  void go_on_until(std::int64_t ms) {
    while (stage_.loop.now_ms() < ms) go_on();
  }

  void look_for_leader() {
    if (const Machine* leader = cluster_.leader()) note_leader(*leader);
  }

  /// One that follows itself is not appointed again, so that shows only when it serves.
  void note_leader(const Machine& leader) {
    const auto term = leader.term();
    const bool is_new =
        std::exchange(leader_, &leader) != &leader || (term && term_ && (term != term_ || has_stepped_down_));
    if (is_new || term) term_ = term;
    has_stepped_down_ = !term && term_;
    if (is_new) stage_.record({.kind = Event::Kind::leads, .node = leader.id});
  }

  std::string still_awaited() {
    if (const std::string problem = cluster_.problem(); !problem.empty()) return problem;
    if (const std::string line = operator_.unfinished(); !line.empty()) return line + " does not succeed";
    if (const std::string problem = edge_.problem(); !problem.empty()) return problem;
    if (const std::string line = edge_operator_.unfinished(); !line.empty())
      return line + " does not succeed at the edge";
    for (const auto& client : clients_)
      if (!client->is_finished()) return client->plan.name + " is not served";
    return {};
  }

  /// Liveness.
  bool recover() {
    const std::int64_t until_ms = stage_.loop.now_ms() + kRecoveryMs;
    for (go_on(); !still_awaited().empty(); go_on()) {
      if (stage_.loop.now_ms() < until_ms) continue;
      stage_.checker.violate("stuck", still_awaited());
      return false;
    }
    return true;
  }

  Json verdict() {
    const auto& violations = stage_.checker.violations();
    Json::Array sent_bytes;
    for (const Machine* each : cluster_.machines())
      sent_bytes.emplace_back(static_cast<std::int64_t>(each->node.sent_bytes()));
    Json::Object told{{"event", "verdict"},
                      {"seed", static_cast<std::int64_t>(stage_.scenario.seed)},
                      {"passed", violations.empty()},
                      {"violations", Json::Array(violations.begin(), violations.end())},
                      {"nodes", stage_.scenario.nodes},
                      {"shards", static_cast<std::int64_t>(stage_.scenario.shards)},
                      {"portion", static_cast<std::int64_t>(stage_.scenario.portion)},
                      {"ms", stage_.loop.now_ms()},
                      {"recovery_ms", recovery_ms_},
                      {"acknowledged", stage_.count_of(Event::Kind::acknowledged)},
                      {"received", stage_.count_of(Event::Kind::received)},
                      {"leaders", stage_.count_of(Event::Kind::leads)},
                      {"led_by_guests", 0},  // This field is retired, and stays for the programs that read it.
                      {"kept_elsewhere", most_kept_elsewhere_},
                      {"sent_bytes", sent_bytes},
                      {"faults", Json::Object(faults_.struck().begin(), faults_.struck().end())},
                      {"trace", fmt::format("{:016x}", stage_.world.trace_hash())}};
    if (!stage_.scenario.compacted.empty()) told.emplace_back("compacted", stage_.checker.compacted());
    if (const std::int64_t count = stage_.count_of(Event::Kind::rejected); count > 0)
      told.emplace_back("rejected", count);
    if (const std::int64_t count = stage_.count_of(Event::Kind::accepted); count > 0)
      told.emplace_back("accepted", count);
    if (stage_.scenario.edge)
      told.emplace_back("edge_faults", Json::Object(edge_faults_.struck().begin(), edge_faults_.struck().end()));
    if (stage_.scenario.has_store())
      told.emplace_back("store_requests", Json::Object(stage_.store_requests.begin(), stage_.store_requests.end()));
    if (!stage_.scenario.measures.empty()) told.emplace_back("measures", stage_.measures.to_json());
    if (costs_) told.emplace_back("costs", *costs_);
    return told;
  }

  Stage stage_;
  Cluster cluster_{stage_}, edge_{stage_, true};
  Operator operator_, edge_operator_;
  Faults faults_{stage_, cluster_, edge_, operator_}, edge_faults_{stage_, edge_, cluster_, edge_operator_};
  std::vector<std::unique_ptr<Client>> clients_;
  const Machine* leader_ = nullptr;
  std::optional<std::int64_t> term_;  ///< in which that has served last, since it was appointed
  bool has_stepped_down_ = false;
  std::optional<Json> costs_;
  std::int64_t recovery_ms_ = -1, most_kept_elsewhere_ = 0;
};

}  // namespace

Json simulate(const Scenario& scenario, std::ostream* history) {
  const Settings settings = *scenario.settings_of(1);
  configure_log(settings);
  const auto usual = std::exchange(largest_portion, scenario.portion != 0 ? scenario.portion : largest_portion);
  Json verdict = Run(scenario, settings, history).play();
  largest_portion = usual;
  return verdict;
}

}  // namespace braid::simulation
