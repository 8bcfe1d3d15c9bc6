// Braid, Apache-2.0.
#include "actors/topic_bridge/carrier.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>

#include "actors/log/calls/call.hpp"
#include "actors/registry/topic_schemas.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/topic_bridge/records.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/definitions/queue_arguments.hpp"
#include "actors/vhosts/definitions/stored.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/batch_builder.hpp"
#include "model/murmur2.hpp"
#include "persistence/queue/message_reader.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid::amqp {

namespace {

constexpr std::uint32_t kPrefetch = 4096;
constexpr std::int64_t kBridgeRetryMs = 1000, kDrainMs = 2000;
constexpr std::size_t kCarriedBatchBytes = 1u << 20;
/// In the place of a partition, for what goes to no topic.
constexpr PartitionId kLiveTraffic{};

/// Trying again may succeed. Without its topic a name is live traffic, and may still have subscribers.
bool passing(Errc error) {
  using enum Errc;
  return error == storage_failed || error == unknown_outcome || error == overloaded || error == not_leader ||
         error == fenced_leader_epoch || error == shutting_down || error == timed_out || error == unknown_partition;
}

bool leads_into_topics(std::string_view name, const Bytes& stored) {
  static const std::string own = host_name(default_vhost, bridge_queue);
  if (name == own) return true;
  if (stored.view().find("stream") == std::string_view::npos) return false;  // This spares most queues the decoding.
  const auto definition = QueueDefinition::decode(stored);
  return definition && type_of(*definition) == QueueType::stream;
}

using CarrierHandle = Interface<Takes<QueueAppeared>, Takes<DeliverMessages>, Takes<ConsumerCancelled>,
                                Takes<RoutingDelayed>, Takes<MessagesStored>, Answers<PassMessages, Published>>;

class Carrier : public Pinned<CarrierHandle::base> {
 public:
  Carrier(caf::actor_config& config, Loop& loop, VhostServices& services)
      : Pinned(config, loop), services_(services), client_(bridge_client()) {}
  const char* name() const override { return "amqp-topic-carrier"; }

  void drain(const std::function<void()>& drained) {
    is_stopping_ = true;
    if (open_units_ == 0) return drained();
    drained_ = drained;
    loop().after(kDrainMs, guard([this] { tell_drained(); }));
  }

 protected:
  behavior_type make_behavior() override {
    send(host(), WatchQueues{CarrierHandle(this), leads_into_topics});
    services_.shard_lives.watch(guard([this](ShardId shard) { follow(shard); }));
    return {[this](const QueueAppeared& appeared) { add_source(appeared); },
            [this](const DeliverMessages& delivery) { take_delivery(delivery); },
            [this](const PassMessages& request) { return take_passed(request); },
            [this](const ConsumerCancelled& gone) { forget(gone.consumer); },
            [this](const RoutingDelayed& told) { routing_delayed(told); },
            [this](const MessagesStored& told) { stored_for_sessions(told); }};
  }

 private:
  /// The work for one shard in one leader epoch.
  struct Work {
    ShardEpochRef epoch;
    std::uint64_t first_source = 0;
    std::size_t from_queues = 0, from_publishers = 0;  ///< These count the open units.
  };
  struct Source {
    QueueId queue;
    std::string stream;  ///< The topic that its messages go to. If it is empty, their names decide.
    std::shared_ptr<Work> work;
  };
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
    std::shared_ptr<Work> work;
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

  const QueueHost& host() const { return services_.queues[loop().index().value]; }

  bool is_leaving(const Work& work) const {
    return is_stopping_ || work.epoch->is_over() || services_.shard_lives.of(work.epoch->shard).is_draining();
  }

  void follow(ShardId shard) {
    const auto found = work_.find(shard);
    if (found == work_.end() || !found->second->epoch->has_ended()) return;
    std::erase_if(sources_, [&](const auto& each) { return each.second.work == found->second; });
    work_.erase(found);
  }

  void add_source(const QueueAppeared& appeared) {
    const ShardId shard = appeared.epoch->shard;
    const auto parsed = parse_host_name(appeared.name);
    if (!parsed || appeared.epoch->has_ended()) return;
    follow(shard);
    std::shared_ptr<Work>& work = work_[shard];
    if (!work) {
      work = std::make_shared<Work>(Work{appeared.epoch, next_source_});
      ShardLife& life = services_.shard_lives.of(shard);
      life.wait_in_drain_for(
          [work, &life] { return work->from_queues == 0 && (life.takes_requests() || work->from_publishers == 0); },
          life.epoch());
    }
    const bool is_own = parsed->vhost == default_vhost && parsed->queue == bridge_queue;
    const Source source{appeared.queue, is_own ? std::string() : stream_topic(parsed->vhost, parsed->queue), work};
    // What comes before MQTT sessions are subscribed again would pass them by.
    services_.shard_life.when_not_loading(guard([this, source] { consume(source); }));
  }

  void consume(const Source& source) {
    if (source.work->epoch->has_ended()) return;
    const std::uint64_t consumer = next_source_++;
    sources_.emplace(consumer, source);
    StartConsuming request;
    request.queue = source.queue;
    request.session = this;
    request.consumer = consumer;
    request.prefetch = kPrefetch;
    if (services_.is_replicated() || calls::encodes_local_calls()) request.bypass = this;
    if (!source.stream.empty())
      request.has_destination = [&directory = services_.directory, topic = source.stream] {
        return directory.find(topic) != nullptr;
      };
    ask(
        this, host(), std::move(request), [](const ConsumeStarted&) {}, [](const caf::error&) {});
  }

