// Braid, Apache-2.0.
//
// MQTT's names, with the rights of a client that has no identifier: the tree of those that are retained, their
// messages, all that a subscriber would get, and a publish.
#include <fmt/format.h>

#include "actors/access/mqtt_access.hpp"
#include "actors/admin/call/hooked.hpp"
#include "actors/admin/call/messages.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/index/topic_tree.hpp"
#include "actors/sessions/pinned_blocks.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

mqtt::Access& connect_over_mqtt(AdminCall& call) {
  auto& access = call.access<mqtt::Access>();
  access.connect("");
  return access;
}

/// Null: the filter is none or is denied, and that is answered.
mqtt::Access* open_filter(AdminCall& call, const std::string& filter) {
  const auto fault = mqtt::check_topic_filter(filter, call.services.settings.mqtt_protocol.max_topic_levels);
  if (fault != mqtt::TopicFault::none || mqtt::is_shared(filter)) {
    call.invalid(fault == mqtt::TopicFault::none ? "a shared subscription would take messages from its members"
                                                 : fmt::format("invalid MQTT filter: {}", to_string(fault)));
    return nullptr;
  }
  mqtt::Access& access = connect_over_mqtt(call);
  if (access.subscribe(filter)) return &access;
  call.deny(Verb::read, {Kind::mqtt, filter});
  return nullptr;
}

/// One that who asks may have, under the names that it has for them.
struct Received {
  std::shared_ptr<const Publication> message;
  std::string name, topic;
  TopicRef kept_in;
  bool may_read_topic;  ///< Only then the record's own key is shown, which an MQTT subscriber does not get.
};

std::optional<Received> receive(AdminCall& call, mqtt::Access& access, std::shared_ptr<const Publication> message) {
  std::string_view name = message->topic.view();
  const TopicRef topic = call.services.routes.topic_for(name, call.services.directory);
  if (!access.receive(name, *message)) return std::nullopt;
  const std::string_view said = topic ? name_within(access.tenant(), topic->name).value_or("") : "";
  return Received{message, std::string(name), std::string(said), said.empty() ? nullptr : topic,
                  !said.empty() && message->record_key && call.caller.may(Verb::read, {Kind::topic, said})};
}

SeenMessage see_publication(const Received& received) {
  const Publication& message = *received.message;
  const bool by_mqtt = message.retain || mqtt::is_broker_topic(received.name);
  SeenMessage seen{message.publisher == amqp::bridge_client() ? "amqp"
                   : message.publisher != 0 || by_mqtt        ? "mqtt"
                                                              : "kafka",
                   message.published,
                   received.name,
                   message.payload.view(),
                   received.name,
                   {},
                   {{"name", received.name}, {"qos", std::int32_t{message.qos}}, {"retain", message.retain}}};
  seen.kept_in = received.kept_in;
  if (seen.protocol == "kafka") {
    seen.key.reset();
    if (received.may_read_topic && !message.record_key->empty()) seen.key = *message.record_key;
  }
  if (!received.topic.empty()) seen.whereabouts.emplace_back("topic", received.topic);
  for (const auto& property : mqtt::PropertyRange(message.properties.view())) {
    using enum mqtt::PropertyId;
    if (property.id == user_property) seen.headers.emplace_back(property.name, property.text);
    if (property.id == content_type) seen.headers.emplace_back(header::content_type, property.text);
    if (property.id == response_topic) seen.headers.emplace_back(header::reply_to, property.text);
    if (property.id == correlation_data) seen.headers.emplace_back(header::correlation_id, property.text);
    if (property.id == payload_format_indicator)
      seen.headers.emplace_back(header::payload_format, std::to_string(property.number));
  }
  if (message.expiry_interval_s)
    seen.headers.emplace_back(header::expiration, std::to_string(std::uint64_t{*message.expiry_interval_s} * 1000));
  return seen;
}

std::string filter_of(const AdminCall& call) {
  return call.given.has("name") ? call.given.text("name") : "#";
}

