// Braid, Apache-2.0.
#include "actors/topic_bridge/bridge.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <unordered_map>

#include "actors/log/calls/call.hpp"
#include "actors/registry/topic_schemas.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/topic_bridge/records.hpp"
#include "actors/vhosts/foreign_properties.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/batch_builder.hpp"
#include "model/fifo.hpp"
#include "model/murmur2.hpp"
#include "runtime/log.hpp"
#include "runtime/memory_budget.hpp"
#include "runtime/pinned.hpp"

namespace braid::amqp {

namespace {

constexpr std::uint32_t kPrefetch = 4096;
constexpr std::int64_t kBridgeRetryMs = 1000, kDrainMs = 2000;
constexpr std::size_t kBridgeBatchBytes = 1u << 20;
/// What is on its way to queues; past it messages that no publisher waits for are dropped. The others are held back
/// by their publishers' windows and the memory budget, as those for stored sessions are.
constexpr std::size_t kMaxInFlightBytes = 64u << 20;
/// In the place of a partition, for what goes to no topic.
constexpr PartitionId kLiveTraffic{};

/// Trying again may succeed. Without its topic a name is live traffic, and may still have subscribers.
bool passing(Errc error) {
  using enum Errc;
  return error == storage_failed || error == unknown_outcome || error == overloaded || error == not_leader ||
         error == shutting_down || error == timed_out || error == unknown_partition;
}

/// Only an exchange behind this one looks at headers. To find out is not worth it for fewer messages than bindings.
bool may_route_by_headers(const Vhost& topology, ExchangeNumber exchange, std::size_t messages) {
  if (messages < topology.bindings_of_exchange(exchange)) return true;
  bool goes_on = false;
  topology.each_binding(exchange, [&](const Binding& binding) { goes_on |= binding.destination.is_exchange(); });
  return goes_on;
}

class Bridge : public Pinned<TopicBridge::base> {
 public:
  Bridge(caf::actor_config& config, Loop& loop, VhostServices& services)
      : Pinned(config, loop), services_(services), client_(bridge_client()), in_flight_(services.budget) {}
  const char* name() const override { return "amqp-topic-bridge"; }

  void drain(std::function<void()> drained) {
    is_draining_ = true;
    if (open_units_ == 0) return drained();
    drained_ = std::move(drained);
    loop().after(kDrainMs, guard([this] { tell_drained(); }));
  }

 protected:
  void on_exit() override {
    services_.lasting_sessions->all -= filter_count_;
    Pinned::on_exit();
  }
  behavior_type make_behavior() override {
    return {[this](const StartBridge& start) {
              // What comes before MQTT sessions are subscribed again would pass them by.
              services_.shard_life.when_loaded(guard([this, start] { consume(start); }));
            },
            [this](const SetTopicFilters& filters) { return set_filters(filters); },
            [this](const DeliverMessages& delivery) { take_delivery(delivery); },
            [this](const PassMessages& request) { return take_passed(request); },
            [this](const ConsumerCancelled& gone) { forget(gone.consumer); },
            [this](const Deliver& delivery) { to_queues(delivery.deliveries, {}); },
            [this](const OfferDeliveries& request) {
              Promise<DeliveriesTaken> promise(this);
              const auto later = promise.later();
              to_queues(request.deliveries, std::move(promise));
              return later;
            },
            [this](const RoutingDelayed& told) { routing_delayed(told); },
            [this](const MessagesStored& told) { stored_for_sessions(told); }};
  }

 private:
  // -- out of AMQP ----------------------------------------------------------------------------------------------------

