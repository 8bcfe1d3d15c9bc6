// Braid, Apache-2.0.
//
// What would become of a message. It takes the way in as a trial, and then those who would route it are asked, with
// their own tables. Nothing is sent.
#include <fmt/format.h>

#include "actors/access/hooked_forms.hpp"
#include "actors/admin/call/call.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/upkeep/subscribers.hpp"
#include "actors/admin/upkeep/trial.hpp"
#include "actors/door/caller_view.hpp"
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
  MessageTrace(AdminCall& call, Caller sender) : call_(call), sender_(std::move(sender), call.services) {}

  void begin() {
    const CallArguments& given = call_.given;
    if (given.has("payload")) for_rules_["payload"] = payload_ = given.text("payload");
    for_rules_["tenant"] = sender_.tenant();
    if (given.has("as")) for_rules_["username"] = sender_.principal().name;
    const std::string_view value = given.has("payload") ? std::string_view(payload_) : std::string_view();
    key_ = given.text(given.has("exchange") ? "routing_key" : "name");
    if (given.has("exchange")) {
      vhost_ = given.has("vhost") ? given.text("vhost") : std::string(amqp::default_vhost);
      if (vhost_ == amqp::default_vhost && !sender_.tenant().empty()) vhost_ = sender_.tenant();
      exchange_ = given.text("exchange") == "amq.default" ? "" : given.text("exchange");
      message_ = hooked_amqp(vhost_, exchange_, key_, {}, kNoProperties, value, true);
      said_name_ = find_name(call_.services, HookedMessage(CallerView(sender_), message_));
      return has_rights() ? from_amqp(vhost_, exchange_, key_) : void();
    }
    topic_ = given.text("topic");
    message_ = hooked_mqtt(key_, value, {}, 1, false);
    said_name_ = key_;
    if (given.has("topic")) {
      message_ = {HookedMessage::Named::by_topic,
                  topic_,
                  key_.empty() ? std::string_view() : key_,
                  value,
                  {HookedHeaders::Form::kafka, {}}};
      said_name_ = find_name(call_.services, HookedMessage(CallerView(sender_), message_));
      for_rules_["key"] = key_;
    }
    for_rules_["topic"] = said_name_;
    if (!has_rights()) return;
    const std::string whole = whole_mqtt_name(sender_.tenant(), said_name_);
    if (!given.has("topic")) return from_mqtt(whole);
    if (const TopicRef topic = find_topic_of_sender()) from_topic(whole, topic, "as it is written there");
  }

 private:
  static constexpr std::uint32_t kMostOfAKind = 200, kMostBindings = 20;
  static constexpr std::string_view kNoProperties{"\0\0", 2};

  /// Returns false if the sender is refused, and then that is answered.
  bool has_rights() {
    if (!call_.given.has("as")) return true;
    const std::vector<TrialStage> stages = try_rights(call_.services, sender_, message_);
    for (const TrialStage& each : stages) step(each.kind, each.name, each.fate == Fate::passed, each.why);
    admitted_steps_ = steps_.size();
    if (stages.back().fate != Fate::passed) answer(stages.size() == 1 ? "denied" : "refused");
    return stages.back().fate == Fate::passed;
  }

  TopicRef find_topic_of_sender() {
    const TopicRef topic = call_.services.directory.find(whole_name(sender_.tenant(), topic_));
    if (topic && !topic->internal && !is_hidden({Kind::topic, topic->name})) return topic;
    call_.fail(Errc::unknown_topic, "there is no topic '" + topic_ + "'");
    return nullptr;
  }

  void from_mqtt(const std::string& name) {
    name_ = name;
    if (!mqtt::is_open_to_clients(said_name_)) {
      step("name", name, false, "clients may not publish under $SYS, which is reserved for the broker");
      is_reserved_ = true;
    }
    const TopicRef topic = call_.services.routes.topic_for(name, call_.services.directory);
    if (!topic) {
      step("topic", std::string(amqp::first_level(name)), false,
           "no topic has that name and no route matches, so the message is not stored");
      return ask_routers();
    }
    from_topic(name, topic, topic->name == amqp::first_level(name) ? "by its first level" : "by a route");
  }

  void from_topic(const std::string& name, const TopicRef& topic, std::string_view how) {
    name_ = name;
    is_stored_ = true;
    const std::string& key = is_from_amqp_ ? name : key_;
    const std::int32_t partition = partition_for_key(key, static_cast<std::int32_t>(topic->partitions.size())).value;
    if (is_hidden({Kind::topic, topic->name})) return ask_routers();
    step("topic", topic->name, true,
         key.empty() ? "stores it in any partition" : fmt::format("stores it in partition {}, {}", partition, how));
    call_.node.measure_lag(std::nullopt,
                           call_.guard([this, topic, partition](const Result<GroupLags, AdminError>& lags) {
                             if (!lags) return call_.fail(lags.error().code, lags.error().text);
                             name_groups(*lags, topic->name, partition);
                             ask_routers();
                           }));
  }

  void from_amqp(const std::string& vhost, const std::string& exchange, const std::string& key) {
    is_from_amqp_ = true;
    for_rules_.insert({{"topic", exchange == amqp::bridge_exchange ? key : said_name_}, {"exchange", exchange}});
    if (!through_exchange(vhost, exchange, key)) {
      for (const std::string& topic :
           find_destinations(call_.services, HookedMessage(CallerView(sender_), message_)).topics) {
        is_stored_ = true;
        for_rules_.emplace("stored_in", name_within(sender_.tenant(), topic).value_or(""));
        if (!is_hidden({Kind::topic, topic})) step("topic", topic, true, "stores it, as the topic of a stream");
      }
      return ask_rules();
    }
    if (const auto name = amqp::to_topic_name(key)) {
      step("name", *name, true, "is the MQTT topic that amq.topic maps the routing key to");
      return from_mqtt(*name);
    }
    step("name", key, false, "maps to no MQTT topic, so the message stays within AMQP");
    ask_rules();
  }

  void step(const char* kind, std::string name, bool gets, std::string why) {
    steps_.push_back(Json::Object{{"kind", kind}, {"name", std::move(name)}, {"gets", gets}, {"why", std::move(why)}});
  }
  bool is_hidden(const Resource& resource) {
    return call_.caller.rights().decide(Verb::describe, resource).is_forbidden();
  }
  void answer(const char* verdict) {
    call_.answer(Json::Object{
        {"name", said_name_}, {"verdict", verdict}, {"steps", std::move(steps_)}, {"complete", is_complete_}});
  }

  /// The steps of those who would have got the message are left out.
  void end_before_storing(const char* verdict, const std::optional<TrialStage>& stage = {}) {
    steps_.resize(admitted_steps_);
    if (stage) step(stage->kind, stage->name, false, stage->why);
    answer(verdict);
  }

  void check() {
    try_checks(call_, sender_, message_, [this](const std::optional<TrialStage>& failed) {
      if (failed) return end_before_storing(failed->fate == Fate::refused ? "refused" : "dropped", failed);
      const auto receives = [](const Json& each) {
        return *each.find("gets") == Json(true) && each.text("kind") != "name";
      };
      const bool is_delivered = std::ranges::any_of(std::span(steps_).subspan(admitted_steps_), receives);
      answer(is_reserved_ ? "denied" : is_stored_ ? "stored" : is_delivered ? "delivered" : "dropped");
    });
  }

  /// A message meets them before it is checked and stored, so their steps come before those.
  void ask_rules() {
    const auto responder = responder_of(call_.caller.loop_services(), "rules");
    if (!responder) return check();
    for (const Json& each : steps_)
      if (is_from_amqp_ && each.text("kind") == "queue" && *each.find("gets") == Json(true))
        for_rules_["queues"] += each.text("name") + "\n";
    const std::function<void(const ext::Response&)> answered = call_.guard([this](const ext::Response& response) {
      is_complete_ = is_complete_ && response.status == 200;
      const Json said = parse_json(response.body).value_or({});
      const auto first_other = steps_.begin() + static_cast<std::ptrdiff_t>(admitted_steps_);
      const Json::Array others(first_other, steps_.end());
      steps_.erase(first_other, steps_.end());
      bool is_dropped = false;
      for (const Json& each : said.items("rules")) {
        step("rule", each.text("rule"), *each.find("gets") == Json(true), each.text("why"));
        is_dropped |= *each.find("drops") == Json(true);
      }
      admitted_steps_ = steps_.size();
      steps_.insert(steps_.end(), others.begin(), others.end());
      is_dropped ? end_before_storing("dropped") : check();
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
      if (const GroupLag*& there = groups[lag.group]; lag.partition == partition && lag.committed.value >= 0)
        there = &lag;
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
      denials_ = found.denials;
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
    if (const auto denial = denials_.find(match.client); denial != denials_.end())
      return step("subscription", id, false, "has subscribed, but may not read it: " + denial->second);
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
  const ConnectionAccess sender_;
  std::string topic_, key_, vhost_, exchange_, payload_;
  HookedMessage::Parts message_{};  ///< It shows the texts above.
  std::string said_name_, name_;    ///< The second includes the sender's tenant.
  std::size_t admitted_steps_ = 0;  ///< The first steps are of those who meet the message before it is stored.
  std::map<std::string, std::string> for_rules_;
  bool is_from_amqp_ = false, is_stored_ = false, is_reserved_ = false, is_complete_ = true;
  std::vector<SubscribersListed::Match> matches_;
  std::map<std::uint64_t, std::string> client_ids_, denials_;
  Json::Array steps_;
};

/// Returns nothing if the call names no user who could log in, and then that is answered.
std::optional<Caller> find_sender(AdminCall& call) {
  Caller sender = call.caller.deputy();
  if (!call.given.has("as")) return sender;
  const std::string user = call.given.text("as");
  const security::AccountsRef accounts = call.caller.read_accounts();
  sender.leave();
  if (accounts && (accounts->find_user(user) || user == security::kAnonymous) &&
      sender.enter_as_vouched(security::complete({user}, *accounts), call.caller.rights().from()))
    return sender;
  call.fail(404, "not_found", "there is no user '" + user + "' who can log in");
  return std::nullopt;
}

void trace_message(AdminCall& call) {
  const CallArguments& given = call.given;
  const bool is_of_amqp = given.has("exchange");
  if (is_of_amqp ? given.has("name") || given.has("topic")
                 : (!given.has("name") && !given.has("topic")) || given.has("routing_key") || given.has("vhost"))
    return call.invalid("expected either 'name' or 'topic' or both, or 'exchange' with 'routing_key' and 'vhost'");
  const auto fault = mqtt::check_topic_name(given.text("name"), call.services.settings.mqtt_protocol.max_topic_levels);
  if (given.has("name") && !given.has("topic") && fault != mqtt::TopicFault::none)
    return call.invalid(fmt::format("'name' is not a valid MQTT topic: {}", to_string(fault)));
  // Answered when what is stored of AMQP has been read.
  call.inquire<amqp::Defined>(call.services.amqp_definitions, amqp::OpenVhost{std::string(amqp::default_vhost)},
                              [&call](amqp::Defined&) {
                                if (auto sender = find_sender(call))
                                  call.keep<MessageTrace>(call, std::move(*sender)).begin();
                              });
}

constexpr AdminRoute kTraceRoutes[] = {
    {"GET", "/api/v1/trace", kLookAtCluster, shard_zero_task<with_all_sessions<trace_message>>}};

}  // namespace

std::span<const AdminRoute> trace_routes() {
  return kTraceRoutes;
}

}  // namespace braid
