// Braid, Apache-2.0.
#include "actors/sessions/sys_topics.hpp"

#include "actors/metrics/gather.hpp"
#include "actors/sessions/publisher.hpp"
#include "actors/sessions/sys_values.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"

namespace braid::mqtt {

namespace {

class SysTopics : public Pinned<SysTopicsActor::base> {
 public:
  SysTopics(caf::actor_config& config, Loop& loop, std::vector<RoutingServices*> all)
      : Pinned(config, loop), all_(std::move(all)), publisher_(*all_.front(), 0) {}
  const char* name() const override { return "mqtt-sys"; }

 protected:
  behavior_type make_behavior() override {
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
                     publish(totals);
                   }));
  }

  void publish(const LoopMetrics& totals) {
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
  bool waiting_ = false;  ///< for the loops' answers
  Timer next_;
};

}  // namespace

SysTopicsActor spawn_sys_topics(std::vector<RoutingServices*> all) {
  auto& loop = all.front()->loop;
  return spawn_on<SysTopics>(loop, std::move(all));
}

}  // namespace braid::mqtt