  /// Messages of one delivery that go to the same partition, or to live subscribers.
  struct Group {
    TopicRef topic;
    PartitionId partition;
    BatchBuilder builder;
    std::string flags;
    LoopSet loops;
    Group(TopicRef stored_in, PartitionId where, std::size_t max_bytes)
        : topic(std::move(stored_in)), partition(where), builder(max_bytes) {}
  };
  struct Target {
    TopicRef topic;              ///< null: live subscribers
    LoopSet loops;               ///< who has those
    bool keys_are_names = true;  ///< all of them; else routers look whether a key is one
  };
  /// A delivery is settled when all that it became is answered. Only what was for a partition that failed comes again.
  struct Unit {
    DeliverMessages delivery;
    std::uint32_t loop = 0;  ///< of its queue
    std::size_t missing = 1;
    std::vector<PartitionId> destinations = {};  ///< by message
    std::set<PartitionId> failed = {};
    Promise<Published> publisher = {};  ///< It is pending if the messages have bypassed their queue.
    std::vector<bool> is_done = {};     ///< By message, after an earlier try of such a unit.
    unsigned tries = 1;
  };

  /// Messages that routers are to say something of.
  struct Storing {
    std::shared_ptr<Unit> unit;
    std::size_t routers = 0;
  };

  void consume(const StartBridge& start) {
    const std::uint64_t consumer = next_source_++;
    sources_.emplace(consumer, start);
    StartConsuming request;
    request.queue = start.queue;
    request.session = this;
    request.consumer = consumer;
    request.prefetch = kPrefetch;
    if (services_.is_replicated() || calls::encodes_local_calls()) request.bypass = this;
    ask(
        this, services_.queues[start.loop], std::move(request), [](const ConsumeStarted&) {}, [](const caf::error&) {});
  }

  void forget(std::uint64_t consumer) {
    const auto source = sources_.extract(consumer);
    if (source && source.mapped().stream.empty()) log::error("amqp", "the queue of amq.topic's messages is gone");
  }

  void take_delivery(const DeliverMessages& delivery) {
    const auto source = sources_.find(delivery.consumer);
    if (source == sources_.end() || is_draining_) return;
    to_topics(source->second, std::make_shared<Unit>(Unit{delivery, source->second.loop}));
  }

  caf::result<Published> take_passed(const PassMessages& request) {
    const auto source = sources_.find(request.consumer);
    if (source == sources_.end()) return Published{};  // Its stream has been deleted.
    const auto unit = std::make_shared<Unit>();
    unit->delivery.consumer = request.consumer;
    unit->delivery.runs.push_back(request.run);
    unit->publisher = Promise<Published>(this);
    auto later = unit->publisher.later();
    to_topics(source->second, unit);
    return later;
  }

  void to_topics(const StartBridge& source, const std::shared_ptr<Unit>& unit) {
    ++open_units_;
    const TopicRef stream = source.stream.empty() ? nullptr : services_.directory.find(source.stream);
    if (!source.stream.empty() && !stream)
      BRAID_LOG_LIMITED(warning, "amqp", {{"topic", source.stream}},
                        "messages to a stream are dropped: its topic has been deleted");
    std::vector<Group> groups;
    for (const MessageRun& run : unit->delivery.runs) {
      const std::size_t behind_run = unit->destinations.size() + run.count;
      RunWalker walker(run);
      RecordView record;
      MessageRecord message;
      while (walker.next(record)) {
        unit->destinations.push_back(kLiveTraffic);
        if (!unit->is_done.empty() && unit->is_done[unit->destinations.size() - 1]) continue;
        reader_.read(record, message);
        const auto name = to_topic_name(message.routing_key);
        if (stream)
          add_to_stream(groups, stream, name, message, record.timestamp, unit);
        else if (source.stream.empty() && name && mqtt::is_open_to_clients(*name))
          add_by_name(groups, *name, message, record.timestamp, unit);
      }
      unit->destinations.resize(behind_run, kLiveTraffic);  // should it end early
    }
    for (auto& group : groups) flush(group, unit);
    one_finished(unit);
  }