void find_storing_topic(AdminCall& call) {
  const TopicRef topic = call.services.routes.topic_for(call.given.text("name"), call.services.directory);
  const bool is_seen = topic && call.caller.may(Verb::describe, {Kind::topic, topic->name});
  call.answer(Json::Object{{"topic", is_seen ? Json(topic->name) : Json()}});
}

// -- retained ---------------------------------------------------------------------------------------------------------

/// The next level below a name. The index knows no order and no counts, so all that lies below is looked at.
struct NameLevel {
  static constexpr std::size_t kMostNames = 200'000;
  struct Child {
    bool is_retained = false;
    std::uint64_t below = 0;
  };
  std::string front;  ///< of the children's names
  FindRetained request;
  std::map<std::string, Child, std::less<>> children;
  std::size_t names = 0, bytes = 0;
};

void gather_names(AdminCall& call, mqtt::Access& access, const PageWish& wish,
                  const std::shared_ptr<NameLevel>& level) {
  call.inquire<RetainedFound>(access.retained(), level->request, [=, &call, &access](const RetainedFound& found) {
    for (const auto& message : found.messages) {
      std::string_view name = message->topic.view();
      if (!access.receive(name) || !name.starts_with(level->front)) continue;
      name.remove_prefix(level->front.size());
      const std::string_view first = mqtt::first_level(name);
      if (!wish.matches(first)) continue;
      const auto [child, is_new] = level->children.try_emplace(std::string(first));
      if (is_new) level->bytes += first.size() + 96;
      first.size() == name.size() ? void(child->second.is_retained = true) : void(++child->second.below);
    }
    level->names += found.messages.size();
    level->request.position = found.position;
    if (!call.count_memory(level->bytes)) return;
    if (found.more && level->names < NameLevel::kMostNames) return gather_names(call, access, wish, level);
    // A level may be empty, and a key may not.
    const auto first = wish.after.empty() ? level->children.begin() : level->children.upper_bound(wish.after.substr(1));
    auto behind = first;
    for (std::size_t i = 0; i < wish.limit && behind != level->children.end(); ++i) ++behind;
    const auto things = [level, first, behind] {
      Json::Array list;
      for (auto at = first; at != behind; ++at)
        list.push_back(Json::Object{{"name", level->front + at->first},
                                    {"level", at->first},
                                    {"retained", at->second.is_retained},
                                    {"below", count_json(at->second.below)}});
      return list;
    };
    call.answer_page("names", level->children.size(),
                     behind == level->children.end() ? std::nullopt : std::optional('/' + std::prev(behind)->first),
                     things, {{"complete", !found.more}});
  });
}

void list_names(AdminCall& call) {
  const auto level = call.share<NameLevel>();
  if (call.given.has("under")) level->front = call.given.text("under") + '/';
  if (mqtt::has_wildcard(level->front)) return call.invalid("'under' must be an MQTT topic without wildcards");
  const auto wish = call.page_wish();
  mqtt::Access* access = wish ? open_filter(call, level->front + '#') : nullptr;
  if (!access) return;
  level->request = {access->whole_filter(level->front + '#'), {}, AdminAgent::kPerStep};
  gather_names(call, *access, *wish, level);
}

std::function<void()> offering(std::shared_ptr<ShownMessages> shown, std::vector<Received> all) {
  return [shown, left = std::make_shared<std::deque<Received>>(all.begin(), all.end())] {
    while (!left->empty() && shown->left() != 0 && shown->offer(see_publication(left->front()))) left->pop_front();
    shown->seal();
  };
}

/// Offers them as hooks let who asks have them.
void show_received(AdminCall& call, const std::shared_ptr<ShownMessages>& shown, std::vector<Received> received,
                   const AdminAgent::Then& then) {
  const auto all = std::make_shared<std::vector<Received>>(std::move(received));
  const auto parts = [all](std::size_t i) {
    const Received& one = (*all)[i];
    return hooked_mqtt({one.message, one.message->qos, one.message->retain, {}, 0}, one.name);
  };
  const auto take = [all](std::size_t i, const HookedMessage& judged) {
    (*all)[i].message = judged.fate() == Fate::passed ? revised((*all)[i].message, judged) : nullptr;
  };
  judge_deliveries(call, all->size(), parts, take, [=, &call] {
    std::erase_if(*all, [](const Received& one) { return !one.message; });
    ShownMessages::work_elsewhere(call, shown, offering(shown, std::move(*all)), then);
  });
}

