// Braid, Apache-2.0.
//
// From a published batch to one message for each session that gets any of it.
#include "actors/core/damaged_batch.hpp"
#include "actors/core/inflation.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/mapping.hpp"
#include "actors/routing/preview_flag.hpp"
#include "actors/routing/router.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/portion.hpp"
#include "runtime/turn_time.hpp"

namespace braid {

namespace {
/// Deliveries that one subscriber is given room for in advance.
constexpr std::uint32_t kMostReserved = 256;
/// Deliveries that are gathered before they are sent, though the batch has more. With many subscribers each gets few
/// of them at a time, and each time costs a write; one that gets many has to encode them in one go.
constexpr std::size_t kMostPending = 32768, kMostPendingEach = 1024;
/// For stored sessions and for AMQP's queues messages are copied in one go, and an inflated batch may be very large.
constexpr std::size_t kMostPendingBytes = 1u << 20;
/// Of a record without publish flags: it came from another protocol.
constexpr std::uint8_t kForeignFlags = 1;
/// What a record and a message to a subscriber cost beside the deliveries.
constexpr std::size_t kStepsPerRecord = 4, kStepsPerSubscriber = 4, kHeadersPerStep = 8;
/// As many small batches as are inflated in a turn take a few milliseconds, even with gzip.
constexpr std::size_t kStepsPerInflation = Router::steps_per_turn / 8;

/// The number of the tenant that may see them all; 0 if none may.
std::uint32_t common_tenant(std::span<const Delivery> deliveries) {
  const auto tenant_of = [](const Delivery& it) { return tenant_number_of_mqtt_name(it.publication->topic.view()); };
  const std::uint32_t first = deliveries.empty() ? 0 : tenant_of(deliveries.front());
  return std::ranges::all_of(deliveries, [&](const Delivery& it) { return tenant_of(it) == first; }) ? first : 0;
}
}  // namespace

void Router::publish(const PublishBatch& batch) {
  Routing routing(batch);
  if (batch.stored.waiter)
    routing.storing = std::make_shared<Storing>(Storing{.receipt = batch.stored, .admission = batch.admission});
  if (!queue_.empty() || !route(routing)) return keep_for_later(std::move(routing));
  finish_one(routing.storing);
}

void Router::keep_for_later(Routing routing) {
  const auto later = std::make_shared<Routing>(std::move(routing));
  later->kept = std::make_unique<PublishBatch>(*later->batch);
  later->batch = later->kept.get();
  const auto delay = [this, later](bool over) {
    if (later->batch->source) send(later->batch->source, RoutingDelayed{over});
  };
  count_memory(*later, later->batch->batch.size());
  delay(false);
  const Work work = [this, later, delay] {
    const bool is_done = route(*later);
    in_record_ = later->matching;
    has_routed_inflated_ |= later->inflated_bytes > 0;
    if (later->state == Routing::Records::too_large) {
      later->state = Routing::Records::elsewhere;
      inflations_.push_back(later);
      inflate_if_room();
    }
    stalls_ = later->state == Routing::Records::elsewhere;
    if (!is_done) return false;
    count_memory(*later, 0);
    unrouted_bytes_ -= later->inflated_bytes;
    inflate_if_room();
    delay(true);
    finish_one(later->storing);
    return true;
  };
  const PublishBatch& batch = *later->batch;
  const std::uint64_t source = batch.source ? batch.source.id() : 0;
  // A client's will and its next connection have other actors.
  const std::uint64_t client = batch.publisher != 0 ? batch.publisher : source;
  const std::size_t flow = batch.topic ? std::hash<std::string>{}(batch.topic->name) : client;
  const auto flags = batch.publish_flags.span();
  const bool retained =
      std::any_of(flags.begin(), flags.end(), [](std::uint8_t flag) { return flag & PublishFlags::retain; });
  in_record_ = in_record_ || later->matching;
  enqueue({work, true, flow, source, retained});
}

void Router::count_memory(Routing& routing, std::uint64_t bytes) {
  waiting_bytes_ += bytes - std::exchange(routing.memory_bytes, bytes);
  budget_.set(waiting_bytes_);
}

bool Router::route(Routing& routing) {
  using State = Routing::Records;
  if (routing.state == State::unopened && joins_original(routing)) return true;
  if (routing.state == State::unopened) open(routing);
  if (routing.state == State::none) return true;
  if (routing.state != State::open) return false;
  while (true) {
    // Anew behind each flush, which takes along who waits for it.
    if (routing.storing && (storing_.empty() || storing_.back() != routing.storing))
      storing_.push_back(routing.storing);
    if (steps_ == 0 || (yields_ && !routing.matching)) return false;
    if (!routing.matching && !next_record(routing)) break;
    if (!match(routing)) return false;
    if (is_flush_due_ && !flush()) return false;
  }
  if (routing.batch->admission) routing.batch->admission->note_moved();
  if (!flush()) return false;
  note_being_stored(routing);
  if (routing.batch->arrived_us != 0) services_.metrics.delivery.add_us(turn_began_us - routing.batch->arrived_us);
  return true;
}

void Router::open(Routing& routing) {
  const PublishBatch& batch = *routing.batch;
  const auto header = read_batch_header(batch.batch.span());
  if (!header || header->is_control() || header->is_history()) {
    routing.state = Routing::Records::none;
    return;
  }
  if (header->compression() != Compression::none) {
    if (!has_room_to_inflate()) return void(routing.state = Routing::Records::too_large);
    spend(kStepsPerInflation);
  }
  auto records = batch_records(batch.batch, *header, inflated_here_bytes);
  if (!records && records.error() == BatchError::inflates_too_large)
    routing.state = Routing::Records::too_large;
  else
    have_records(routing, *header, std::move(records));
}

void Router::have_records(Routing& routing, const BatchHeader& header, Result<Bytes, BatchError> records) {
  routing.state = records ? Routing::Records::open : Routing::Records::none;
  if (records) {
    routing.walker.emplace(header, std::move(*records));
    return;
  }
  const auto& topic = routing.batch->topic;
  report_damaged_batch(topic ? topic->name : std::string_view(), header.base_offset, "subscribers",
                       to_string(records.error()));
}

/// A publisher that sends flags has checked its names, and has chosen the topic by them.
static Naming naming_in(const PublishBatch& batch, std::optional<std::string_view> key, const LogServices& services) {
  if (!key) return Naming::by_topic;
  if (!batch.publish_flags.empty()) return Naming::by_key;
  return services.routes.naming_of(key,
                                   batch.topic ? std::string_view(batch.topic->name) : services.routes.home_of(*key));
}

bool Router::next_record(Routing& routing) {
  const PublishBatch& batch = *routing.batch;
  RecordView& record = routing.record;
  while (routing.walker->next(record)) {
    const std::size_t i = routing.records++;
    const Naming naming = naming_in(batch, record.key, services_);
    const bool named = naming == Naming::by_key;
    if (!named && !batch.topic) continue;
    routing.name = batch.once.of(i);
    routing.is_first_copy.reset();
    if (batch.once.again && batch.audience != Audience::connections) {
      if (!batch.shards && being_stored_.contains(routing.name)) continue;
      join_earlier_copies(routing);
    }
    routing.flags = i < batch.publish_flags.size() ? batch.publish_flags[i] : kForeignFlags;
    const bool within_tenant =
        named ? routing.flags & PublishFlags::key_within_tenant : naming == Naming::by_key_within_tenant;
    if (within_tenant) whole_name_ = whole_name_of_key(*record.key, batch.topic->name);
    // What one read brought mostly has one name.
    const std::string_view name = within_tenant ? whole_name_.view()
                                  : named       ? *record.key
                                                : std::string_view(batch.topic->name);
    const bool again = routing.number == record_number_ && routing.topic.view() == name && index_.begin_again(match_);
    if (!again) {
      routing.topic = within_tenant ? whole_name_ : named ? routing.walker->share(name) : Bytes::copy(name);
      index_.begin(match_, routing.topic.view());
    }
    routing.matching = true;
    routing.publication.reset();
    routing.number = ++record_number_;
    spend(kStepsPerRecord + static_cast<std::size_t>(record.headers.left()) / kHeadersPerStep);
    return true;
  }
  return false;
}

bool Router::match(Routing& routing) {
  if (!index_.go_on(match_, steps_, [&](std::span<const routing::Posting> found) { deliver(routing, found); }))
    return false;
  for (; !matched_groups_.empty(); matched_groups_.pop_back()) {
    if (steps_ == 0) return false;
    if (is_flush_due_) return true;  // one session may be in all of these groups
    to_member(matched_groups_.back(), routing.publication, nobody, &routing);
  }
  routing.matching = false;
  return true;
}

// Flattened, since what the compiler leaves as calls here changes with whatever else is in the room.
[[gnu::flatten]] void Router::deliver(Routing& routing, std::span<const routing::Posting> postings) {
  auto& publication = routing.publication;
  const std::uint64_t publisher = routing.batch->publisher;
  const bool is_selective = routing.batch->audience != Audience::all || routing.batch->shards || routing.name != 0 ||
                            (routing.flags & kPreviewFlag) != 0 || routing.batch->is_mirrored();
  for (const auto& posting : postings) {
    if (is_selective && !is_addressed(routing, posting)) continue;
    const bool shared = posting.subscriber() & routing::SharedGroups::group_bit;
    if (!shared && posting.no_local() && publisher != 0 && subscribers_[posting.subscriber()].client == publisher)
      continue;
    if (!publication) {
      publication = mqtt::to_publication(routing.topic, *routing.walker, routing.record, routing.flags, publisher,
                                         routing.name, routing.batch->topic.get());
      const std::size_t bytes = publication->payload.size() + publication->properties.size() +
                                (publication->record_key ? publication->record_key->size() : 0);
      pending_bytes_ += bytes;
      if (routing.walker->header().compression() != Compression::none)
        pending_grown_bytes_ += bytes + publication->topic.size() + sizeof(Publication);
      if (pending_bytes_ > kMostPendingBytes) is_flush_due_ = true;
    }
    if (shared) {
      matched_groups_.push_back(posting.subscriber() & ~routing::SharedGroups::group_bit);
      continue;
    }
    auto& subscriber = subscribers_[posting.subscriber()];
    if (subscriber.is_foreign(routing.topic)) continue;
    if (routing.name != 0 && is_lasting(subscriber.session)) {
      const ShardId shard = shard_of(queue_of_session(subscriber.session));
      if (!is_wanted_once(routing, shard.value, shard) || has_already(routing, subscriber.session)) continue;
    }
    const std::uint8_t qos = std::min(posting.qos(), publication->qos);
    if (subscriber.last_record != record_number_) {
      subscriber.last_record = record_number_;
      pending_of(posting.subscriber()).emplace_back().publication = publication;
    }
    auto& delivery = subscriber.pending.back();
    delivery.qos = std::max(delivery.qos, qos);
    delivery.retain = delivery.retain || (posting.retain_as_published() && publication->retain);
    if (posting.subscription_identifier() != 0)
      delivery.subscription_identifiers.push_back(posting.subscription_identifier());
  }
}

SharedStrategy Router::strategy_of(std::uint32_t group) const {
  const MqttSettings& settings = services_.settings.mqtt_protocol;
  for (const SharedGroupSetting& its : settings.shared_groups)
    if (its.group == mqtt::split_shared(groups_.name(group))->group) return its.strategy;
  return settings.shared_strategy;
}

std::optional<std::uint64_t> Router::ask_extensions(std::uint32_t group, const Publication& publication) {
  if (services_.hooks->strategies.empty()) return std::nullopt;
  std::vector<ext::Choice::Member> members;
  groups_.any(group, [&](const routing::Posting& member) {
    const Subscriber& subscriber = subscribers_[member.subscriber()];
    members.push_back({subscriber.client, subscriber.connected, subscriber.busy});
    return false;
  });
  spend(members.size());
  return services_.hooks->choose_member(
      {groups_.name(group), publication.topic.view(), publication.payload.view(), members});
}

routing::Turn Router::turn_for(SharedStrategy strategy, const Publication& publication) {
  switch (strategy) {
    case SharedStrategy::random:
      return {loop().random()};
    case SharedStrategy::sticky:
      return {.stays = true};
    case SharedStrategy::hash_client:
      return {publication.publisher >> 1};  // the last bit of a client's number is always set
    case SharedStrategy::hash_topic:
      return {std::hash<std::string_view>{}(publication.topic.view())};
    case SharedStrategy::round_robin:
    case SharedStrategy::local_first:
      break;
  }
  return {};
}

[[gnu::always_inline]] inline routing::Standing Router::standing_of(const routing::Posting& member,
                                                                    const Publication& publication,
                                                                    SharedStrategy strategy, NodeId origin) const {
  using routing::Standing;
  const Subscriber& subscriber = subscribers_[member.subscriber()];
  if (subscriber.is_foreign(publication.topic) || (member.no_local() && subscriber.client == publication.publisher))
    return Standing::unfit;
  if (!subscriber.connected) {
    // Who is away gets what a session keeps.
    const bool kept = std::min(member.qos(), publication.qos) != 0 || services_.settings.mqtt_protocol.queue_qos0;
    return kept ? Standing::absent : Standing::unfit;
  }
  // The others are there to keep an order, which going round a busy member would break.
  const bool balances = strategy == SharedStrategy::round_robin || strategy == SharedStrategy::random ||
                        strategy == SharedStrategy::local_first;
  if (subscriber.busy && balances) return Standing::busy;
  return strategy == SharedStrategy::local_first && subscriber.node != origin ? Standing::farther : Standing::ready;
}

bool Router::to_member(std::uint32_t group, const std::shared_ptr<const Publication>& publication,
                       std::uint32_t besides, const Routing* routing, bool can_wait) {
  if (routing && routing->batch->once.again && was_stored(PublishNames::by(routing->name, groups_.number(group))))
    return true;
  const MqttSettings& settings = services_.settings.mqtt_protocol;
  SharedStrategy strategy = settings.shared_groups.empty() ? settings.shared_strategy : strategy_of(group);
  routing::Turn turn = strategy == SharedStrategy::round_robin ? routing::Turn{} : turn_for(strategy, *publication);
  if (services_.hooks) [[unlikely]]
    if (const auto wanted = ask_extensions(group, *publication)) {
      turn = {wanted};
      strategy = SharedStrategy::hash_topic;  // which does not go round who is busy
    }
  const NodeId origin = routing ? routing->batch->origin : NodeId{-1};
  const auto standing = [&](const routing::Posting& member) {
    spend(1);
    if (can_wait && !subscribers_[member.subscriber()].takes_over()) return routing::Standing::unfit;
    return member.subscriber() == besides ? routing::Standing::unfit
                                          : standing_of(member, *publication, strategy, origin);
  };
  const routing::Posting* chosen = groups_.choose(group, standing, turn);
  if (!chosen) return false;
  if (const std::uint64_t session = subscribers_[chosen->subscriber()].session;
      routing && routing->name != 0 && is_lasting(session) &&
      !is_wanted_once(*routing, groups_.number(group), shard_of(queue_of_session(session))))
    return true;
  // A clean member stores nothing, so only this shows a resent message that the group has had it.
  if (routing && routing->name != 0 && !is_lasting(subscribers_[chosen->subscriber()].session) &&
      services_.is_replicated())
    services_.recent_names.add(PublishNames::by(routing->name, groups_.number(group)));
  Delivery delivery{publication,
                    std::min(chosen->qos(), publication->qos),
                    chosen->retain_as_published() && publication->retain,
                    {},
                    groups_.number(group)};
  if (chosen->subscription_identifier() != 0)
    delivery.subscription_identifiers.push_back(chosen->subscription_identifier());
  ++services_.metrics.mqtt_shared_messages;
  pending_of(chosen->subscriber()).push_back(std::move(delivery));
  return true;
}

SubscribersFound Router::find_subscribers(const FindSubscribers& request) {
  SubscribersFound found;
  // Apart from the match that may be under way. The first subscriber is mostly the one that is looked for.
  routing::SubscriptionIndex::Match match;
  index_.begin(match, request.topic.view());
  for (bool is_done = false; !is_done && !found.any;) {
    std::size_t steps = 64;
    is_done = index_.go_on(match, steps, [&](std::span<const routing::Posting> postings) {
      for (const auto& posting : postings)
        found.any = found.any || (posting.subscriber() & routing::SharedGroups::group_bit) || !posting.no_local() ||
                    request.publisher == 0 || subscribers_[posting.subscriber()].client != request.publisher;
    });
  }
  return found;
}

SubscribersListed Router::list_subscribers(const ListSubscribers& request) {
  SubscribersListed listed;
  const auto is_connected = [this](const routing::Posting& one) { return subscribers_[one.subscriber()].connected; };
  const auto add = [&](const routing::Posting& posting) {
    constexpr std::uint32_t group_bit = routing::SharedGroups::group_bit;
    if (const std::uint32_t group = posting.subscriber() & ~group_bit; posting.subscriber() & group_bit)
      return listed.matches.push_back({0, groups_.name(group), posting.qos(), groups_.any(group, is_connected)});
    if (const Subscriber& one = subscribers_[posting.subscriber()]; !one.is_foreign(request.topic))
      listed.matches.push_back({one.client, {}, posting.qos(), one.connected, is_lasting(one.session)});
  };
  routing::SubscriptionIndex::Match match;
  index_.begin(match, request.topic.view());
  std::size_t steps = steps_per_turn;
  listed.more = !index_.go_on(match, steps, [&](std::span<const routing::Posting> postings) {
    for (const auto& posting : postings) add(posting);
  });
  listed.more = listed.more || listed.matches.size() > request.limit;
  listed.matches.resize(std::min<std::size_t>(listed.matches.size(), request.limit));
  return listed;
}

void Router::redispatch(const Redispatch& request, Promise<Redispatched> promise) {
  const auto group = groups_.find(request.share);
  // What a session that is over has had ends with the subscription. The next holder of an exclusive one begins anew.
  if (!group || mqtt::is_exclusive(groups_.name(*group))) return promise.deliver({!request.to_connected});
  const std::uint32_t besides = slot_of(request.session);
  const bool can_wait = is_lasting(request.session);
  if (request.to_connected || can_wait) {
    const std::uint32_t tenant = common_tenant(request.deliveries);
    bool is_any_connected = false;
    const bool may_take = groups_.any(*group, [&](const routing::Posting& posting) {
      spend(1);
      const Subscriber& member = subscribers_[posting.subscriber()];
      if (posting.subscriber() == besides || !member.connected) return false;
      if (member.tenant != 0 && member.tenant != tenant) return false;
      is_any_connected = true;
      return member.takes_over();
    });
    if (!may_take && (request.to_connected || is_any_connected)) return promise.deliver({false});
  }
  flush_all();  // of a batch that has let others go first: that cannot wait, and is not to be refused with these
  // Who had them forgets them with the answer.
  const auto storing = std::make_shared<Storing>(Storing{.given_on = std::move(promise), .can_wait = can_wait});
  storing_.push_back(storing);
  for (const auto& delivery : request.deliveries) to_member(*group, delivery.publication, besides, nullptr, can_wait);
  flush_all();  // at once: what comes next may end one of the subscriptions
  finish_one(storing);
}

void Router::flush_all() {
  while (!flush()) steps_ = 1;
}

void Router::deliver_retained(const DeliverRetained& message) {
  const Work work = [this, message] {
    const std::uint32_t slot = slot_of(message.session);
    if (slot == nobody) return true;
    flush_all();
    for (const Delivery& delivery : message.deliveries)
      if (!subscribers_[slot].is_foreign(delivery.publication->topic)) pending_of(slot).push_back(delivery);
    flush_all();
    return true;
  };
  enqueue({work, true, 0, 0, true});
}

std::vector<Delivery>& Router::pending_of(std::uint32_t slot) {
  auto& subscriber = subscribers_[slot];
  if (++pending_ > kMostPending || subscriber.pending.size() >= portion(kMostPendingEach)) is_flush_due_ = true;
  if (subscriber.pending.empty()) {
    touched_.push_back(slot);
    // As many as last time are likely, and growing costs more than all else that is done for a delivery.
    subscriber.pending.reserve(std::min(subscriber.usual, kMostReserved));
  }
  return subscriber.pending;
}

bool Router::flush() {
  while (!touched_.empty()) {
    if (steps_ == 0) {
      store_gathered(false);
      return false;
    }
    auto& subscriber = subscribers_[touched_.back()];
    touched_.pop_back();
    subscriber.usual = static_cast<std::uint32_t>(subscriber.pending.size());
    pending_ -= subscriber.pending.size();
    spend(kStepsPerSubscriber);
    if (is_lasting(subscriber.session))
      gather(subscriber);
    else if (is_awaited(subscriber))
      offer(caf::actor_cast<OfferTaker>(subscriber.actor), subscriber.session, std::move(subscriber.pending));
    else
      send(subscriber.actor, Deliver{subscriber.session, std::move(subscriber.pending)});
    subscriber.pending.clear();
  }
  is_flush_due_ = false;
  store_gathered(true);
  storing_.clear();
  if (std::exchange(pending_bytes_, 0) > kMostPendingBytes) spend(steps_per_turn);
  return true;
}

}  // namespace braid