  void add_by_name(std::vector<Group>& groups, const std::string& name, const MessageRecord& message, Timestamp arrived,
                   const std::shared_ptr<Unit>& unit) {
    TopicRef topic = message.own_stream.empty() ? nullptr : services_.directory.find(message.own_stream);
    if (!topic) topic = services_.routes.topic_for(name, services_.directory);
    const LoopSet loops = topic ? LoopSet() : services_.interest.loops(mqtt::first_level(name));
    if (topic || !loops.empty() || services_.is_wanted_elsewhere(name))
      add(groups, {topic, loops, true}, {name, true}, message, arrived, unit);
  }

  /// The key is the name that the routing key stands for, if the topic stores that name; else it is the routing key.
  void add_to_stream(std::vector<Group>& groups, const TopicRef& topic, const std::optional<std::string>& name,
                     const MessageRecord& message, Timestamp arrived, const std::shared_ptr<Unit>& unit) {
    const bool named =
        name && (services_.routes.belongs(*name, *topic) || services_.routes.belongs_within(*name, *topic));
    const RecordKey key{named ? std::string_view(*name) : message.routing_key, named};
    add(groups, {topic, {}, false}, key, message, arrived, unit);
  }

  void add(std::vector<Group>& groups, const Target& target, const RecordKey& key, const MessageRecord& message,
           Timestamp arrived, const std::shared_ptr<Unit>& unit) {
    const TopicRef& topic = target.topic;
    PartitionId& partition = unit->destinations.back();
    if (topic) {
      const auto index = partition_for_key(key.text, static_cast<std::int32_t>(topic->partitions.size()));
      partition = topic->partition(PartitionIndex{index})->id;
    }
    auto group = std::find_if(groups.begin(), groups.end(), [&](const Group& each) {
      return each.partition == partition && (each.topic == nullptr) == (topic == nullptr);
    });
    if (group == groups.end()) {
      const std::size_t most =
          topic ? static_cast<std::size_t>(topic->settings.max_message_bytes) : BatchBuilder::kMaxBatchBytes;
      group = groups.emplace(groups.end(), topic, partition, most);
    }
    const TopicSettings* const settings = topic ? &topic->settings : nullptr;
    if (group->builder.bytes() > kBridgeBatchBytes) flush(*group, unit);
    if (!encoder_.add_to_topic(group->builder, arrived, settings, key, message)) {
      flush(*group, unit);
      if (!encoder_.add_to_topic(group->builder, arrived, settings, key, message)) {
        // It was confirmed long ago, within amqp.max_message_bytes: the topic takes it beyond its own limit.
        Group alone(topic, partition, BatchBuilder::kMaxBatchBytes);
        if (encoder_.add_to_topic(alone.builder, arrived, settings, key, message))
          return note_added(alone, target), flush(alone, unit);
        return log::warning("amqp", "a message of {} bytes is too large for any topic", message.body.size());
      }
    }
    note_added(*group, target);
  }

  static void note_added(Group& group, const Target& target) {
    group.loops |= target.loops;
    if (target.keys_are_names) group.flags.push_back(1);  // at quality of service 1
  }

  void flush(Group& group, const std::shared_ptr<Unit>& unit) {
    if (group.builder.empty()) return;
    const Bytes batch = group.builder.finish(), flags = Bytes::copy(std::exchange(group.flags, {}));
    if (!group.topic) {
      const LoopSet loops = std::exchange(group.loops, {});
      PublishBatch message{nullptr, batch, flags, client_, this};
      if (services_.routes_across_nodes()) return route_across_nodes(std::move(message), unit);
      if (!loops.empty() && services_.waits_for_sessions()) {
        message.stored = {next_token_++, this};
        storing_.emplace(message.stored.token, Storing{unit, loops.size()});
        unit->missing += loops.size();
      }
      loops.each([&](std::size_t at) { send(services_.routers[at], message); });
      return;
    }
    ++unit->missing;
    if (!group.topic->settings.schemas.any()) return append(group.partition, batch, flags, unit);
    if (!services_.schemas) return;  // the node stops, and they stay in their queue
    services_.schemas->sift(
        group.topic, batch, false, client_,
        guard([this, partition = group.partition, batch, flags, unit](const TopicSchemas::Sifted& sifted) {
          append_sifted(partition, batch, flags, sifted, unit);
        }));
  }

