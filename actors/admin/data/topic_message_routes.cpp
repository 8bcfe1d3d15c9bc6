// Braid, Apache-2.0.
//
// The messages of a topic: a page of them, all as they come, and one more. Readers see what a consumer of Kafka sees
// that reads committed records only.
#include <fmt/format.h>

#include "actors/access/intake.hpp"
#include "actors/access/kafka_access.hpp"
#include "actors/admin/call/hooked.hpp"
#include "actors/admin/call/messages.hpp"
#include "actors/admin/call/positions.hpp"
#include "actors/core/inflation.hpp"
#include "actors/core/record_headers.hpp"
#include "actors/log/partition/follower.hpp"
#include "codecs/mqtt/topic.hpp"
#include "config/units.hpp"
#include "model/batch_builder.hpp"
#include "model/murmur2.hpp"
#include "model/reserved_topics.hpp"
#include "security/text.hpp"

namespace braid {
namespace {

/// A cursor names each of them.
constexpr std::size_t kMostPartitionsRead = 1000;
constexpr std::uint32_t kTopicReadBytes = 256u << 10;
/// A search answers after this time with what it has, and where to go on.
constexpr std::int64_t kSearchMs = 2000;

/// What the call and another thread look at in turns.
struct TopicScan {
  /// Of a page, by which it is in order: the latest time of its partition so far, the partition's place, the offset.
  using Order = std::tuple<std::int64_t, std::size_t, Offset>;

  RouteTable routes{{}};
  std::string said;
  std::size_t most_inflated_bytes = 0;
  std::vector<TopicPlace> places;
  std::shared_ptr<ShownMessages> shown;
  bool streams = false, keeps_newest = false;
  std::size_t most = 0;  ///< of a page
  std::map<Order, std::string> page;
  std::size_t page_bytes = 0;
  std::int64_t latest = 0;    ///< of the partition that is being read
  bool is_past_page = false;  ///< likewise: what else it has comes behind the page
  std::uint64_t scanned = 0;

  SeenMessage see(const TopicPlace& place, const BatchHeader& batch, const RecordView& record) const;
  void take(std::size_t index, const PlainRead& read);
  void keep(std::size_t index, const RecordView& record, SeenMessage message);
  std::string cursor() const;
};

SeenMessage TopicScan::see(const TopicPlace& place, const BatchHeader& batch, const RecordView& record) const {
  SeenMessage message{"kafka", record.timestamp, record.key, record.value, said, {}, {}};
  message.kept_in = place.topic;
  if (routes.naming_of(record.key, place.topic->name) != Naming::by_topic) message.name = *record.key;
  if (batch.producer_epoch == kEpochOfMqtt) message.protocol = "mqtt";
  message.whereabouts = {
      {"topic", said}, {"partition", place.partition}, {"offset", record.offset.value}, {"name", message.name}};
  HeaderReader headers = record.headers;
  for (HeaderView one; message.headers.size() <= SeenMessage::most_headers && headers.next(one);)
    if (one.key != header::amqp && one.key != header::amqp10) message.headers.emplace_back(one.key, one.value);
  if (!came_by_amqp(record)) return message;
  message.protocol = "amqp";
  see_amqp(record, message);
  return message;
}

void TopicScan::take(std::size_t index, const PlainRead& read) {
  TopicPlace& place = places[index];
  for (const PlainBatch& batch : read.batches) {
    BatchWalker walker = batch.walk();
    for (RecordView record; walker.next(record);) {
      // A read is taken again once a schema that it needs has been looked up.
      if (record.offset < place.at) continue;
      if ((streams && shown->is_full()) || shown->has_worked_long()) return;
      SeenMessage message = see(place, batch.header, record);
      if (!shown->decode(message)) return;
      ++scanned;
      place.at = Offset(record.offset.value + 1);
      if (!streams)
        keep(index, record, std::move(message));
      else if (shown->takes(message))
        shown->add(message_text(std::move(message), shown->filter));
      if (is_past_page) return;
    }
  }
  place.at = std::max(place.at, read.next);
}

void TopicScan::keep(std::size_t index, const RecordView& record, SeenMessage message) {
  latest = std::max(latest, record.timestamp.value);
  if (!shown->takes(message)) return;
  page_bytes += page.emplace(Order{latest, index, record.offset}, message_text(std::move(message), shown->filter))
                    .first->second.size();
  while (page.size() > most || (page.size() > 1 && page_bytes > ShownMessages::kPageBytes)) {
    const auto out = page.extract(keeps_newest ? page.begin() : std::prev(page.end()));
    page_bytes -= out.mapped().size();
    if (keeps_newest) continue;
    const auto [time, of, offset] = out.key();
    places[of].at = offset;  // the next page begins with it
    is_past_page = is_past_page || of == index;
  }
}

std::string TopicScan::cursor() const {
  std::string text;
  for (const TopicPlace& place : places)
    text += fmt::format("{}{}-{}", text.empty() ? "" : "_", place.partition, place.at.value);
  return text;
}

class TopicReader {
 public:
  TopicReader(AdminCall& call, std::shared_ptr<TopicScan> scan) : call_(call), scan_(std::move(scan)) {}