  void forget(std::uint64_t consumer) {
    const auto source = sources_.extract(consumer);
    if (source && source.mapped().stream.empty() && !source.mapped().work->epoch->is_over())
      log::error("amqp", "the queue of amq.topic's messages is gone");
  }

  void take_delivery(const DeliverMessages& delivery) {
    const auto source = sources_.find(delivery.consumer);
    if (source == sources_.end() || is_leaving(*source->second.work)) return;
    ++open_units_;
    ++source->second.work->from_queues;
    to_topics(source->second, std::make_shared<Unit>(Unit{delivery, source->second.work}));
  }

  caf::result<Published> take_passed(const PassMessages& request) {
    const auto source = sources_.find(request.consumer);
    if (source == sources_.end()) {
      // Either its stream has been deleted, or its shard has moved.
      const auto work = work_.find(shard_of(request.queue));
      const bool is_deleted = work != work_.end() && request.consumer >= work->second->first_source;
      return Published{is_deleted ? QueueErrc::none : QueueErrc::unknown_outcome, {}, {}};
    }
    const auto unit = std::make_shared<Unit>();
    unit->delivery.consumer = request.consumer;
    unit->delivery.runs.push_back(request.run);
    unit->work = source->second.work;
    unit->publisher = Promise<Published>(this);
    auto later = unit->publisher.later();
    ++open_units_;
    ++unit->work->from_publishers;
    to_topics(source->second, unit);
    return later;
  }

  void to_topics(const Source& source, const std::shared_ptr<Unit>& unit) {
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
    if (topic || !loops.empty() || services_.is_wanted_elsewhere(name) || services_.may_be_wanted_by_services(name))
      add(groups, {topic, loops, true}, {name, true}, message, arrived, unit);
  }

  /// The key is the name that the routing key stands for, if the topic stores that name; else it is the routing key.
  void add_to_stream(std::vector<Group>& groups, const TopicRef& topic, const std::optional<std::string>& name,
                     const MessageRecord& message, Timestamp arrived, const std::shared_ptr<Unit>& unit) {
    const bool named = name && services_.routes.naming_of(*name, topic->name) != Naming::by_topic;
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
    if (group->builder.bytes() > kCarriedBatchBytes) flush(*group, unit);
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
    const Bytes kept = select_records(batch, sifted.passes);
    if (kept.empty()) return one_finished(unit);
    const auto count = static_cast<std::size_t>(std::ranges::count(sifted.passes, true));
    append(partition, kept, Bytes::copy(flags.view().substr(0, count)), unit);  // All flags are alike.
  }

  void append(PartitionId partition, const Bytes& batch, const Bytes& flags, const std::shared_ptr<Unit>& unit) {
    AppendBatch request;
    request.batch = batch;
    request.trusted = true;
    request.publish_flags = flags;
    request.publisher = client_;
    request.source = this;
    request.sender = unit->work->epoch;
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
    if (unit->failed.empty() || is_leaving(*unit->work)) return settle(*unit);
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
      --unit->work->from_publishers;
      if (--open_units_ == 0) tell_drained();
    };
    if (unit->failed.empty()) return answer(QueueErrc::none);
    if (is_leaving(*unit->work) || unit->tries++ == kMostTries) return answer(QueueErrc::unknown_outcome);
    unit->is_done.resize(unit->destinations.size());
    for (std::size_t i = 0; i < unit->destinations.size(); ++i)
      if (!unit->failed.contains(unit->destinations[i])) unit->is_done[i] = true;
    unit->destinations.clear();
    unit->failed.clear();
    unit->missing = 1;
    loop().after(kBridgeRetryMs, guard([this, unit, answer] {
                   if (unit->work->epoch->is_over()) return answer(QueueErrc::unknown_outcome);
                   const auto source = sources_.find(unit->delivery.consumer);
                   if (source == sources_.end()) return answer(QueueErrc::none);  // Its stream has been deleted.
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
    if (!unit.work->epoch->has_ended()) {
      send(host(), std::move(settle));
      send(host(), GrantCredit{delivery.queue, id(), delivery.consumer, 0, delivery.bytes});
    }
    --unit.work->from_queues;
    if (--open_units_ == 0) tell_drained();
  }

  void tell_drained() {
    if (drained_) std::exchange(drained_, nullptr)();
  }

  VhostServices& services_;
  std::uint64_t client_;
  std::map<ShardId, std::shared_ptr<Work>> work_;
  std::unordered_map<std::uint64_t, Source> sources_;  ///< By the number of their consumer.
  std::uint64_t next_source_ = 1;
  MessageRecordReader reader_;
  BridgeEncoder encoder_;
  std::vector<Timer> retries_;
  std::size_t open_units_ = 0;
  bool is_stopping_ = false;
  std::function<void()> drained_;
  std::size_t routing_delayed_ = 0;               ///< So many routers are busy with these messages.
  std::vector<std::shared_ptr<Unit>> unsettled_;  ///< These wait for those routers.
  std::unordered_map<std::uint64_t, Storing> storing_;
  std::uint64_t next_token_ = 1;
};

}  // namespace

caf::actor spawn_topic_carrier(VhostServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<Carrier>(services.loop, services));
}

void drain_topic_carrier(const caf::actor_addr& carrier, const std::function<void()>& done) {
  const auto alive = caf::actor_cast<caf::strong_actor_ptr>(carrier);
  alive ? static_cast<Carrier*>(alive->get())->drain(done) : done();
}

}  // namespace braid::amqp
