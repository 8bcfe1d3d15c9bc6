// Braid, Apache-2.0.
//
// Dead letters go back to the queues where they died, and to no other: not through their exchange again, which may have
// given them to ten queues of which nine were content. They bear the exchange and routing key that they had then, and
// their history, so that one which dies again counts up.
//
// A message leaves its queue when the other has it on the disk. Meanwhile its queue stands still. After a crash in
// between it is in both, and so it is when a consumer with a selector claims it; none is ever in neither.
#include <mutex>
#include <set>

#include "actors/admin/queues/queue_rows.hpp"
#include "actors/admin/queues/queued_message.hpp"
#include "actors/log/health/node_health.hpp"
#include "security/text.hpp"

namespace braid {
namespace {

/// Two redrives of one queue would both move its messages, and a second click may come to another loop. False: one is
/// under way. `node` tells the nodes of a process apart.
bool mark_redriven(const void* node, QueueId queue, bool begins) {
  static std::mutex mutex;
  static std::set<std::pair<const void*, QueueId>> under_way;
  const std::scoped_lock lock(mutex);
  return begins ? under_way.emplace(node, queue).second : under_way.erase({node, queue}) != 0;
}

class Redrive {
 public:
  Redrive(AdminCall& call, amqp::Access& access, amqp::VhostView& vhost, const amqp::QueuePlace& source)
      : call_(call),
        access_(access),
        vhost_(vhost),
        source_(source),
        left_(static_cast<std::uint64_t>(call.given.number("limit", INT64_MAX))) {}

  /// What comes from now on stays: it may be one of these, dead again.
  void begin() {
    call_.at_end([this] { reservation_.reset(); });
    std::set<std::pair<std::uint8_t, Offset>> named;
    for (const Json& id : call_.given.body().items("ids")) {
      const auto one = parse_message_id(*id.get<std::string>());
      if (!one) return call_.invalid("'" + id.get<std::string>()->substr(0, 100) + "' is not a valid message ID");
      if (named.insert(*one).second)
        stretches_.push_back({one->first, one->second, Offset(one->second.value + 1), true});
    }
    if (call_.given.has("ids")) return go_on();
    std::map<std::uint8_t, Offset> ends;
    const std::string queue_id = std::to_string(source_.queue.value);
    until_ = call_.given.has("until") ? call_.given.text("until") : queue_id;
    std::string_view rest = until_;
    const std::string_view its_queue = security::take_until(rest, '_');
    if (its_queue.empty() || its_queue.find_first_not_of("0123456789") != std::string_view::npos)
      return call_.invalid("'until' is not what a dry run has returned");
    if (its_queue != queue_id) return call_.fail(412, "out_of_date", "the queue has been deleted and declared again");
    while (!rest.empty()) {
      const auto end = parse_message_id(security::take_until(rest, '_'));
      if (!end) return call_.invalid("'until' is not what a dry run has returned");
      ends.insert(*end);
    }
    measure_logs_of(call_, source_, [this, ends](const std::vector<AdminAgent::LogFigures>& measured) mutable {
      for (const AdminAgent::LogFigures& log : measured) {
        const std::uint8_t priority = priority_of(log.partition);
        if (!call_.given.has("until")) until_.append("_").append(message_id(priority, log.end));
        const Offset end = call_.given.has("until") ? std::min(log.end, ends[priority]) : log.end;
        if (log.start < end) stretches_.push_front({priority, log.start, end, false});
      }
      go_on();
    });
  }

 private:
  static constexpr std::uint32_t kAtOnce = 500;
  static constexpr std::int64_t kLongestMs = 20'000;

  struct Stretch {
    std::uint8_t priority;
    Offset from, end;
    bool is_named;  ///< by its id
  };
  /// Messages in a row that go to one queue with one priority.
  struct Parcel {
    std::string queue;
    amqp::QueuePlace place;
    std::uint8_t priority = 0;
    BatchBuilder batch;
    std::vector<MessageRun> runs;
  };

  void go_on() {
    reservation_ = call_.given.flag("dry_run") ? nullptr : std::make_shared<char>();
    if (stretches_.empty() || left_ == 0 || call_.age_ms() > kLongestMs) return answer();
    const Stretch& next = stretches_.front();
    const auto most = static_cast<std::uint32_t>(next.is_named ? 1 : std::min<std::uint64_t>(left_, kAtOnce));
    call_.inquire<QueuePeeked>(host_of(source_),
                               PeekQueue{source_.queue, next.priority, next.from, most, true, reservation_},
                               [this](const QueuePeeked& found) { sort_out(found); });
  }

  void sort_out(const QueuePeeked& found) {
    if (found.error != QueueErrc::none) return fail("the queue cannot be read");
    const Stretch stretch = stretches_.front();
    stretches_.front().from = found.next;
    if (stretch.is_named || found.next >= std::min(stretch.end, found.end)) stretches_.pop_front();
    if (stretch.is_named && (found.runs.empty() || found.runs[0].first != stretch.from)) ++skipped_;
    parcels_.clear();
    for (const MessageRun& run : found.runs)
      if (run.first < stretch.end && !pack(run)) return;
    call_.one_by_one(
        parcels_.size(), [this](std::size_t i, const AdminAgent::Then& next) { move(parcels_[i], next); },
        [this] { go_on(); });
  }

