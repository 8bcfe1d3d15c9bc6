// Braid, Apache-2.0.
#include "actors/vhosts/definitions/definitions.hpp"

#include <algorithm>

#include "actors/vhosts/dead_letters/router.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/definitions/sizes.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "cluster/catalog_service.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {

/// Of one command to the catalog, about.
constexpr std::size_t kCommandBytes = 8u << 20;
constexpr std::size_t kMaxVhostNameBytes = 255;

/// One of an auto-delete exchange's queues, if all of them may have just lost their client.
std::optional<QueueNumber> queue_that_may_take_along(VhostView& view, std::string_view exchange) {
  const Vhost& topology = view.topology();
  const auto number = topology.find_exchange(exchange);
  if (!number || !topology.info(*number).auto_delete ||
      topology.bindings_of_exchange(*number) > Vhost::bindings_at_once)
    return std::nullopt;
  std::optional<QueueNumber> queue;
  bool stays = false;
  topology.each_binding(*number, [&](const Binding& binding) {
    const QueuePlace* place = binding.destination.is_exchange() ? nullptr : &view.place(binding.destination.queue());
    if (!place || (!place->auto_delete && place->exclusive_to == ConnectionNumber::none))
      stays = true;
    else
      queue = binding.destination.queue();
  });
  return stays ? std::nullopt : queue;
}

}  // namespace

std::string without_line_ends(const std::string& name) {
  std::string clean;
  std::copy_if(name.begin(), name.end(), std::back_inserter(clean), [](char c) { return c != '\r' && c != '\n'; });
  return clean;
}

DefinitionsKeeper::DefinitionsKeeper(caf::actor_config& config, Loop& loop, VhostServices& services,
                                     std::vector<DefinitionReplica> replicas, std::vector<QueueListener> listeners,
                                     TopicBridge bridge, std::vector<Definition> stored,
                                     std::vector<DefinitionEdit> fence, DefinitionFeed feed)
    : Pinned(config, loop),
      services_(services),
      replicas_(std::move(replicas)),
      listeners_(std::move(listeners)),
      bridge_(std::move(bridge)),
      feed_(std::move(feed)),
      fence_(std::move(fence)),
      stored_(std::move(stored)),
      memory_(services.budget, MemoryOf::queues) {}

DefinitionsActor spawn_definitions(const std::vector<VhostServices*>& services, TopicBridge bridge,
                                   std::vector<Definition> stored, std::vector<DefinitionEdit> fence,
                                   DefinitionFeed feed) {
  std::vector<DefinitionReplica> replicas;
  std::vector<QueueListener> listeners;
  for (VhostServices* each : services) {
    if (each != services.front())
      replicas.push_back(each->shard_life.add_service(spawn_definition_replica(each->loop, each->amqp)));
    if (!each->is_replicated()) listeners.push_back(each->shard_life.add_service(spawn_dead_letter_router(*each)));
  }
  auto definitions =
      spawn_on<DefinitionsKeeper>(services.front()->loop, *services.front(), std::move(replicas), std::move(listeners),
                                  std::move(bridge), std::move(stored), std::move(fence), std::move(feed));
  for (VhostServices* each : services) each->amqp_definitions = definitions;
  return definitions;
}

