// Braid, Apache-2.0.
#include "actors/access/mqtt_access.hpp"

#include <utility>

#include "actors/access/services.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/mapping.hpp"
#include "actors/routing/shared_groups.hpp"
#include "codecs/mqtt/sparkplug.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/names.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

namespace {
bool is_for_any_topic(std::string_view filter) {
  return has_wildcard(first_level(filter));
}

/// The topics that keep names of the filter, or will once they are there.
std::vector<std::string_view> topics_keeping(std::string_view filter, const std::vector<RouteSetting>& routes) {
  std::vector<std::string_view> topics;
  for (const RouteSetting& route : routes) {
    const security::Overlap overlap = security::filter_overlap(route.filter, filter);
    if (overlap != security::Overlap::none) topics.push_back(route.topic);
    if (overlap == security::Overlap::all) return topics;
  }
  if (is_valid_topic_name(first_level(filter))) topics.push_back(first_level(filter));
  return topics;
}
}  // namespace

Access::Access(Caller caller, Services& services)
    : ConnectionAccess(std::move(caller), services), services_(services) {}

void Access::connect(std::string_view client_id) {
  assert(is_in());
  set_client(client_id);
  whole_id_ = whole_client_id(tenant(), client_id);
}

std::shared_ptr<DeliveryQueue> Access::make_delivery_queue() const {
  auto queue = std::make_shared<DeliveryQueue>(queue_limits(services_.settings.mqtt_protocol), services_.budget);
  if (!services_.has_spill_logs()) queue->stay_in_memory();
  return queue;
}

Access::LastName& Access::last_name(Verb verb) {
  if (!last_names_) last_names_ = std::make_unique<std::array<LastName, 2>>();
  LastName& last = (*last_names_)[verb == Verb::write];
  if (const std::pair now{rights_version(), services_.directory.version()}; last.versions != now)
    last = {{}, {}, now, {}};
  return last;
}

std::size_t Access::memory_bytes() const {
  std::size_t bytes = 0;
  if (last_names_)
    for (const LastName& last : *last_names_) bytes += last.said.capacity() + last.whole.capacity();
  return bytes;
}

bool Access::allow_publish(std::string_view& name) {
  if (is_unlimited()) return true;
  LastName& last = last_name(Verb::write);
  if (last.said != name) {
    last.said = name;
    last.whole = whole_mqtt_name(tenant(), name);
    last.decision = {};
    if (last.whole.size() <= max_string_bytes) last.decision = decide_names(Verb::write, name, last.whole);
  }
  name = last.whole;
  return note(Verb::write, {Kind::mqtt, last.said}, last.decision);
}

void Access::make_publisher() {
  publisher_ = std::make_unique<CheckedPublisher>(services_, client_number(whole_id_), tenant());
  publisher_->set_owner(owner());
  if (whole_id_.starts_with(kBridgeClientPrefix))
    publisher_->mark_as_bridged(std::string_view(whole_id_).substr(kBridgeClientPrefix.size()));
}

void Access::speak_for_tenant_of(std::string_view whole_name) {
  if (services_.usage->tenant_count() == 0) return;
  if (!publisher_) make_publisher();
  const usage::AccountRef account = services_.usage->tenant_of(first_level(whole_name));
  publisher_->speak_for(client_number(whole_id_), account ? std::string_view(account->name()) : std::string_view());
}

bool Access::takes_disk(std::string_view whole_name, const Publish& message) const {
  if (message.retain) return !message.payload.empty();
  return message.qos != QoS::at_most_once || services_.settings.mqtt_protocol.queue_qos0 ||
         services_.routes.topic_for(whole_name, services_.directory);
}

bool Access::refuse_over_quota(Acknowledger& acknowledger, Acknowledger::Receipt receipt) {
  BRAID_LOG_LIMITED(warning, "mqtt", {{"user", principal().name}}, "a message is refused: max_disk_bytes is reached");
  ++services_.metrics.mqtt_dropped;
  acknowledger.expect(receipt);
  acknowledger.finish(receipt, ReasonCode::quota_exceeded);
  return true;
}

bool Access::has_room_for_will(std::string_view whole_name, bool is_retained) {
  if (!check_disk() || (!is_retained && !services_.routes.topic_for(whole_name, services_.directory))) return true;
  BRAID_LOG_LIMITED(warning, "mqtt", {{"user", principal().name}}, "a will is dropped: max_disk_bytes is reached");
  ++services_.metrics.mqtt_dropped;
  return false;
}

void Access::retain_if_birth(std::string_view name, const Publish& message, Acknowledger& acknowledger, Timestamp now) {
  const auto certificate = sparkplug_certificate_name(name);
  if (!certificate || !services_.settings.mqtt_protocol.sparkplug_aware || !publisher_ || check_disk()) return;
  const std::string whole = whole_mqtt_name(tenant(), *certificate);
  if (whole.size() > max_string_bytes) return;
  Publish copy = message;
  copy.retain = true;
  publisher_->add(whole, copy, acknowledger, Acknowledger::none, now);
}