  void route_across_nodes(PublishBatch message, const std::shared_ptr<Unit>& unit) {
    ++unit->missing;
    const auto routed = [this, unit](Errc error) {
      if (error != Errc::none) unit->failed.insert(kLiveTraffic);
      one_finished(unit);
    };
    ask(
        this, services_.origin, Retain{std::move(message), {}}, [routed](const PublishRouted& it) { routed(it.error); },
        [routed](const caf::error&) { routed(Errc::unknown_outcome); });
  }

  void append_sifted(PartitionId partition, const Bytes& batch, const Bytes& flags, const TopicSchemas::Sifted& sifted,
                     const std::shared_ptr<Unit>& unit) {
    if (passing(sifted.error)) return unit->failed.insert(partition), one_finished(unit);
    BatchBuilder kept;
    auto walker = BatchWalker::open(batch, batch.size());
    RecordView record;
    for (const bool passes : sifted.passes)
      if (walker->next(record) && passes) kept.add(walker->message(record));
    if (kept.empty()) return one_finished(unit);
    const Bytes its_flags =
        Bytes::copy(flags.view().substr(0, static_cast<std::size_t>(kept.count())));  // all are alike
    append(partition, kept.finish(), its_flags, unit);
  }

  void append(PartitionId partition, const Bytes& batch, const Bytes& flags, const std::shared_ptr<Unit>& unit) {
    AppendBatch request;
    request.batch = batch;
    request.trusted = true;
    request.publish_flags = flags;
    request.publisher = client_;
    request.source = this;
    services_.partitions.request(
        this, partition, std::move(request), [this, partition, unit](const Appended& appended) {
          if (passing(appended.error))
            unit->failed.insert(partition);
          else if (appended.error != Errc::none)
            log::warning("amqp", "a topic refused AMQP messages: {}", to_string(appended.error));
          one_finished(unit);
        });
  }

  /// What MQTT sessions with an expiry get stays in the queue until they have stored it.
  void stored_for_sessions(const MessagesStored& told) {
    const auto at = storing_.find(told.token);
    if (at == storing_.end()) return;
    const auto unit = at->second.unit;
    if (--at->second.routers == 0) storing_.erase(at);
    if (told.error != Errc::none) unit->failed.insert(kLiveTraffic);
    one_finished(unit);
  }

  void one_finished(const std::shared_ptr<Unit>& unit) {
    if (--unit->missing > 0) return;
    if (routing_delayed_ != 0) return unsettled_.push_back(unit);
    finish(unit);
  }

  /// What is not settled holds back what the queues send.
  void routing_delayed(const RoutingDelayed& told) {
    // The publishers to that shard wait for their answers anyway, and the others must go on.
    if (told.is_by_shard) return;
    told.over ? --routing_delayed_ : ++routing_delayed_;
    if (routing_delayed_ != 0) return;
    for (const auto& unit : std::exchange(unsettled_, {})) finish(unit);
  }

  void finish(const std::shared_ptr<Unit>& unit) {
    if (unit->publisher.pending()) return finish_passed(unit);
    if (unit->failed.empty() || is_draining_) return settle(*unit);
    retries_.push_back(after(kBridgeRetryMs, [this, unit] {
      std::erase_if(retries_, [](const Timer& timer) { return !timer.running(); });
      settle(*unit);
    }));
  }

