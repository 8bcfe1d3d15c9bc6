// Braid, Apache-2.0.
//
// The messages of a queue: looking at those that are ready, watching those that arrive, and taking some.
#include "actors/admin/call/hooked.hpp"
#include "actors/admin/queues/queue_rows.hpp"
#include "actors/admin/queues/queued_message.hpp"
#include "actors/log/health/node_health.hpp"
#include "model/utf8.hpp"
#include "security/crypto.hpp"

namespace braid {
namespace {

void fail_at_queue(AdminCall& call, QueueErrc error) {
  if (error == QueueErrc::unknown_queue) return call.fail(404, "unknown_queue", "the queue was deleted");
  if (error == QueueErrc::single_active) return call.invalid("the queue has a single active consumer");
  call.fail(Errc::storage_failed, "the queue cannot be read now");
}

/// Reads a queue's log beside its consumers.
class QueueLook {
 public:
  QueueLook(AdminCall& call, amqp::Access& access, VhostRef vhost, const amqp::QueuePlace& place,
            std::shared_ptr<ShownMessages> shown)
      : call_(call), access_(access), vhost_(std::move(vhost)), place_(place), shown_(std::move(shown)) {}

  /// In the order of delivery, but for what came back.
  void read_page(std::uint8_t priority, Offset from) {
    constexpr std::int64_t search_ms = 2000;
    read({place_.queue, priority, from, 100}, [this, priority](const QueuePeeked& found) {
      const bool is_over = found.next >= found.end;
      if (is_over && priority == 0) return ShownMessages::answer(call_, shown_, {});
      const auto next_priority = static_cast<std::uint8_t>(is_over ? priority - 1 : priority);
      const Offset next = is_over ? Offset(0) : found.next;
      if (!shown_->is_full() && call_.age_ms() < search_ms) return read_page(next_priority, next);
      ShownMessages::answer(call_, shown_, {{"next", message_id(next_priority, next)}});
    });
  }

  /// A queue tells nobody but its consumers what arrives, and should not have to: its log is looked at again and again.
  void follow() {
    constexpr std::int64_t pause_ms = 100;
    const amqp::QueuePlace* now = vhost_->deleted() ? nullptr : vhost_->find_queue(call_.names[1]);
    if (!now || now->queue != place_.queue) return fail_at_queue(call_, QueueErrc::unknown_queue);
    measure_logs_of(call_, place_, [this](const std::vector<AdminAgent::LogFigures>& ends) {
      if (seen_.empty()) {
        for (const AdminAgent::LogFigures& log : ends) seen_.push_back(log.end);
        call_.open_events([this] { return access_.consume(call_.names[1]).has_value(); });
      }
      for (std::size_t i = 0; i < ends.size(); ++i) {
        turn_ = (turn_ + 1) % ends.size();
        if (seen_[turn_] < ends[turn_].end) return read_new();
      }
      pause_ = call_.after(pause_ms, [this] { follow(); });
    });
  }

 private:
  void read_new() {
    read({place_.queue, static_cast<std::uint8_t>(turn_), seen_[turn_], AdminAgent::kPerStep, false},
         [this](const QueuePeeked& found) {
           const std::int64_t gone =
               found.next.value - seen_[turn_].value - static_cast<std::int64_t>(found.runs.size());
           if (gone > 0) call_.send_piece(event_of("dropped", Json::Object{{"messages", gone}}));
           seen_[turn_] = std::max(seen_[turn_], found.next);
           follow();
         });
  }

  /// `then` gets what was offered of it.
  void read(const PeekQueue& request, std::function<void(const QueuePeeked&)> then) {
    call_.inquire<QueuePeeked>(call_.services.queue_host(place_.loop), request, [this, then](QueuePeeked& peeked) {
      if (peeked.error != QueueErrc::none) return fail_at_queue(call_, peeked.error);
      const auto found = std::make_shared<QueuePeeked>(std::move(peeked));
      judge_runs(call_, call_.names[1], {found, &found->runs}, [=, this] { offer(found, then); });
    });
  }

  void offer(const std::shared_ptr<QueuePeeked>& found, const std::function<void(const QueuePeeked&)>& then) {
    std::size_t bytes = 0;
    for (const MessageRun& run : found->runs) bytes += run.records.size();
    call_.elsewhere(
        [found, shown = shown_] {
          std::size_t offered = 0;
          for (; offered < found->runs.size() && !shown->is_full(); ++offered)
            if (!found->runs[offered].records.empty()) shown->offer(QueuedMessage(found->runs[offered]).seen());
          if (offered < found->runs.size()) found->next = found->runs[offered].first;
          found->runs.resize(offered);
          shown->seal();
        },
        [=, this] { call_.pay(access_, false, bytes, [=, this] { shown_->flush(call_, [=] { then(*found); }); }); });
  }

  AdminCall& call_;
  amqp::Access& access_;
  VhostRef vhost_;
  const amqp::QueuePlace place_;
  const std::shared_ptr<ShownMessages> shown_;
  std::vector<Offset> seen_;  ///< by priority
  std::size_t turn_ = 0;      ///< the priority that was read last
  Timer pause_;
};

template <bool streams>
void look_at_queue(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, const amqp::VhostView& vhost) {
    const auto place = find_queue_to_read(call, access, vhost);
    const auto filter = place ? MessageFilter::of(call) : std::nullopt;
    if (!filter) return;
    auto& look = call.keep<QueueLook>(call, access, access.opened(), *place,
                                      std::make_shared<ShownMessages>(*filter, call.given, streams));
    if (streams) return look.follow();
    const std::string after = call.given.text("after");
    const auto from = after.empty() ? std::pair(place->max_priority, Offset(0)) : parse_message_id(after);
    from ? look.read_page(from->first, from->second)
         : call.invalid("'after' is not a valid cursor", "use the 'next' of the previous page");
  });
}