/// A position has a name in it, so a page ends behind one that who asks may read: `next`, empty until there is one.
void gather_retained(AdminCall& call, mqtt::Access& access, FindRetained request,
                     const std::shared_ptr<ShownMessages>& shown, std::string next) {
  constexpr std::int64_t search_ms = 2000;
  const auto room = static_cast<std::uint32_t>(std::min<std::uint64_t>(shown->left(), 100));
  call.inquire<RetainedFound>(access.retained(), request, [=, &call, &access](const RetainedFound& found) mutable {
    std::vector<Received> received;
    for (std::uint32_t i = 0; i < found.messages.size(); ++i) {
      if (auto one = receive(call, access, found.messages[i])) received.push_back(std::move(*one));
      if (received.size() <= room) continue;
      request.limit = i;  // once more, since the index can go on only behind all that it has given
      return gather_retained(call, access, request, shown, next);
    }
    request.position = found.position;
    request.limit = received.empty() ? static_cast<std::uint32_t>(AdminAgent::kPerStep) : room;
    if (!received.empty())
      next = routing::TopicTree::position_behind(received.back().message->topic.view(), found.position.view());
    const auto go_on = [=, &call, &access, more = found.more] {
      if (more && !shown->is_full() && call.age_ms() < search_ms)
        return gather_retained(call, access, request, shown, next);
      if (more && next.empty())
        return call.fail(504, "timed_out", "no MQTT topic that you may read was found within two seconds",
                         "give a narrower filter as 'name'");
      Json::Object rest;
      if (more) rest.emplace_back("next", to_cursor(next));
      ShownMessages::answer(call, shown, std::move(rest));
    };
    show_received(call, shown, std::move(received), [&call, shown, go_on] { shown->flush(call, go_on); });
  });
}

void list_retained(AdminCall& call) {
  const auto filter = MessageFilter::of(call);
  const auto wish = filter ? call.page_wish() : std::nullopt;
  mqtt::Access* access = wish ? open_filter(call, filter_of(call)) : nullptr;
  if (!access) return;
  gather_retained(call, *access, {access->whole_filter(filter_of(call)), Bytes::copy(wish->after)},
                  call.share<ShownMessages>(*filter, call.given, false), {});
}

// -- live -------------------------------------------------------------------------------------------------------------

/// Nobody waits for a subscriber that only looks on: what finds no room here is counted, and told.
class NameTail {
 public:
  NameTail(AdminCall& call, mqtt::Access& access, std::shared_ptr<ShownMessages> shown)
      : call_(call), access_(access), shown_(std::move(shown)) {}

  void take(const Deliver& message) {
    for (const Delivery& delivery : message.deliveries) {
      auto one = receive(call_, access_, delivery.publication);
      if (!one) continue;
      if (waiting_.size() >= kMostWaiting || blocks_.bytes() >= kMostPinnedBytes ||
          (!waiting_.empty() && call_.services.budget.exceeded())) {
        ++dropped_;
        continue;
      }
      waiting_.emplace_back(blocks_.add(*one->message), std::move(*one));
    }
    memory_.set(blocks_.bytes());
    if (!is_busy_) send_some();
  }
  void begin() {
    call_.at_end([this] { memory_.set(0); });
    call_.open_events([] { return true; });  // each message is asked for
    send_some();
  }

 private:
  static constexpr std::size_t kMostWaiting = 10'000, kMostPinnedBytes = 8u << 20;

  void send_some() {
    is_busy_ = !waiting_.empty();
    if (dropped_ != 0)
      call_.send_piece(event_of("dropped", Json::Object{{"messages", count_json(std::exchange(dropped_, 0))}}));
    if (waiting_.empty()) return;
    std::vector<Received> some;
    std::size_t bytes = 0;
    for (; !waiting_.empty() && some.size() < AdminAgent::kPerStep && bytes < (256u << 10); waiting_.pop_front()) {
      blocks_.release(waiting_.front().first);
      bytes += some.emplace_back(std::move(waiting_.front().second)).message->payload.size();
    }
    memory_.set(blocks_.bytes());
    show_received(call_, shown_, std::move(some), [this, bytes] {
      call_.pay(access_, false, bytes, [this] { shown_->flush(call_, [this] { send_some(); }); });
    });
  }

