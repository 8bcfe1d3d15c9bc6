// Braid, Apache-2.0.
#include "actors/sessions/events.hpp"

#include "actors/routing/broker_names.hpp"
#include "actors/sessions/publisher.hpp"
#include "config/json.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {
namespace {

constexpr std::size_t kMostEventBytesUnderWay = 8u << 20;
/// In a second. One slow subscriber may miss a million messages in that time.
constexpr std::uint32_t kMostMessageEvents = 500;

class EventPublisher : public Pinned<Interface<Takes<MessagesStored>>::base> {
 public:
  EventPublisher(caf::actor_config& config, Loop& loop, RoutingServices& services)
      : Pinned(config, loop), services_(services), publisher_(services, 0) {}
  const char* name() const override { return "mqtt-events"; }

 protected:
  behavior_type make_behavior() override {
    services_.publish_event =
        guard([this](std::string_view event, const Json& facts, Held held) { add(event, facts, std::move(held)); });
    return {[this](const MessagesStored& told) { publisher_.stored(told, [](const auto&, ReasonCode) {}); }};
  }

 private:
  using Held = std::shared_ptr<const void>;

  bool has_room_for(std::string_view event) {
    if (gathered_bytes_ + publisher_.in_flight_bytes() > kMostEventBytesUnderWay || services_.disk_space->low())
      return false;
    if (!event.starts_with("message/")) return true;
    if (const std::int64_t second = loop().now_ms() / 1000; std::exchange(second_, second) != second) of_messages_ = 0;
    return ++of_messages_ <= kMostMessageEvents;
  }

  void add(std::string_view event, const Json& facts, Held held) {
    if (!has_room_for(event)) return void(++services_.metrics.mqtt_events_dropped);
    ++services_.metrics.mqtt_events;
    const Timestamp now = loop().wall_clock();
    Json::Object all{{"event", event}, {"time", now.value}};
    for (const Json::Member& fact : *facts.get<Json::Object>())
      if (fact.second != Json("")) all.push_back(fact);
    const std::string payload = to_json(std::move(all));
    Publish publish;
    publish.payload = payload;
    publish.qos = QoS::at_least_once;
    Acknowledger nobody;
    publisher_.add(std::string(kEventsPrefix).append(event), publish, nobody, Acknowledger::none, now);
    if (held) held_.push_back(std::move(held));
    if (std::exchange(gathered_bytes_, gathered_bytes_ + payload.size()) != 0) return;
    loop().post(guard([this] {
      gathered_bytes_ = 0;
      const auto all = std::make_shared<std::vector<Held>>(std::exchange(held_, {}));
      publisher_.flush(this, [all](const auto&, ReasonCode) {});
    }));
  }

  RoutingServices& services_;
  Publisher publisher_;
  std::size_t gathered_bytes_ = 0;
  std::vector<Held> held_;  ///< By the events that are gathered.
  std::int64_t second_ = 0;
  std::uint32_t of_messages_ = 0;  ///< in that second
};

}  // namespace

void spawn_event_publisher(RoutingServices& services) {
  spawn_on<EventPublisher>(services.loop, services);
}

}  // namespace braid::mqtt
