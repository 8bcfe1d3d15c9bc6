// Braid, Apache-2.0.
//
// Where a message would go. Those who would route it are asked, with their own tables, and nothing is sent.
#include <fmt/format.h>

#include "actors/admin/call/call.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/upkeep/subscribers.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/murmur2.hpp"

namespace braid {
namespace {

std::optional<Extension::Responder> responder_of(const LoopServices& services, std::string_view extension) {
  if (services.hooks)
    for (const auto& each : services.hooks->extensions())
      if (each->name == extension) return each->find_responder(services.loop.index().value, std::nullopt);
  return std::nullopt;
}

class MessageTrace {
 public:
  explicit MessageTrace(AdminCall& call) : call_(call) {}

  void from_mqtt(const std::string& name) {
    name_ = name;
    if (!is_from_amqp_) for_rules_["topic"] = name;
    if (!mqtt::is_open_to_clients(name))
      step("name", name, false, "clients may not publish under $SYS, which is reserved for the broker");
    const TopicRef topic = call_.services.routes.topic_for(name, call_.services.directory);
    if (!topic) {
      step("topic", std::string(amqp::first_level(name)), false,
           "no topic has that name and no route matches, so the message is not stored");
      return ask_routers();
    }
    const std::int32_t partition = partition_for_key(name, static_cast<std::int32_t>(topic->partitions.size())).value;
    if (is_hidden({Kind::topic, topic->name})) return ask_routers();
    step("topic", topic->name, true,
         fmt::format("stores it in partition {}, {}", partition,
                     topic->name == amqp::first_level(name) ? "by its first level" : "by a route"));
    call_.node.measure_lag(std::nullopt,
                           call_.guard([this, topic, partition](const Result<GroupLags, AdminError>& lags) {
                             if (!lags) return call_.fail(lags.error().code, lags.error().text);
                             name_groups(*lags, topic->name, partition);
                             ask_routers();
                           }));
  }

  void from_amqp(const std::string& vhost, const std::string& exchange, const std::string& key) {
    is_from_amqp_ = true;
    for_rules_ = {{"topic", key}, {"exchange", exchange}};
    if (!through_exchange(vhost, exchange, key)) return ask_rules();
    if (const auto name = amqp::to_topic_name(key)) {
      step("name", *name, true, "is the MQTT topic that amq.topic maps the routing key to");
      return from_mqtt(*name);
    }
    step("name", key, false, "maps to no MQTT topic, so the message stays within AMQP");
    ask_rules();
  }

 private:
  static constexpr std::uint32_t kMostOfAKind = 200, kMostBindings = 20;

  void step(const char* kind, std::string name, bool gets, std::string why) {
    steps_.push_back(Json::Object{{"kind", kind}, {"name", std::move(name)}, {"gets", gets}, {"why", std::move(why)}});
  }
  bool is_hidden(const Resource& resource) {
    return call_.caller.rights().decide(Verb::describe, resource).is_forbidden();
  }
  void answer() { call_.answer(Json::Object{{"steps", std::move(steps_)}, {"complete", is_complete_}}); }

  /// A message meets them before all else, so their steps come first.
  void ask_rules() {
    const auto responder = responder_of(call_.caller.loop_services(), "rules");
    if (!responder) return answer();
    for (const Json& each : steps_)
      if (is_from_amqp_ && each.text("kind") == "queue" && *each.find("gets") == Json(true))
        for_rules_["queues"] += each.text("name") + "\n";
    const std::function<void(const ext::Response&)> answered = call_.guard([this](const ext::Response& response) {
      is_complete_ = is_complete_ && response.status == 200;
      const Json said = parse_json(response.body).value_or({});
      const Json::Array others = std::exchange(steps_, {});
      for (const Json& each : said.items("rules"))
        step("rule", each.text("rule"), *each.find("gets") == Json(true), each.text("why"));
      steps_.insert(steps_.end(), others.begin(), others.end());
      answer();
    });
    responder->loop->post(
        [ask = responder->answer, query = for_rules_, &home = call_.caller.loop_services().loop, answered] {
          ask({"GET", "/v1/explain", query, {}, {}},
              [&home, answered](const ext::Response& response) { home.post([=] { answered(response); }); });
        });
  }

  void name_groups(const GroupLags& lags, const std::string& topic, std::int32_t partition) {
    std::map<std::string_view, const GroupLag*> groups;
    for (const GroupLag& lag : lags) {
      if (lag.topic != topic || is_hidden({Kind::group, lag.group})) continue;
      if (groups.size() == kMostOfAKind && !groups.contains(lag.group)) {
        is_complete_ = false;
        break;
      }
      if (const GroupLag*& there = groups[lag.group]; lag.partition == partition) there = &lag;
    }
    for (const auto& [name, lag] : groups)
      step("group", std::string(name), true,
           lag ? fmt::format("reads that partition, and is {} behind", lag->records)
               : "reads the topic, and has no offset in that partition yet");
  }

  void ask_routers() {
    find_subscribers(call_, {name_, kMostOfAKind}, [this](const Subscribers& found) {
      matches_ = found.listed.matches;
      client_ids_ = found.client_ids;
      is_complete_ = is_complete_ && !found.listed.more && call_.unanswered.empty();
      finish();
    });
  }