  AdminCall& call_;
  mqtt::Access& access_;
  const std::shared_ptr<ShownMessages> shown_;
  std::deque<std::pair<mqtt::PinnedBlocks::Run, Received>> waiting_;
  mqtt::PinnedBlocks blocks_;
  BudgetShare memory_{call_.services.budget};
  std::uint64_t dropped_ = 0;
  bool is_busy_ = true;  ///< also until the stream has begun
};

void tail_names(AdminCall& call) {
  const auto filter = MessageFilter::of(call);
  mqtt::Access* access = filter ? open_filter(call, filter_of(call)) : nullptr;
  if (!access) return;
  NameTail& tail = call.keep<NameTail>(call, *access, std::make_shared<ShownMessages>(*filter, call.given, true));
  call.on_deliver = [&tail](const Deliver& message) { tail.take(message); };
  const RouterActor router = call.services.routers[call.loop().index().value];
  const Bytes whole = access->whole_filter(filter_of(call));
  call.at_end([&call, router, whole] { tell_from_outside(router, ForgetSession{call.id(), {whole}}); });
  const Subscribe request{
      call.id(), client_number(access->whole_id()),          false, SubscriberActor(AdminActor(&call)), {{whole, {}}},
      true,      tenant_number_of_client(access->whole_id())};
  call.inquire<Subscribed>(router, request, [&tail](const Subscribed&) { tail.begin(); });
}

// -- publishing -------------------------------------------------------------------------------------------------------

/// Headers with the names that records have for MQTT's properties become those.
bool write_property(mqtt::PropertyWriter& to, const std::string& name, const std::string& value) {
  using enum mqtt::PropertyId;
  if (name == header::content_type) return to.text(content_type, value);
  if (name == header::reply_to) return to.text(response_topic, value);
  if (name == header::correlation_id) return to.text(correlation_data, value);
  if (name != header::expiration && name != header::payload_format) return to.user(name, value);
  const auto number = parse_integer(value);
  if (!number || *number < 0 || *number > (name == header::expiration ? 1000ll * UINT32_MAX : 1)) return false;
  to.number(name == header::expiration ? message_expiry_interval : payload_format_indicator,
            static_cast<std::uint32_t>(name == header::expiration ? (*number + 999) / 1000 : *number));
  return true;
}

void answer_publish(AdminCall& call, mqtt::Access& access, const std::string& name, mqtt::ReasonCode reason,
                    std::size_t bytes) {
  using enum mqtt::ReasonCode;
  if (reason == packet_too_large)
    return call.fail(413, "too_large", "the message is larger than its topic's max.message.bytes");
  if (is_failure(reason))
    return call.fail(503, "not_stored", fmt::format("the message was not confirmed: {}", to_string(reason)),
                     "the message may have been stored anyway; try again");
  const TopicRef topic =
      call.services.routes.topic_for(whole_mqtt_name(access.tenant(), name), call.services.directory);
  Json::Object said{{"name", name}, {"reached", reason != no_matching_subscribers}, {"topic", Json()}};
  if (topic) said.back().second = name_within(access.tenant(), topic->name).value_or("");
  call.pay(access, true, bytes, [&call, said] { call.answer(said, 201); });
}