DefinitionsKeeper::behavior_type DefinitionsKeeper::make_behavior() {
  find_queues();
  return {
      [this](const OpenVhost& request) { return restored_.when_open(this, request, &DefinitionsKeeper::open); },
      [this](const DefineExchange& request) {
        return restored_.when_open<DefineExchange, Defined>(this, request, &DefinitionsKeeper::define);
      },
      [this](const DropExchange& request) {
        return restored_.when_open<DropExchange, Defined>(this, request, &DefinitionsKeeper::drop);
      },
      [this](const DefineBinding& request) { return restored_.when_open(this, request, &DefinitionsKeeper::bind); },
      [this](const DropBinding& request) { return restored_.when_open(this, request, &DefinitionsKeeper::unbind); },
      [this](const DefineVhost& request) {
        return restored_.when_open<DefineVhost, Defined>(this, request, &DefinitionsKeeper::define);
      },
      [this](const DropVhost& request) {
        return restored_.when_open<DropVhost, Defined>(this, request, &DefinitionsKeeper::drop);
      },
      [this](const DefinePolicy& request) {
        return restored_.when_open<DefinePolicy, Defined>(this, request, &DefinitionsKeeper::define);
      },
      [this](const DropPolicy& request) {
        return restored_.when_open<DropPolicy, Defined>(this, request, &DefinitionsKeeper::drop);
      },
      [this](const DefineQueue& request) { return restored_.when_open(this, request, &DefinitionsKeeper::declare); },
      [this](const DropQueue& request) { return restored_.when_open(this, request, &DefinitionsKeeper::remove); },
      [this](const EmptyQueue& request) { return restored_.when_open(this, request, &DefinitionsKeeper::purge); },
      [this](const QueueGone& message) {
        restored_.is_open() ? gone(message) : restored_.when_open(this, message, &DefinitionsKeeper::gone);
      },
      [this](const FollowerJoined& message) { restored_.when_open(this, message, &DefinitionsKeeper::add_follower); },
      [this](const FollowerFenced& message) { restored_.when_open(this, message, &DefinitionsKeeper::forget_node); },
  };
}

void DefinitionsKeeper::on_exit() {
  feed_ = nullptr;  // It has a handle of this actor.
  // The node goes on with these definitions until the next leader has sent its own.
  services_.amqp.for_each([](VhostView& view) { view.topology().watch({}); });
  if (restored_.is_open() && services_.follower)
    services_.follower->synced_incarnation = services_.cluster_interest.own_life();
  if (services_.follower) services_.follower->is_deciding = false;
  Pinned::on_exit();
}

void DefinitionsKeeper::add_follower(const FollowerJoined&) {
  wants_snapshot_ = true;
  when_everywhere([](bool) {});
}

// -- batches ----------------------------------------------------------------------------------------------------------

void DefinitionsKeeper::watch(VhostView& view) {
  Vhost& topology = view.topology();
  topology.watch({.binding_goes =
                      [this, &topology](const Binding& binding) {
                        const Destination to = binding.destination;
                        const DefineBinding gone{topology.name(),
                                                 to.is_exchange(),
                                                 std::string(topology.exchange_name(binding.source)),
                                                 std::string(to.is_exchange() ? topology.exchange_name(to.exchange())
                                                                              : topology.queue_name(to.queue())),
                                                 binding.key,
                                                 Bytes::copy(binding.arguments),
                                                 ConnectionNumber::none};
                        count_binding(gone, false);
                        if (is_kept(topology, binding.source, to)) next_.edits.push_back(forget(amqp::store(gone)));
                      },
                  .exchange_goes =
                      [this, &topology](ExchangeNumber number) {
                        const auto info = topology.info(number);
                        if (!is_kept(info.durable, info.auto_delete)) return;
                        DefineExchange exchange;
                        exchange.vhost = topology.name();
                        exchange.name = info.name;
                        next_.edits.push_back(forget(amqp::store(exchange)));
                      }});
}

Refusal DefinitionsKeeper::apply(DefinitionChange change) {
  auto refused = services_.amqp.apply(change);
  if (!refused && (!replicas_.empty() || services_.is_replicated())) next_.changes.push_back(std::move(change));
  return refused;
}

void DefinitionsKeeper::when_everywhere(Answer answer) {
  next_.answers.push_back(std::move(answer));
  schedule();
}

void DefinitionsKeeper::schedule() {
  if (busy_ || scheduled_) return;
  scheduled_ = true;
  loop().at_turn_end(guard([this] {
    scheduled_ = false;
    if (!busy_ && !next_.empty()) start_batch();
  }));
}