  /// False: its queue is denied, and that is answered.
  bool pack(const MessageRun& run) {
    const QueuedMessage one(run);
    const auto death = one.death();
    const std::string queue = call_.given.has("to") ? call_.given.text("to") : std::string(death ? death->queue : "");
    const auto number = vhost_.topology().find_queue(queue);
    const amqp::QueuePlace* place = number ? &vhost_.place(*number) : nullptr;
    if (!place || place->queue == source_.queue || place->exclusive_to != amqp::ConnectionNumber::none) {
      ++skipped_;
      return true;
    }
    const std::uint8_t priority = std::min(one.properties.priority, place->max_priority);
    auto parcel = std::ranges::find_if(
        parcels_, [&](const Parcel& each) { return each.queue == queue && each.priority == priority; });
    if (parcel == parcels_.end()) {
      // As if a client sent it there through the default exchange.
      if (!access_.allow_exchange("", queue, {}) || !access_.publish({queue, one.properties}, {{&*number, 1}, {}})) {
        refuse(call_, access_.refusal());
        return false;
      }
      parcel = parcels_.insert(parcel, {queue, *place, priority, BatchBuilder(), {}});
    }
    const std::string_view expiration =
        amqp::parse_expiration(one.properties.expiration) ? one.properties.expiration : "";
    encoder_.add(parcel->batch, call_.loop().wall_clock(),
                 {death ? death->exchange : one.message.exchange,
                  death ? death->routing_key : one.message.routing_key,
                  one.message.properties,
                  expiration,
                  {&one.message.body, 1},
                  one.message.bcc,
                  one.message.dead_lettered,
                  false,
                  one.message.envelope});
    parcel->runs.push_back(run);
    --left_;
    return true;
  }

  void move(Parcel& parcel, const AdminAgent::Then& next) {
    if (call_.given.flag("dry_run")) {
      moved_[parcel.queue] += parcel.runs.size();
      return next();
    }
    // One that is full stays so for this time: else later messages would overtake those that it has refused.
    if (full_.contains(parcel.queue)) {
      skipped_ += parcel.runs.size();
      return next();
    }
    // It would hold the stop up, and then be cut off between the two halves of a move.
    if (call_.services.health->is_stopping()) return fail("the node is stopping", Errc::shutting_down);
    if (!call_.has_room_to_publish()) return;
    const PublishToQueues request{parcel.batch.finish(), {parcel.place.queue}, parcel.priority, true, true};
    call_.inquire<Published>(host_of(parcel.place), request, [this, &parcel, next](const Published& published) {
      if (published.error != QueueErrc::none) return fail("'" + parcel.queue + "' cannot store them");
      const std::size_t taken = !published.unknown.empty()  ? 0
                                : published.refused.empty() ? parcel.runs.size()
                                                            : published.refused[0].from;
      if (taken < parcel.runs.size()) full_.insert(parcel.queue);
      skipped_ += parcel.runs.size() - taken;
      parcel.runs.resize(taken);
      if (taken == 0) return next();
      moved_[parcel.queue] += taken;
      call_.services.metrics.amqp_redriven += taken;
      call_.inquire<QueueEmptied>(
          host_of(source_), RemoveMessages{source_.queue, parcel.runs}, [this, next](const QueueEmptied& removed) {
            removed.error == QueueErrc::none
                ? next()
                : fail("the messages reached their destination, but may also still be in this queue");
          });
    });
  }

  std::uint64_t moved() const {
    std::uint64_t all = 0;
    for (const auto& [queue, count] : moved_) all += count;
    return all;
  }
  void answer() {
    Json::Object to;
    for (const auto& [queue, count] : moved_) to.emplace_back(queue, count_json(count));
    call_.answer(Json::Object{{"moved", count_json(moved())},
                              {"skipped", count_json(skipped_)},
                              {"to", std::move(to)},
                              {"more", !stretches_.empty()},
                              {"until", until_},
                              {"applied", !call_.given.flag("dry_run")}});
  }
  void fail(const std::string& why, Errc error = Errc::storage_failed) {
    call_.fail(error, "after " + std::to_string(moved()) + " messages: " + why);
  }
  QueueAccess host_of(const amqp::QueuePlace& place) const { return call_.services.queue_host(place.loop); }

  AdminCall& call_;
  amqp::Access& access_;
  amqp::VhostView& vhost_;  ///< which `access_` holds
  const amqp::QueuePlace source_;
  std::string until_;  ///< The queue's id, and the id behind the last message to look at, for each priority.
  std::deque<Stretch> stretches_;
  std::vector<Parcel> parcels_;
  std::shared_ptr<const void> reservation_;  ///< of these
  amqp::MessageRecordEncoder encoder_;
  std::map<std::string, std::uint64_t> moved_;
  std::set<std::string> full_;
  std::uint64_t left_, skipped_ = 0;
};

void redrive_queue(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, amqp::VhostView& vhost) {
    const auto source = find_queue_to_read(call, access, vhost);
    if (!source) return;
    // What is moved passes no hook again, and would get around those that go by the names of queues.
    const Services& services = call.services;
    if (services.hooks && (services.store_hooks || services.delivery_hooks) && !call.allow(Verb::alter, kCluster))
      return;
    if (!access.allow_exchange("", call.given.text("to"), {})) return refuse(call, access.refusal());
    if (call.given.has("to") && !find_queue(call, vhost, call.given.text("to"))) return;
    if (!call.given.flag("dry_run")) {
      const void* node = call.services.health.get();
      if (!mark_redriven(node, source->queue, true))
        return call.fail(409, "redrive_under_way", "the queue is being redriven");
      call.at_end([node, queue = source->queue] { mark_redriven(node, queue, false); });
      call.caller.note_change("redrive " + to_string(Resource{Kind::queue, call.names[1], vhost.name()}));
    }
    call.keep<Redrive>(call, access, vhost, *source).begin();
  });
}

constexpr AdminRoute kRedriveRoutes[] = {
    {"POST", "/api/v1/queues/*/*/redrive", kLogIn, task<redrive_queue>, AdminRoute::Body::needed},
};

}  // namespace

std::span<const AdminRoute> redrive_routes() {
  return kRedriveRoutes;
}

}  // namespace braid
