// Braid, Apache-2.0.
//
// What was there before: virtual hosts and exchanges from the catalog, queues from their hosts, which policies apply to
// them, then what connects them. Requests wait until all of it is in force on every loop.
#include <algorithm>
#include <unordered_set>

#include "actors/queues/delays.hpp"
#include "actors/vhosts/definitions/definitions.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "model/portion.hpp"
#include "persistence/queue/carrier.hpp"
#include "runtime/coarse_clock.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {
constexpr std::size_t kRestoredAtOnce = 400;
/// One with twenty thousand arguments takes as long as all of those.
constexpr std::int64_t kLongestPartUs = 5000;
}  // namespace

/// Virtual hosts and exchanges first, then the queues that the hosts have, then what connects them. A host or a
/// proxy fails only when its node ends, and nothing is restored then: the bindings of its queues would be dropped as
/// left over.
void DefinitionsKeeper::find_queues() {
  const std::vector<QueueAccess> hosts = services_.shard_hosts();
  answers_missing_ = hosts.size() + 1;
  for (const QueueAccess& host : hosts)
    ask(
        this, host, DescribeQueues{}, [this](const QueuesDescribed& described) { found(described); },
        [](const caf::error&) {});
  if (!feed_) return found({});
  ask(
      this, feed_, AwaitReports{DefinitionsLeader(this)},
      [this](NodeReport& report) {
        reported_ = std::move(report);
        found({std::move(reported_.queues)});
      },
      [](const caf::error&) {});
}

void DefinitionsKeeper::found(const QueuesDescribed& described) {
  for (const auto& queue : described.queues)
    if (queue.owner == QueueOwner::amqp) found_.push_back(queue);
  if (--answers_missing_ == 0) restore();
}

/// Each part is a batch, so other loops and the bridge get no more at once either.
void DefinitionsKeeper::in_parts(std::size_t from, std::size_t end, const std::function<void(std::size_t)>& each,
                                 const std::function<void()>& finished) {
  const std::int64_t until_us = coarse_now_us() + kLongestPartUs;
  for (std::size_t left = portion(kRestoredAtOnce); left > 0 && from < end; --left) {
    each(from++);
    if (coarse_now_us() >= until_us) break;
  }
  if (from == end) return finished();
  when_everywhere([=, this](bool) { loop().post(guard([=, this] { in_parts(from, end, each, finished); })); });
}

void DefinitionsKeeper::restore() {
  apply({BeginReplacement{}});
  // A replicated queue has precedence over a local one of its name.
  std::stable_partition(found_.begin(), found_.end(),
                        [](const QueueDescription& each) { return !is_local_queue(each.queue); });
  const auto bindings = std::stable_partition(
      stored_.begin(), stored_.end(), [](const Definition& each) { return each.kind != DefinitionKind::amqp_binding; });
  first_binding_ = static_cast<std::size_t>(bindings - stored_.begin());
  in_parts(0, first_binding_, std::bind_front(&DefinitionsKeeper::restore_stored, this), [this] {
    in_parts(
        0, reported_.exchanges.size(), [this](std::size_t index) { apply({reported_.exchanges[index]}); },
        [this] {
          in_parts(0, found_.size(), std::bind_front(&DefinitionsKeeper::restore_queue, this),
                   [this] { restore_policies(); });
        });
  });
}

void DefinitionsKeeper::restore_stored(std::size_t index) {
  const Definition& each = stored_[index];
  if (services_.is_replicated()) room_.note({each.kind, each.key, each.value});
  if (const auto topic = load_topic_end(each)) {
    // A stream that is still there has outlived its deletion.
    if (directory().stream_owner(topic->name)) return next_.edits.push_back(forget(store_topic_end(*topic)));
    topic_ends_[topic->name] = topic->id;
    return;
  }
  auto change = load(each);
  const DefinitionChange copy = change.value_or(DefinitionChange{});
  // Of a cluster, whose backup this node has.
  if (const auto* exchange = std::get_if<DefineExchange>(&copy.what);
      change && exchange && !exchange->durable && !services_.is_replicated())
    return next_.edits.push_back({each.kind, each.key, std::nullopt});
  const Refusal refused = change ? apply(std::move(*change)) : TopologyError{};
  if (!refused) {
    if (const auto* binding = std::get_if<DefineBinding>(&copy.what)) count_binding(*binding, true);
    ++restored_definitions_;
    return;
  }
  // A binding of a queue that is not there any more; anything else would be damage that the catalog cannot see.
  if (index < first_binding_) log::error("amqp", "a stored definition was refused: {}", refused->text);
  next_.edits.push_back({each.kind, each.key, std::nullopt});
}

void DefinitionsKeeper::restore_queue(std::size_t index) {
  const QueueDescription& queue = found_[index];
  if (queue.name == host_name(default_vhost, bridge_queue)) return;
  if (const auto delay = parse_delay_queue_name(queue.name); delay && directory().find(delay->space)) return;
  const auto name = parse_host_name(queue.name);
  const auto definition = QueueDefinition::decode(queue.definition);
  const auto view = name ? directory().find(name->vhost) : nullptr;
  const auto rules = view && definition ? check_queue(*definition, queue.name, false)
                                        : Result<QueueRules, TopologyError>(Unexpected{TopologyError{}});
  const std::uint32_t loop_index = services_.host_number_of(queue.queue);
  // Its node deletes it, when it does not find it among the definitions.
  if (is_local_queue(queue.queue) && (!rules || view->find_queue(name->queue))) return;
  // One that is not durable is of a cluster, whose backup this node has.
  if (!rules || (!definition->durable && !services_.is_replicated())) {
    if (!rules) log::warning("amqp", "a queue that belongs to no virtual host is deleted");
    ++told_ends_;
    return tell_from_outside(services_.queue_host(loop_index), DeleteQueue{queue.queue});
  }
  QueuePlace place{queue.queue,
                   loop_index,
                   rules->settings.max_priority,
                   rules->type,
                   definition->durable,
                   definition->auto_delete,
                   rules->settings.single_active_consumer,
                   owner_of(queue.queue, queue.exclusive_to),
                   consumer_timeout_ms_of(*definition),
                   nullptr,
                   dead_letter_arguments(*definition),
                   charge_user(definition->owner),
                   subscription_filter_of(definition->table())};
  apply({AddQueue{std::string(name->vhost), std::string(name->queue), place}});

  if (definition->owns_topic) own_topics_.insert(stream_topic(name->vhost, name->queue));
}

