// Braid, Apache-2.0.
//
// Messages for sessions that outlive their connection, connected or not, go to the queues of the sessions and come to
// clients from there. What several sessions get alike is one batch for all of them: a message to a hundred thousand is
// a few hundred entries in the journal.
#include <algorithm>

#include "actors/routing/broker_names.hpp"
#include "actors/routing/delivery_record.hpp"
#include "actors/routing/router.hpp"
#include "config/json.hpp"
#include "runtime/log.hpp"

namespace braid {

namespace {
/// Sessions with the same subscriptions mostly lie side by side.
constexpr std::size_t kLookedAt = 8;
constexpr std::size_t kGoodBatchBytes = 1u << 20;
constexpr std::size_t kNamesOfGeneration = 4096;

bool is_event(const Delivery& delivery) {
  return delivery.publication->topic.view().starts_with(mqtt::kEventsPrefix);
}

bool is_same(const Delivery& one, const Delivery& other) {
  return one.publication == other.publication && one.qos == other.qos && one.retain == other.retain &&
         one.share == other.share && one.subscription_identifiers == other.subscription_identifiers;
}

std::vector<StoreForSessions::Part> encode(const std::vector<Delivery>& deliveries, const std::vector<QueueId>& queues,
                                           Timestamp now) {
  std::vector<StoreForSessions::Part> parts;
  BatchBuilder builder;
  std::vector<std::uint64_t> names;
  const auto end_part = [&] {
    if (!builder.empty()) parts.push_back({builder.finish(), queues, std::exchange(names, {})});
  };
  for (const Delivery& delivery : deliveries) {
    if (builder.bytes() > kGoodBatchBytes) end_part();
    if (!mqtt::add_delivery(builder, now, delivery)) {
      end_part();
      mqtt::add_delivery(builder, now, delivery);
    }
    if (const std::uint64_t name = delivery.publication->name; name != 0 && delivery.qos == 2)
      names.push_back(PublishNames::at(name, delivery.share));
  }
  end_part();
  return parts;
}
}  // namespace

void Router::gather(Subscriber& subscriber) {
  // Nothing is left for the next time: there may be a million of them.
  auto pending = std::exchange(subscriber.pending, {});
  if (!services_.settings.mqtt_protocol.queue_qos0 || !services_.has_residents) {
    const auto stored = std::stable_partition(pending.begin(), pending.end(),
                                              [](const Delivery& delivery) { return delivery.qos == 0; });
    if (stored != pending.begin()) {
      std::vector<Delivery> live(std::make_move_iterator(pending.begin()), std::make_move_iterator(stored));
      pending.erase(pending.begin(), stored);
      if (subscriber.connected && subscriber.actor)
        send(subscriber.actor, Deliver{subscriber.session, std::move(live)});
    }
  }
  if (pending.empty()) return;
  const QueueId queue = queue_of_session(subscriber.session);
  const std::size_t loop = services_.loop_of(shard_of(queue));
  const auto from = gathered_.size() > kLookedAt ? gathered_.end() - kLookedAt : gathered_.begin();
  const auto same = std::find_if(from, gathered_.end(), [&](const Gathered& one) {
    return one.loop == loop &&
           std::equal(one.deliveries.begin(), one.deliveries.end(), pending.begin(), pending.end(), is_same);
  });
  if (same != gathered_.end()) return same->queues.push_back(queue);
  spend(pending.size());
  gathered_.push_back({loop, std::move(pending), {queue}});
}

void Router::store_gathered(bool all) {
  if (gathered_.empty() && (!all || names_.empty())) return;
  std::vector<std::pair<std::size_t, StoreForSessions>> requests;
  const auto request_to = [&](std::size_t loop) -> StoreForSessions& {
    for (auto& [to, request] : requests)
      if (to == loop) return request;
    auto& request = requests.emplace_back(loop, StoreForSessions()).second;
    request.durability = std::max(services_.settings.mqtt_protocol.session_durability, Durability::os);
    return request;
  };
  const Timestamp now = loop().wall_clock();
  for (const Gathered& one : gathered_)
    for (auto& part : encode(one.deliveries, one.queues, now)) request_to(one.loop).parts.push_back(std::move(part));
  // An event about an event that was dropped would be dropped in its turn, for ever.
  const bool tells = services_.settings.mqtt_protocol.message_events &&
                     !std::ranges::all_of(
                         gathered_, [](const Gathered& one) { return std::ranges::all_of(one.deliveries, is_event); });
  gathered_.clear();
  // What is noted was stored: so not before the last part of it is on its way.
  if (all)
    for (const auto& name : std::exchange(names_, {})) request_to(services_.loop_of(name.first)).names.push_back(name);
  for (auto& [loop, request] : requests) {
    for (const auto& storing : storing_) ++storing->left;
    const auto stored = [this, storing = storing_](Errc error) {
      for (const auto& one : storing) finish_one(one, error);
    };
    auto names = request.names;
    ask(
        this, services_.queues[loop], std::move(request),
        [this, stored, tells, names = std::move(names)](const StoredForSessions& reply) {
          if (stored_names_.size() >= kNamesOfGeneration) older_stored_names_ = std::exchange(stored_names_, {});
          if (reply.error == QueueErrc::none)
            for (const auto& [_, name] : names) stored_names_.insert(name);
          else
            stored_names_.insert(reply.names.begin(), reply.names.end());
          services_.metrics.mqtt_dropped += reply.refused;
          if (reply.refused != 0 && tells)
            services_.publish_event(
                "message/dropped",
                Json::Object{{"reason", "queue_full"}, {"count", static_cast<std::int64_t>(reply.refused)}});
          if (reply.refused != 0)
            BRAID_LOG_LIMITED(warning, "mqtt", {},
                              "{} messages are dropped for sessions that have as much waiting as mqtt.max_queued_bytes "
                              "or mqtt.max_queued_messages allows",
                              reply.refused);
          stored(reply.error == QueueErrc::none ? Errc::none : Errc::storage_failed);
        },
        [stored](caf::error) { stored(Errc::unknown_outcome); });
  }
}

void Router::finish_one(const StoringRef& storing, Errc error) {
  if (!storing) return;
  if (error != Errc::none) storing->error = error;
  if (--storing->left != 0) return;
  if (storing->receipt.waiter) send(storing->receipt.waiter, MessagesStored{storing->receipt.token, storing->error});
  storing->given_on.deliver({storing->error == Errc::none});
}

bool Router::was_stored(std::uint64_t name) const {
  return services_.publish_names.has(name) || stored_names_.contains(name) || older_stored_names_.contains(name);
}

bool Router::has_already(const Routing& routing, std::uint64_t share, std::uint64_t session) const {
  return routing.batch->once.again && is_lasting(session) &&
         was_stored(PublishNames::at(PublishNames::at(routing.name, share), queue_of_session(session).value));
}

bool Router::is_wanted_once(const Routing& routing, std::uint64_t place, ShardId shard) {
  const std::uint64_t name = PublishNames::at(routing.name, place);
  if (routing.batch->once.again && was_stored(name)) return false;
  if (named_.size() <= shard.value) named_.resize(shard.value + 1);
  if (place == shard.value && std::exchange(named_[shard.value], record_number_) == record_number_) return true;
  names_.emplace_back(shard, name);
  return true;
}

}  // namespace braid