  /// No queue has these messages, so those that have failed are tried again here, for a limited time.
  void finish_passed(const std::shared_ptr<Unit>& unit) {
    constexpr unsigned kMostTries = 10;
    const auto answer = [this, unit](QueueErrc error) {
      unit->publisher.deliver({error, {}, {}});
      if (--open_units_ == 0) tell_drained();
    };
    if (unit->failed.empty()) return answer(QueueErrc::none);
    if (is_draining_ || unit->tries++ == kMostTries) return answer(QueueErrc::unknown_outcome);
    unit->is_done.resize(unit->destinations.size());
    for (std::size_t i = 0; i < unit->destinations.size(); ++i)
      if (!unit->failed.contains(unit->destinations[i])) unit->is_done[i] = true;
    unit->destinations.clear();
    unit->failed.clear();
    unit->missing = 1;
    loop().after(kBridgeRetryMs, guard([this, unit, answer] {
                   const auto source = sources_.find(unit->delivery.consumer);
                   if (source == sources_.end()) return answer(QueueErrc::none);  // Its stream has been deleted.
                   --open_units_;
                   to_topics(source->second, unit);
                 }));
  }

  void settle(const Unit& unit) {
    const DeliverMessages& delivery = unit.delivery;
    Settle settle;
    settle.session = id();
    auto destination = unit.destinations.begin();
    for (const MessageRun& run : delivery.runs)
      for (std::uint32_t i = 0; i < run.count; ++i) {
        const Settlement its =
            unit.failed.contains(*destination++) ? Settlement::requeue_uncounted : Settlement::acknowledge;
        if (i == 0 || settle.ranges.back().settlement != its)
          settle.ranges.push_back(
              {delivery.queue, delivery.consumer, Offset(run.first.value + i), 0, run.priority, its});
        ++settle.ranges.back().count;
      }
    send(services_.queues[unit.loop], std::move(settle));
    send(services_.queues[unit.loop], GrantCredit{delivery.queue, id(), delivery.consumer, 0, delivery.bytes});
    if (--open_units_ == 0) tell_drained();
  }

  void tell_drained() {
    if (drained_) std::exchange(drained_, nullptr)();
  }

  // -- into AMQP ------------------------------------------------------------------------------------------------------

  /// What a router has sent at once.
  struct Arriving {
    Promise<DeliveriesTaken> promise;
    std::size_t missing = 1;
    std::uint64_t bytes = 0;  ///< once, however many loops have queues for them
    Errc error = Errc::none;
  };

  void one_arrived(Arriving& arriving, Errc error = Errc::none) {
    if (error != Errc::none) arriving.error = error;
    if (--arriving.missing != 0) return;
    in_flight_.set(in_flight_.bytes() - arriving.bytes);
    arriving.promise.deliver({arriving.error});
  }

  caf::result<TopicFiltersSet> set_filters(const SetTopicFilters& filters) {
    // Each counts as a stored session: publishers ask routers for a receipt only while there is one.
    services_.lasting_sessions->all += filters.add.size();
    services_.lasting_sessions->all -= filters.remove.size();
    filter_count_ += filters.add.size() - filters.remove.size();
    auto promise = std::make_shared<Promise<TopicFiltersSet>>(this);
    const auto later = promise->later();
    const auto& router = services_.routers[loop().index().value];
    if (!filters.remove.empty()) {
      Unsubscribe unsubscribe{id(), filters.remove};
      ask(
          this, router, std::move(unsubscribe), [](const Unsubscribed&) {}, [](const caf::error&) {});
    }
    if (filters.add.empty()) {
      promise->deliver({});
      return later;
    }
    Subscribe subscribe;
    subscribe.session = id();
    subscribe.client = client_;
    subscribe.subscriber = this;
    SubscribeOptions options;
    options.qos = 1;
    options.no_local = true;  // what came out of AMQP does not come back
    for (const Bytes& filter : filters.add) subscribe.filters.emplace_back(filter, options);
    ask(
        this, router, std::move(subscribe), [promise](const Subscribed&) { promise->deliver({}); },
        [promise](const caf::error&) { promise->deliver({}); });
    return later;
  }