bool Access::publish_later(DelayedName delayed, const Publish& message, Acknowledger& acknowledger,
                           Acknowledger::Receipt receipt, Timestamp now) {
  if (!allow_publish(delayed.name)) return false;
  if (check_disk()) return refuse_over_quota(acknowledger, receipt);
  if (!delays_) delays_ = std::make_unique<CheckedDelays>(services_, services_.delay_proxy, tenant());
  acknowledger.expect(receipt);
  // Later there is nobody to tell.
  const TopicRef topic = services_.routes.topic_for(delayed.name, services_.directory);
  const std::size_t bytes = delayed.name.size() + message.properties.block.size() + message.payload.size();
  const auto fits = [&](std::size_t most) {
    constexpr std::size_t most_framing_bytes = 1024;  // of a batch, and the names of headers
    constexpr std::size_t most_prefix_bytes = 24;     // of a user property that is named like one of ours
    if (bytes + most_framing_bytes + most_prefix_bytes * message.properties.user_property_count <= most) return true;
    BatchBuilder batch(most);
    return RecordEncoder().add(batch, now, delayed.name, message.payload, message.properties);
  };
  if (topic && !fits(static_cast<std::size_t>(topic->settings.max_message_bytes))) {
    ++services_.metrics.delayed_refused;
    acknowledger.finish(receipt, ReasonCode::packet_too_large);
  } else {
    delays_->add(delayed, message, receipt, now);
  }
  return true;
}

bool Access::may_receive(std::string_view& name) {
  LastName& last = last_name(Verb::read);
  if (last.whole != name) {
    last.whole = name;
    last.said = mqtt_name_within(tenant(), name).value_or("");
    last.decision = {};
    if (!last.said.empty()) last.decision = decide_names(Verb::read, last.said, name);
  }
  name = last.said;
  return last.decision.allowed;
}

bool Access::is_key_denied(std::string_view name, const Publication& message) const {
  if (message.publisher != 0 || message.retain || name.find('/') != std::string_view::npos || !rights().has_denial())
    return false;
  if (message.record_key) return acls().decide_record(Verb::read, name, *message.record_key).is_forbidden();
  // A session's queue does not keep the key, which may have been any.
  return services_.routes.topic_for(message.topic.view(), services_.directory) &&
         acls().find_denial(Verb::read, name).is_forbidden();
}

security::Decision Access::decide_filter(std::string_view filter, bool shared) const {
  const bool any_topic = is_for_any_topic(filter);
  const std::string whole = any_topic ? std::string() : whole_mqtt_name(tenant(), filter);
  const TopicRef topic = any_topic ? nullptr : services_.routes.topic_for(whole, services_.directory);
  const security::Decision wholly =
      any_topic ? rights().decide(Verb::read, {Kind::mqtt, filter}) : decide_names(Verb::read, filter, whole);
  if (shared && any_topic)
    if (const auto topics = rights().decide_all_topics(Verb::read); topics.is_forbidden()) return topics;
  if (shared && !any_topic && wholly)
    for (const std::string_view each : topics_keeping(whole, services_.settings.routes))
      if (const auto said = name_within(tenant(), each))  // else no member of the tenant gets them
        if (const auto kept = rights().decide_kept(Verb::read, filter, *said); !kept) return kept;
  if (wholly || shared || !has_wildcard(filter) || (wholly.rule && wholly.rule->kind == Kind::topic)) return wholly;
  const security::Decision partly = rights().decide_some(Verb::read, filter);
  if (partly || partly.is_forbidden()) return partly;
  return {any_topic ? rights().has_any(Verb::read, {Kind::topic})
                    : topic && wholly.is_forbidden() &&
                          may(Verb::read, {Kind::topic, name_within(tenant(), topic->name).value_or("")})};
}

Access::Subscriber Access::subscribe(std::string_view filter) {
  if (!is_unlimited()) {
    const auto shared = split_shared(filter);
    if (filter.size() + 2 * (tenant().size() + 1) > max_string_bytes ||
        !note(Verb::read, {Kind::mqtt, filter}, decide_filter(shared ? shared->filter : filter, shared.has_value())))
      return {};
  }
  return Subscriber(*this);
}

bool Access::may_keep_shared(std::string_view whole) {
  const std::string_view filter = split_shared(whole)->filter;
  const std::string said =
      is_for_any_topic(filter) ? std::string(filter) : mqtt_name_within(tenant(), filter).value_or("#");
  return note(Verb::read, {Kind::mqtt, said}, decide_filter(said, true));
}

bool Access::allow_replay(std::string_view topic, std::string_view filter) {
  if (is_unlimited()) return true;
  security::Decision decision = acls().decide_some(Verb::replay, topic);
  if (const security::Decision of_filter = rights().decide_some(Verb::replay, filter);
      decision && (of_filter.is_forbidden() || !rights().decide_topic(Verb::replay, topic)))
    decision = of_filter;
  return note(Verb::replay, {Kind::mqtt, filter}, decision);
}

TopicRef Access::find_replayed_topic(std::string_view name) const {
  const TopicRef topic = services_.directory.find(whole_name(tenant(), name));
  return topic && !topic->internal ? topic : nullptr;
}

std::unique_ptr<Replay> Access::begin_replay(const TopicRef& topic, std::string_view filter, std::int64_t start,
                                             Replay::Callbacks callbacks) {
  return std::make_unique<Replay>(services_, topic, grant(Verb::replay, *topic), std::string(tenant()),
                                  std::string(filter), start, std::move(callbacks));
}

Bytes Access::whole_filter(std::string_view filter) const {
  if (tenant().empty() || is_for_any_topic(filter)) return Bytes::copy(filter);
  const auto shared = split_shared(filter);
  if (!shared) return Bytes::copy(whole_mqtt_name(tenant(), filter));
  const std::string names =
      is_for_any_topic(shared->filter) ? std::string(shared->filter) : whole_mqtt_name(tenant(), shared->filter);
  return Bytes::copy("$share/" + whole_name(tenant(), shared->group) + '/' + names);
}

}  // namespace braid::mqtt
