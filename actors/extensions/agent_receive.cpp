// Braid, Apache-2.0.
//
// What an extension, or a client of its protocol, gets: by subscriptions, and from logs.
#include "actors/access/hooked_forms.hpp"
#include "actors/core/work_elsewhere.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/extensions/agent.hpp"
#include "actors/hooks/extension.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/routing/shared_groups.hpp"

namespace braid {
namespace {

constexpr std::uint32_t kReadBytes = 128u << 10, kMostFetchBytes = 1u << 20;
/// No further batch of a read is opened behind so many.
constexpr std::size_t kEnoughRecords = 2000, kEnoughFetchedRecords = 10'000;
constexpr std::int64_t kLookAgainMs = 100;
constexpr std::uint64_t kMostIdentifier = 0x0FFF'FFFF;
constexpr std::size_t kSubscriptionBytes = 512;
/// Of one message for a connection, each of whose subscriptions gets its own.
constexpr std::size_t kMostCopies = 16;

/// Any thread may run it.
void decode_read(const PlainRead& read, std::string_view topic, std::int32_t partition, std::size_t enough_records,
                 ExtensionAgent::RecordsRead& into) {
  const ext::Record like{into.memory.emplace_back(Bytes::copy(topic)).view(), {}, {}, {}, -1, partition};
  for (const PlainBatch& batch : read.batches) {
    if (into.records.size() >= enough_records) return;
    into.next = batch.header.next_offset();
    into.epoch = batch.header.partition_leader_epoch;
    into.bytes += into.memory.emplace_back(batch.records).size();
    BatchWalker walker = batch.walk();
    for (RecordView record; walker.next(record);) {
      ext::Record& seen = into.records.emplace_back(like);
      if (record.key) seen.key = *record.key;
      if (record.value) seen.value = *record.value;
      seen.time_ms = record.timestamp.value;
      seen.offset = record.offset.value;
      for (HeaderView each; record.headers.next(each);) seen.headers.push_back({each.key, each.value.value_or("")});
    }
  }
  into.next = read.next;
  into.epoch = read.epoch;
}

}  // namespace

// -- subscriptions ----------------------------------------------------------------------------------------------------

std::uint64_t ExtensionAgent::subscribe(std::string filter, std::function<void(const ext::Record&)> each,
                                        ext::Done then) {
  const std::uint64_t number = ++last_number_;
  if (!mqtt_) return refuse(then), number;
  subscriptions_[number] = std::make_shared<Subscription>(Subscription{std::move(filter), std::move(each)});
  when_ready([this, number, then = std::move(then)] { subscribe_now(number, then); });
  return number;
}

RouterActor ExtensionAgent::router_of(std::string_view whole) const {
  return services.routers[mqtt::is_shared(whole) ? routing::share_loop(whole, services.loops) : loop().index().value];
}

void ExtensionAgent::subscribe_now(std::uint64_t number, const ext::Done& then) {
  const auto found = subscriptions_.find(number);
  if (found == subscriptions_.end()) return;
  Subscription& it = *found->second;
  const MqttSettings& limits = services.settings.mqtt_protocol;
  const bool is_valid = mqtt::check_topic_filter(it.filter, limits.max_topic_levels) == mqtt::TopicFault::none &&
                        subscriptions_.size() <= limits.max_subscriptions;
  if (!is_valid || !mqtt_->subscribe(it.filter)) {
    subscriptions_.erase(found);
    return finish(then,
                  is_valid ? ext::Status{ext::Status::Code::denied, "no ACL allows that subscription"}
                           : ext::Status{ext::Status::Code::invalid, "invalid MQTT filter, or too many subscriptions"});
  }
  it.whole = mqtt_->whole_filter(it.filter);
  Filter& filter = filters_[it.whole.str()];
  if (filter.subscriptions.empty()) {
    by_identifier_[filter.identifier = static_cast<std::uint32_t>(number % kMostIdentifier + 1)] = &filter;
    filter.is_linked = needs_share_link(it.whole.view());
  }
  filter.subscriptions.insert(number);
  filter_bytes_ += kSubscriptionBytes + 3 * it.whole.size();
  caller_.announce_subscription(it.filter);
  const Subscribe request = request_for(it.whole, filter.identifier, filter.is_linked);
  if (filter.is_linked)
    join_shared(request, then);
  else
    ask(
        this, router_of(it.whole.view()), request, [this, then](const Subscribed&) { finish(then, {}); },
        [this, then](const caf::error&) { finish(then, status_from(Errc::shutting_down)); });
  reconsider_flow();
}

bool ExtensionAgent::needs_share_link(std::string_view whole) const {
  return (shard_epoch_ || serves_protocol_) && mqtt::is_shared(whole);
}

Subscribe ExtensionAgent::request_for(const Bytes& whole, std::uint32_t identifier, bool is_linked) {
  const bool is_of_shard = is_linked && shard_epoch_;
  if (is_of_shard && share_member_ == 0) share_member_ = mqtt::clean_member(shard_epoch_->shard, loop().random());
  return {.session = is_of_shard ? share_member_ : id(),
          .client = client_number(mqtt_->whole_id()),
          .subscriber = this,
          .filters = {{whole, {.qos = 1, .subscription_identifier = identifier}}},
          .tenant = tenant_number_of_client(mqtt_->whole_id())};
}

void ExtensionAgent::lose_shared_subscriptions() {
  if (!shared_member_) return;
  shared_member_->release();
  for (const auto& [text, filter] : filters_)
    if (filter.is_linked) join_shared(request_for(Bytes::copy(text), filter.identifier, true), {});
}

/// The link refuses until the shard's MQTT sessions are loaded.
void ExtensionAgent::join_shared(const Subscribe& request, const ext::Done& then) {
  if (!filters_.contains(request.filters.front().first.view())) return;
  if (!shard_epoch_) {
    if (!shared_member_) shared_member_.emplace(*this);
    ++open_joins_;
    return shared_member_->join(request, [this, then](bool has_joined) {
      --open_joins_;
      finish(then, status_from(has_joined ? Errc::none : Errc::not_leader));
      reconsider_flow();
    });
  }
  ask(
      this, services.share_link, request, [this, then](const Subscribed&) { finish(then, {}); },
      [=, this](const caf::error&) { start_timer(kLookAgainMs, [=, this] { join_shared(request, then); }); });
}

void ExtensionAgent::leave_filter(const Bytes& whole, bool is_linked) {
  if (is_linked && shared_member_) return shared_member_->leave(whole);
  if (is_linked) return tell_from_outside(services.share_link, Unsubscribe{share_member_, {whole}});
  ask(
      this, router_of(whole.view()), Unsubscribe{id(), {whole}}, [](const Unsubscribed&) {}, [](const caf::error&) {});
}

void ExtensionAgent::unsubscribe(std::uint64_t number) {
  const auto gone = subscriptions_.extract(number);
  if (!gone || gone.mapped()->whole.empty()) return;
  soon([this, number, whole = gone.mapped()->whole, said = gone.mapped()->filter] {
    caller_.announce_unsubscription(said);
    const auto filter = filters_.find(whole.view());
    filter->second.subscriptions.erase(number);
    filter_bytes_ -= kSubscriptionBytes + 3 * whole.size();
    if (!filter->second.subscriptions.empty()) return;
    by_identifier_.erase(filter->second.identifier);
    leave_filter(whole, filter->second.is_linked);
    filters_.erase(filter);
  });
}

bool ExtensionAgent::deliver(const Delivery& delivery) {
  const Publication& publication = *delivery.publication;
  std::string_view said = publication.topic.view();
  if (!mqtt_->receive(said, publication)) return true;
  if (has_stream() && unsent_bytes() > services.settings.limits.max_send_buffer_bytes) return false;
  const CallerView client(caller_);
  HookedMessage message(client, hooked_mqtt(delivery, said));
  if (!has_stream() || !services.delivery_hooks) {
    hand_out(delivery, message);
    return true;
  }
  if (!out_gate_)
    out_gate_ = std::make_shared<Gate>(services, Gate::Way::out, guard([this](const Gate::Work& work) {
                                         work();
                                         reconsider_flow();
                                       }));
  out_gate_->pass(message, [this, delivery](const HookedMessage& judged) {
    if (judged.fate() == Fate::passed) hand_out(delivery, judged);
  });
  return true;
}

std::size_t ExtensionAgent::unsent_bytes() {
  return stream().unsent_bytes() + (out_gate_ ? out_gate_->bytes() : 0);
}

void ExtensionAgent::hand_out(const Delivery& delivery, const HookedMessage& message) {
  const std::string_view said = message.topic();
  const auto headers = message.headers();
  const ext::Record record{said, said, message.value(), {headers.begin(), headers.end()}, message.time_ms()};
  std::size_t copies = 0;
  for (const std::uint32_t identifier : delivery.subscription_identifiers)
    if (const auto filter = by_identifier_.find(identifier); filter != by_identifier_.end())
      for (const std::uint64_t number : filter->second->subscriptions)
        if (const auto found = subscriptions_.find(number); found != subscriptions_.end()) {
          if (has_stream() && ++copies > kMostCopies) {
            extension.say(log::Level::info, "a client is closed: too many of its subscriptions match one message");
            return soon([this] { drain(); });
          }
          run([&record, alive = found->second] { alive->each(record); });
        }
}

// -- logs -------------------------------------------------------------------------------------------------------------

void ExtensionAgent::read_topic(std::string topic, std::int32_t partition, Offset from, ReadDone then) {
  const auto fail = [from, then](const ext::Status& status) {
    then(std::make_shared<RecordsRead>(RecordsRead{status, {}, from}));
  };
  // It would not pass the hooks that its subscriptions do.
  if (!kafka_ || (has_stream() && services.delivery_hooks))
    return soon([fail] {
      fail({ext::Status::Code::denied, "the client is not authenticated, or delivery hooks are active"});
    });
  when_readable([=, this] {
    const kafka::OpenTopic open = kafka_->open_records(Verb::replay, topic);
    open.partition(partition) ? read_on({open.ref(), topic, partition, from, true, then})
                              : fail(status_from(open, topic));
  });
}

std::uint64_t ExtensionAgent::start_fetch(std::string topic, std::int32_t partition, Offset from,
                                          std::size_t most_bytes, ReadDone then) {
  const std::uint64_t number = ++last_number_;
  fetches_[number] = {};
  const auto once = [this, number, then = std::move(then)](const std::shared_ptr<const RecordsRead>& read) {
    if (fetches_.erase(number) != 0) then(read);
  };
  const auto bytes = static_cast<std::uint32_t>(std::clamp<std::size_t>(most_bytes, 1, kMostFetchBytes));
  when_readable([=, this] {
    const kafka::OpenTopic open = kafka_->open_records(Verb::replay, topic);
    const auto found = open.partition(partition);
    if (!found) return once(std::make_shared<RecordsRead>(RecordsRead{status_from(open, topic), {}, from}));
    if (fetches_.contains(number)) fetches_[number] = found->id;
    read_on({open.ref(), topic, partition, from, true, once, number, bytes});
  });
  return number;
}

void ExtensionAgent::cancel_fetch(std::uint64_t number) {
  const auto gone = fetches_.extract(number);
  if (const auto parked = gone ? parked_.find(gone.mapped()) : parked_.end(); parked != parked_.end())
    std::erase_if(parked->second, [number](const Reading& each) { return each.fetch == number; });
}

void ExtensionAgent::read_on(const Reading& reading) {
  if (reading.fetch != 0 && !fetches_.contains(reading.fetch)) return;
  const PartitionId partition = reading.topic->partition(PartitionIndex{reading.partition})->id;
  const ReadBatches request{.from = reading.from,
                            .max_bytes = reading.fetch != 0 ? reading.most_bytes : kReadBytes,
                            .park = reading.waits ? WakeTarget(this) : WakeTarget(),
                            .token = partition.value};
  // An extension reads its own state whatever its role allows.
  const bool is_own_state = reading.topic->name == state_topic_of(extension);
  const Grant grant = is_own_state ? Grant() : kafka_ ? kafka_->grant(Verb::replay, *reading.topic) : Grant::nothing();
  // A fetch's position would pass sound records. A reader at offset 0 has no position yet.
  const FollowTerms terms{
      .grant = grant, .reports_gaps = reading.from.value != 0, .stops_at_oversize = reading.fetch != 0};
  if (!terms.grant)
    return soon([reading] {
      const ext::Status denied{ext::Status::Code::denied, "no ACL allows reading the topic any more"};
      reading.then(std::make_shared<RecordsRead>(RecordsRead{denied, {}, reading.from}));
    });
  follow_partition(*this, services, partition, request, terms, [this, partition, reading](PlainRead read) {
    read.is_parked ? parked_[partition].push_back(reading) : have_read(reading, std::move(read));
  });
}

void ExtensionAgent::wake(PartitionId partition) {
  if (const auto woken = parked_.extract(partition))
    for (const Reading& each : woken.mapped()) read_on(each);
}

void ExtensionAgent::have_read(Reading reading, PlainRead read) {
  const bool is_fetch = reading.fetch != 0;
  // Who keeps a position hears at once that the log has it no more, at either end: a record may never follow.
  if (read.error == Errc::offset_out_of_range && is_fetch && (read.gap != 0 || reading.from > read.high_watermark))
    return reading.then(
        std::make_shared<RecordsRead>(RecordsRead{{}, {}, read.log_start, {}, 0, read.log_start, read.last_stable}));
  const auto result = std::make_shared<RecordsRead>(RecordsRead{status_from(read.error), {}, reading.from});
  if (read.error == Errc::batch_too_large && is_fetch) {
    result->status = {ext::Status::Code::invalid,
                      fmt::format("offsets {} to {} of partition {} inflate to too much: raise max.message.bytes",
                                  reading.from.value, read.next.value - 1, reading.partition)};
  } else if (read.gap != 0) {
    reading.from = read.next;
    return read_on(reading);
  }
  result->first = read.log_start;
  result->end = read.last_stable;
  if (read.error != Errc::none) return reading.then(result);
  if (read.is_at_end) {
    if (!reading.waits && read.last_stable == read.high_watermark) return reading.then(result);
    return void(start_timer(kLookAgainMs, [this, reading] { read_on(reading); }));
  }
  work_elsewhere(
      this,
      [result, is_fetch, read = std::move(read), said = reading.said, partition = reading.partition] {
        decode_read(read, said, partition, is_fetch ? kEnoughFetchedRecords : kEnoughRecords, *result);
      },
      [this, reading, result]() mutable {
        reading.from = result->next;
        result->records.empty() && reading.fetch == 0 ? read_on(reading) : reading.then(result);
      },
      [reading] {
        reading.then(std::make_shared<RecordsRead>(RecordsRead{status_from(Errc::overloaded), {}, reading.from}));
      });
}

}  // namespace braid