  void name_subscription(const SubscribersListed::Match& match) {
    if (!match.shared.empty())
      return step("shared_subscription", match.shared, true,
                  match.connected ? "one of its members gets it" : "no member is connected: the message waits for one");
    // Who is in no registry is the broker's own: a tail of the admin port.
    if (!client_ids_.contains(match.client)) return;
    const std::string& id = client_ids_[match.client];
    if (match.connected)
      return step("subscription", id, true, fmt::format("is connected, and gets it at QoS {} at most", match.qos));
    const bool keeps_all = call_.services.settings.mqtt_protocol.queue_qos0;
    step("subscription", id, keeps_all || match.qos != 0,
         keeps_all        ? "is offline: the message is queued in its session"
         : match.qos != 0 ? "is offline: the message is queued in its session, unless it is sent at QoS 0"
                          : "is offline, and has subscribed at QoS 0, which is not queued (mqtt.queue_qos0)");
  }

  void finish() {
    const std::size_t before = steps_.size();
    for (const auto& match : matches_) name_subscription(match);
    if (steps_.size() == before) step("subscription", "", false, "no filter of an MQTT client matches");
    if (const auto key = amqp::to_routing_key(name_); !is_from_amqp_ && key)
      through_exchange(std::string(amqp::default_vhost), std::string(amqp::bridge_exchange), *key);
    else if (!is_from_amqp_)
      step("exchange", std::string(amqp::bridge_exchange), false, "the MQTT topic is too long for a routing key");
    ask_rules();
  }

  /// Whether it reaches the bridge to topics and MQTT.
  bool through_exchange(const std::string& vhost_name, const std::string& exchange, const std::string& key) {
    const auto vhost = call_.services.amqp.find(vhost_name);
    if (!vhost) return step("vhost", vhost_name, false, "there is none of that name"), false;
    amqp::Vhost& topology = vhost->topology();
    const auto number = topology.publishable(exchange);
    if (!number) return step("exchange", exchange, false, number.error().text), false;
    const amqp::BasicProperties none;
    const amqp::Routed routed = topology.route(*number, {key, none});
    bool is_bridged = false;
    const std::size_t before = steps_.size();
    for (const amqp::QueueNumber queue : routed.queues) {
      const std::string name(topology.queue_name(queue));
      if (vhost->place(queue).exclusive_to == amqp::bridge_owner)
        is_bridged = true;
      else if (steps_.size() - before >= kMostOfAKind)
        is_complete_ = false;
      else if (!is_hidden({Kind::queue, name, vhost_name}))
        step("queue", name, true,
             exchange.empty() ? "is named by the routing key" : fmt::format("{} leads there with '{}'", exchange, key));
    }
    for (const amqp::ExchangeNumber waiting : routed.delayed)
      step("exchange", std::string(topology.exchange_name(waiting)), true, "holds it for its x-delay");
    if (routed.queues.size() == (is_bridged ? 1 : 0) && routed.delayed.empty()) explain_no_queue(*vhost, *number, key);
    return is_bridged;
  }

  void explain_no_queue(amqp::VhostView& vhost, amqp::ExchangeNumber number, const std::string& key) {
    const auto exchange = vhost.topology().info(number);
    if (exchange.name.empty()) return step("queue", key, false, "there is none of that name");
    std::string keys;
    if (exchange.bindings <= kMostBindings)
      vhost.topology().each_binding(number, [&](const amqp::Binding& binding) {
        // The broker's own matches all.
        if (exchange.name != amqp::bridge_exchange || binding.key != "#")
          keys += fmt::format("{}'{}'", keys.empty() ? "" : ", ", binding.key);
      });
    else
      keys = std::to_string(exchange.bindings) + " keys";
    step("exchange", std::string(exchange.name), false,
         keys.empty() ? "no queue is bound to it"
                      : fmt::format("is of type {}, and its bindings ({}) lead to no queue with '{}'",
                                    amqp::name_of(exchange.type), keys, key));
  }

  AdminCall& call_;
  std::string name_;
  std::map<std::string, std::string> for_rules_;
  bool is_from_amqp_ = false, is_complete_ = true;
  std::vector<SubscribersListed::Match> matches_;
  std::map<std::uint64_t, std::string> client_ids_;
  Json::Array steps_;
};

void trace_message(AdminCall& call) {
  const CallArguments& given = call.given;
  if (given.has("name") == given.has("exchange") ||
      (given.has("name") && (given.has("routing_key") || given.has("vhost"))))
    return call.invalid("expected either 'name', or 'exchange' with 'routing_key' and 'vhost'");
  const auto fault = mqtt::check_topic_name(given.text("name"), call.services.settings.mqtt_protocol.max_topic_levels);
  if (given.has("name") && fault != mqtt::TopicFault::none)
    return call.invalid(fmt::format("'name' is not a valid MQTT topic: {}", to_string(fault)));
  // Answered when what is stored of AMQP has been read.
  call.inquire<amqp::Defined>(call.services.amqp_definitions, amqp::OpenVhost{std::string(amqp::default_vhost)},
                              [&call, &given](amqp::Defined&) {
                                MessageTrace& trace = call.keep<MessageTrace>(call);
                                if (given.has("name")) return trace.from_mqtt(given.text("name"));
                                trace.from_amqp(
                                    given.has("vhost") ? given.text("vhost") : std::string(amqp::default_vhost),
                                    given.text("exchange") == "amq.default" ? "" : given.text("exchange"),
                                    given.text("routing_key"));
                              });
}

constexpr AdminRoute kTraceRoutes[] = {
    {"GET", "/api/v1/trace", kLookAtCluster, shard_zero_task<with_all_sessions<trace_message>>}};

}  // namespace

std::span<const AdminRoute> trace_routes() {
  return kTraceRoutes;
}

}  // namespace braid