  void to_queues(const std::vector<Delivery>& deliveries, Promise<DeliveriesTaken> promise) {
    const auto arriving = std::make_shared<Arriving>();
    arriving->promise = std::move(promise);
    const std::size_t routed = unrouted_.empty() ? route_some(deliveries, arriving) : 0;
    if (routed == deliveries.size()) return one_arrived(*arriving);
    Unrouted rest{{deliveries.begin() + static_cast<std::ptrdiff_t>(routed), deliveries.end()}, arriving};
    for (const Delivery& each : rest.deliveries)
      rest.bytes += sizeof(braid::Publication) + each.publication->payload.size();
    unrouted_bytes_ += rest.bytes;
    unrouted_.push_back(std::move(rest));
    if (unrouted_.size() == 1) loop().post(guard([this] { route_waiting(); }));
  }

  /// Routers do not wait for the bridge. So when much is waiting, it goes on without yielding, and loses nothing.
  void route_waiting() {
    do {
      Unrouted& first = unrouted_.front();
      first.next += route_some(std::span(first.deliveries).subspan(first.next), first.arriving);
      if (first.next < first.deliveries.size()) continue;
      unrouted_bytes_ -= first.bytes;
      one_arrived(*unrouted_.pop_front().arriving);
    } while (unrouted_bytes_ > kMaxInFlightBytes);
    if (!unrouted_.empty()) loop().post(guard([this] { route_waiting(); }));
  }

  /// Returns how many it has routed before a long match interrupted it.
  std::size_t route_some(std::span<const Delivery> deliveries, const std::shared_ptr<Arriving>& arriving) {
    const auto vhost = services_.amqp.find(default_vhost);
    const auto exchange = vhost ? vhost->topology().find_exchange(bridge_exchange) : std::nullopt;
    if (!exchange) return deliveries.size();
    BatchBuilder batch;
    std::vector<QueuePlace> targets, next;
    bool persistent = false;
    const auto flush_queues = [&] {
      if (!batch.empty()) publish(batch.finish(), targets, persistent, arriving);
    };
    const Timestamp now = loop().wall_clock();
    const bool by_headers = may_route_by_headers(vhost->topology(), *exchange, deliveries.size());
    for (const Delivery& each : deliveries) {
      const braid::Publication& publication = *each.publication;
      const auto key = to_routing_key(publication.topic.view());
      if (!key) continue;
      next.clear();
      const Timestamp arrived = time_in_queue(publication, now);
      const auto headers = encoder_.headers_in_queue(publication, arrived);
      ForeignProperties seen(arrived);
      if (by_headers || vhost->has_subscription_filters())
        for (const HeaderView& one : headers) seen.add(one);
      // Wildcards pass these by [MQTT-4.7.2-1], and bindings are allowed with that in mind.
      const bool is_reserved = key->starts_with('$');
      const Publication routed{*key, seen.finish(), is_reserved};
      if (!vhost->topology().prepare(*exchange, routed, matching_)) {
        flush_queues();
        return static_cast<std::size_t>(&each - deliveries.data());
      }
      for (const QueueNumber number : find_queues(*vhost, *exchange, routed, publication.payload.view())) {
        const QueuePlace& place = vhost->place(number);
        // A stream has what its topic has: it would be there twice.
        const TopicRef own =
            place.type == QueueType::stream
                ? services_.directory.find(stream_topic(default_vhost, vhost->topology().queue_name(number)))
                : nullptr;
        const bool there = own && own->id == publication.stored_in;
        if (place.exclusive_to != bridge_owner && !there) next.push_back(place);
      }
      if (next.empty()) continue;
      std::sort(next.begin(), next.end(), [](const auto& a, const auto& b) { return a.queue < b.queue; });
      const bool same = persistent == (publication.qos > 0) &&
                        std::equal(next.begin(), next.end(), targets.begin(), targets.end(),
                                   [](const auto& a, const auto& b) { return a.queue == b.queue; });
      if (!same || batch.bytes() > kBridgeBatchBytes) flush_queues();
      targets = next;
      persistent = publication.qos > 0;
      // Without AMQP's own header it is read as one of amq.topic (MessageRecordReader).
      batch.add(arrived, *key, publication.payload.view(), headers);
    }
    flush_queues();
    return deliveries.size();
  }

