// Braid, Apache-2.0.
//
// Names and filters that mean something else than they say. A prefix ($delayed/SECONDS/, $share/GROUP/, $queue/,
// $exclusive/) is taken off, what is left is rewritten, and only then are the client's rights looked at.
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"

namespace braid::mqtt {

/// False when what comes out is no name or filter.
bool Session::rewrite(std::string_view& name, Rewritten use, std::string& room) {
  auto rewritten = listener_ ? extensions_.rewriter.rewrite(name, use, {client_id_, user()}) : std::nullopt;
  if (!rewritten) return true;
  ++services_.metrics.mqtt_rewritten;
  name = room = std::move(*rewritten);
  const std::uint32_t most_levels = services_.settings.mqtt_protocol.max_topic_levels;
  const auto check = use == Rewritten::publish ? check_topic_name : check_topic_filter;
  return check(name, most_levels) == TopicFault::none;
}

void Session::publish_inspected(std::string_view topic, const Publish& publish, Acknowledger::Receipt receipt) {
  const ReasonCode reason = pass_on(topic, publish, receipt);
  acknowledger_.finish(receipt, v5() ? reason : ReasonCode::success);  // as `handle` does
}

ReasonCode Session::pass_on(std::string_view topic, const Publish& publish, Acknowledger::Receipt receipt) {
  std::string room;
  DelayedName meant{0, topic};
  if (topic.starts_with(kDelayedPrefix)) {
    const auto delayed = split_delayed(topic.substr(kDelayedPrefix.size()));
    if (!delayed || !services_.settings.mqtt_protocol.delayed_publishes ||
        delayed->delay_ms > services_.settings.limits.max_delay_ms) {
      ++services_.metrics.delayed_refused;
      return ReasonCode::topic_name_invalid;
    }
    meant = *delayed;
  }
  if (!rewrite(meant.name, Rewritten::publish, room) || meant.name.starts_with(kDelayedPrefix))
    return ReasonCode::topic_name_invalid;
  if (!is_open_to_clients(meant.name)) return ReasonCode::not_authorized;
  return services_.store_hooks ? store_hooked(meant, publish, receipt) : store(meant, publish, receipt);
}

ReasonCode Session::store(DelayedName meant, const Publish& publish, Acknowledger::Receipt receipt) {
  // Others have waited for room (session_hold.cpp).
  if (meant.delay_ms != 0 && publish.qos == QoS::at_most_once && services_.has_no_room_for_publishers()) {
    ++services_.metrics.delayed_refused;
    return ReasonCode::quota_exceeded;
  }
  is_limited_ = is_limited_ || meant.delay_ms != 0;
  const bool is_allowed = meant.delay_ms == 0
                              ? publish_now(meant.name, publish, receipt)
                              : access_.publish_later(meant, publish, acknowledger_, receipt, loop().wall_clock());
  if (!is_allowed) return ReasonCode::not_authorized;
  count_received(meant.name, publish.payload.size());
  return ReasonCode::success;
}

std::optional<std::string_view> Session::meant_filter(std::string_view said, std::string& room) {
  if (said.front() != '$' && extensions_.rewriter.empty()) return said;
  const MqttSettings& settings = services_.settings.mqtt_protocol;
  SharedFilter parts = split_shared(said).value_or(SharedFilter{{}, said});
  if (const auto first = first_level(said); first == kQueueGroup || first == kExclusiveGroup)
    parts = {first, said.substr(std::min(said.size(), first.size() + 1))};
  if ((parts.group == kQueueGroup && !settings.queue_subscriptions) ||
      (parts.group == kExclusiveGroup && !settings.exclusive_subscriptions) || parts.filter.empty() ||
      !rewrite(parts.filter, Rewritten::subscribe, room))
    return std::nullopt;
  if (parts.group.empty()) return parts.filter;
  room = "$share/" + std::string(parts.group) + '/' + std::string(parts.filter);
  return room.size() <= max_string_bytes ? std::optional<std::string_view>(room) : std::nullopt;
}

void Session::subscribe_automatically() {
  const auto& wanted = services_.settings.mqtt_protocol.auto_subscriptions;
  if (wanted.empty() || !listener_) return;
  const std::uint32_t most_levels = services_.settings.mqtt_protocol.max_topic_levels;
  ByteWriter lines(256);
  for (const AutoSubscription& each : wanted)
    if (const auto filter = fill_template(each.filter, {client_id_, user()});
        filter && check_topic_filter(*filter, most_levels) == TopicFault::none)
      append_request(lines, *filter, {QoS{each.qos}, each.no_local, false, RetainHandling::send_if_new});
  if (lines.size() != 0) subscribe_unasked(lines.view());
}

}  // namespace braid::mqtt
