// Braid, Apache-2.0.
#include "actors/routing/retained.hpp"

#include "actors/log/health/health_watch.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/delivery_record.hpp"
#include "actors/routing/mapping.hpp"
#include "actors/routing/shared_groups.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/log.hpp"

namespace braid {

namespace {

/// To keep one (RequestGate), and to settle it: one sync answers the parts of many turns.
constexpr std::size_t kStepsPerMessage = 16;
constexpr std::size_t kCopiedBytesPerStep = 64;
/// What has expired and nobody looks for is found within a minute among a million.
constexpr std::size_t kSweptAtOnce = 1000;
constexpr std::int64_t kSweepOnMs = 50, kSweepAgainMs = 1000;

// In the log a retained message is a byte of publish flags and a record batch that holds it alone: the form in which
// all messages travel, so nothing else has to know how properties are written. With this flag, the key of its owner
// stands between them.
constexpr std::uint8_t kHasOwner = 0x80;

Bytes encode(std::uint8_t flags, const usage::OwnerRef& owner, const Bytes& batch) {
  const std::string_view key = owner ? std::string_view(owner->key) : "";
  ByteWriter writer(batch.size() + 1 + (key.empty() ? 0 : sizeof(std::uint32_t) + key.size()));
  writer.u8(key.empty() ? flags : flags | kHasOwner);
  if (!key.empty()) writer.sized(key);
  writer.raw(batch);
  return writer.finish();
}

/// A message's place in the index, and what the allocator adds to its parts.
constexpr std::size_t kIndexedBytes = 192;
/// A level that only leads to messages: a name may have a hundred of its own, for a byte each.
constexpr std::size_t kInnerLevelBytes = 96;

/// Only the broker publishes these, and they are few: no limit is for them.
bool is_figure(std::string_view topic) {
  return mqtt::is_broker_topic(topic) && !mqtt::is_bridge_state(topic);
}

std::size_t cost(const Publication& message) {
  return message.topic.size() + message.payload.size() + message.properties.size() + sizeof(Publication);
}

/// `sign` is 1 or -1.
void charge(const usage::OwnerRef& owner, const Publication& message, std::int64_t sign) {
  if (!owner) return;
  const auto bytes = static_cast<std::int64_t>(cost(message));
  const auto levels = std::ranges::count(message.topic.view(), '/');
  owner->add(usage::Resource::retained_messages, sign);
  owner->add(usage::Resource::retained_bytes, sign * bytes);
  owner->add(usage::Resource::metadata_bytes,
             sign * (bytes + std::int64_t{kIndexedBytes} + levels * std::int64_t{kInnerLevelBytes}));
}

/// What does not grow always fits.
std::optional<usage::Excess> check_growth(const usage::OwnerRef& owner, bool is_new, std::int64_t more_bytes) {
  auto excess = usage::check(owner, usage::Resource::retained_messages, is_new ? 1 : 0);
  if (!excess) excess = usage::check(owner, usage::Resource::retained_bytes, more_bytes);
  return excess ? excess : usage::check(owner, usage::Resource::metadata_bytes, more_bytes);
}

/// A message that is kept for long must not pin the large block it came in.
std::shared_ptr<const Publication> compacted(const std::shared_ptr<const Publication>& message) {
  auto copy = std::make_shared<Publication>(*message);
  copy->record_key.reset();
  copy->topic = copy->topic.compact();
  copy->payload = copy->payload.compact();
  copy->properties = copy->properties.compact();
  return copy;
}

/// The worst counts: who is refused for a limit may take that for the end of the matter.
void add_error(Errc& outcome, Errc error) {
  const auto rank = [](Errc it) {
    return it == Errc::none ? 0 : it == Errc::batch_too_large ? 1 : it == Errc::overloaded ? 2 : 3;
  };
  if (rank(error) > rank(outcome)) outcome = error;
}

}  // namespace

RetainedKeeper::behavior_type RetainedKeeper::make_behavior() {
  recover();
  services_.when_disk_is_low.add(
      guard([this] {
        if (gate_.is_open() && (log_->snapshot_makes_room() || log_->has_outgrown(index_.bytes()))) snapshot();
      }),
      services_.shard_lives.of(epoch_->shard).epoch());
  return {
      [this](const Retain& request) { return gate_.when_open(this, request, &RetainedKeeper::retain); },
      [this](const MarkRetained& request) -> caf::result<RetainedMarked> {
        // Before the log is read nothing is kept: what waits comes live.
        if (!gate_.is_open()) return RetainedMarked{last_sequence_};
        return gate_.when_open(this, request, &RetainedKeeper::mark);
      },
      [this](const FindRetained& request) { return gate_.when_open(this, request, &RetainedKeeper::find); },
      [this](const QueueRetained& request) { return gate_.when_open(this, request, &RetainedKeeper::queue); },
  };
}

void RetainedKeeper::on_exit() {
  services_.metrics.mqtt_retained = services_.metrics.mqtt_retained_bytes = services_.metrics.mqtt_retained_own = 0;
  // The node may go on without the shard, and its users' accounts with it.
  if (has_owners_) index_.walk(0, [](const Kept& kept) { return charge(kept.owner, *kept.message, -1), true; });
  Pinned::on_exit();
}

void RetainedKeeper::recover() {
  const auto topic = services_.directory.find(kRetainedTopic);
  log_ = std::make_unique<StateLog>(services_.own_partitions, topic->partitions.at(0).id, StateLog::Limits{}, epoch_);
  log_->recover(
      this, [this](const Bytes& name, const std::optional<Bytes>& value) { replay(name, value); },
      [this, place = topic->partitions.at(0)](const DamagedRange& range) {
        report_damage(services_, place.shard, range);
      },
      [this](Errc error) {
        if (error != Errc::none) {
          if (error != Errc::not_leader)
            log::error("retained", "retained messages cannot be read: {}; trying again", to_string(error));
          retry_ = after(1000, [this] { recover(); });
          return;
        }
        has_read_();
        count();
        gate_.open(this);
      });
}

void RetainedKeeper::replay(const Bytes& topic, const std::optional<Bytes>& value) {
  if (!value) {
    erase(topic.view());
    return;
  }
  if (value->empty()) return;
  ByteReader in(*value);
  const std::uint8_t flags = in.u8();
  const std::string owner((flags & kHasOwner) != 0 ? in.take_sized() : "");
  const Bytes batch = in.take(in.remaining());
  auto walker = BatchWalker::open(batch, batch.size());
  RecordView record;
  if (!walker || !walker->next(record) || !record.key) {
    log::error("retained", {{"topic", topic.view()}}, "a retained message in the log is malformed and is skipped");
    return;
  }
  put(mqtt::to_publication(topic, *walker, record, static_cast<std::uint8_t>(flags & ~kHasOwner), 0), 0,
      services_.usage->owner_of(owner, topic.view()));
  marks_.set(topic.view(), LinkMark::find_in(record.headers));
}

usage::OwnerRef RetainedKeeper::owner_of(std::string_view topic, const usage::OwnerRef& publisher) const {
  if (publisher && (publisher->tenant || !services_.usage->tenant_of(topic))) return publisher;
  return services_.usage->owner_of(publisher ? std::string_view(publisher->key) : "", topic);
}

RetainedKeeper::Message RetainedKeeper::put(Message message, std::uint64_t sequence, usage::OwnerRef owner,
                                            std::uint64_t first_sequence) {
  message = compacted(message);
  const std::size_t bytes = cost(*message);
  may_expire_ = may_expire_ || message->expiry_interval_s;
  const std::string_view topic = message->topic.view();
  if (const Kept* before = has_owners_ ? index_.find(topic) : nullptr) charge(before->owner, *before->message, -1);
  has_owners_ = has_owners_ || owner;
  charge(owner, *message, 1);
  if (!index_.put(topic, Kept{message, sequence, std::move(owner), first_sequence}, bytes) &&
      mqtt::is_broker_topic(topic))
    ++own_;
  return message;
}

void RetainedKeeper::retain(const Retain& request, Promise<Retained> promise) {
  Keeping keeping{&request.published, std::make_shared<Receipt>(Receipt{request.receipt}), std::move(promise),
                  request.only_stores};
  if (keep_some(keeping)) return;
  keeping.outlives = std::make_unique<const PublishBatch>(request.published);
  keeping.published = keeping.outlives.get();
  gate_.go_on(this, [this, rest = std::make_shared<Keeping>(std::move(keeping))] { return keep_some(*rest); });
}

bool RetainedKeeper::keep_some(Keeping& keeping) {
  const PublishBatch& published = *keeping.published;
  auto& walker = keeping.walker;
  if (!walker) {
    auto opened = BatchWalker::open(published.batch, published.batch.size());
    if (!opened) {
      one_stored(*keeping.receipt, Errc::corrupt_batch);
      keeping.promise.deliver({});
      return true;
    }
    walker = std::move(*opened);
    if (published.topic) keeping.loops = services_.interested_loops(*published.topic, true);
  }
  for (RecordView record; walker->next(record);) {
    const std::size_t i = keeping.records++;
    const std::uint8_t flags = i < published.publish_flags.size() ? published.publish_flags[i] : 0;
    if (!published.topic) keeping.loops |= services_.interest.loops(mqtt::first_level(*record.key));
    if (flags & PublishFlags::retain)
      keep(flags & PublishFlags::key_within_tenant ? whole_name_of_key(*record.key, published.topic->name)
                                                   : walker->share(*record.key),
           *walker, record, flags, keeping.receipt->receipt.owner, keeping.unstored);
    gate_.spend(kStepsPerMessage + record.value.value_or("").size() / kCopiedBytesPerStep);
    if (gate_.steps_left() > 0) continue;
    store(std::exchange(keeping.unstored, {}), keeping.receipt);
    return false;
  }
  count();
  if (keeping.only_stores) keeping.loops = {};
  keeping.loops.each([&](std::size_t i) { send(services_.routers[i], published); });
  store(std::move(keeping.unstored), keeping.receipt);
  one_stored(*keeping.receipt, Errc::none);
  keeping.promise.deliver({static_cast<std::uint32_t>(keeping.loops.size())});
  return true;
}

void RetainedKeeper::keep(const Bytes& topic, const BatchWalker& walker, const RecordView& record, std::uint8_t flags,
                          const usage::OwnerRef& publisher, Unstored& unstored) {
  const Kept* const kept = index_.find(topic.view());
  const Message before = kept ? kept->message : nullptr;
  const std::string_view mark = LinkMark::find_in(record.headers);
  if (const auto linked = mark.empty() ? std::nullopt : LinkMark::decode(mark))
    if (before ? !marks_.allows(*linked, record, *before) : record.value.value_or("").empty()) return;
  ++last_sequence_;
  if (!record.value || record.value->empty()) {
    // A zero-byte payload clears [MQTT-3.3.1-6] and is not stored itself [MQTT-3.3.1-7].
    // Nothing may be there because the disk has yet to take an earlier one, or because another node leads by now.
    if (!before && ((flags & PublishFlags::qos_mask) == 0 || mqtt::is_broker_topic(topic.view()))) return;
    erase(topic.view());
    if (before) changes_.note(last_sequence_, topic.view(), true, record.timestamp, mark);
    unstored.shown.push_back(unsettled_.begin(topic.view(), before, nullptr));
    unstored.changes.push_back({topic, std::nullopt});
    return;
  }
  if (const char* setting = limit_in_the_way(topic.view(), record.value->size(), !before)) {
    BRAID_LOG_LIMITED(warning, "retained", {{"topic", topic.view()}}, "not retained: the message exceeds {}", setting);
    ++services_.metrics.mqtt_retained_refused;
    add_error(unstored.refused, Errc::batch_too_large);  // of which a client knows that trying again does not help
    return;
  }
  Message offered = mqtt::to_publication(topic, walker, record, flags, 0);
  const std::size_t bytes = cost(*offered), bytes_before = before ? cost(*before) : 0;
  usage::OwnerRef owner = owner_of(topic.view(), publisher);
  // Otherwise the message is new to this user.
  const bool is_own = kept && owner && kept->owner && kept->owner->user == owner->user;
  if (const auto excess =
          check_growth(owner, !is_own, static_cast<std::int64_t>(bytes - (is_own ? bytes_before : 0)))) {
    BRAID_LOG_LIMITED(warning, "retained", {{"topic", topic.view()}}, "not retained: {}", excess->text());
    ++services_.metrics.mqtt_retained_refused;
    add_error(unstored.refused, Errc::overloaded);
    return;
  }
  // What does not grow is taken beyond the limits too: they may have been lowered.
  if (bytes > bytes_before && !is_figure(topic.view()) &&
      (index_.bytes() - bytes_before + bytes > services_.settings.mqtt_protocol.max_retained_bytes ||
       memory_.is_full())) {
    BRAID_LOG_LIMITED(warning, "retained", {},
                      "refused: retained messages have reached the limit from mqtt.max_retained_bytes and "
                      "limits.memory_budget_bytes");
    ++services_.metrics.mqtt_retained_refused;
    add_error(unstored.refused, Errc::overloaded);
    return;
  }
  const Message now = put(std::move(offered), last_sequence_, owner, kept ? kept->first_sequence : last_sequence_);
  if (mqtt::is_broker_topic(topic.view())) return;  // of no use after a restart
  marks_.set(topic.view(), mark);
  changes_.note(last_sequence_, topic.view(), false, record.timestamp, mark);
  unstored.shown.push_back(unsettled_.begin(topic.view(), before, now));
  BatchBuilder one;
  std::vector<HeaderView> headers;
  HeaderReader reader = record.headers;
  for (HeaderView header; reader.next(header);) headers.push_back(header);
  one.add(record.timestamp, record.key, record.value, headers);
  unstored.changes.push_back({topic, encode(flags, owner, one.finish())});
}

const char* RetainedKeeper::limit_in_the_way(std::string_view topic, std::size_t payload_bytes, bool is_new) const {
  const MqttSettings& limits = services_.settings.mqtt_protocol;
  if (is_figure(topic)) return nullptr;
  if (limits.max_retained_payload_bytes != 0 && payload_bytes > limits.max_retained_payload_bytes)
    return "mqtt.max_retained_payload_bytes";
  if (is_new && limits.max_retained_messages != 0 && index_.size() - own_ >= limits.max_retained_messages &&
      !mqtt::is_broker_topic(topic))
    return "mqtt.max_retained_messages";
  return nullptr;
}

void RetainedKeeper::erase(std::string_view topic) {
  if (const Kept* kept = has_owners_ ? index_.find(topic) : nullptr) charge(kept->owner, *kept->message, -1);
  marks_.set(topic, {});
  if (index_.erase(topic) && mqtt::is_broker_topic(topic)) --own_;
}

bool RetainedKeeper::has_expired(const Publication& message, Timestamp now) const {
  const std::int64_t longest_ms = services_.settings.mqtt_protocol.retained_expiry_ms;
  return mqtt::remaining_expiry_s(message, now) == 0u ||  // [MQTT-3.3.2-5]
         (longest_ms != 0 && now.value - message.published.value >= longest_ms &&
          !mqtt::is_broker_topic(message.topic.view()));
}

/// The log is told too, or they would be back after a start with a longer mqtt.retained_expiry.
void RetainedKeeper::expire(const std::vector<Message>& expired) {
  if (expired.empty()) return;
  Unstored unstored;
  for (const Message& message : expired) {
    erase(message->topic.view());
    unstored.shown.push_back(unsettled_.begin(message->topic.view(), message, nullptr));
    unstored.changes.push_back({message->topic, std::nullopt});
  }
  services_.metrics.mqtt_retained_expired += expired.size();
  store(std::move(unstored), std::make_shared<Receipt>());
  count();
}

void RetainedKeeper::sweep(routing::RetainedIndex<Kept>::Place at) {
  const Timestamp now = services_.expiry_clock.now();
  std::vector<Message> expired;
  std::size_t left = portion(kSweptAtOnce);
  at = index_.walk(at, [&](const Kept& kept) {
    if (left-- == 0) return false;
    if (has_expired(*kept.message, now)) expired.push_back(kept.message);
    return true;
  });
  const bool is_through = at == index_.last;
  sweep_ = after(is_through ? kSweepAgainMs : kSweepOnMs, [=, this] { sweep(is_through ? 0 : at); });
  expire(expired);
}

void RetainedKeeper::count() {
  const bool has_limit = services_.settings.mqtt_protocol.retained_expiry_ms != 0;
  if ((may_expire_ || has_limit) && !sweep_.running()) sweep_ = after(kSweepAgainMs, [this] { sweep(0); });
  services_.metrics.mqtt_retained = index_.size();
  services_.metrics.mqtt_retained_own = own_;
  services_.metrics.mqtt_retained_bytes = index_.bytes();
  memory_.set(index_.bytes() + index_.size() * kIndexedBytes + index_.inner_levels() * kInnerLevelBytes +
              marks_.bytes() + changes_.bytes());
}

void RetainedKeeper::store(Unstored unstored, const std::shared_ptr<Receipt>& receipt) {
  add_error(receipt->error, unstored.refused);
  if (unstored.changes.empty()) return;
  ++receipt->missing;
  ++begun_puts_;
  const auto shown = std::make_shared<const std::vector<Unsettled::Change>>(std::move(unstored.shown));
  log_->put(this, std::move(unstored.changes), loop().wall_clock(), [this, shown, receipt](Errc error) {
    unsettled_.end(*shown, error == Errc::none, [this](const std::string& topic, const Message& message) {
      marks_.set(topic, {});
      if (message)
        put(message, 0, owner_of(topic, nullptr));
      else
        erase(topic);
      count();
    });
    ++ended_puts_;
    failed_puts_ += error != Errc::none;
    while (!awaited_commits_.empty() && awaited_commits_.front().puts <= ended_puts_) {
      const AwaitedCommit awaited = std::move(awaited_commits_.front());
      awaited_commits_.pop_front();
      awaited.then(awaited.failed_before == failed_puts_);
    }
    // From the keeper `overloaded` means a limit, which some take for the end of the matter. A log's backlog passes.
    one_stored(*receipt, error == Errc::overloaded ? Errc::storage_failed : error);
    if (log_->snapshot_due() || log_->has_outgrown(index_.bytes())) snapshot();
  });
}

void RetainedKeeper::one_stored(Receipt& receipt, Errc error) {
  add_error(receipt.error, error);
  if (--receipt.missing == 0 && receipt.receipt.waiter)
    send(receipt.receipt.waiter, MessagesStored{receipt.receipt.token, receipt.error});
}

void RetainedKeeper::mark(const MarkRetained&, Promise<RetainedMarked> promise) {
  promise.deliver({last_sequence_});
}

void RetainedKeeper::find(const FindRetained& request, Promise<RetainedFound> promise) {
  RetainedFound found;
  std::vector<Message> expired, replaced;
  // In a cluster it may have been routed before its origin knew of the subscription.
  const bool may_miss_new = services_.is_replicated();
  const auto now = services_.expiry_clock.now();
  const auto exclusive = mqtt::split_shared(request.filter.view());
  const bool is_by_filter = request.names.empty() && !request.changed_since && request.source == 0;
  const auto page = !is_by_filter
                        ? routing::RetainedIndex<Kept>::Page{}
                        : index_.collect(exclusive ? exclusive->filter : request.filter.view(), request.position.view(),
                                         {.values = request.limit}, [&](const Kept& kept) {
                                           if (has_expired(*kept.message, now))
                                             expired.push_back(kept.message);
                                           else if (kept.sequence <= request.as_of)
                                             found.messages.push_back(kept.message);
                                           else if (may_miss_new || kept.first_sequence <= request.as_of)
                                             replaced.push_back(kept.message);
                                         });
  found.more = page.more;
  found.position = Bytes::copy(page.position);
  if (request.source != 0)
    marks_.list(request, found);
  else if (request.changed_since)
    find_changes(request, found);
  else
    find_names(request, found);
  if (request.wants_marks && found.marks.empty())
    for (const Message& each : found.messages) found.marks.emplace_back(marks_.find(each->topic.view()));
  expire(expired);
  const auto held = std::make_shared<Promise<RetainedFound>>(std::move(promise));
  when_committed([this, request, held, found = std::move(found), replaced = std::move(replaced)](bool is_stored) {
    if (epoch_->is_over()) return;
    if (!is_stored) return find(request, std::move(*held));
    hand_over_replaced(request.filter.view(), request.taker, replaced);
    held->deliver(found);
  });
}

void RetainedKeeper::find_names(const FindRetained& request, RetainedFound& found) const {
  for (const Bytes& name : request.names)
    if (const Kept* kept = index_.find(name.view())) found.messages.push_back(kept->message);
}

void RetainedKeeper::find_changes(const FindRetained& request, RetainedFound& found) {
  const auto current = [this](std::string_view name) {
    const Kept* const kept = index_.find(name);
    return kept ? std::pair(kept->message, kept->sequence) : std::pair(Message(), std::uint64_t{0});
  };
  changes_.find(request, last_sequence_, marks_, current, found);
}

void RetainedKeeper::when_committed(std::function<void(bool)> then) {
  // A single node shows them at once, as it delivers before the sync.
  if (ended_puts_ == begun_puts_ || !services_.is_replicated()) return then(true);
  awaited_commits_.push_back({begun_puts_, failed_puts_, std::move(then)});
}

void RetainedKeeper::hand_over_replaced(std::string_view filter, const RetainedTaker& taker,
                                        const std::vector<Message>& messages) {
  if (messages.empty() || taker.session == 0) return;
  DeliverRetained replaced{taker.session, {}};
  for (const Message& message : messages)
    replaced.deliveries.push_back(retained_delivery(message, taker.qos, taker.subscription_identifier));
  const std::size_t router = mqtt::is_shared(filter)     ? routing::share_loop(filter, services_.loops)
                             : is_lasting(taker.session) ? services_.loop_of(shard_of(queue_of_session(taker.session)))
                                                         : taker.router;
  send(services_.routers.at(router), std::move(replaced));
}

void RetainedKeeper::queue(const QueueRetained& request, Promise<RetainedQueued> promise) {
  StoreForSessions store{{}, std::max(services_.settings.mqtt_protocol.session_durability, Durability::os)};
  const Timestamp now = loop().wall_clock();
  BatchBuilder builder;
  std::uint64_t left_out = 0;
  std::vector<Message> replaced;
  for (const Delivery& delivery : request.deliveries) {
    const Kept* const kept = index_.find(delivery.publication->topic.view());
    if (!kept || kept->sequence > request.as_of) {
      ++left_out;
      if (kept) replaced.push_back(kept->message);
    } else if (!mqtt::add_delivery(builder, now, delivery)) {
      store.parts.push_back({builder.finish(), {request.queue}});
      mqtt::add_delivery(builder, now, delivery);
    }
    gate_.spend(1 + delivery.publication->payload.size() / kCopiedBytesPerStep);
  }
  if (!replaced.empty())
    when_committed([this, filter = request.filter, taker = request.taker, replaced](bool is_stored) {
      if (is_stored) hand_over_replaced(filter.view(), taker, replaced);
    });
  if (!builder.empty()) store.parts.push_back({builder.finish(), {request.queue}});
  if (store.parts.empty()) return promise.deliver({{}, left_out});
  const auto held = std::make_shared<Promise<RetainedQueued>>(std::move(promise));
  ask(
      this, services_.queues[services_.loop_of(shard_of(request.queue))], std::move(store),
      [held, left_out](const StoredForSessions& stored) {
        held->deliver({stored, left_out});
      },
      [held](const caf::error&) { held->deliver({{QueueErrc::shutting_down}}); });
}

void RetainedKeeper::snapshot() {
  log_->snapshot(this, [this, at = routing::RetainedIndex<Kept>::Place(0)](StateSlice& slice) mutable {
    return add_live(at, slice);
  });
}

bool RetainedKeeper::add_live(routing::RetainedIndex<Kept>::Place& at, StateSlice& slice) const {
  mqtt::RecordEncoder encoder;
  at = index_.walk(at, [&](const Kept& kept) {
    if (slice.is_full()) return false;
    const Message& message = kept.message;
    if (mqtt::is_broker_topic(message->topic.view())) return true;
    BatchBuilder one;
    const std::string_view mark = marks_.find(message->topic.view());
    if (!encoder.add(one, message->topic.view(), *message,
                     mark.empty() ? HeaderView{} : HeaderView{header::link_mark, mark}))
      return true;
    const auto flags =
        static_cast<std::uint8_t>(message->qos | (message->retain ? PublishFlags::retain : std::uint8_t{0}));
    slice.add({message->topic, encode(flags, kept.owner, one.finish())});
    return true;
  });
  return at != index_.last;
}

}  // namespace braid
