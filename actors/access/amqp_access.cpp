// Braid, Apache-2.0.
#include "actors/access/amqp_access.hpp"

#include <fmt/format.h>

#include <set>

#include "actors/access/services.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "actors/vhosts/topology/vhost.hpp"
#include "model/usage/ledger.hpp"
#include "security/effort.hpp"

namespace braid::amqp {

namespace {

/// What rules call the exchange without a name, and a queue that the broker is yet to name.
constexpr std::string_view kDefaultExchange = "amq.default", kUnnamedQueue = "amq.gen-AAAAAAAAAAAAAAAAAAAAAA";
/// Of the bindings behind an exchange, which are looked at in one turn. More count as leading to every topic.
constexpr std::size_t kMostBindingsAhead = 100'000;
/// Of all routes that one message's dead letters may take. More count as leading to amq.topic.
constexpr std::size_t kMostStepsOfDead = 20'000;
/// Of "CC" and "BCC", since every rule with a pattern is tried on each. At amq.topic those of names and topics too.
constexpr std::size_t kMostKeys = 1000, kMostKeysAtBridge = 32;
/// On all of them together: 3 ms.
constexpr std::uint64_t kMostRulesTried = 32'000;

/// As definitions take it: "pay\nroll" is "payroll" there, and must be so here.
std::string as_defined(std::string_view name) {
  std::string clean(name);
  std::erase_if(clean, [](char c) { return c == '\r' || c == '\n'; });
  return clean;
}

std::optional<std::string_view> text_argument(const Bytes& arguments, std::string_view name) {
  const auto value = Table(arguments.view()).find(name);
  return value && value->is_bytes() ? std::optional(value->as_text()) : std::nullopt;
}

/// Whether `test(key)` holds for all keys in "CC" and "BCC".
template <class Test>
bool all_further_keys(const BasicProperties& properties, Test test) {
  if (!properties.has(PropertyFlag::headers)) return true;
  for (const std::string_view header : {"CC", "BCC"})
    if (const auto keys = properties.headers.find(header))
      for (const Field each : keys->as_array())
        if (each.value.is_text() && !test(each.value.as_text())) return false;
  return true;
}

Refusal check_key_count(const BasicProperties& properties, std::size_t most) {
  std::size_t keys = 0;
  if (all_further_keys(properties, [&](std::string_view) { return ++keys <= most; })) return {};
  return TopologyError{ReplyCode::precondition_failed,
                       fmt::format("invalid message: more than {} keys in CC and BCC", most)};
}

}  // namespace

// -- needs ------------------------------------------------------------------------------------------------------------

Access::Access(Caller caller, Services& services)
    : ConnectionAccess(std::move(caller), services), services_(services), definitions_(services.queue_proxy) {}

bool Access::need(Verb verb, const Resource& resource, const security::Decision& decision) {
  if (note(verb, resource, decision)) return true;
  refusal_ = {ReplyCode::access_refused,
              fmt::format("{} access to {} '{}' in vhost '{}' refused for user '{}'", to_string(verb),
                          to_string(resource.kind), resource.name, vhost_name_, principal().name)};
  return false;
}

bool Access::need(Verb verb, Kind kind, std::string_view name) {
  const std::string clean = as_defined(name);
  const Resource resource{kind,
                          !clean.empty()           ? clean
                          : kind == Kind::exchange ? kDefaultExchange
                                                   : kUnnamedQueue,
                          vhost_name_};
  return need(verb, resource, rights().decide(verb, resource));
}

bool Access::need_key(Verb verb, std::string_view exchange, std::string_view key) {
  const std::string clean = as_defined(exchange);
  const Resource resource{Kind::routing_key, key, vhost_name_, clean.empty() ? kDefaultExchange : clean};
  return need(verb, resource, rights().decide(verb, resource));
}

bool Access::need_way(std::string_view exchange, std::string_view key) {
  const Resource queue{Kind::queue, key, vhost_name_};
  const security::Decision named = exchange.empty() ? rights().decide(Verb::write, queue) : security::Decision{};
  return named.is_forbidden() ? need(Verb::write, queue, named) : need_key(Verb::write, exchange, key);
}

std::string Access::topic_of(std::string_view queue) const {
  const std::string topic = stream_topic(vhost_name_, as_defined(queue));
  return tenant().empty() ? topic : topic.substr(stream_topic(vhost_name_, "").size());
}

bool Access::need_topic(Verb verb, std::string_view queue) {
  const std::string topic = topic_of(queue);
  const Resource resource{Kind::topic, topic};
  // A queue's messages reach the topic later, and are not checked one by one.
  return need(verb, resource, verb == Verb::write ? acls().decide_whole(verb, topic) : rights().decide(verb, resource));
}

bool Access::allow_stream(std::string_view queue) {
  const std::string topic = topic_of(queue);
  return need(Verb::read, {Kind::topic, topic}, acls().decide_some(Verb::replay, topic));
}

/// The right to amq.topic is enough for live names, as in RabbitMQ. Not for what topics keep, nor for the broker's own
/// names and those of tenants.
bool Access::need_names(Verb verb, std::string_view filter) {
  const Resource names{Kind::mqtt, filter};
  const security::Decision by_name = rights().decide(verb, names);
  const std::string_view first = first_level(filter);
  if (by_name.is_forbidden()) return need(verb, names, by_name);
  // A record whose key is no name goes by the name of its topic, whatever is denied of its stream.
  if (verb == Verb::read && filter == first && rights().has_denial())
    if (const auto denial = first == "+" ? rights().find_denial(verb, Kind::mqtt) : acls().find_denial(verb, first);
        denial.is_forbidden())
      return need(verb, names, denial);
  if (first == "+" || first == "#") {
    const security::Decision topics = rights().decide_all_topics(verb);
    return (verb == Verb::read && by_name && !topics.is_forbidden()) || need(verb, {Kind::topic, "*"}, topics);
  }
  for (const RouteSetting& route : services_.settings.routes)
    if (security::filter_overlap(route.filter, filter) != security::Overlap::none &&
        !need(verb, {Kind::topic, route.topic}, rights().decide_kept(verb, filter, route.topic)))
      return false;
  // A binding outlives the check, and the topic may come later.
  if (const auto kept = rights().decide_kept(verb, filter, first);
      kept.is_forbidden() || services_.directory.find(first))
    return need(verb, {Kind::topic, first}, kept);
  return first.find_first_of("$.") == std::string_view::npos || need(verb, names, by_name);
}

bool Access::need_onward(std::string_view exchange) {
  if (!need(Verb::write, Kind::exchange, exchange)) return false;
  const Vhost& topology = vhost_->topology();
  const auto first = topology.find_exchange(as_defined(exchange));
  if (!first || is_unlimited()) return true;
  std::vector<bool> seen(topology.exchange_numbers()), asked(vhost_->queue_numbers());
  std::vector<ExchangeNumber> ahead{*first};
  bool allowed = true;
  for (std::size_t bindings = 0; allowed && !ahead.empty();) {
    const ExchangeNumber at = ahead.back();
    ahead.pop_back();
    if (seen[static_cast<std::uint32_t>(at)]) continue;
    seen[static_cast<std::uint32_t>(at)] = true;
    const Vhost::ExchangeInfo info = topology.info(at);
    if (is_bridge(info.name)) return need(Verb::write, Kind::exchange, bridge_exchange) && need_names(Verb::write, "#");
    if ((bindings += info.bindings) > kMostBindingsAhead) return need_names(Verb::write, "#");
    if (const auto alternate = topology.find_alternate(at)) ahead.push_back(*alternate);
    topology.each_binding(at, [&](const Binding& binding) {
      const Destination to = binding.destination;
      if (to.is_exchange()) return ahead.push_back(to.exchange());
      const auto queue = static_cast<std::uint32_t>(to.queue());
      if (!allowed || vhost_->place(to.queue()).type != QueueType::stream || asked[queue]) return;
      asked[queue] = true;
      allowed = need_topic(Verb::write, topology.queue_name(to.queue()));
    });
  }
  return allowed;
}

bool Access::need_bridge(const Publication& publication) {
  const std::string_view key = publication.routing_key;
  // Also for who names the bridge's queue to the default exchange.
  if (to_topic_name(key) &&
      !(need(Verb::write, Kind::exchange, bridge_exchange) && need_key(Verb::write, bridge_exchange, key)))
    return false;
  return need_key_names(publication);
}

bool Access::need_key_names(const Publication& publication) {
  if (const auto refused = check_key_count(publication.properties, kMostKeysAtBridge)) {
    refusal_ = *refused;
    return false;
  }
  // Only a routing key that stands for a name leads into a topic. But any key reaches the queues that are bound to one.
  const auto need_name = [this](std::string_view each) {
    auto name = to_topic_name(each);
    if (!name) name = to_topic_name(each.substr(0, each.find('.')));
    return !name || need_names(Verb::write, *name);
  };
  return need_name(publication.routing_key) && all_further_keys(publication.properties, need_name);
}

bool Access::need_dead_ends(const Publication& publication, const Routed& routed) {
  if (vhost_name_ != default_vhost) return true;
  Vhost& topology = vhost_->topology();
  std::set<ExchangeNumber> seen;
  std::vector<ExchangeNumber> ahead;
  const auto note_ways = [&](const Routed& from) {
    for (const QueueNumber queue : from.queues)
      if (const auto target = dead_letter_target(vhost_->place(queue)); target && !target->routing_key)
        if (const auto way = topology.find_exchange(target->exchange); way && seen.insert(*way).second)
          ahead.push_back(*way);
  };
  note_ways(routed);
  const auto is_carried = [&](QueueNumber queue) { return vhost_->place(queue).exclusive_to == bridge_owner; };
  for (std::size_t steps = 0; !ahead.empty();) {
    const ExchangeNumber way = ahead.back();
    ahead.pop_back();
    const Routed onward = topology.route_after_delay(way, publication);
    // By the default exchange no dead letter gets into the broker's own queue.
    const bool is_bridged = !topology.exchange_name(way).empty() && std::ranges::any_of(onward.queues, is_carried);
    if (is_bridged || (steps += onward.steps) > kMostStepsOfDead) return need_key_names(publication);
    note_ways(onward);
  }
  return true;
}

bool Access::is_bridge(std::string_view exchange) const {
  return vhost_name_ == default_vhost && as_defined(exchange) == bridge_exchange;
}

bool Access::is_stream(std::string_view queue) const {
  const QueuePlace* place = vhost_->find_queue(as_defined(queue));
  return place && place->type == QueueType::stream;
}

// -- definitions ------------------------------------------------------------------------------------------------------

Granted<DefinitionsActor> Access::definitions_if(bool allowed) const {
  if (!allowed) return Unexpected{refusal_};
  return &definitions_;
}

bool Access::may_stay() const {
  return (tenant().empty() || vhost_name_ == tenant()) &&
         (rights().has_any(Verb::all, {Kind::queue, {}, vhost_name_}) ||
          rights().has_any(Verb::all, {Kind::exchange, {}, vhost_name_}));
}

Granted<DefinitionsActor> Access::open(OpenVhost& request) {
  if (!tenant().empty() && request.name == default_vhost) request.name = tenant();
  vhost_name_ = request.name;
  if (may_stay()) return definitions_if(true);
  note(Verb::all, {Kind::queue, "*", vhost_name_}, {});
  return Unexpected{TopologyError{
      ReplyCode::not_allowed,
      fmt::format("access to vhost '{}' refused for user '{}'", std::exchange(vhost_name_, {}), principal().name)}};
}

Refusal Access::admit_connection() {
  const usage::OwnerRef in_vhost = services_.usage->owner_in_vhost(vhost_name_, owner());
  channels_ = usage::Charge(in_vhost, usage::Resource::channels, 0);
  const auto excess = count_connection(in_vhost);
  if (!excess) return {};
  // These are RabbitMQ's words.
  return TopologyError{ReplyCode::not_allowed,
                       excess->account->is_user()
                           ? fmt::format("connection refused for user '{}': user connection limit ({}) is reached",
                                         principal().name, excess->limit)
                           : fmt::format("access to vhost '{}' refused for user '{}': connection limit ({}) is reached",
                                         vhost_name_, principal().name, excess->limit),
                       true};
}

Refusal Access::count_channels(std::size_t channels) {
  const auto wanted = static_cast<std::int64_t>(channels);
  if (const auto excess = channels_.check(wanted))
    return TopologyError{
        ReplyCode::not_allowed,
        excess->account->is_user()
            ? fmt::format("number of channels opened for user '{}' has reached the maximum allowed user limit of ({})",
                          principal().name, excess->limit)
            : excess->text(),
        true};
  channels_.set(wanted);
  return {};
}

Granted<DefinitionsActor> Access::define(const DefineExchange& request) {
  const auto alternate = text_argument(request.arguments, "alternate-exchange");
  // The default exchange leads to every stream, also for what was delayed or dead and has no client to ask.
  const bool allowed = need(Verb::configure, Kind::exchange, request.name) &&
                       (!alternate || (need(Verb::read, Kind::exchange, request.name) && need_onward(*alternate) &&
                                       (!alternate->empty() || need_names(Verb::write, "#"))));
  if (allowed && request.durable && !vhost_->topology().find_exchange(request.name))
    note_change("declare " + to_string(Resource{Kind::exchange, request.name, vhost_name_}));
  return definitions_if(allowed);
}

Granted<DefinitionsActor> Access::define(const DropExchange& request) {
  const bool allowed = need(Verb::configure, Kind::exchange, request.name);
  if (allowed) note_change("delete " + to_string(Resource{Kind::exchange, request.name, vhost_name_}));
  return definitions_if(allowed);
}

Granted<DefinitionsActor> Access::define(const DefineBinding& request) {
  const std::string& to = request.destination;
  const auto filter = is_bridge(request.source) ? to_topic_filter(request.key) : std::nullopt;
  return definitions_if(
      (request.to_exchange ? need_onward(to)
                           : need(Verb::write, Kind::queue, to) && (!is_stream(to) || need_topic(Verb::write, to))) &&
      need(Verb::read, Kind::exchange, request.source) && need_key(Verb::read, request.source, request.key) &&
      (!filter || need_names(Verb::read, *filter)));
}

Granted<DefinitionsActor> Access::define(const DropBinding& request) {
  return definitions_if(need(Verb::write, request.to_exchange ? Kind::exchange : Kind::queue, request.destination) &&
                        need(Verb::read, Kind::exchange, request.source) &&
                        need_key(Verb::read, request.source, request.key));
}

Granted<DefinitionsActor> Access::define(const DefineQueue& request) {
  if (request.passive || is_unlimited()) return definitions_if(true);
  const auto type = text_argument(request.arguments, "x-queue-type");
  const auto dead_letters = text_argument(request.arguments, "x-dead-letter-exchange");
  const auto dead_key = text_argument(request.arguments, "x-dead-letter-routing-key");
  const bool is_new = !vhost_->find_queue(as_defined(request.name));
  const bool of_default_type = request.durable && !request.exclusive && !request.auto_delete;
  const bool wants_stream =
      type ? type == "stream" : of_default_type && vhost_->definition().default_queue_type == QueueType::stream;
  const bool has_topic = services_.directory.find(stream_topic(vhost_name_, as_defined(request.name))) != nullptr;
  // Another queue of the name may be gone when this has its turn, and a stream without its topic gets a new one.
  const bool new_stream = wants_stream && !(has_topic && is_stream(request.name));
  const auto need_ends_of_key = [&] {
    const auto way = vhost_->topology().find_exchange(as_defined(*dead_letters));
    const BasicProperties none;
    const Publication letter{*dead_key, none};
    return !way || need_dead_ends(letter, vhost_->topology().route_after_delay(*way, letter));
  };
  const bool allowed = need(Verb::configure, Kind::queue, request.name) &&
                       (!new_stream || need_topic(has_topic ? Verb::write : Verb::create, request.name)) &&
                       (!dead_letters || (need(Verb::read, Kind::queue, request.name) && need_onward(*dead_letters))) &&
                       (!dead_letters || !dead_key ||
                        (need_way(*dead_letters, *dead_key) && need_ends_of_key() &&
                         (!dead_letters->empty() || !is_stream(*dead_key) || need_topic(Verb::write, *dead_key))));
  if (allowed && is_new && request.durable && !request.exclusive)
    note_change("declare " + to_string(Resource{Kind::queue, request.name, vhost_name_}));
  return definitions_if(allowed);
}

Granted<DefinitionsActor> Access::define(const DropQueue& request) {
  // Its own would go with the connection anyway.
  if (const QueuePlace* place = vhost_->find_queue(request.name);
      is_unlimited() || (place && request.who != ConnectionNumber::none && place->exclusive_to == request.who))
    return definitions_if(true);
  const bool allowed = need(Verb::configure, Kind::queue, request.name) &&
                       (!is_stream(request.name) || need_topic(Verb::remove, request.name));
  if (allowed) note_change("delete " + to_string(Resource{Kind::queue, request.name, vhost_name_}));
  return definitions_if(allowed);
}

Granted<DefinitionsActor> Access::define(const EmptyQueue& request) {
  const bool allowed = need(Verb::read, Kind::queue, request.name);
  if (allowed) note_change("purge " + to_string(Resource{Kind::queue, request.name, vhost_name_}));
  return definitions_if(allowed);
}

// -- messages ---------------------------------------------------------------------------------------------------------

/// The proxy sends the batch once to each node, whatever the loops of its queues.
void PublishWays::prepare(SealedBatch& sealed) const {
  services_.mark_batch(sealed.batch);
  if (sealed.targets.size() < 2) return;
  SealedBatch::Target elsewhere{services_.other_nodes_host(), {}};
  std::erase_if(sealed.targets, [&](const SealedBatch::Target& target) {
    if (target.loop == services_.local_host()) return false;
    elsewhere.queues.insert(elsewhere.queues.end(), target.queues.begin(), target.queues.end());
    return true;
  });
  sealed.targets.push_back(std::move(elsewhere));
}

bool Access::check_exchange(std::string_view exchange, std::string_view key, const BasicProperties& properties) {
  const std::pair versions{rights_version(), vhost_->version()};
  const bool same_exchange = last_.versions == versions && last_.exchange == exchange;
  if (!same_exchange || last_.key != key) {
    if (!(same_exchange || need(Verb::write, Kind::exchange, exchange)) || !need_way(exchange, key)) return false;
    last_.exchange = exchange;
    last_.key = key;
    last_.versions = versions;
  }
  if (properties.has(PropertyFlag::headers) && !need_further_ways(exchange, properties)) return false;
  // When it has waited or died there is nobody to ask.
  const bool waits = delay_ms(properties) > 0;
  if (!waits && (vhost_name_ != default_vhost || !vhost_->has_queue_keeping_keys())) return true;
  const auto from = vhost_->topology().find_exchange(exchange);
  if (!from) return true;
  const Publication publication{key, properties};
  const Routed routed =
      without_own_stream(services_, *vhost_, key, vhost_->topology().route_after_delay(*from, publication));
  return (!waits || check_routed(publication, routed)) && need_dead_ends(publication, routed);
}

bool Access::need_further_ways(std::string_view exchange, const BasicProperties& properties) {
  // Before the rules are asked about each of them: these limits are what bounds the time.
  Refusal refused = check_sender_selected(properties);
  if (!refused) refused = check_key_count(properties, kMostKeys);
  if (refused) {
    refusal_ = *refused;
    return false;
  }
  const auto need_further = [&, before = security::rules_tried](std::string_view each) {
    if (security::rules_tried - before <= kMostRulesTried) return need_way(exchange, each);
    refusal_ = {ReplyCode::precondition_failed, "invalid message: too many keys in CC and BCC for this user's ACLs"};
    return false;
  };
  return all_further_keys(properties, need_further);
}

Routed Access::route(ExchangeNumber exchange, const Publication& publication) {
  const Routed routed = vhost_->topology().route(exchange, publication);
  return without_own_stream(services_, *vhost_, publication.routing_key, routed);
}

bool Access::check_routed(const Publication& publication, const Routed& routed) {
  if (const auto excess = routed.queues.empty() && routed.delayed.empty() ? std::nullopt : check_disk()) {
    refusal_ = {ReplyCode::precondition_failed, excess->text(), true};
    return false;
  }
  return std::all_of(routed.queues.begin(), routed.queues.end(), [&](QueueNumber queue) {
    const QueuePlace& place = vhost_->place(queue);
    if (place.type == QueueType::stream) return need_topic(Verb::write, vhost_->topology().queue_name(queue));
    return place.exclusive_to != bridge_owner || need_bridge(publication);
  });
}

Granted<QueueHosts> Access::consume(std::string_view queue) {
  if (!is_unlimited() && (!need(Verb::read, Kind::queue, queue) || (is_stream(queue) && !allow_stream(queue))))
    return Unexpected{refusal_};
  return &ways_.hosts_;
}

TopicRef Access::find_stream(std::string_view queue) const {
  const std::string whole = stream_topic(vhost_name_, queue);
  TopicRef topic = services_.directory.find(whole);
  const std::string said = topic_of(queue);
  if (!topic || topic->internal ||
      (!may(Verb::describe, {Kind::topic, said}) && !acls().decide_some(Verb::replay, said)))
    return nullptr;
  const VhostView* owner = services_.amqp.stream_owner(whole);
  return !owner || owner->name() == vhost_name_ ? topic : nullptr;
}

StreamReader Access::read_stream(std::string_view queue, StreamConsumer consumer) {
  consumer.topic = find_stream(queue);
  if (!consumer.topic || !allow_stream(queue)) return {};
  // The reader may outlive the session for a moment.
  if (!is_unlimited())
    consumer.grant = [own = std::make_shared<ConnectionAccess>(deputy(), services_), topic = topic_of(queue)] {
      return own->grant(Verb::replay, topic);
    };
  return spawn_stream_reader(services_, std::move(consumer));
}

}  // namespace braid::amqp