void DefinitionsKeeper::start_batch() {
  busy_ = true;
  count_memory();
  storing_failed_ = false;
  retry_.cancel();
  count_room();
  edits_in_room_ = 0;
  now_ = std::exchange(next_, {});
  parts_missing_ = 1;
  DefinitionsChanged changed{std::make_shared<const DefinitionChanges>(std::move(now_.changes))};
  const auto tell = [&](const DefinitionReplica& replica) {
    ++parts_missing_;
    // A loop that is gone has nobody left who could ask it.
    ask(
        this, replica, changed, [this](const DefinitionsSeen&) { one_finished(); },
        [this](const caf::error&) { one_finished(); });
  };
  if (!changed.changes->empty()) std::ranges::for_each(replicas_, tell);
  if (feed_ && services_.is_replicated()) {
    if (std::exchange(wants_snapshot_, false))
      changed.snapshot = std::make_shared<const DefinitionChanges>(make_snapshot(directory()));
    if (changed.snapshot || !changed.changes->empty()) tell(feed_);
  }
  if (!next_filters_.add.empty() || !next_filters_.remove.empty()) {
    ++parts_missing_;
    ask(
        this, bridge_, std::exchange(next_filters_, {}), [this](const TopicFiltersSet&) { one_finished(); },
        [this](const caf::error&) { one_finished(); });
  }
  std::vector<DefinitionEdit> part;
  std::size_t bytes = 0;
  for (const auto& edit : now_.edits) {
    part.push_back(edit);
    bytes += edit.key.size() + (edit.value ? edit.value->size() : 0);
    if (bytes < kCommandBytes) continue;
    store(std::exchange(part, {}));
    bytes = 0;
  }
  if (!part.empty()) store(std::move(part));
  one_finished();
}

void DefinitionsKeeper::store(std::vector<DefinitionEdit> edits) {
  ++parts_missing_;
  ask(
      this, services_.catalog, AlterDefinitions{std::move(edits), fence_},
      [this](const DefinitionsAltered& altered) {
        if (altered.error != Errc::none) {
          BRAID_LOG_LIMITED(warning, "amqp", {}, "definitions were not stored and are kept for another try: {}",
                            altered.reason);
          storing_failed_ = true;
        }
        one_finished();
      },
      [this](const caf::error&) {
        storing_failed_ = true;
        one_finished();
      });
}

void DefinitionsKeeper::one_finished() {
  if (--parts_missing_ == 0) finish_batch();
}

/// What was not stored is in force nevertheless, as its askers are told, and will be stored with the next batch: edits
/// may be repeated.
void DefinitionsKeeper::finish_batch() {
  const Batch batch = std::exchange(now_, {});
  const bool stored = !storing_failed_;
  if (!stored) {
    for (const auto& edit : batch.edits) unstored_.insert(edit.key.view());
    next_.edits.insert(next_.edits.begin(), batch.edits.begin(), batch.edits.end());
    edits_in_room_ += batch.edits.size();
    retry_ = after(kRetryMs, [this] {
      if (!busy_) start_batch();
    });
  }
  busy_ = false;
  if (stored)
    for (const auto& go_on : std::exchange(once_stored_, {})) go_on();
  for (const auto& answer : batch.answers) answer(stored);
  if (!stored) unstored_.clear();
  if (!next_.answers.empty() || !next_.changes.empty() || (stored && !next_.edits.empty())) schedule();
}

// -- virtual hosts, exchanges, bindings -------------------------------------------------------------------------------

Refusal DefinitionsKeeper::check_limit(std::string_view verb, std::string_view kind, const std::string& name,
                                       std::string_view counted, const VhostView& view, std::size_t there,
                                       std::size_t limit) const {
  if (there < limit) return check_memory(verb, kind, name, &view);
  return TopologyError{ReplyCode::precondition_failed, "cannot " + std::string(verb) + " " + std::string(kind) + " '" +
                                                           name + "': " + std::string(counted) + " limit in vhost '" +
                                                           view.name() + "' (" + std::to_string(limit) +
                                                           ") is reached"};
}

Refusal DefinitionsKeeper::check_memory(std::string_view verb, std::string_view kind, const std::string& name,
                                        const VhostView* view) const {
  if (view) {
    count_usage(*view);
    const usage::Charge& bytes = usage_.at(view->name()).bytes;
    if (const auto excess = bytes.check(bytes.amount() + 1))
      return TopologyError{
          ReplyCode::precondition_failed,
          "cannot " + std::string(verb) + " " + std::string(kind) + " '" + name + "': " + excess->text(), true};
  }
  if (!memory_.is_full()) return {};
  return TopologyError{ReplyCode::precondition_failed,
                       "cannot " + std::string(verb) + " " + std::string(kind) + " '" + name +
                           "': definitions have reached their share of limits.memory_budget_bytes"};
}