  void read_page(std::size_t index) {
    const auto& places = scan_->places;
    while (index < places.size() && (places[index].at >= places[index].end || scan_->is_past_page)) next_of_page(index);
    if (index == places.size() || call_.age_ms() > kSearchMs) return answer_page();
    read(index, false, [this, index](bool is_at_end) mutable {
      if (is_at_end) {
        scan_->places[index].end = scan_->places[index].at;
        next_of_page(index);
      }
      if (call_.count_memory(scan_->page_bytes)) read_page(index);
    });
  }

  void follow() {
    for (std::size_t i = 0; i < scan_->places.size(); ++i) due_.push_back(i);
    call_.on_wake = [this](const Wake& wake) {
      due_.push_back(wake.token);
      if (!is_reading_) follow_on();
    };
    call_.at_end([this] {
      for (const TopicPlace& place : scan_->places)
        call_.services.own_partitions.tell(&call_, place.id(), Unpark{call_.id()});
    });
    call_.open_events([this] { return static_cast<bool>(access_.grant(Verb::replay, scan_->said)); });
    follow_on();
  }

 private:
  void next_of_page(std::size_t& index) {
    ++index;
    scan_->latest = 0;
    scan_->is_past_page = false;
  }

  void answer_page() {
    for (auto& [order, text] : scan_->page) scan_->shown->add(std::move(text));
    const bool at_end =
        std::ranges::all_of(scan_->places, [](const TopicPlace& place) { return place.at >= place.end; });
    ShownMessages::answer(call_, scan_->shown,
                          {{"next", scan_->cursor()}, {"at_end", at_end}, {"scanned", count_json(scan_->scanned)}});
  }

  void follow_on() {
    is_reading_ = !due_.empty();
    if (due_.empty()) {
      if (!std::exchange(has_caught_up_, true))
        call_.send_piece(event_of("caught_up", Json::Object{{"scanned", count_json(scan_->scanned)}}));
      return;
    }
    const std::size_t index = due_.front();
    due_.pop_front();
    read(index, true, [this, index](bool is_parked) {
      if (!is_parked) due_.push_back(index);
      scan_->shown->flush(call_, [this] { follow_on(); });
    });
  }

  /// One read of a partition. `then(true)`: there was nothing.
  void read(std::size_t index, bool parks, std::function<void(bool)> then) {
    ReadBatches request{scan_->places[index].at, kTopicReadBytes};
    request.token = index;
    if (parks) request.park = WakeTarget(AdminActor(&call_));
    const FollowTerms terms{access_.grant(Verb::replay, scan_->said), FollowTerms::Reach::inspection};
    follow_partition(
        call_, call_.services, scan_->places[index].id(), request, terms, [this, index, then](PlainRead found) {
          if (found.gap != 0 || found.error == Errc::offset_out_of_range) {
            scan_->places[index].at = found.next;
            return then(false);
          }
          if (found.error == Errc::unknown_partition) return call_.fail(Errc::unknown_topic, "the topic was deleted");
          if (found.error != Errc::none) return call_.fail(found.error, {});
          if (found.is_at_end) return then(true);
          const bool is_hooked = call_.services.delivery_hooks && !scan_->places[index].topic->internal;
          is_hooked && !found.batches.empty() ? show_to_hooks(index, std::move(found), then) : take(index, found, then);
        });
  }

