// Braid, Apache-2.0.
//
// Messages for sessions that outlive their connection, connected or not, go to the queues of the sessions and come to
// clients from there. What several sessions get alike is one batch for all of them: a message to a hundred thousand is
// a few hundred entries in the journal.
#include <algorithm>
#include <map>

#include "actors/routing/broker_names.hpp"
#include "actors/routing/delivery_record.hpp"
#include "actors/routing/offer.hpp"
#include "actors/routing/router.hpp"
#include "config/json.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"

namespace braid {

namespace {
/// Sessions with the same subscriptions mostly lie side by side.
constexpr std::size_t kLookedAt = 8;
constexpr std::size_t kNamesOfGeneration = 4096, kMostPartNames = 16384;

bool is_event(const Delivery& delivery) {
  return delivery.publication->topic.view().starts_with(mqtt::kEventsPrefix);
}

bool is_same(const Delivery& one, const Delivery& other) {
  return one.publication == other.publication && one.qos == other.qos && one.retain == other.retain &&
         one.share == other.share && one.subscription_identifiers == other.subscription_identifiers;
}

}  // namespace

void Router::gather(Subscriber& subscriber) {
  // Nothing is left for the next time: there may be a million of them.
  auto pending = std::exchange(subscriber.pending, {});
  const QueueId queue = queue_of_session(subscriber.session);
  if (groups_.size() != 0) {
    const auto shared =
        std::stable_partition(pending.begin(), pending.end(), [](const Delivery& each) { return each.share == 0; });
    if (shared != pending.end())
      offer(services_.share_homes.at(services_.loop_of(shard_of(queue))), subscriber.session,
            {std::make_move_iterator(shared), std::make_move_iterator(pending.end())});
    pending.erase(shared, pending.end());
  }
  if (!services_.retained_watches.empty()) [[unlikely]]
    services_.note_for_retained_watches(subscriber.session, pending);
  if (!services_.settings.mqtt_protocol.queue_qos0)
    if (auto live = mqtt::take_unstored(pending); !live.empty() && subscriber.actor)
      send(subscriber.actor, Deliver{subscriber.session, std::move(live)});
  if (pending.empty()) return;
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

bool Router::is_awaited(const Subscriber& subscriber) const {
  return !storing_.empty() &&
         (subscriber.client == kBoundQueuesClient || subscriber.is_remote || storing_.back()->can_wait);
}

void Router::offer(const OfferTaker& taker, std::uint64_t session, std::vector<Delivery> deliveries) {
  if (!storage_) storage_ = std::make_shared<Storage>();
  ++storage_->left;
  const bool tells = services_.settings.mqtt_protocol.message_events && !std::ranges::all_of(deliveries, is_event);
  std::vector<std::uint64_t> names;
  for (const Delivery& each : deliveries)
    if (each.share != 0 && each.publication->name != 0)
      names.push_back(PublishNames::by(each.publication->name, each.share));
  const auto finish = [this, storage = storage_, tells, names = std::move(names),
                       epoch = services_.shard_life.leadership()](const DeliveriesTaken& reply) {
    // Whatever becomes of the rest of the batch, a resent message must not go to another member of these groups.
    if (reply.error == Errc::none && reply.refused == 0)
      for (const std::uint64_t name : names) services_.recent_names.add(name);
    // Every taker belongs to the common shard, whose next leader gets the batch again.
    if (reply.error != Errc::none && epoch->is_over())
      storage->has_moved = true;
    else if (reply.error != Errc::none)
      storage->error = reply.error;
    count_refused(reply.refused, tells);
    finish_one(*storage);
  };
  ask(this, taker, OfferDeliveries{std::move(deliveries), !storing_.empty() && storing_.back()->can_wait, session},
      finish, [finish](const caf::error&) { finish({Errc::unknown_outcome}); });
}

void Router::store_gathered(bool all) {
  const std::size_t grown_bytes = all ? std::exchange(pending_grown_bytes_, 0) : 0;
  if (!storage_ && gathered_.empty()) {
    // Every session had it already, or gets nothing of it that is stored.
    if (all && !names_.empty()) remember(std::exchange(names_, {}));
    return;
  }
  if (!storage_) storage_ = std::make_shared<Storage>();
  std::map<std::size_t, StoreForSessions> requests;  // by loop
  const Timestamp now = loop().wall_clock();
  for (const Gathered& one : gathered_)
    for (auto& part : mqtt::encode_for_sessions(one.deliveries, one.queues, now))
      requests[one.loop].parts.push_back(std::move(part));
  // An event about an event that was dropped would be dropped in its turn, for ever.
  const bool tells = services_.settings.mqtt_protocol.message_events &&
                     !std::ranges::all_of(
                         gathered_, [](const Gathered& one) { return std::ranges::all_of(one.deliveries, is_event); });
  gathered_.clear();
  for (auto& [loop, request] : requests) {
    request.durability = std::max(services_.settings.mqtt_protocol.session_durability, Durability::os);
    ++storage_->left;
    // At QoS 0 no publisher waits for them, or counts them.
    std::uint64_t bytes = 0;
    for (const auto& part : request.parts) bytes += part.batch.size();
    budget_.set(waiting_bytes_ += bytes);
    ask(
        this, services_.queues[loop], std::move(request),
        [this, storage = storage_, tells, bytes](const StoredForSessions& reply) {
          budget_.set(waiting_bytes_ -= bytes);
          if (storage->waiting.empty() || !storage->waiting.front()->can_wait)
            count_refused(reply.refused, tells);
          else if (reply.refused != 0)
            storage->waiting.front()->error = Errc::overloaded;
          if (reply.error != QueueErrc::none) storage->error = Errc::storage_failed;
          storage->has_moved |= reply.has_moved;
          if (storage->parts.size() < kMostPartNames)
            storage->parts.insert(storage->parts.end(), reply.names.begin(), reply.names.end());
          finish_one(*storage);
        },
        [this, storage = storage_, bytes](caf::error) {
          budget_.set(waiting_bytes_ -= bytes);
          storage->error = Errc::unknown_outcome;
          finish_one(*storage);
        });
  }
  if (!all) return;
  const auto storage = std::exchange(storage_, nullptr);
  storage->grown_bytes = grown_bytes;
  unstored_bytes_ += grown_bytes;
  storage->whole = std::exchange(names_, {});
  storage->waiting = std::exchange(storing_, {});
  for (const auto& storing : storage->waiting) ++storing->left;
  finish_one(*storage);
}

void Router::count_refused(std::uint64_t messages, bool tells) {
  if (messages == 0) return;
  services_.metrics.mqtt_dropped += messages;
  if (tells)
    services_.publish_event("message/dropped",
                            Json::Object{{"reason", "queue_full"}, {"count", static_cast<std::int64_t>(messages)}},
                            nullptr);
  BRAID_LOG_LIMITED(
      warning, "mqtt", {},
      "{} messages are dropped for sessions that have reached mqtt.max_queued_bytes or mqtt.max_queued_messages",
      messages);
}

void Router::finish_one(Storage& storage) {
  if (--storage.left != 0) return;
  unstored_bytes_ -= storage.grown_bytes;
  inflate_if_room();
  remember(storage.error == Errc::none && !storage.has_moved ? storage.whole : storage.parts);
  for (const auto& storing : storage.waiting) {
    storing->has_moved |= storage.has_moved;
    finish_one(storing, storage.error);
  }
}

void Router::remember(const StoredNames& names) {
  if (stored_names_.size() >= kNamesOfGeneration) older_stored_names_ = std::exchange(stored_names_, {});
  const bool is_replicated = services_.is_replicated();
  std::map<std::size_t, NoteStored> notes;  // by loop
  for (const auto& [shard, name] : names) {
    stored_names_.insert(name);
    if (is_replicated) services_.recent_names.add(name);
    notes[services_.loop_of(shard)].names.emplace_back(shard, name);
  }
  for (auto& [loop, note] : notes) send(services_.queues[loop], std::move(note));
}

void Router::finish_one(const StoringRef& storing, Errc error) {
  if (!storing) return;
  if (error != Errc::none) storing->error = error;
  if (--storing->left != 0) return;
  if (storing->admission && (storing->has_moved || storing->error != Errc::none)) storing->admission->note_moved();
  end_being_stored(*storing);
  if (storing->receipt.waiter) send(storing->receipt.waiter, MessagesStored{storing->receipt.token, storing->error});
  storing->given_on.deliver({storing->error == Errc::none && !storing->has_moved});
}

bool Router::was_stored(std::uint64_t name) const {
  return services_.publish_names.has(name) || stored_names_.contains(name) || older_stored_names_.contains(name) ||
         services_.recent_names.contains(name);
}

bool Router::has_already(const Routing& routing, std::uint64_t session) const {
  return routing.batch->once.again &&
         was_stored(PublishNames::at(PublishNames::by(routing.name, 0), queue_of_session(session).value));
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