void DefinitionsKeeper::restore_policies() {
  const auto missing = std::make_shared<std::size_t>(1);
  const auto one_less = [this, missing] {
    if (--*missing > 0) return;
    in_parts(0, found_.size(), std::bind_front(&DefinitionsKeeper::restore_rules, this),
             [this] { restore_bindings(); });
  };
  directory().for_each([&](const VhostView& view) {
    if (view.policies(false).empty() && view.policies(true).empty()) return;
    ++*missing;
    refresh_names(view.name(), [one_less](const Refresh&) { one_less(); });
  });
  one_less();
}

/// A policy may have been stored and the process ended before its queues had the new rules.
void DefinitionsKeeper::restore_rules(std::size_t index) {
  const QueueDescription& queue = found_[index];
  set_retention(queue, [] {});
  if (const auto wanted = wanted_settings(queue); wanted && *wanted != queue.settings)
    ask(
        this, services_.queue_host(services_.host_number_of(queue.queue)), ChangeQueue{queue.queue, *wanted},
        [](const QueueChanged&) {}, [](const caf::error&) {});
}

void DefinitionsKeeper::restore_bindings() {
  in_parts(first_binding_, stored_.size(), std::bind_front(&DefinitionsKeeper::restore_stored, this),
           [this] { restore_reported_bindings(); });
}

void DefinitionsKeeper::restore_reported_bindings() {
  const auto bind_again = [this](std::size_t index) {
    const DefineBinding& binding = reported_.bindings[index];
    const auto view = directory().find(binding.vhost);
    const std::size_t before = view ? view->topology().bindings() : 0;
    if (!apply({binding}) && view->topology().bindings() > before) count_binding(binding, true);
  };
  in_parts(0, reported_.bindings.size(), bind_again, [this] { finish_restore(); });
}

void DefinitionsKeeper::finish_restore() {
  if (!stored_.empty() || !found_.empty())
    log::info("amqp", "{} definitions and {} queues restored", restored_definitions_, found_.size());
  stored_ = std::vector<Definition>();
  found_ = std::vector<QueueDescription>();
  start_bridge();
}

/// amq.topic leads to the bridge before anybody can publish to it.
void DefinitionsKeeper::start_bridge() {
  if (services_.queues.empty()) return get_ready();
  DeclareQueue request;
  request.name = host_name(default_vhost, bridge_queue);
  request.settings = settings_of_carrier();
  request.definition = QueueDefinition{true, false, false, {}}.encode();
  const auto host = static_cast<std::uint32_t>(queue_loop(services_, request.name));
  ask(
      this, services_.queue_host(host), std::move(request),
      [this, host](const QueueDeclared& declared) { bridge_declared(declared, host); },
      [this](const caf::error&) { get_ready(); });
}

void DefinitionsKeeper::bridge_declared(const QueueDeclared& declared, std::uint32_t host) {
  if (declared.error != QueueErrc::none) {
    log::error("amqp", "amq.topic does not reach MQTT and topics: its queue could not be declared");
    return get_ready();
  }
  QueuePlace place;
  place.queue = declared.queue;
  place.loop = host;
  place.exclusive_to = bridge_owner;
  const std::string vhost(default_vhost), queue(bridge_queue);
  apply({AddQueue{vhost, queue, place}});
  apply({DefineBinding{vhost, false, std::string(bridge_exchange), queue, "#", {}, bridge_owner}});

  get_ready();
}

void DefinitionsKeeper::get_ready() {
  apply({FinishReplacement{}});
  directory().for_each([this](VhostView& view) { watch(view); });
  // This is refused for those that have bindings.
  for (DropExchange& exchange : std::exchange(reported_, {}).bound_exchanges) apply({std::move(exchange)});
  drop_left_topics();
  wants_snapshot_ = services_.is_replicated();
  when_everywhere([this](bool) {
    if (services_.follower) services_.follower->is_deciding = true;
    if (!services_.is_replicated()) listen();
    restored_.open(this);
  });
}

/// From now on hosts tell when a queue goes; what went since they were asked is missing in the answer.
void DefinitionsKeeper::listen() {
  for (std::size_t at = 0; at < services_.queues.size(); ++at)
    ask(
        this, services_.queues[at], ListenToQueues{QueueOwner::amqp, listeners_[at]},
        [this, at](const QueuesDescribed& described) {
          std::unordered_set<QueueId> there;
          for (const auto& queue : described.queues) there.insert(queue.queue);
          std::vector<QueueGone> missing;
          directory().for_each([&](VhostView& view) {
            view.for_each_queue([&](std::string_view queue, const QueuePlace& place) {
              if (place.loop == at && !there.contains(place.queue))
                missing.push_back({place.queue, host_name(view.name(), queue), QueueOwner::amqp});
            });
          });
          for (const auto& each : missing) gone(each);
        },
        [](const caf::error&) {});
}

}  // namespace braid::amqp