  void show_to_hooks(std::size_t index, PlainRead found, const std::function<void(bool)>& then) {
    const auto batches = std::make_shared<std::vector<Bytes>>();
    for (const PlainBatch& each : found.batches) batches->push_back(to_batch(each));
    judge_batches(call_, {scan_->said, scan_->most_inflated_bytes, scan_->places[index].at, true}, batches,
                  [this, index, batches, then, shown = std::move(found)]() mutable {
                    const Offset end = shown.batches.back().header.next_offset();
                    shown.batches.clear();
                    for (const Bytes& each : *batches) shown.batches.push_back(PlainBatch::of(each));
                    // Slow hooks leave the rest for the next read.
                    const Offset judged_to = shown.batches.back().header.next_offset();
                    if (judged_to < end) shown.next = judged_to;
                    take(index, shown, then);
                  });
  }

  void take(std::size_t index, const PlainRead& found, const std::function<void(bool)>& then) {
    ShownMessages::work_elsewhere(
        call_, scan_->shown,
        [scan = scan_, index, found] {
          scan->take(index, found);
          if (scan->streams) scan->shown->seal(scan->cursor());
        },
        [this, then, bytes = found.bytes] { call_.pay(access_, false, bytes, [then] { then(false); }); });
  }

  AdminCall& call_;
  const std::shared_ptr<TopicScan> scan_;
  kafka::Access access_{call_.caller.deputy(), call_.services};
  std::deque<std::size_t> due_;  ///< partitions that may have more
  bool is_reading_ = false, has_caught_up_ = false;
};

/// Makes each place's base what the cursor says of it, else the beginning: it is a partition that came since.
bool take_cursor(std::string_view cursor, std::vector<TopicPlace>& places) {
  std::map<std::int64_t, Offset> named;
  while (!cursor.empty()) {
    std::string_view part = security::take_until(cursor, '_');
    const auto partition = parse_integer(security::take_until(part, '-')), offset = parse_integer(part);
    if (!partition || !offset) return false;
    named[*partition] = Offset(*offset);
  }
  for (TopicPlace& place : places) place.base = named[place.partition];
  return true;
}

/// Returns false if the client may use no record of the path's topic, and then that is answered.
bool allow_records(AdminCall& call, kafka::Access& access, Verb verb) {
  if (!access.open_records(verb, call.names[0]).is_denied()) return true;
  call.deny(verb == Verb::replay ? Verb::read : verb, {Kind::topic, call.names[0]});
  return false;
}

template <bool streams>
void read_topic(AdminCall& call) {
  if (!allow_records(call, call.access<kafka::Access>(), Verb::replay)) return;
  const auto filter = MessageFilter::of(call);
  auto position = filter ? LogPosition::of(call, "from", streams ? "end" : "start") : std::nullopt;
  const TopicRef topic = position ? find_topic(call, call.names[0]) : nullptr;
  auto places = topic ? places_of(call, topic, kMostPartitionsRead) : std::nullopt;
  if (!places) return;
  if (const std::string cursor = call.given.text("after"); !cursor.empty()) {
    if (!take_cursor(cursor, *places))
      return call.invalid("'after' is not a valid cursor", "use the 'next' of the previous page");
    position = {LogPosition::Is::forward, 0};
  }
  const auto scan = call.share<TopicScan>();
  scan->routes = call.services.routes;
  scan->said = call.names[0];
  scan->most_inflated_bytes = max_inflated_bytes(topic->settings, call.services.budget);
  scan->places = std::move(*places);
  scan->shown = std::make_shared<ShownMessages>(*filter, call.given, streams);
  scan->streams = streams;
  scan->keeps_newest = position->is == LogPosition::Is::back;
  scan->most =
      std::min(scan->shown->limit, scan->keeps_newest ? static_cast<std::uint64_t>(position->value) : UINT64_MAX);
  TopicReader& reader = call.keep<TopicReader>(call, scan);
  locate(call, scan->places, *position, [&reader] { streams ? reader.follow() : reader.read_page(0); });
}

void store_record(AdminCall& call, kafka::Access& access, const TopicRef& topic, std::int32_t partition, Bytes batch) {
  const std::string name(access.name_of(*topic));
  if (access.has_fewer_in_sync(*topic, topic->partition(PartitionIndex{partition})->shard))
    return call.fail(503, "not_enough_replicas", "fewer replicas are in sync than min.insync.replicas");
  AppendBatch append;
  append.batch = std::move(batch);
  append.internal = is_inventory_topic(topic->name) && name == call.names[0];
  const std::size_t bytes = append.batch.size();
  call.inquire_partition(
      TopicPlace{topic, partition}.id(), std::move(append), [=, &call, &access](const Appended& appended) {
        if (appended.error != Errc::none) return call.fail(appended.error, appended.reason);
        ++call.services.metrics.kafka_produced;
        if (access.has_lost_second_copy(*topic))
          return call.fail(503, "unknown_outcome", std::string(kafka::kOneCopyOnly));
        call.pay(access, true, bytes, [&call, name, partition, offset = appended.base_offset.value] {
          call.answer(Json::Object{{"topic", name}, {"partition", partition}, {"offset", offset}}, 201);
        });
      });
}

void store_admitted(AdminCall& call, kafka::Access& access, const TopicRef& topic,
                    const std::optional<std::string>& key, const HookedRecords& admitted) {
  if (admitted.must_retry) return call.fail(503, "not_stored", admitted.reason, "try again");
  if (admitted.denied != 0) return call.fail(403, "denied", admitted.reason);
  if (admitted.refused != 0) return call.fail(422, "refused", admitted.reason);
  const bool is_routed = !admitted.routed.empty();
  const auto [target, batch] = is_routed ? admitted.routed.front() : HookedRecords::Routed{topic, admitted.records};
  if (read_batch_header(batch)->record_count == 0)
    return call.answer(Json::Object{{"topic", call.names[0]}, {"partition", -1}, {"offset", -1}}, 201);
  const auto count = static_cast<std::int32_t>(target->partitions.size());
  const std::int32_t chosen = key ? partition_for_key(*key, count).value
                                  : static_cast<std::int32_t>(call.loop().random() % target->partitions.size());
  store_record(call, access, target,
               is_routed ? chosen : static_cast<std::int32_t>(call.given.number("partition", chosen)), batch);
}

void produce_to_topic(AdminCall& call) {
  auto& access = call.access<kafka::Access>();
  if (!allow_records(call, access, Verb::write)) return;
  const TopicRef topic = find_topic(call, call.names[0]);
  if (!topic || (call.given.has("partition") && !places_of(call, topic, 1)) || !call.has_room_to_publish()) return;
  if (topic->internal) return call.invalid("the topic belongs to the broker");
  const Json& body = call.given.body();
  const auto key = read_bytes(body, "key", "key_encoding"), value = read_bytes(body, "value", "value_encoding");
  if (!key || !value) return call.invalid(key ? value.error() : key.error());
  std::deque<std::pair<std::string, std::optional<std::string>>> texts;
  std::vector<HeaderView> headers;
  for (const Json& each : body.items("headers")) {
    auto bytes = read_bytes(each, "value", "encoding");
    if (!bytes) return call.invalid("of a header: " + bytes.error());
    texts.emplace_back(each.text("name"), std::move(*bytes));
    headers.push_back({texts.back().first, texts.back().second});
  }
  if (!*key && topic->settings.compacts()) return call.invalid("the topic is compacted: a message needs a key");
  BatchBuilder builder;
  builder.add(call.loop().wall_clock(), *key, *value, headers);
  const auto store = [&call, &access, topic, key = *key](const HookedRecords& admitted) {
    store_admitted(call, access, topic, key, admitted);
  };
  // The inventory is the broker's own, so no hook or rule sees it.
  if (is_inventory_topic(topic->name)) return store({builder.finish()});
  const kafka::OpenTopic open = access.open_records(Verb::write, call.names[0]);
  if (auto pass = admit(call, access, open, Feedback::refusals, builder.finish(), store))
    call.keep<std::shared_ptr<HookPass>>(std::move(pass));
}

constexpr AdminRoute kTopicMessageRoutes[] = {
    {"GET", "/api/v1/topics/*/messages", kLogIn, task<read_topic<false>>},
    {"GET", "/api/v1/topics/*/tail", kLogIn, task<read_topic<true>>},
    {"POST", "/api/v1/topics/*/messages", kLogIn, task<produce_to_topic>, AdminRoute::Body::needed,
     AdminRoute::kMessageBodyBytes},
};

}  // namespace

std::span<const AdminRoute> topic_message_routes() {
  return kTopicMessageRoutes;
}

}  // namespace braid