  std::span<const QueueNumber> find_queues(VhostView& vhost, ExchangeNumber exchange, const Publication& message,
                                           std::string_view payload) {
    const auto queues = vhost.topology().route(exchange, message).queues;
    if (!vhost.has_subscription_filters()) return queues;
    ByteWriter properties;
    encode_properties(properties, message.properties);
    return services_.subscription_matcher.select(
        services_, vhost, queues, {bridge_exchange, message.routing_key, properties.view(), {}, {&payload, 1}});
  }

  void publish(Bytes batch, const std::vector<QueuePlace>& targets, bool persistent,
               const std::shared_ptr<Arriving>& arriving) {
    if (in_flight_.bytes() > kMaxInFlightBytes && !arriving->promise.pending()) {
      log::warning("amqp", "queues do not keep up with MQTT: {} bytes of messages are dropped", batch.size());
      return;
    }
    arriving->bytes += batch.size();
    in_flight_.set(in_flight_.bytes() + batch.size());
    for (std::uint32_t at = 0; at < services_.queue_hosts(); ++at) {
      PublishToQueues request{batch, {}, 0, persistent};
      for (const QueuePlace& place : targets)
        if (place.loop == at) request.queues.push_back(place.queue);
      if (request.queues.empty()) continue;
      ++arriving->missing;
      ask(
          this, services_.queue_host(at), std::move(request),
          [this, arriving](const Published& published) {
            if (published.error != QueueErrc::none)
              log::warning("amqp", "MQTT messages did not reach their queues: error {}",
                           static_cast<int>(published.error));
            // What no queue can ever take would be sent again for ever.
            const bool is_over = published.error == QueueErrc::none || published.error == QueueErrc::invalid_batch;
            one_arrived(*arriving, is_over ? Errc::none : Errc::storage_failed);
          },
          [this, arriving](const caf::error&) { one_arrived(*arriving, Errc::unknown_outcome); });
    }
  }

  VhostServices& services_;
  std::uint64_t client_;
  std::unordered_map<std::uint64_t, StartBridge> sources_;  ///< by the number of their consumer
  std::uint64_t next_source_ = 1;
  MessageRecordReader reader_;
  BridgeEncoder encoder_;
  std::vector<Timer> retries_;
  std::size_t open_units_ = 0;
  std::size_t filter_count_ = 0;
  bool is_draining_ = false;
  std::function<void()> drained_;
  std::size_t routing_delayed_ = 0;               ///< routers that are busy with what came out of AMQP
  std::vector<std::shared_ptr<Unit>> unsettled_;  ///< meanwhile
  std::unordered_map<std::uint64_t, Storing> storing_;
  std::uint64_t next_token_ = 1;
  BudgetShare in_flight_;  ///< to queues
  /// Deliveries that wait for a long match of the first of them.
  struct Unrouted {
    std::vector<Delivery> deliveries;
    std::shared_ptr<Arriving> arriving;
    std::size_t next = 0, bytes = 0;
  };
  Fifo<Unrouted> unrouted_;
  std::size_t unrouted_bytes_ = 0;
  MatchProgress matching_;
};

}  // namespace

TopicBridge spawn_topic_bridge(VhostServices& services) {
  return spawn_on<Bridge>(services.loop, services);
}

void drain_topic_bridge(const caf::actor_addr& bridge, std::function<void()> done) {
  const auto alive = caf::actor_cast<caf::strong_actor_ptr>(bridge);
  alive ? static_cast<Bridge*>(alive->get())->drain(std::move(done)) : done();
}

}  // namespace braid::amqp
