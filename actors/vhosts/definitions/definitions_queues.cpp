// Braid, Apache-2.0.
//
// Queues by name. Whether a declaration fits one that is there is decided with what the queue's host says of it, so two
// that come at once agree on who was first.
#include <algorithm>
#include <array>

#include "actors/vhosts/definitions/definitions.hpp"
#include "actors/vhosts/definitions/delayed_retry.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "model/usage/ledger.hpp"

namespace braid::amqp {

namespace {

constexpr std::string_view reserved_prefix = "amq.";
constexpr std::size_t kMaxQueueNameBytes = 255;

std::string named(std::string_view queue, std::string_view vhost) {
  return "queue '" + std::string(queue) + "' in vhost '" + std::string(vhost) + "'";
}

TopologyError storage_problem(QueueErrc error) {
  if (error == QueueErrc::overloaded) return {ReplyCode::resource_error, "too many queues"};
  return {ReplyCode::internal_error,
          error == QueueErrc::unknown_outcome ? "the outcome is unknown" : "the queue's storage failed"};
}
TopologyError host_is_gone() {
  return {ReplyCode::internal_error, "the node is shutting down"};
}

}  // namespace

/// As RabbitMQ names them: 16 random bytes in the alphabet of base64 for URLs.
std::string DefinitionsKeeper::new_queue_name() {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string queue = "amq.gen-";
  std::uint64_t bits = 0;
  for (int i = 0; i < 22; ++i) {
    if (i % 10 == 0) bits = loop().random();
    queue += alphabet[bits & 63];
    bits >>= 6;
  }
  return queue;
}

SessionAddress DefinitionsKeeper::asker_of(const DefineQueue& request) const {
  return request.remote.value_or(
      SessionAddress{NodeId{services_.settings.node_id}, request.session ? request.session.id() : 0});
}

ConnectionNumber DefinitionsKeeper::owner_of(QueueId queue, std::uint64_t actor) const {
  return connection_number({is_local_queue(queue) ? node_of(queue) : NodeId{services_.settings.node_id}, actor});
}

DeclareQueue DefinitionsKeeper::look_up(const std::string& vhost, const std::string& name, QueueId queue) {
  DeclareQueue to_host{.name = host_name(vhost, name), .passive = true};
  if (is_local_queue(queue)) to_host.home = SessionAddress{node_of(queue)};
  return to_host;
}

/// As if the client had said it, so that a later declaration compares with it as well.
void DefinitionsKeeper::add_default_type(const VhostView& view, DefineQueue& request) {
  const QueueType type = view.definition().default_queue_type;
  const Table said(request.arguments.view());
  if (type == QueueType::classic || !request.durable || request.exclusive || request.auto_delete ||
      said.find("x-queue-type"))
    return;
  TableWriter arguments;
  for (const Field& field : said) arguments.put(field.name, field.value);
  arguments.put("x-queue-type", name_of(type));
  request.arguments = Bytes::copy(arguments.table().encoded());
}

void DefinitionsKeeper::declare(const DefineQueue& given, Promise<QueueDefined> promise) {
  const auto refuse = [&promise](TopologyError error) { promise.deliver({std::move(error), {}, {}, 0, 0}); };
  const auto view = directory().find(given.vhost);
  if (!view) return refuse(no_vhost(given.vhost));
  DefineQueue request = given;
  std::erase_if(request.name, [](char c) { return c == '\r' || c == '\n'; });
  if (request.passive) {
    const QueuePlace* place = view->find_queue(request.name);
    if (!place) return refuse(view->no_queue(request.name));
    const auto who = connection_number(asker_of(request));
    if (auto refused = view->check_access(request.name, *place, who)) return refuse(std::move(*refused));
    return find(request, *view, *place, std::move(promise));
  }
  const bool server_named = request.name.empty();
  if (server_named)
    request.name = new_queue_name();
  else if (request.name.starts_with(reserved_prefix) && !request.from_export)
    return refuse({ReplyCode::access_refused, "queue name '" + request.name + "' contains reserved prefix '" +
                                                  std::string(reserved_prefix) + "*'"});
  if (request.name.size() > kMaxQueueNameBytes)
    return refuse({ReplyCode::precondition_failed, "a queue name must be at most 255 bytes"});

  if (!server_named) add_default_type(*view, request);
  Declaration declaration{request,
                          {request.durable, request.exclusive, request.auto_delete, request.arguments.compact()}};
  const auto rules = check_queue(declaration.wanted, named(request.name, request.vhost), server_named);
  if (const QueuePlace* place = view->find_queue(request.name)) {
    // It must be what is asked for, whatever else would be wrong with the question.
    DeclareQueue to_host = look_up(request.vhost, request.name, place->queue);
    to_host.renews = true;
    declaration.type = place->type;
    declaration.found = place->queue;
    if (rules && rules->type == QueueType::stream && place->type == QueueType::stream)
      return declare_stream(declaration, std::move(to_host), std::move(promise));
    return declare_at_host(declaration, std::move(to_host), std::move(promise));
  }
  if (!rules) return refuse(rules.error());
  if (const auto wrong = check_delayed_retry(declaration.wanted.table()))
    return refuse({ReplyCode::precondition_failed, fmt::format("invalid arg '{}' for {}: {}", wrong->first,
                                                               named(request.name, request.vhost), wrong->second)});
  const std::size_t there = view->topology().queues() - own_objects(*view) + being_declared(request.vhost);
  if (auto full = check_limit("declare", "queue", request.name, "queue", *view, there,
                              services_.settings.amqp_protocol.max_queues))
    return refuse(std::move(*full));
  const usage::Charge& in_vhost = usage_.at(request.vhost).queues;
  auto excess = in_vhost.check(static_cast<std::int64_t>(there) + 1);
  if (const usage::OwnerRef owner = services_.usage->owner_of(request.owner); owner && !excess)
    excess = usage::Owner{nullptr, owner->user, {}}.check(usage::Resource::queues);
  if (excess) {
    // For a virtual host these are RabbitMQ's words.
    const std::string why = excess->account->is_user() ? excess->text()
                                                       : "queue limit in vhost '" + request.vhost + "' (" +
                                                             std::to_string(excess->limit) + ") is reached";
    return refuse({ReplyCode::precondition_failed, "cannot declare queue '" + request.name + "': " + why, true});
  }
  declaration.wanted.owner = request.owner;
  declaration.charge = charge_user(request.owner);
  declaration.type = rules->type;
  declare_new(std::move(declaration), rules->settings, std::move(promise));
}

void DefinitionsKeeper::declare_new(Declaration declaration, const QueueSettings& of_arguments,
                                    Promise<QueueDefined> promise) {
  const std::string vhost = declaration.request.vhost, name = declaration.request.name;
  const QueueType type = declaration.type;
  const auto with_policies = [this, declaration = std::move(declaration), of_arguments,
                              held = std::make_shared<Promise<QueueDefined>>(std::move(promise))](
                                 const PolicySearch& search) mutable {
    const auto view = directory().find(declaration.request.vhost);
    if (!view) return held->deliver({no_vhost(declaration.request.vhost), {}, {}, 0, 0});
    declaration.rules = rules_of(search);
    declaration.policies_version = view->policies_version();
    DeclareQueue to_host;
    to_host.name = host_name(declaration.request.vhost, declaration.request.name);
    to_host.owner = QueueOwner::amqp;
    to_host.settings =
        with_policy(declaration.wanted, of_arguments, declaration.rules ? *declaration.rules : PolicyRules{});
    to_host.definition = declaration.wanted.encode();
    if (declaration.request.exclusive) to_host.exclusive_to = declaration.request.session;
    // Its clients stay connected when the leader changes, so a queue has to survive that.
    if (const SessionAddress asker = asker_of(declaration.request); declaration.request.exclusive && asker.actor != 0)
      to_host.home = asker;
    else if (services_.is_replicated())
      to_host.settings.durable = true;
    if (declaration.type == QueueType::stream) return declare_stream(declaration, std::move(to_host), std::move(*held));
    declare_at_host(declaration, std::move(to_host), std::move(*held));
  };
  find_policies(vhost, name, type, with_policies);
}

void DefinitionsKeeper::declare_at_host(const Declaration& declaration, DeclareQueue to_host,
                                        Promise<QueueDefined> promise) {
  const auto host = to_host.passive        ? services_.host_number_of(declaration.found)
                    : !to_host.home        ? queue_loop(services_, to_host.name)
                    : to_host.exclusive_to ? services_.local_host()
                                           : services_.other_nodes_host();
  const auto held = std::make_shared<Promise<QueueDefined>>(std::move(promise));
  const DefineQueue& request = declaration.request;
  const bool may_make = !to_host.passive;
  if (may_make) {
    const auto again = [this, request, held] { declare(request, std::move(*held)); };
    if (const auto view = directory().find(request.vhost); view && view->find_queue(request.name)) return again();
    if (const auto [claim, is_new] = claimed_names_.try_emplace(to_host.name); !is_new)
      return claim->second.push_back(again);
    ++declaring_[request.vhost];
  }
  const auto answered = [this, declaration, held, may_make](const QueueDeclared* answer) {
    const DefineQueue& asked = declaration.request;
    if (may_make && --declaring_[asked.vhost] == 0) declaring_.erase(asked.vhost);
    std::vector<std::function<void()>> waiting;
    if (may_make) waiting = std::move(claimed_names_.extract(host_name(asked.vhost, asked.name)).mapped());
    // A local queue is not made when its session or its node has gone.
    if (!answer || (may_make && answer->error == QueueErrc::unknown_queue))
      held->deliver({host_is_gone(), {}, {}, 0, 0});
    else
      declared(declaration, *answer, std::move(*held));
    for (const auto& again : waiting) again();
  };
  ask(
      this, services_.queue_host(host), std::move(to_host),
      [answered](const QueueDeclared& answer) { answered(&answer); },
      [answered](const caf::error&) { answered(nullptr); });
}

void DefinitionsKeeper::declared(const Declaration& declaration, const QueueDeclared& answer,
                                 Promise<QueueDefined> promise) {
  const DefineQueue& request = declaration.request;
  const QueueDefinition& wanted = declaration.wanted;
  const QueueType type = declaration.type;
  const auto refuse = [&promise](TopologyError error) { promise.deliver({std::move(error), {}, {}, 0, 0}); };
  const auto view = directory().find(request.vhost);
  if (answer.error == QueueErrc::unknown_queue) {
    // It went while we asked, and the host's word of it is on its way or has come: now it is a new one.
    const auto again = [this, request, held = std::make_shared<Promise<QueueDefined>>(std::move(promise))] {
      declare(request, std::move(*held));
    };
    // The answer has waited for the disk, so the name may be another's already.
    return forget_queue(request.vhost, request.name, declaration.found, again);
  }
  if (answer.error != QueueErrc::none) return refuse(storage_problem(answer.error));
  const std::uint32_t host = services_.host_number_of(answer.queue);
  const ConnectionNumber owner = owner_of(answer.queue, answer.exclusive_to);
  if (!view) {  // deleted meanwhile
    if (answer.created)
      ask(
          this, services_.queue_host(host), DeleteQueue{answer.queue}, [](const QueueEmptied&) {},
          [](const caf::error&) {});
    return refuse(no_vhost(request.vhost));
  }
  bool owns_topic = wanted.owns_topic;
  if (!answer.created) {
    const auto current = QueueDefinition::decode(answer.definition);
    if (answer.owner != QueueOwner::amqp || !current)
      return refuse({ReplyCode::internal_error, "the queue is not an AMQP queue"});
    // Who declares an exclusive queue as a shared one is refused, even its owner.
    if (owner != (request.exclusive ? connection_number(asker_of(request)) : ConnectionNumber::none))
      return refuse(view->locked(request.name));
    if (auto refused = check_equivalent(*current, wanted, named(request.name, request.vhost)))
      return refuse(std::move(*refused));
    owns_topic = current->owns_topic;
  }
  const QueuePlace* known = view->find_queue(request.name);
  if (known && known->queue != answer.queue)
    return forget_queue(
        request.vhost, request.name, known->queue,
        [this, declaration, answer, held = std::make_shared<Promise<QueueDefined>>(std::move(promise))] {
          declared(declaration, answer, std::move(*held));
        });
  if (!known) {
    apply({AddQueue{
        request.vhost, request.name,
        QueuePlace{answer.queue, host, answer.settings.max_priority, type, wanted.durable, wanted.auto_delete,
                   answer.settings.single_active_consumer, owner, consumer_timeout_ms_of(wanted), declaration.rules,
                   dead_letter_arguments(wanted), declaration.charge, subscription_filter_of(wanted.table())}}});
    if (declaration.policies_version != view->policies_version()) set_rules_anew(request.vhost, request.name, type);
  }
  if (type == QueueType::stream && declaration.rules) change_queues({{host, {answer.queue}}}, [] {});
  if (owns_topic)
    own_topics_.insert(stream_topic(request.vhost, request.name));
  else if (type == QueueType::stream)
    own_topics_.erase(stream_topic(request.vhost, request.name));
  QueueDefined reply{{}, request.name, answer.queue, 0, 0, answer.definition};
  if (type != QueueType::stream) {  // there the messages are in the topic, and who consumes is the bridge
    reply.messages = answer.ready;
    reply.consumers = answer.consumers;
  }
  // A new durable one must not find the bindings of an earlier one of its name behind a restart.
  answer_later(
      std::move(promise), std::move(reply),
      answer.created && wanted.durable && !is_local_queue(answer.queue) ? std::nullopt : std::optional(Bytes()));
}

/// To ask for a queue is to use it: its host is asked as in a declaration, which renews `x-expires`.
void DefinitionsKeeper::find(const DefineQueue& request, const VhostView& view, const QueuePlace& place,
                             Promise<QueueDefined> promise) {
  const auto held = std::make_shared<Promise<QueueDefined>>(std::move(promise));
  ask(
      this, services_.queue_host(place.loop), look_up(request.vhost, request.name, place.queue),
      [this, held, name = request.name, stream = place.type == QueueType::stream,
       missing = view.no_queue(request.name)](const QueueDeclared& queue) {
        if (queue.error == QueueErrc::unknown_queue) return held->deliver({missing, {}, {}, 0, 0});
        if (queue.error != QueueErrc::none) return held->deliver({storage_problem(queue.error), {}, {}, 0, 0});
        answer_later(
            std::move(*held),
            QueueDefined{
                {}, name, queue.queue, stream ? 0 : queue.ready, stream ? 0 : queue.consumers, queue.definition},
            Bytes());
      },
      [held](const caf::error&) {
        held->deliver({host_is_gone(), {}, {}, 0, 0});
      });
}

void DefinitionsKeeper::remove(const DropQueue& request, Promise<QueueDropped> promise) {
  const auto held = std::make_shared<Promise<QueueDropped>>(std::move(promise));
  const auto refuse = [&held](TopologyError error) { held->deliver({std::move(error), 0}); };
  const auto view = directory().find(request.vhost);
  if (!view) return refuse(no_vhost(request.vhost));
  const std::string topic = stream_topic(request.vhost, request.name);
  if (const auto ending = stream_ends_.find(topic); ending != stream_ends_.end())
    return ending->second.waiting.push_back([this, request, held] { remove(request, std::move(*held)); });
  // Of a name that nothing has the host is asked all the same: it answers when earlier deletions are durable.
  const QueuePlace nowhere{
      .queue = QueueId(0),
      .loop = static_cast<std::uint32_t>(queue_loop(services_, host_name(request.vhost, request.name)))};
  const QueuePlace* place = view->find_queue(request.name);
  if (!place) place = &nowhere;
  if (auto refused = view->check_access(request.name, *place, request.who)) return refuse(std::move(*refused));
  if (place->type != QueueType::classic && (request.if_unused || request.if_empty))
    return refuse({ReplyCode::not_implemented,
                   "cannot delete " + named(request.name, request.vhost) + ". queue.delete operations with " +
                       (request.if_unused ? "if-unused" : "if-empty") + " flag set are not supported by " +
                       (place->type == QueueType::quorum ? "quorum" : "stream") + " queues"});
  // An earlier deletion may have failed between the queue and its topic.
  const QueueType type = place == &nowhere && is_left(topic) ? QueueType::stream : place->type;
  const auto fail = [this, topic, type, held](Refusal refusal) {
    if (type == QueueType::stream) finish_stream_end(topic);
    held->deliver({std::move(refusal), 0});
  };
  const auto ask_host = [this, request, queue = place->queue, host = place->loop, type, held, fail](bool topic_stays) {
    ask(
        this, services_.queue_host(host), DeleteQueue{queue, request.if_unused, request.if_empty, topic_stays},
        [this, request, queue, type, held](const QueueEmptied& answer) {
          removed(request, queue, type, answer, std::move(*held));
        },
        [fail](const caf::error&) { fail(host_is_gone()); });
  };
  if (type != QueueType::stream) return ask_host(false);
  begin_stream_end(topic);
  const bool is_first_try = !topic_ends_.contains(topic);
  note_topic_end(topic);
  if (!topic_ends_.contains(topic)) return ask_host(true);
  when_everywhere([this, topic, is_first_try, ask_host, fail](bool stored) {
    if (stored) return ask_host(false);
    // The stream stays, and with the note its topic would go if the queue were ever lost.
    if (is_first_try && directory().stream_owner(topic) && topic_ends_.erase(topic) > 0)
      next_.edits.push_back(forget(store_topic_end({topic, {}})));
    fail(not_stored());
  });
}

void DefinitionsKeeper::removed(const DropQueue& request, QueueId queue, QueueType type, const QueueEmptied& answer,
                                Promise<QueueDropped> promise) {
  const auto refuse = [&](TopologyError error) {
    if (type == QueueType::stream) finish_stream_end(stream_topic(request.vhost, request.name));
    promise.deliver({std::move(error), 0});
  };
  const std::string text = named(request.name, request.vhost);
  if (answer.error == QueueErrc::in_use) return refuse({ReplyCode::precondition_failed, text + " in use"});
  if (answer.error == QueueErrc::not_empty && type == QueueType::stream)
    return refuse({ReplyCode::precondition_failed, text + " has messages that are not in its topic yet; try again"});
  if (answer.error == QueueErrc::not_empty) return refuse({ReplyCode::precondition_failed, text + " not empty"});
  if (answer.error != QueueErrc::none && answer.error != QueueErrc::unknown_queue)
    return refuse(storage_problem(answer.error));
  forget_queue(request.vhost, request.name, queue,
               [this, topic = stream_topic(request.vhost, request.name), type, messages = answer.messages,
                was_there = queue.value != 0, held = std::make_shared<Promise<QueueDropped>>(std::move(promise))] {
                 if (type != QueueType::stream)
                   return answer_later(std::move(*held), QueueDropped{{}, messages, was_there});
                 drop_own_topic(topic, [this, held, was_there](const Refusal& refusal) {
                   answer_later(std::move(*held), QueueDropped{refusal, 0, was_there});
                 });
                 finish_stream_end(topic);
               });
}

void DefinitionsKeeper::purge(const EmptyQueue& request, Promise<QueueDropped> promise) {
  const auto refuse = [&promise](TopologyError error) { promise.deliver({std::move(error), 0}); };
  const auto view = directory().find(request.vhost);
  if (!view) return refuse(no_vhost(request.vhost));
  const QueuePlace* place = view->find_queue(request.name);
  if (!place) return refuse(view->no_queue(request.name));
  if (auto refused = view->check_access(request.name, *place, request.who)) return refuse(std::move(*refused));
  if (place->type == QueueType::stream)
    return refuse({ReplyCode::not_implemented,
                   "queue.purge not supported by stream queues " + named(request.name, request.vhost)});
  const auto held = std::make_shared<Promise<QueueDropped>>(std::move(promise));
  ask(
      this, services_.queue_host(place->loop), PurgeQueue{place->queue},
      [held, missing = view->no_queue(request.name)](const QueueEmptied& answer) {
        if (answer.error == QueueErrc::unknown_queue) return held->deliver({missing, 0});
        if (answer.error != QueueErrc::none) return held->deliver({storage_problem(answer.error), 0});
        held->deliver({{}, answer.messages});
      },
      [held](const caf::error&) {
        held->deliver({host_is_gone(), 0});
      });
}

void DefinitionsKeeper::gone(const QueueGone& gone) {
  const auto queue = parse_host_name(gone.name);
  if (!queue) return;
  forget_queue(std::string(queue->vhost), std::string(queue->queue), gone.queue,
               [this, topic = stream_topic(queue->vhost, queue->queue)] {
                 // Its host has made up for a deletion that the disk had refused.
                 if (is_left(topic) && !stream_ends_.contains(topic)) drop_own_topic(topic, [](const Refusal&) {});
               });
}

void DefinitionsKeeper::forget_node(const FollowerFenced& fenced) {
  const auto queues = std::make_shared<std::vector<QueueGone>>();
  directory().for_each([&](const VhostView& view) {
    view.for_each_queue([&](std::string_view name, const QueuePlace& place) {
      if (is_local_queue(place.queue) && node_of(place.queue) == fenced.node)
        queues->push_back({place.queue, host_name(view.name(), name)});
    });
  });
  in_parts(
      0, queues->size(), [this, queues](std::size_t index) { gone((*queues)[index]); }, [] {});
}

/// Unless the name stands for another queue by now. One with very many bindings goes in parts, some a turn.
void DefinitionsKeeper::forget_queue(const std::string& vhost, const std::string& name, QueueId queue,
                                     std::function<void()> forgotten) {
  const auto view = directory().find(vhost);
  const auto number = view ? view->topology().find_queue(name) : std::nullopt;
  if (!number || view->place(*number).queue != queue) return forgotten();
  const bool in_parts = view->topology().bindings_of_queue(*number) > Vhost::bindings_at_once;
  apply(in_parts ? DefinitionChange{TrimBindings{vhost, false, name}} : DefinitionChange{RemoveQueue{vhost, name}});
  schedule();
  if (!in_parts) return forgotten();
  loop().post(guard(
      [this, vhost, name, queue, forgotten = std::move(forgotten)] { forget_queue(vhost, name, queue, forgotten); }));
}

}  // namespace braid::amqp