void DefinitionsKeeper::count_room() {
  while (services_.is_replicated() && edits_in_room_ < next_.edits.size()) room_.note(next_.edits[edits_in_room_++]);
}

Refusal DefinitionsKeeper::check_room() {
  count_room();
  if (room_.bytes() <= room_in_catalog(services_.budget.limit_bytes())) return {};
  return TopologyError{ReplyCode::precondition_failed, std::string("definitions") + kCatalogRoomTaken};
}

void DefinitionsKeeper::count_memory() {
  std::size_t bytes = 0;
  directory().for_each([&](const VhostView& view) {
    bytes += view.memory_bytes();
    count_usage(view);
  });
  memory_.set(bytes * services_.loops);
  std::erase_if(usage_, [this](const auto& each) { return !directory().find(each.first); });
}

void DefinitionsKeeper::count_usage(const VhostView& view) const {
  VhostUsage& counted = usage_[view.name()];
  if (!counted.queues.owner()) {
    const usage::OwnerRef owner = services_.usage->owner_in_vhost(view.name(), nullptr);
    counted = {{owner, usage::Resource::queues, 0}, {owner, usage::Resource::metadata_bytes, 0}};
  }
  counted.queues.set(static_cast<std::int64_t>(view.topology().queues() - own_objects(view)));
  counted.bytes.set(static_cast<std::int64_t>(view.memory_bytes() * services_.loops));
}

std::shared_ptr<const usage::Charge> DefinitionsKeeper::charge_user(const std::string& owner_key) const {
  const usage::OwnerRef owner = services_.usage->owner_of(owner_key);
  if (!owner) return nullptr;
  return std::make_shared<usage::Charge>(std::make_shared<usage::Owner>(usage::Owner{nullptr, owner->user, owner_key}),
                                         usage::Resource::queues);
}

std::size_t DefinitionsKeeper::own_objects(const VhostView& view) {
  return view.find_queue(bridge_queue) ? 1 : 0;
}

void DefinitionsKeeper::open(const OpenVhost& request, Promise<Defined> promise) {
  if (!directory().find(request.name)) return promise.deliver({no_vhost(request.name)});
  if (request.needs_all_stored) return answer_later(std::move(promise), Defined{});
  answer_later(std::move(promise), Defined{}, amqp::store(directory().find(request.name)->definition()).key);
}

void DefinitionsKeeper::define(const DefineExchange& request, Promise<Defined> promise) {
  if (auto refused = check_sizes(request.name, request.arguments.size())) return promise.deliver({std::move(refused)});
  DefineExchange exchange = request;
  exchange.name = without_line_ends(request.name);
  // A link of RabbitMQ's federation counts hops itself too, so a fanout serves it. It would declare one by itself, but
  // only after the 503 with which RabbitMQ once refused an unknown type.
  if (exchange.type == "x-federation-upstream") exchange.type = "fanout";
  exchange.arguments = request.arguments.compact();
  const auto held = std::make_shared<Promise<Defined>>(std::move(promise));
  const auto go_on = [this, exchange, held] {
    const auto view = directory().find(exchange.vhost);
    const bool is_new = view && !view->topology().find_exchange(exchange.name);
    if (is_new)
      if (auto full =
              check_limit("declare", "exchange", exchange.name, "exchange", *view,
                          view->topology().declared_exchanges(), services_.settings.amqp_protocol.max_exchanges))
        return held->deliver({std::move(full)});
    if (is_new && is_kept(exchange.durable, exchange.auto_delete))
      if (auto full = check_room()) return held->deliver({std::move(full)});
    if (auto refused = apply({exchange})) return held->deliver({std::move(refused)});
    if (!is_new) return answer_later(std::move(*held), Defined{}, amqp::store(exchange).key);
    if (is_kept(exchange.durable, exchange.auto_delete)) next_.edits.push_back(amqp::store(exchange));
    find_policies(exchange.vhost, exchange.name, std::nullopt, [this, exchange, held](const PolicySearch& search) {
      if (const std::string alternate = alternate_of(search); !alternate.empty())
        apply({SetAlternateExchange{exchange.vhost, exchange.name, alternate}});
      answer_later(std::move(*held), Defined{});
    });
  };
  const auto view = directory().find(exchange.vhost);
  const auto last = view ? queue_that_may_take_along(*view, exchange.name) : std::nullopt;
  if (!last) return go_on();
  // Who was told that the exchange is there would lose it a moment later. The host answers behind the queue's end.
  const std::string name(view->topology().queue_name(*last));
  DeclareQueue to_host = look_up(exchange.vhost, name, view->place(*last).queue);
  to_host.is_use = false;
  ask(
      this, services_.queue_host(view->place(*last).loop), std::move(to_host),
      [this, exchange, held, go_on, name, queue = view->place(*last).queue](const QueueDeclared& answer) {
        if (answer.error == QueueErrc::none ? answer.queue == queue : answer.error != QueueErrc::unknown_queue)
          return go_on();
        forget_queue(exchange.vhost, name, queue, [this, exchange, held] { define(exchange, std::move(*held)); });
      },
      [go_on](const caf::error&) { go_on(); });
}

