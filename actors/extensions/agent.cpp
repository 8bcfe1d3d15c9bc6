// Braid, Apache-2.0.
#include "actors/extensions/agent.hpp"

#include "actors/vhosts/bridge_interface.hpp"

namespace braid {

using Code = ext::Status::Code;

ext::Status status_from(Errc error) {
  switch (error) {
    case Errc::none:
      return {};
    case Errc::unknown_topic:
    case Errc::unknown_partition:
      return {Code::not_found, std::string(to_string(error))};
    case Errc::storage_failed:
    case Errc::not_leader:
    case Errc::fenced_leader_epoch:
    case Errc::unknown_leader_epoch:
    case Errc::overloaded:
    case Errc::shutting_down:
      return {Code::unavailable, std::string(to_string(error))};
    case Errc::unknown_outcome:
    case Errc::timed_out:
      return {Code::unknown, std::string(to_string(error))};
    default:
      return {Code::invalid, std::string(to_string(error))};
  }
}

ext::Status status_from(const kafka::OpenTopic& missing, std::string_view name) {
  if (missing.is_denied()) return {Code::denied, fmt::format("no ACL allows this operation on topic '{}'", name)};
  return {Code::not_found, fmt::format("there is no topic '{}', or no such partition of it", name)};
}

ExtensionAgent::ExtensionAgent(caf::actor_config& config, Loop& loop, Services& its_services, Extension& its_extension,
                               Caller caller, std::unique_ptr<Stream> stream)
    : ConnectionActor(config, loop, std::move(stream)),
      services(its_services),
      extension(its_extension),
      caller_(std::move(caller)),
      memory_(services.budget) {}

ExtensionAgent::behavior_type ExtensionAgent::make_behavior() {
  begin();
  return {
      [this](const Deliver& message) {
        for (const Delivery& each : message.deliveries) deliver(each);
        reconsider_flow();
      },
      [this](const OfferDeliveries& offer) {
        const bool has_room = std::ranges::all_of(offer.deliveries, std::bind_front(&ExtensionAgent::deliver, this));
        reconsider_flow();
        return DeliveriesTaken{has_room ? Errc::none : Errc::overloaded};
      },
      [this](const MessagesStored& told) {
        mqtt_->publisher()->stored(told, std::bind_front(&ExtensionAgent::published, this));
      },
      [this](const RoutingDelayed& told) {
        told.over ? --routing_delayed_ : ++routing_delayed_;
        reconsider_flow();
      },
      [this](const Wake& woken) { wake(PartitionId(woken.token)); },
      [this](const DrainSession&) { drain(); },
      [this](const mqtt::TakenOver&) { lose_shared_subscriptions(); },
  };
}

/// What the extension has handed in goes here, on its loop.
void ExtensionAgent::on_exit() {
  lifetime_.reset();
  for (const auto& [filter, its] : filters_) {
    if (!its.is_linked)
      send(router_of(filter), ForgetSession{id(), {Bytes::copy(filter)}});
    else if (!shared_member_)
      leave_filter(Bytes::copy(filter), true);
  }
  if (shared_member_) shared_member_->release();
  for (const auto& [partition, readings] : parked_) services.partitions.tell(this, partition, Unpark{id()});
  by_identifier_.clear();
  filters_.clear();
  subscriptions_.clear();
  parked_.clear();
  fetches_.clear();
  timers_.clear();
  outbox_.clear();
  unacknowledged_.clear();
  memory_.set(0);
  while (!held_.empty()) held_.pop_back();
  caller_.leave();
  ConnectionActor::on_exit();
}

bool ExtensionAgent::run(const std::function<void()>& work) {
  if (extension.call(loop(), work)) return true;
  soon([this] { reconsider_flow(); });
  return false;
}

void ExtensionAgent::finish(const ext::Done& then, const ext::Status& status) {
  if (then)
    run([&] { then(status); });
  else if (!status && !has_stream())
    extension.say(log::Level::warning, status.text);
}

void ExtensionAgent::open_access(std::string_view client_id) {
  mqtt_.emplace(caller_.deputy(), services).connect(client_id);
  kafka_.emplace(caller_.deputy(), services).reach_all_leaders();
}

bool ExtensionAgent::acts_for_hooks_elsewhere() const {
  return !services.shard_life.is_here() && !has_stream() && extension.has_message_hooks && !services.hosts.empty();
}

void ExtensionAgent::when_readable(std::function<void()> work) {
  if (shard_epoch_ || serves_protocol_) return when_ready(std::move(work));
  if (services.shard_life.is_here() && extension.has_message_hooks && !services.shard_life.has_loaded())
    return when_not_loading([this, work = std::move(work)] { when_readable(work); });
  if (services.shard_life.is_here()) return when_ready(std::move(work));
  // An instance may add its hooks later in the same call.
  soon([this, work = std::move(work)] { acts_for_hooks_elsewhere() ? work() : when_ready(work); });
}

void ExtensionAgent::when_ready(std::function<void()> work) {
  if (shard_epoch_ || has_stream()) return soon(std::move(work));
  // An instance may add its protocol later in the same call.
  soon([this, work = std::move(work)] {
    serves_protocol_ && !services.hosts.empty() ? when_not_loading(work) : when_leading_shard_zero(work);
  });
}

void ExtensionAgent::when_leading_shard_zero(std::function<void()> work) {
  const auto guarded = guard([this, work = std::move(work)] {
    if (!services.shard_life.has_loaded() && !acts_for_hooks_elsewhere()) return when_leading_shard_zero(work);
    has_used_shards_ = true;
    work();
  });
  services.shard_life.when_loaded([&home = loop(), guarded] { home.post(guarded); });
}

void ExtensionAgent::when_not_loading(std::function<void()> work) {
  services.shard_life.when_not_loading([&home = loop(), guarded = guard(std::move(work))] { home.post(guarded); });
}

void ExtensionAgent::refuse(const ext::Done& then) {
  const ext::Status status = mqtt_ ? ext::Status{Code::unavailable, "this node does not lead shard 0"}
                                   : ext::Status{Code::denied, "the client is not authenticated"};
  soon([this, then, status] { finish(then, status); });
}

// -- timers -----------------------------------------------------------------------------------------------------------

std::uint64_t ExtensionAgent::start_timer(std::int64_t delay_ms, std::function<void()> work) {
  const std::uint64_t number = ++last_number_;
  timers_[number] = after(std::max<std::int64_t>(delay_ms, 0), [this, number, work = std::move(work)] {
    timers_.erase(number);
    work();
  });
  return number;
}

void ExtensionAgent::cancel(std::uint64_t number) {
  timers_.erase(number);
  unsubscribe(number);
  cancel_fetch(number);
}

// -- topics and queues ------------------------------------------------------------------------------------------------

std::int32_t ExtensionAgent::count_partitions(std::string_view topic) {
  const kafka::OpenTopic open = kafka_ ? kafka_->open_topic(Verb::describe, topic) : kafka::OpenTopic();
  return open ? static_cast<std::int32_t>(open->partitions.size()) : 0;
}

void ExtensionAgent::create_topic(const std::string& topic, std::int32_t partitions, const ext::Done& then) {
  if (!kafka_) return refuse(then);
  const auto create = [=, this] {
    if (count_partitions(topic) != 0) return finish(then, {});
    const CatalogActor* catalog = kafka_->create_topic(topic);
    if (!catalog) return finish(then, {Code::denied, fmt::format("no ACL allows creating topic '{}'", topic)});
    CreateTopics request;
    request.topics.emplace_back().name = kafka_->whole_topic(topic);
    request.topics.back().partitions = partitions;
    const auto applied = [this, then](const TopicsApplied& reply) {
      const Errc error = reply.topics.empty() ? reply.error : reply.topics.front().error;
      finish(then, status_from(error == Errc::topic_exists ? Errc::none : error));
    };
    ask(this, *catalog, std::move(request), applied,
        [this, then](const caf::error&) { finish(then, status_from(Errc::shutting_down)); });
  };
  // An instance may add its hooks later in the same call.
  soon([this, create] { acts_for_hooks_elsewhere() ? create() : when_ready(create); });
}

void ExtensionAgent::create_queue(const std::string& queue, const std::vector<std::string>& keys,
                                  const ext::Done& then) {
  if (!kafka_) return refuse(then);
  const auto failed = [this, then](const caf::error&) { finish(then, status_from(Errc::shutting_down)); };
  when_ready([=, this] {
    if (queue.empty() || queue.size() > amqp::max_short_string_bytes)
      return finish(then, {Code::invalid, "a queue name must be 1 to 255 bytes"});
    const auto access = std::make_shared<amqp::Access>(caller_.deputy(), services);
    amqp::OpenVhost open{std::string(amqp::default_vhost)};
    const auto definitions = access->open(open);
    if (!definitions) return finish(then, {Code::denied, definitions.error().text});
    const auto opened = [=, this](const amqp::Defined&) {
      if (!access->opened()) return finish(then, {Code::not_found, "there is no such virtual host"});
      const amqp::DefineQueue request{.vhost = open.name, .name = queue, .durable = true};
      if (const auto allowed = access->define(request); !allowed)
        return finish(then, {Code::denied, allowed.error().text});
      const auto defined = [=, this](const amqp::QueueDefined& reply) {
        reply.refusal
            ? finish(then, {Code::invalid, reply.refusal->text})
            : bind_queue(access, {open.name, false, std::string(amqp::bridge_exchange), queue, {}}, keys, then);
      };
      ask(this, **definitions, request, defined, failed);
    };
    ask(this, **definitions, open, opened, failed);
  });
}

void ExtensionAgent::bind_queue(const std::shared_ptr<amqp::Access>& access, amqp::DefineBinding binding,
                                std::vector<std::string> keys, const ext::Done& then) {
  if (keys.empty()) return finish(then, {});
  binding.key = keys.back();
  keys.pop_back();
  if (binding.key.size() > amqp::max_short_string_bytes)
    return finish(then, {Code::invalid, "a key must be at most 255 bytes"});
  const auto definitions = access->define(binding);
  if (!definitions) return finish(then, {Code::denied, definitions.error().text});
  const auto defined = [=, this](const amqp::Defined& reply) {
    reply.refusal ? finish(then, {Code::invalid, reply.refusal->text}) : bind_queue(access, binding, keys, then);
  };
  ask(this, **definitions, binding, defined,
      [this, then](const caf::error&) { finish(then, status_from(Errc::shutting_down)); });
}

}  // namespace braid