void store_named(AdminCall& call, mqtt::Access& access, const HookedMessage& judged, std::size_t bytes) {
  const std::string name(judged.topic());
  const Bytes properties = judged.mqtt_properties();
  mqtt::Publish message;
  message.payload = judged.value();
  message.qos = static_cast<mqtt::QoS>(judged.qos());
  message.retain = judged.is_retained();
  if (!is_routable_name(name, call.services.settings.mqtt_protocol) ||
      parse_properties(properties.view(), place(mqtt::PacketType::publish), mqtt::Sender::client, UINT16_MAX,
                       message.properties))
    return call.fail(422, "refused", "an extension changed the message so that MQTT cannot carry it");
  auto& acknowledger = call.keep<mqtt::Acknowledger>();
  const auto receipt = acknowledger.open(PacketId{1}, message.qos);
  if (!access.publish(name, message, acknowledger, receipt, call.loop().wall_clock(), {}))
    return call.deny(Verb::write, {Kind::mqtt, name});
  ++call.services.metrics.mqtt_published;
  const auto finished = [&call, &access, &acknowledger, name, bytes](
                            const std::vector<mqtt::Acknowledger::Receipt>& parts, mqtt::ReasonCode reason) {
    for (const auto part : parts) acknowledger.finish(part, reason);
    acknowledger.drain(
        [&](const mqtt::Acknowledger::Ready& ready) { answer_publish(call, access, name, ready.reason, bytes); });
  };
  call.on_stored = [&access, finished](const MessagesStored& stored) { access.publisher()->stored(stored, finished); };
  access.publisher()->flush(&call, finished);
  finished({receipt}, mqtt::ReasonCode::success);
}

void publish_to_name(AdminCall& call) {
  const MqttSettings& settings = call.services.settings.mqtt_protocol;
  const std::string name = call.given.text("name");
  if (const auto fault = mqtt::check_topic_name(name, settings.max_topic_levels); fault != mqtt::TopicFault::none)
    return call.invalid(fmt::format("'name' is not a valid MQTT topic: {}", to_string(fault)));
  if (!mqtt::is_open_to_clients(name))
    return call.invalid("MQTT topics under $SYS and $events are reserved for the broker");
  if (name.starts_with(mqtt::kDelayedPrefix)) return call.invalid("only MQTT clients can publish to $delayed");
  const auto value = read_bytes(call.given.body(), "value", "value_encoding");
  if (!value) return call.invalid(value.error());
  mqtt::PropertyWriter properties;
  for (const Json& each : call.given.body().items("headers")) {
    const auto bytes = read_bytes(each, "value", "encoding");
    if (!bytes || !write_property(properties, each.text("name"), bytes->value_or("")))
      return call.invalid("MQTT cannot carry the header '" + each.text("name").substr(0, 100) + "'");
  }
  mqtt::Publish message;
  if (*value) message.payload = **value;
  message.qos = static_cast<mqtt::QoS>(call.given.number("qos", 1));
  message.retain = call.given.flag("retain");
  if (parse_properties(properties.view(), place(mqtt::PacketType::publish), mqtt::Sender::client,
                       settings.max_user_properties, message.properties))
    return call.invalid("MQTT cannot carry these headers: there are too many, or a property appears twice");
  const std::size_t bytes = name.size() + properties.size() + message.payload.size();
  if (bytes > settings.max_packet_bytes)
    return call.fail(413, "too_large", "the message is larger than mqtt.max_packet_bytes");
  if (!call.has_room_to_publish()) return;
  mqtt::Access& access = connect_over_mqtt(call);
  if (std::string_view whole = name; !access.allow_publish(whole)) return call.deny(Verb::write, {Kind::mqtt, name});
  judge_publish(
      call,
      hooked_mqtt(name, message.payload, properties.view(), static_cast<std::uint8_t>(message.qos), message.retain),
      {201, Json::Object{{"name", name}, {"reached", false}, {"topic", Json()}}, {}},
      [&call, &access, bytes](const HookedMessage& judged) { store_named(call, access, judged, bytes); });
}

constexpr AdminRoute kMqttRoutes[] = {
    {"GET", "/api/v1/mqtt/storage", kLookAtCluster, task_of_any_node<find_storing_topic>},
    {"GET", "/api/v1/mqtt/names", kLogIn, task<list_names>},
    {"GET", "/api/v1/mqtt/retained", kLogIn, task<list_retained>},
    {"GET", "/api/v1/mqtt/tail", kLogIn, task<tail_names>},
    {"POST", "/api/v1/mqtt/messages", kLogIn, task<publish_to_name>, AdminRoute::Body::needed,
     AdminRoute::kMessageBodyBytes},
};

}  // namespace

std::span<const AdminRoute> mqtt_routes() {
  return kMqttRoutes;
}

}  // namespace braid
