// Braid, Apache-2.0.
#include "actors/sessions/sys_topics.hpp"

#include <map>
#include "actors/log/calls/fields.hpp"
#include "actors/log/interest/table.hpp"
#include "actors/metrics/gather.hpp"
#include "actors/metrics/table.hpp"
#include "actors/routing/retained_front.hpp"
#include "actors/sessions/publisher.hpp"
#include "actors/sessions/sys_values.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"

namespace braid::calls {

BRAID_CALL_FIELDS(ReportCounters, &S::values);
BRAID_CALL_FIELDS(CountersReported, );

}  // namespace braid::calls

namespace braid::mqtt {

namespace {

template <class Each>
void each_sys_counter(LoopMetrics& counted, Each each) {
  for (const Metric& metric : metrics_table())
    if (const auto* count = std::get_if<std::uint64_t LoopMetrics::*>(&metric.source))
      if (!metric.sys_topic.empty() || !metric.sys_load.empty()) each(counted.**count);
}

class SysTopics : public Pinned<SysTopicsActor::base> {
 public:
  SysTopics(caf::actor_config& config, Loop& loop, std::vector<RoutingServices*> all)
      : Pinned(config, loop), all_(std::move(all)), publisher_(*all_.front(), 0) {}
  const char* name() const override { return "mqtt-sys"; }

 protected:
  behavior_type make_behavior() override {
    // Such a call comes to the loop of the first shard.
    RoutingServices& there = *all_[all_.front()->loop_of(ShardId{0})];
    const auto take = guard([this](NodeId node, const calls::ReportCounters& report) {
      reports_[node] = {loop().now_ms(), report.values};
    });
    there.loop.post([&there, &home = loop(), take] {
      there.call_handlers[static_cast<std::size_t>(calls::Kind::report_counters)] =
          [&home, take](const calls::Caller& caller, const cluster::CallBody& body, const calls::Respond& respond) {
            auto report = calls::decode<calls::ReportCounters>(body);
            if (!report) return false;
            home.post([take = take, node = caller.node, report = std::move(*report)]() mutable { take(node, report); });
            respond(Errc::none, calls::encode(calls::CountersReported{}));
            return true;
          };
    });
    gather();
    return {[this](const MessagesStored& message) { publisher_.stored(message, [](const auto&, ReasonCode) {}); }};
  }

 private:
  void gather() {
    next_ = after(until_next_round(loop(), all_.front()->settings.mqtt_protocol.sys_interval_ms), [this] { gather(); });
    if (std::exchange(waiting_, true)) return;  // a loop has not answered since the last time; it is asked once
    gather_metrics({all_.begin(), all_.end()}, loop(), guard([this](const NodeFigures& node) {
                     waiting_ = false;
                     LoopMetrics totals;
                     for (const LoopFigures& each : node.loops) totals += each.counted;
                     all_.front()->shard_life.is_here() ? publish(totals) : report(totals);
                   }));
  }

  void report(LoopMetrics& totals) {
    calls::ReportCounters request;
    each_sys_counter(totals, [&](std::uint64_t value) { request.values.push_back(value); });
    calls::notify(*all_.front(), ShardId{0}, request);
  }

  void add_reports(LoopMetrics& totals) {
    const std::int64_t oldest_ms = loop().now_ms() - 3 * all_.front()->settings.mqtt_protocol.sys_interval_ms;
    std::erase_if(reports_, [&](const auto& each) { return each.second.first < oldest_ms; });
    for (const auto& [node, report] : reports_)
      each_sys_counter(totals, [&values = report.second, i = std::size_t{0}](std::uint64_t& value) mutable {
        if (i < values.size()) value += values[i++];
      });
  }

  void publish(LoopMetrics& totals) {
    add_reports(totals);
    // The retained store has these in memory only, so its next leader needs all of them.
    const auto& leaders = all_.front()->cluster_interest.leaders();
    if (const auto shard = find_retained_shard(*all_.front()); shard && leaders)
      if (const auto& store = leaders->opened.at(shard->value); std::exchange(store_, store) != store) values_.forget();
    Acknowledger nobody;
    for (const auto& [topic, text] : values_.update(totals, loop().now_ms())) {
      Publish publish;
      publish.payload = text;
      publish.qos = QoS::at_least_once;
      publish.retain = true;
      publisher_.add(topic, publish, nobody, Acknowledger::none, loop().wall_clock());
    }
    publisher_.flush(this, [](const auto&, ReasonCode) {});
  }

  const std::vector<RoutingServices*> all_;
  Publisher publisher_;
  SysValues values_;
  std::optional<interest::Destination> store_;
  /// The last counters of each other node, and when they came.
  std::map<NodeId, std::pair<std::int64_t, std::vector<std::uint64_t>>> reports_;
  bool waiting_ = false;  ///< for the loops' answers
  Timer next_;
};

}  // namespace

SysTopicsActor spawn_sys_topics(std::vector<RoutingServices*> all) {
  auto& loop = all.front()->loop;
  return spawn_on<SysTopics>(loop, std::move(all));
}

}  // namespace braid::mqtt
