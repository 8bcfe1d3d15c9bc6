// Braid, Apache-2.0.
#include "actors/topic_bridge/bridge.hpp"

#include <algorithm>
#include <memory>

#include "actors/routing/broker_names.hpp"
#include "actors/topic_bridge/records.hpp"
#include "actors/vhosts/foreign_properties.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "model/batch_builder.hpp"
#include "model/fifo.hpp"
#include "runtime/log.hpp"
#include "runtime/memory_budget.hpp"
#include "runtime/pinned.hpp"

namespace braid::amqp {

namespace {

constexpr std::size_t kBridgeBatchBytes = 1u << 20;
/// What is on its way to queues; past it messages that no publisher waits for are dropped. The others are held back
/// by their publishers' windows and the memory budget, as those for stored sessions are.
constexpr std::size_t kMaxInFlightBytes = 64u << 20;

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

 protected:
  void on_exit() override {
    services_.lasting_sessions->all -= filter_count_;
    Pinned::on_exit();
  }
  behavior_type make_behavior() override {
    return {[this](const SetTopicFilters& filters) { return set_filters(filters); },
            [this](const Deliver& delivery) { to_queues(delivery.deliveries, {}); },
            [this](const OfferDeliveries& request) {
              Promise<DeliveriesTaken> promise(this);
              const auto later = promise.later();
              to_queues(request.deliveries, std::move(promise));
              return later;
            }};
  }

 private:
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
    services_.mark_batch(batch);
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
  BridgeEncoder encoder_;
  std::size_t filter_count_ = 0;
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

}  // namespace braid::amqp