// -- taking -----------------------------------------------------------------------------------------------------------

struct TakenMessages {
  std::vector<MessageGot> got;
  std::size_t bytes = 0;
};

Json taken_json(const MessageGot& got, const CallArguments& given) {
  const QueuedMessage one(got.runs[0]);
  const std::string_view body =
      one.message.body.substr(0, static_cast<std::size_t>(given.number("truncate", INT64_MAX)));
  const bool is_text = given.text("encoding") != "base64" && is_utf8(body);
  return Json::Object{{"payload_bytes", count_json(one.message.body.size())},
                      {"redelivered", got.runs[0].redelivered},
                      {"exchange", one.message.exchange},
                      {"routing_key", one.message.routing_key},
                      {"message_count", count_json(got.ready)},
                      {"properties", to_json_object(one.properties)},
                      {"payload", is_text ? std::string(body) : security::to_base64(body)},
                      {"payload_encoding", is_text ? "string" : "base64"}};
}

/// All are held until the last is there, or one that goes back would come again.
void settle_taken(AdminCall& call, const amqp::QueuePlace& place, const std::shared_ptr<TakenMessages>& taken) {
  // A node that stops may not wait for the answer to be made and written.
  const bool stops = call.services.health->is_stopping();
  const std::string mode = stops ? "ack_requeue_true" : call.given.text("ackmode");
  const Settlement how = mode == "ack_requeue_false"      ? Settlement::acknowledge
                         : mode == "reject_requeue_false" ? Settlement::reject
                         : mode == "reject_requeue_true"  ? Settlement::requeue
                                                          : Settlement::requeue_uncounted;
  Settle settle{call.id(), {}};
  for (const MessageGot& got : taken->got)
    settle.ranges.push_back({place.queue, 1, got.runs[0].first, 1, got.runs[0].priority, how});
  call.services.metrics.amqp_delivered += taken->got.size();
  if (how == Settlement::acknowledge) call.services.metrics.amqp_acknowledged += taken->got.size();
  const QueueAccess host = call.services.queue_host(place.loop);
  tell(&call, host, std::move(settle));
  if (stops) return call.fail(Errc::shutting_down, "the node is stopping; no message was removed");
  // Whether or not that is on the disk, they are gone here; so the client gets them.
  call.inquire<SettlementsSynced>(host, SyncSettlements{}, [&call, taken](const SettlementsSynced&) {
    call.answer(made_elsewhere([taken, given = call.given] {
      Json::Array list;
      for (const MessageGot& got : taken->got)
        if (!got.runs[0].records.empty()) list.push_back(taken_json(got, given));
      return list;
    }));
  });
}

void judge_taken(AdminCall& call, const amqp::QueuePlace& place, const std::shared_ptr<TakenMessages>& taken) {
  const auto runs = std::make_shared<std::vector<MessageRun>>();
  for (const MessageGot& got : taken->got) runs->push_back(got.runs[0]);
  judge_runs(call, call.names[1], runs, [=, &call] {
    for (std::size_t i = 0; i < runs->size(); ++i) taken->got[i].runs[0] = (*runs)[i];
    settle_taken(call, place, taken);
  });
}

void take_more(AdminCall& call, amqp::Access& access, const amqp::QueuePlace& place,
               const std::shared_ptr<TakenMessages>& taken) {
  const GetMessage request{place.queue, QueueConsumer(AdminActor(&call)), 1};
  call.inquire<MessageGot>(call.services.queue_host(place.loop), request, [=, &call, &access](const MessageGot& got) {
    if (got.error != QueueErrc::none) return fail_at_queue(call, got.error);
    if (!got.runs.empty()) {
      taken->got.push_back(got);
      taken->bytes += got.runs[0].records.size();
    }
    if (!got.runs.empty() && std::cmp_less(taken->got.size(), call.given.number("count", 1)) &&
        taken->bytes < ShownMessages::kPageBytes && !call.services.health->is_stopping())
      return take_more(call, access, place, taken);
    if (call.count_memory(taken->bytes))
      call.pay(access, false, taken->bytes, [=, &call] { judge_taken(call, place, taken); });
  });
}

void take_from_queue(AdminCall& call) {
  open_vhost(call, [&call](amqp::Access& access, const amqp::VhostView& vhost) {
    if (const auto place = find_queue_to_read(call, access, vhost))
      take_more(call, access, *place, call.share<TakenMessages>());
  });
}

constexpr AdminRoute kQueueMessageRoutes[] = {
    {"GET", "/api/v1/queues/*/*/messages", kLogIn, task<look_at_queue<false>>},
    {"GET", "/api/v1/queues/*/*/tail", kLogIn, task<look_at_queue<true>>},
    {"POST", "/api/queues/*/*/get", kLogIn, task<take_from_queue>, AdminRoute::Body::needed},
};

}  // namespace

std::span<const AdminRoute> queue_message_routes() {
  return kQueueMessageRoutes;
}

}  // namespace braid
