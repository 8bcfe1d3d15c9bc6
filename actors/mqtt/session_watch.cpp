// Braid, Apache-2.0.
//
// What an operator may ask to be told: events, counts by filter, and who is slow.
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {
namespace {

/// For so long a slow subscriber is listed as one, unless a later message finds it quick.
constexpr std::int64_t kListedAsSlowMs = 300'000;

template <class Count>
void count_matching(std::vector<FilterCounts>& all, std::string_view whole_name, Count count) {
  for (FilterCounts& counts : all)
    if (matches(counts.filter, whole_name)) count(counts);
}

}  // namespace

void Session::tell_event(std::string_view event, Json::Object facts, std::shared_ptr<const void> held) {
  facts.insert(facts.begin(), {{"client_id", client_id_},
                               {"user", user()},
                               {"tenant", access_.tenant()},
                               {"peer", peer()},
                               {"listener", listener_ ? listener_->name : ""}});
  services_.publish_event(event, std::move(facts), std::move(held));
}

void Session::count_received(std::string_view topic, std::size_t bytes) {
  if (services_.filter_counts.empty()) return;
  count_matching(services_.filter_counts, whole_mqtt_name(access_.tenant(), topic), [bytes](FilterCounts& counts) {
    ++counts.received;
    counts.received_bytes += bytes;
  });
}

void Session::count_dropped(const Publication& publication, std::string_view reason) {
  const std::string_view topic = publication.topic.view();
  count_matching(services_.filter_counts, topic, [](FilterCounts& counts) { ++counts.dropped; });
  if (services_.settings.mqtt_protocol.message_events && !topic.starts_with(kEventsPrefix))
    tell_event("message/dropped", {{"reason", reason}, {"topic", topic}, {"count", 1}});
}

void Session::inspect_delivery(const Publication& publication, const OutboundPublish& publish) {
  count_matching(services_.filter_counts, publication.topic.view(), [&](FilterCounts& counts) {
    ++counts.sent;
    counts.sent_bytes += publish.payload_bytes;
  });
  const std::int64_t slow_after_ms = services_.settings.mqtt_protocol.slow_after_ms;
  if (slow_after_ms == 0) return;
  if (!probe_) probe_ = std::make_unique<Probe>();
  Probe& probe = *probe_;
  if (probe.timer.running()) {
    probe.bytes_behind += publish_bytes(level_, publish);
    // Its identifier is free again.
    if (publish.qos != QoS::at_most_once && publish.packet_id == probe.packet_id) probe.is_taken = true;
    return;
  }
  // That it was away is not being slow, nor that a message was retained long ago.
  const Timestamp now = loop().wall_clock();
  probe.since = publish.retain ? now : std::min(std::max(publication.published, accepted_at_), now);
  probe.topic = publication.topic.view();
  probe.packet_id = publish.qos == QoS::at_most_once ? PacketId(0) : publish.packet_id;
  probe.is_taken = false;
  probe.bytes_behind = 0;
  const std::int64_t left_ms = probe.since.value + slow_after_ms - now.value;
  if (left_ms <= 0) return note_slow();
  probe.timer = after(left_ms, [this] { judge_probe(); });
}

void Session::judge_probe() {
  if (phase_ != Phase::connected) return;
  const PacketId id = probe_->packet_id;
  const bool waits = id == PacketId(0) ? stream().unsent_bytes() > probe_->bytes_behind
                     : lasting_        ? lasting_->window.find(id) != nullptr
                                       : state_.outbound.state(id).has_value();
  waits && !probe_->is_taken ? note_slow() : probe_->late_ms.reset();
}

void Session::note_slow() {
  const Timestamp now = loop().wall_clock();
  const std::int64_t late_ms = now.value - probe_->since.value;
  probe_->late_ms = late_ms;
  probe_->late_until = Timestamp(now.value + kListedAsSlowMs);
  probe_->timer = after(services_.settings.mqtt_protocol.slow_after_ms, [] {});  // so long it is not said again
  ++services_.metrics.mqtt_slow;
  BRAID_LOG_LIMITED(warning, "mqtt", {{"peer", peer()}, {"client", client_id_}, {"topic", probe_->topic}},
                    "slow: a message has waited for {} ms", late_ms);
  if (services_.settings.mqtt_protocol.client_events)
    tell_event("client/slow", {{"topic", probe_->topic}, {"late_ms", late_ms}});
}

}  // namespace braid::mqtt