void DefinitionsKeeper::drop(const DropExchange& request, Promise<Defined> promise) {
  const auto view = directory().find(request.vhost);
  if (!view) return promise.deliver({no_vhost(request.vhost)});
  if (auto refused = view->topology().check_delete(request.name, request.if_unused))
    return promise.deliver({std::move(refused)});
  // One with very many bindings goes in parts, some a turn.
  const std::string name = without_line_ends(request.name);
  const auto number = view->topology().find_exchange(name);
  const bool in_parts = number && view->topology().bindings_of_exchange(*number) > Vhost::bindings_at_once;
  apply(in_parts ? DefinitionChange{TrimBindings{request.vhost, true, name}} : DefinitionChange{request});
  if (!view->topology().find_exchange(name)) return answer_later(std::move(promise), Defined{{}, number.has_value()});
  schedule();
  loop().post(guard([this, request, held = std::make_shared<Promise<Defined>>(std::move(promise))] {
    drop(request, std::move(*held));
  }));
}

void DefinitionsKeeper::define(const DefineVhost& request, Promise<Defined> promise) {
  if (request.name.empty() || request.name.size() > kMaxVhostNameBytes || request.name.find('\0') != std::string::npos)
    return promise.deliver(
        {TopologyError{ReplyCode::precondition_failed, "a vhost name must be 1 to 255 bytes, without zero bytes"}});
  if (auto refused = check_sizes({}, amqp::store(request).value->size())) return promise.deliver({std::move(refused)});
  const auto there = directory().find(request.name);
  if (const auto ending = stream_ends_.find(stream_topic(request.name, "")); !there && ending != stream_ends_.end())
    return ending->second.waiting.push_back(
        [this, waiting = WaitingVhost{request, std::make_shared<Promise<Defined>>(std::move(promise))}] {
          restored_.when_open(this, waiting, &DefinitionsKeeper::define_waiting);
        });
  if (!there && stored_ends_ < told_ends_)
    return await_stored_ends({request, std::make_shared<Promise<Defined>>(std::move(promise))});
  if (!there)
    if (auto full = check_memory("add", "vhost", request.name)) return promise.deliver({std::move(full)});
  if (!there) drop_delayed(request.name);  // what was on its way when an earlier one went
  if (!there || there->definition() != request) {
    if (auto full = check_room()) return promise.deliver({std::move(full)});
    apply({request});
    if (!there) watch(*directory().find(request.name));
    next_.edits.push_back(amqp::store(request));
  }
  answer_later(std::move(promise), Defined{});
}

