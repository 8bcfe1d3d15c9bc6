// Braid, Apache-2.0.
#include "actors/simulation/scenario.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include "actors/links/definition.hpp"
#include "actors/simulation/checker.hpp"
#include "actors/simulation/faults.hpp"
#include "actors/simulation/login.hpp"
#include "actors/simulation/scenario_values.hpp"
#include "codecs/mqtt/topic.hpp"
#include "config/config_list.hpp"
#include "config/json.hpp"
#include "config/load.hpp"
#include "config/units.hpp"
#include "config/yaml.hpp"
#include "runtime/random.hpp"

namespace braid::simulation {
namespace {

constexpr std::int64_t kMostTimes = 100'000;

Json as_json(const YamlNode& node) {
  Json::Array items;
  Json::Object members;
  for (const YamlNode& item : node.items) items.push_back(as_json(item));
  for (std::size_t i = 0; i < node.keys.size(); ++i) members.emplace_back(node.keys[i].text, as_json(node.values[i]));
  if (node.kind == YamlNode::Kind::sequence) return items;
  return node.kind == YamlNode::Kind::mapping ? Json(members) : Json(node.text);
}

void add_settings(const YamlNode& node, const std::string& prefix, std::map<std::string, Json>& settings) {
  for (const auto& [name, value] : members_in(node))
    if (value->kind == YamlNode::Kind::mapping && !value->keys.empty())
      add_settings(*value, prefix + name + '.', settings);
    else
      settings[prefix + name] = as_json(*value);
}

void replace_each(std::string& text, std::string_view word, const std::string& by) {
  for (std::size_t at = 0; (at = text.find(word, at)) != std::string::npos; at += by.size())
    text.replace(at, word.size(), by);
}

bool is_edge_in(const YamlNode& node, const Scenario& scenario) {
  const bool is_edge = choice_in(node, {"cloud", "edge"}) == 1;
  expect(!is_edge || scenario.edge, node, "the side edge only in a scenario with an edge");
  return is_edge;
}

Names names_for_client(Protocol protocol, bool publishes) {
  Names names{"name", "protocol", publishes ? "publish" : "subscribe", "times", "node", "away", "side", "denied"};
  if (publishes) names.insert(names.end(), {"every", "burst", "count"});
  if (publishes && protocol != Protocol::streams) names.insert(names.end(), {"value", "size"});
  if (protocol == Protocol::mqtt || protocol == Protocol::amqp) names.emplace_back("from");
  if (protocol == Protocol::rocketmq && !publishes) names.emplace_back("group");
  if (protocol == Protocol::mqtt) names.insert(names.end(), {"qos", "retain"});
  if (protocol == Protocol::mqtt && publishes) names.insert(names.end(), {"will", "clean"});
  if (protocol == Protocol::kafka) names.emplace_back(publishes ? "transactions" : "group");
  if (protocol == Protocol::kafka && publishes) names.emplace_back("pipelined");
  if (protocol == Protocol::kafka && publishes) names.emplace_back("keys");
  if (protocol == Protocol::kafka && !publishes) names.emplace_back("member");
  if (protocol == Protocol::amqp) names.insert(names.end(), {"exchange", "version"});
  if (protocol == Protocol::amqp && !publishes)
    names.insert(names.end(), {"dead_letters", "at_least_once", "queue", "work", "prefetch"});
  return names;
}

/// `number` counts from 1 to its `times`.
ClientPlan read_client(const YamlNode& node, std::int64_t number, const Scenario& scenario, Random& chance) {
  const Members given = members_in(node);
  ClientPlan plan;
  plan.publishes = given.contains("publish");
  expect(given.contains("name") && given.contains("protocol") && (plan.publishes || given.contains("subscribe")), node,
         "a client with name, protocol, and publish or subscribe");
  plan.protocol =
      static_cast<Protocol>(choice_in(*given.at("protocol"), {"mqtt", "kafka", "amqp", "rocketmq", "streams"}));
  if (plan.protocol == Protocol::streams) plan.value = R"({"$client":$n})";
  for (const auto& [name, value] : members_in(node, names_for_client(plan.protocol, plan.publishes))) {
    if (name == "name") plan.name = text_in(*value);
    if (name == "publish" || name == "subscribe") plan.address = text_in(*value);
    if (name == "node") plan.node = static_cast<std::int32_t>(number_in(*value, 1, scenario.nodes));
    if (name == "every") plan.every_ms = duration_in(drawn_from(*value, chance), 1);
    if (name == "burst") plan.burst = number_in(*value, 1, 1000);
    if (name == "count") plan.count = number_in(*value, 1, INT32_MAX);
    if (name == "size") plan.size_bytes = number_in(drawn_from(*value, chance), 0, 512 << 10);
    if (name == "value") plan.value = text_in(*value);
    if (name == "qos") plan.qos = number_in(*value, 0, 2);
    if (name == "retain") plan.retain = choice_in(*value, {"false", "true"}) == 1;
    if (name == "pipelined") plan.is_pipelined = choice_in(*value, {"false", "true"}) == 1;
    if (name == "transactions") plan.transactions = choice_in(*value, {"false", "true"}) == 1;
    if (name == "keys") plan.keys = number_in(drawn_from(*value, chance), 1, 1'000'000);
    if (name == "group") plan.group = text_in(*value);
    if (name == "member") {
      const std::size_t kind = choice_in(*value, {"false", "true", "classic", "share"});
      plan.member = kind != 0;
      if (plan.member) plan.sharing = static_cast<Sharing>(kind - 1);
    }
    if (name == "will") plan.will = choice_in(*value, {"false", "true"}) == 1;
    if (name == "clean") plan.clean = choice_in(*value, {"false", "true"}) == 1;
    if (name == "exchange") plan.exchange = text_in(*value);
    if (name == "dead_letters") plan.dead_letters = text_in(*value);
    if (name == "at_least_once") plan.at_least_once = choice_in(drawn_from(*value, chance), {"false", "true"}) == 1;
    if (name == "queue")
      plan.queue = static_cast<QueueKind>(
          choice_in(drawn_from(*value, chance), {"durable", "single_active", "exclusive", "auto_delete"}));
    if (name == "version") plan.speaks_amqp10 = choice_in(drawn_from(*value, chance), {"0-9-1", "1.0"}) == 1;
    if (name == "from") plan.from_ms = duration_in(drawn_from(*value, chance), 1);
    if (name == "work") plan.work_ms = duration_in(drawn_from(*value, chance), 1);
    if (name == "prefetch")
      plan.prefetch = static_cast<std::uint16_t>(number_in(drawn_from(*value, chance), 1, 10'000));
    if (name == "away") plan.away_ms = duration_in(*value, 1);
    if (name == "side") plan.is_at_edge = is_edge_in(*value, scenario);
    if (name == "denied")
      plan.denial = static_cast<Denial>(1 + choice_in(drawn_from(*value, chance), {"password", "acls"}));
  }
  expect(plan.denial == Denial::none || scenario.has_login, node, "denied only in a scenario with login");
  expect(!plan.is_at_edge || (plan.node == 0 && (plan.protocol == Protocol::mqtt || plan.protocol == Protocol::kafka)),
         node, "at the edge only MQTT and Kafka clients, and without node");
  for (std::string* each : {&plan.name, &plan.address, &plan.group, &plan.dead_letters})
    replace_each(*each, "$i", std::to_string(number));
  expect(!plan.member || !plan.group.empty(), node, "a member with its group");
  expect(!plan.will || plan.qos > 0, node, "a will of QoS 1 or 2");
  expect(!plan.clean || plan.will, node, "clean with will");
  expect(!given.contains("at_least_once") || !plan.dead_letters.empty(), node, "at_least_once with dead_letters");
  expect(!plan.has_transient_queue() || (!plan.exchange.empty() && plan.dead_letters.empty()), node,
         "an exclusive or auto_delete queue with an exchange, and without dead_letters");
  expect(
      !plan.speaks_amqp10 || (plan.exchange.empty() && plan.dead_letters.empty() && plan.queue == QueueKind::durable),
      node, "version 1.0 without exchange, dead_letters and queue");
  expect(!plan.speaks_amqp10 || (!given.contains("work") && !given.contains("prefetch")), node,
         "version 1.0 without work and prefetch");
  expect(plan.exchange.size() <= 120 && plan.dead_letters.size() <= 120, node, "names of 1 to 120 bytes");
  for (const std::string* each : {&plan.name, &plan.address})
    expect(!each->empty() && each->size() <= 120, node, "names of 1 to 120 bytes");
  expect(plan.value.find("$n") != std::string::npos && !plan.value.ends_with(' '), node,
         "a value with $n in it and no space at its end");
  expect(!plan.names_whole_topic() || scenario.topics.contains(plan.address), node,
         "'" + plan.address + "' among the topics");
  if (plan.protocol == Protocol::rocketmq && !plan.publishes && plan.group.empty()) plan.group = plan.name;
  if (plan.protocol == Protocol::streams)
    expect(scenario.topics.contains(plan.topic()) && RE2::FullMatch(plan.address, R"([\w.-]+(/[\w-]+)+)"), node,
           "a stream TOPIC/KEY of one of the topics, with letters, digits, - and _ in the levels of its key");
  if (scenario.has_login || plan.protocol == Protocol::streams)
    expect(RE2::FullMatch(plan.name, R"([\w-]+)") && plan.name != "admin" && plan.name != "guest", node,
           "a name of letters, digits, - and _, other than admin and guest");
  if (plan.protocol == Protocol::mqtt)
    expect(!plan.filter().starts_with("$share/") &&
               (plan.filter() == plan.address || !(plan.publishes || plan.retain)) &&
               (plan.publishes ? mqtt::check_topic_name(plan.address, mqtt::default_max_topic_levels)
                               : mqtt::check_topic_filter(plan.filter(), mqtt::default_max_topic_levels)) ==
                   mqtt::TopicFault::none,
           node, plan.publishes ? "a name of MQTT" : "a filter of MQTT, and no shared one with retain");
  return plan;
}

/// What is left of such a topic is known only of those who write with keys, and of who reads all of it again.
void note_compacted(const ClientPlan& keyed, const YamlNode& at, Scenario& scenario) {
  scenario.compacted.insert(keyed.address);
  expect(!scenario.tiered.contains(keyed.address) && !scenario.in_objects.contains(keyed.address), at,
         "no keys in a topic of the object store");
  for (const ClientPlan& other : scenario.clients) {
    const bool is_kafka = other.protocol == Protocol::kafka;
    const bool meets_it = other.reads_log() || other.publishes ? other.topic() == keyed.address
                                                               : mqtt::matches(other.filter(), keyed.mqtt_name());
    if (meets_it && other.protocol != Protocol::amqp)
      expect(is_kafka && (other.publishes ? other.keys != 0 : !other.member), at,
             "at '" + keyed.address + "' only Kafka's producers with keys, and consumers that are no members");
  }
}

/// What outlives a record in memory, in a session or as a part of its transaction, the checker has no rules for.
void check_in_memory(const ClientPlan& plan, const YamlNode& at, const Scenario& scenario) {
  const std::string first(plan.filter().substr(0, plan.filter().find('/')));
  for (const std::string& topic : scenario.in_memory)
    if (plan.protocol != Protocol::amqp && (first == topic || first == "#" || first == "+"))
      expect(plan.protocol == Protocol::kafka && !plan.transactions && plan.keys == 0, at,
             "at '" + topic + "' only Kafka's clients, without transactions and keys");
}

/// A reader gets JSON values without their spacing, and could not tell which message it has.
void check_stream(const ClientPlan& reader, const YamlNode& at, const Scenario& scenario) {
  for (const ClientPlan& other : scenario.clients)
    if (other.publishes && other.protocol != Protocol::streams && other.mqtt_name() == reader.address)
      expect(!parse_json(other.value_of(1)), at, "no values in JSON from other protocols in '" + reader.address + "'");
}

void check_group(const ClientPlan& member, const YamlNode& at, const Scenario& scenario) {
  for (const ClientPlan& other : scenario.clients)
    if (other.group == member.group)
      expect(other.sharing == member.sharing && other.address == member.address, at,
             "in '" + member.group + "' members of one kind and one topic");
}

/// A list among them is a team. All are read, so that no mistake waits for its seed; so many teams stay.
void read_clients(const YamlNode& node, std::int64_t wanted, Scenario& scenario, Random& chance) {
  std::vector<std::set<std::string>> teams;
  std::set<std::string> all_names, first_values;
  for (const YamlNode& item : items_in(node)) {
    std::set<std::string> names;
    for (const YamlNode& each : items_in(item)) {
      const Members given = members_in(each);
      const std::int64_t times =
          given.contains("times") ? number_in(drawn_from(*given.at("times"), chance), 1, kMostTimes) : 1;
      for (std::int64_t number = 1; number <= times; ++number) {
        const ClientPlan& plan = scenario.clients.emplace_back(read_client(each, number, scenario, chance));
        expect(all_names.insert(plan.name).second, each, "each client under a name of its own");
        expect(!plan.publishes || first_values.insert(plan.value_of(1)).second, each,
               "values that no other client has: put $client into them");
        names.insert(plan.name);
      }
    }
    if (item.kind == YamlNode::Kind::sequence) teams.push_back(std::move(names));
  }
  for (const ClientPlan& plan : scenario.clients) {
    if (plan.keys != 0) note_compacted(plan, node, scenario);
    if (plan.sharing != Sharing::consumer) check_group(plan, node, scenario);
    check_in_memory(plan, node, scenario);
    if (plan.protocol == Protocol::streams && !plan.publishes) check_stream(plan, node, scenario);
    if (plan.exchange == "amq.topic")
      expect(!plan.publishes && scenario.in_memory.empty() &&
                 std::ranges::all_of(scenario.clients, [](const ClientPlan& other) { return other.keys == 0; }),
             node, "at amq.topic only subscribers, and beside them no keys and no topics in memory");
    if (plan.speaks_amqp10)
      expect(!scenario.rejecter_of(plan.address) && !scenario.has_single_active_consumer(plan.address), node,
             "version 1.0 only at a queue without dead letters or a single active consumer");
    if (!plan.dead_letters.empty())
      expect(!scenario.rejecter_of(plan.dead_letters), node, "no dead letters of '" + plan.dead_letters + "' itself");
  }
  while (std::ssize(teams) > wanted) {
    std::swap(teams[chance.below(teams.size())], teams.back());
    std::erase_if(scenario.clients, [&](const ClientPlan& it) { return teams.back().contains(it.name); });
    teams.pop_back();
  }
}

FaultPlan read_fault(const YamlNode& node, const Scenario& scenario, Random& chance) {
  const Members given = members_in(node);
  const bool is_drawn = given.contains("every");
  expect(given.contains("do") && (is_drawn || given.contains("at")), node, "a fault with do, and at or every");
  FaultPlan plan;
  const YamlNode& what = *given.at("do");
  Names kinds = fault_names(), known{"at", "do", "node", "for", "side"};
  if (is_drawn) known = {"every", "at", "do", "for", "side"};
  plan.is_at_edge = given.contains("side") && is_edge_in(*given.at("side"), scenario);
  std::erase_if(kinds, [&](std::string_view kind) {
    return (kind == "cut_link" && !scenario.edge) || (kind.ends_with("_store") && !scenario.has_store()) ||
           (plan.is_at_edge && needs_operator(kind));
  });
  expect(!plan.is_at_edge || !given.contains("node"), node, "a fault at the edge without node");
  if (is_drawn && what.text == "any") {
    plan.kinds.assign(kinds.begin(), kinds.end());
  } else if (!is_drawn && what.text == "request") {
    plan.kinds = {what.text};
    known = {"at", "do", "node", "line", "body"};
    expect(given.contains("line"), node, "a line, such as GET /healthz");
  } else {
    for (const YamlNode& item : items_in(what)) plan.kinds.emplace_back(kinds[choice_in(item, kinds)]);
    expect(is_drawn ? !plan.kinds.empty() : plan.kinds.size() == 1, what, "one kind, or with every several");
  }
  for (const auto& [name, value] : members_in(node, known)) {
    if (name == "at") plan.at_ms = duration_in(drawn_from(*value, chance));
    if (name == "every") plan.every_ms = duration_in(drawn_from(*value, chance), 10);
    if (name == "for") plan.for_ms = duration_in(drawn_from(*value, chance));
    if (name == "line") plan.line = text_in(*value);
    if (name == "body") plan.body = text_in(*value);
    if (name == "node" && text_in(*value) != "any")
      plan.node =
          value->text == "leader" ? FaultPlan::leader : static_cast<std::int32_t>(number_in(*value, 1, scenario.nodes));
  }
  expect(plan.at_ms < scenario.duration_ms, node, "a time within the duration");
  return plan;
}

LinkPlan read_link(const YamlNode& node, const Scenario& scenario, Random& chance) {
  const Members given = members_in(node, {"from", "to", "delay"});
  expect(given.size() == 3, node, "a link with from, to and delay");
  const LinkPlan link{static_cast<std::int32_t>(number_in(*given.at("from"), 1, scenario.nodes)),
                      static_cast<std::int32_t>(number_in(*given.at("to"), 1, scenario.nodes)),
                      duration_in(drawn_from(*given.at("delay"), chance))};
  expect(link.from != link.to, node, "a link between two different nodes");
  return link;
}

EdgePlan read_edge(const YamlNode& node, const Scenario& scenario, Random& chance) {
  EdgePlan edge;
  std::string to;
  for (std::int32_t each = 1; each <= scenario.nodes; ++each)
    to += (each == 1 ? "http://" : ",http://") + host_of(each) + ":8080";
  Json::Object link{{"name", "cloud"}, {"to", to}};
  for (const auto& [name, value] :
       members_in(node, {"nodes", "delay", "push", "pull", "rate", "keep_alive", "latest_first"})) {
    if (name == "nodes") edge.nodes = static_cast<std::int32_t>(number_in(drawn_from(*value, chance), 1, 16));
    if (name == "delay") edge.delay_ms = duration_in(drawn_from(*value, chance));
    if (name == "rate" || name == "keep_alive") link.emplace_back(name, text_in(drawn_from(*value, chance)));
    if (name == "latest_first") link.emplace_back(name, choice_in(drawn_from(*value, chance), {"false", "true"}) == 1);
    if (name != "push" && name != "pull") continue;
    std::set<std::string>& topics = name == "push" ? edge.push : edge.pull;
    for (const YamlNode& item : items_in(*value)) {
      expect(scenario.topics.contains(text_in(item)) && !scenario.in_memory.contains(item.text), item,
             "'" + item.text + "' among the topics, and not in memory");
      topics.insert(item.text);
    }
    link.emplace_back(name, Json::Array(topics.begin(), topics.end()));
  }
  if (const auto definition = links::read_definition(link); !definition)
    throw ScenarioMistake{node.line, definition.error().field + ": " + definition.error().reason};
  edge.link = to_json(link);
  return edge;
}

void read_storage(const Members& given, Scenario& scenario) {
  std::set<std::string> named;
  for (const auto& [name, topics] : {std::pair{"in_memory", &scenario.in_memory},
                                     {"tiered", &scenario.tiered},
                                     {"in_objects", &scenario.in_objects}}) {
    if (!given.contains(name)) continue;
    for (const YamlNode& item : items_in(*given.at(name))) {
      expect(scenario.topics.contains(text_in(item)), item, "'" + item.text + "' among the topics");
      expect(named.insert(item.text).second, item, "each topic in only one of in_memory, tiered and in_objects");
      topics->insert(item.text);
    }
  }
  if (given.contains("store_delay"))
    expect(scenario.has_store(), *given.at("store_delay"), "store_delay only with tiered or in_objects");
}

Scenario read_whole(YamlNode root, const Choices& choices) {
  const SweepPoint sweep = apply_sweep(root, choices.point);
  const Members given =
      members_in(root, {"nodes",    "shards",     "duration", "delay",     "disk_delay", "loss",       "portion",
                        "settings", "vary",       "topics",   "in_memory", "teams",      "clients",    "faults",
                        "ignore",   "link_delay", "links",    "check",     "count_from", "edge",       "measure",
                        "expect",   "sweep",      "login",    "tiered",    "in_objects", "store_delay"});
  Random chance(~choices.seed);
  const auto draw = [&](const YamlNode* node) -> const YamlNode& { return drawn_from(*node, chance); };
  Scenario scenario{.seed = choices.seed, .settings_flags = choices.settings, .extensions = choices.extensions};
  scenario.sweep = sweep;
  for (const auto& [name, value] : sweep.values)
    if (is_swept_setting(name)) scenario.settings_flags.push_back(fmt::format("{}={}", name, value));
  // What would else follow from the machine that simulates, or need a person.
  std::map<std::string, Json> settings{{"node.loops", "2"},
                                       {"limits.memory_budget_bytes", "256MiB"},
                                       {"log.level", "off"},
                                       {"security.authentication", "off"}};
  for (const auto& [name, value] : given) {
    if (name == "nodes") scenario.nodes = static_cast<std::int32_t>(number_in(draw(value), 1, kMostNodes));
    if (name == "shards") scenario.shards = static_cast<std::uint32_t>(number_in(draw(value), 1, 256));
    if (name == "duration") scenario.duration_ms = duration_in(draw(value), 1);
    if (name == "count_from") scenario.count_from_ms = duration_in(*value);
    if (name == "delay") scenario.delay_ms = duration_in(draw(value));
    if (name == "link_delay") scenario.link_delay_ms = duration_in(draw(value));
    if (name == "disk_delay") scenario.disk_delay_ms = duration_in(draw(value));
    if (name == "store_delay") scenario.store_delay_ms = duration_in(draw(value));
    if (name == "login") scenario.has_login = choice_in(draw(value), {"false", "true"}) == 1;
    if (name == "loss") scenario.loss_per_million = static_cast<std::uint32_t>(number_in(draw(value), 0, 1'000'000));
    if (name == "portion") scenario.portion = static_cast<std::uint64_t>(number_in(draw(value), 0, 1'000'000));
    // A request that has waited at a gate spends one step on its way in.
    if (name == "portion") expect(scenario.portion != 1, *value, "0, or at least 2");
    if (name == "settings") add_settings(*value, "", settings);
    if (name == "vary")
      for (const auto& [setting, values] : members_in(*value)) settings[setting] = as_json(draw(values));
    if (name == "topics")
      for (const auto& [topic, partitions] : members_in(*value))
        scenario.topics[topic] = number_in(*partitions, 1, 1000);
    if (name == "ignore")
      for (const YamlNode& item : items_in(*value))
        scenario.ignored.emplace(kRules[choice_in(item, {kRules.begin(), kRules.end()})]);
  }
  read_storage(given, scenario);
  expect(!settings.contains("tier.stores"), root, "tiered or in_objects instead of the setting tier.stores");
  if (scenario.has_login) {
    expect(!given.contains("edge"), root, "no edge with login");
    settings["security.authentication"] = "required";
    settings["cluster.secret"] = "the secret of the simulated nodes";
    settings["security.admin_password"] = kAdminPassword;
  }
  if (scenario.count_from_ms)
    expect(*scenario.count_from_ms < scenario.duration_ms, *given.at("count_from"), "a time within the duration");
  if (choices.nodes != 0) scenario.nodes = choices.nodes;
  if (given.contains("edge")) scenario.edge = read_edge(*given.at("edge"), scenario, chance);
  if (given.contains("links"))
    for (const YamlNode& item : items_in(*given.at("links")))
      scenario.links.push_back(read_link(item, scenario, chance));
  if (given.contains("check"))
    for (const YamlNode& item : items_in(*given.at("check"))) {
      choice_in(item, {kUndisturbed});
      expect(scenario.loss_per_million == 0, item,
             "no loss with this check, since loss also ends clients' connections");
      expect(!scenario.edge, item, "no edge with this check");
      scenario.checks_undisturbed = true;
    }
  scenario.settings_file = to_json(Json::Object(settings.begin(), settings.end()));
  expect(given.contains("clients"), root, "clients");
  read_clients(*given.at("clients"),
               given.contains("teams") ? number_in(draw(given.at("teams")), 1, INT32_MAX) : INT32_MAX, scenario,
               chance);
  if (given.contains("faults"))
    for (const YamlNode& item : items_in(*given.at("faults")))
      scenario.faults.push_back(read_fault(item, scenario, chance));
  const YamlNode* expectations = given.contains("expect") ? given.at("expect") : nullptr;
  if (expectations) expect(given.contains("measure"), *expectations, "'measure' with the figures that are expected");
  if (given.contains("measure")) scenario.measures = read_measures(*given.at("measure"), expectations, scenario);
  return scenario;
}

}  // namespace

std::string ClientPlan::value_of(std::int64_t number) const {
  std::string text = value;
  replace_each(text, "$n", std::to_string(number));
  replace_each(text, "$client", name);
  return text;
}

std::int64_t Scenario::longest_delay_ms() const {
  std::int64_t of_link_ms = link_delay_ms;
  for (const LinkPlan& link : links) of_link_ms = std::max(of_link_ms, link.delay_ms);
  return delay_ms + of_link_ms;
}

bool Scenario::has_client_of(Protocol protocol) const {
  return std::ranges::count(clients, protocol, &ClientPlan::protocol) > 0;
}

bool Scenario::has_single_active_consumer(std::string_view queue) const {
  return std::ranges::any_of(
      clients, [&](const ClientPlan& it) { return it.queue == QueueKind::single_active && it.address == queue; });
}

bool Scenario::can_reach(const ClientPlan& writer, const ClientPlan& reader) const {
  if (writer.is_at_edge == reader.is_at_edge) return true;
  // The retain flag is not in a topic, so it does not cross a link.
  return writer.protocol != Protocol::amqp && !reader.retain &&
         (writer.is_at_edge ? edge->push : edge->pull).contains(writer.topic());
}

const ClientPlan* Scenario::rejecter_of(std::string_view queue) const {
  for (const ClientPlan& client : clients)
    if (!client.dead_letters.empty() && client.address == queue) return &client;
  return nullptr;
}

Result<Settings, std::string> Scenario::settings_of(std::int32_t node) const {
  const bool is_at_edge = edge && node >= EdgePlan::kFirstNode;
  const std::int32_t first = is_at_edge ? EdgePlan::kFirstNode : 1;
  std::string seeds = host_of(first) + ":7400";
  for (std::int32_t each = 1; each < std::min<std::int32_t>(is_at_edge ? edge->nodes : nodes, cluster::max_seeds);
       ++each)
    seeds += ',' + host_of(first + each) + ":7400";
  SettingsSources sources{SettingsFile{"the scenario", settings_file}, {}, settings_flags, {}};
  sources.read_file = [](const std::string&) -> Result<std::string, std::string> {
    return Unexpected{std::string("a simulation reads no files")};
  };
  sources.flags.insert(sources.flags.end(),
                       {"node.id=" + std::to_string(node), "storage.path=/data", "cluster.seeds=" + seeds,
                        "cluster.advertised=" + host_of(node) + ":7400", "listeners.cluster.bind=0.0.0.0"});
  for (const std::string listener : {"mqtt", "kafka", "amqp", "rocketmq", "http"})
    sources.flags.push_back("listeners." + listener + ".bind=0.0.0.0");
  if (edge) sources.flags.emplace_back("listeners.http.port=8080");
  if (has_client_of(Protocol::rocketmq)) sources.flags.emplace_back("listeners.rocketmq.port=9876");
  // A client takes a node that is silent for five seconds for lost.
  if (has_client_of(Protocol::streams)) sources.flags.emplace_back("streams.long_poll_timeout=1s");
  sources.flags.emplace_back(has_store() ? "tier.stores=[{name: store, url: 'http://store/b', user: u, secret: s}]"
                                         : "tier.stores=[]");
  // Samples carry the real process's CPU time, which differs between two runs with one seed.
  sources.flags.emplace_back("history.interval=off");
  auto loaded = load_settings(sources);
  if (!loaded) return Unexpected{"settings: " + loaded.error().front().text};
  if (loaded->settings.loops == 0) return Unexpected{std::string("settings: node.loops has to be a number")};
  if (const auto racks = split_config_list(loaded->settings.rack); !racks.empty())
    loaded->settings.rack = racks[static_cast<std::size_t>(node - 1) % racks.size()];
  loaded->settings.extensions.loads_built_ins = false;
  if (edge) loaded->settings.extensions.load.emplace_back("links");
  std::ranges::copy(extensions, std::back_inserter(loaded->settings.extensions.load));
  return std::move(loaded->settings);
}

Result<Scenario, std::string> read_scenario(std::string_view text, const Choices& choices) try {
  const auto root = parse_yaml(text);
  if (!root) throw ScenarioMistake{root.error().line, root.error().text};
  Scenario scenario = read_whole(*root, choices);
  if (const auto settings = scenario.settings_of(1); !settings) return Unexpected{settings.error()};
  return scenario;
} catch (const ScenarioMistake& mistake) {
  return Unexpected{fmt::format("line {}: {}", mistake.line, mistake.text)};
}

}  // namespace braid::simulation