/// Queues name their virtual host, so one whose end is lost in a crash would be a queue of the next of that name.
void DefinitionsKeeper::await_stored_ends(const WaitingVhost& waiting) {
  struct Asked {
    std::size_t missing;
    bool has_failed = false;
  };
  const std::vector<QueueAccess> hosts = services_.shard_hosts();
  const auto asked = std::make_shared<Asked>(Asked{hosts.size()});
  const auto answered = [this, waiting, asked, told = told_ends_](bool stored) {
    asked->has_failed |= !stored;
    if (--asked->missing > 0) return;
    if (asked->has_failed)
      return waiting.promise->deliver(
          {TopologyError{ReplyCode::internal_error, "the deletion of an earlier vhost could not be stored"}});
    stored_ends_ = std::max(stored_ends_, told);
    restored_.when_open(this, waiting, &DefinitionsKeeper::define_waiting);
  };
  for (const QueueAccess& host : hosts)
    ask(
        this, host, SyncSettlements{},
        [answered](const SettlementsSynced& synced) { answered(synced.error == QueueErrc::none); },
        [answered](const caf::error&) { answered(false); });
}

/// A virtual host that is not to be found any more, while what was in it goes.
struct DefinitionsKeeper::VhostEnd {
  std::shared_ptr<VhostView> view;
  Promise<Defined> promise;
  std::uint32_t queue = 0, binding = 0, exchange = 0;  ///< the next of each
  std::vector<VhostStream> streams = {};
};

/// Its queues go at their hosts, and with them what they hold; whoever is connected finds it deleted.
void DefinitionsKeeper::drop(const DropVhost& request, Promise<Defined> promise) {
  const auto view = directory().find(request.name);
  if (!view)
    return answer_later(std::move(promise), Defined{no_vhost(request.name)},
                        amqp::store(DefineVhost{request.name}).key);
  if (request.name == default_vhost)
    return promise.deliver({TopologyError{ReplyCode::precondition_failed,
                                          "vhost '/' cannot be deleted, because it connects AMQP to topics and MQTT"}});
  for (const bool of_operator : {false, true})
    for (const auto& [name, policy] : view->policies(of_operator))
      next_.edits.push_back(forget(amqp::store(policy->definition())));
  apply({request});
  const auto end = std::make_shared<VhostEnd>(VhostEnd{view, std::move(promise)});
  if (drop_some(*end)) return;
  // Another one of its name must not come before all of this one has gone.
  restored_.go_on(this, [this, end] {
    schedule();
    return drop_some(*end);
  });
}

void DefinitionsKeeper::drop_delayed(std::string_view vhost) {
  for (const QueueAccess& host : services_.shard_hosts())
    send(host, DeleteQueuesNamed{delay_queue_prefix(QueueOwner::amqp, vhost)});
}

bool DefinitionsKeeper::drop_some(VhostEnd& end) {
  const VhostView& view = *end.view;
  Vhost& topology = end.view->topology();
  std::uint32_t left = Vhost::bindings_at_once;
  for (; end.queue < view.queue_numbers(); ++end.queue) {
    const auto number = static_cast<QueueNumber>(end.queue);
    const QueuePlace& place = view.place(number);
    if (place.queue.value == 0) continue;
    if (left-- == 0) return false;
    if (place.type == QueueType::stream) {
      end.streams.push_back({stream_topic(view.name(), topology.queue_name(number)), place.queue, place.loop});
      begin_stream_end(end.streams.back().topic);
      note_topic_end(end.streams.back().topic);
      continue;
    }
    // Nobody waits for the answer.
    tell_from_outside(services_.queue_host(place.loop), DeleteQueue{place.queue});
  }
  if (topology.each_binding_of(end.binding, left, topology.watcher().binding_goes)) return false;
  for (; end.exchange < topology.exchange_numbers(); ++end.exchange) {
    const auto number = static_cast<ExchangeNumber>(end.exchange);
    if (!topology.is_in_use(number)) continue;
    if (left-- == 0) return false;
    const std::string_view name = topology.exchange_name(number);
    if (!name.empty() && !name.starts_with("amq.")) topology.watcher().exchange_goes(number);
  }
  topology.watch({});
  drop_delayed(view.name());
  ++told_ends_;
  next_.edits.push_back(forget(amqp::store(DefineVhost{view.name()})));
  finish_vhost_streams(view.name(), std::move(end.streams), std::move(end.promise));
  return true;
}

}  // namespace braid::amqp
