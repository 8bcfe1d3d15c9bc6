// Braid, Apache-2.0.
#include "actors/rocketmq/queue_positions.hpp"

#include "actors/rocketmq/handlers.hpp"

namespace braid::rocketmq {
namespace {

void respond_with_offset(Session& session, const Call& call, const Command& request, std::int64_t time_ms,
                         std::int64_t before = 0) {
  const auto queue = open_named_queue(session, Verb::describe, request);
  if (is_refused(session, call, queue)) return;
  find_offset(session, *queue, time_ms, [&session, call, before](const Result<std::int64_t, Refusal>& offset) {
    if (!is_refused(session, call, offset))
      session.respond(call, ResponseCode::success,
                      {{"offset", std::to_string(std::max<std::int64_t>(*offset - before, 0))}});
  });
}

}  // namespace

void find_offset(Session& session, const OpenQueue& queue, std::int64_t time_ms,
                 std::function<void(Result<std::int64_t, Refusal>)> done) {
  queue.partition.request(&session, FindOffset{time_ms},
                          [&session, queue, time_ms, done = std::move(done)](const OffsetFound& found) {
                            if (found.error != Errc::none) return done(Unexpected{unavailable(found.error)});
                            if (found.offset.value < 0 && time_ms >= 0)
                              return find_offset(session, queue, kLatestTimestamp, done);
                            done(std::min(found.offset.value, found.last_stable.value));
                          });
}

void search_offset(Session& session, const Call& call, const Command& request) {
  const auto time_ms = require_number(session, call, request, "timestamp");
  if (!time_ms) return;
  // The upper boundary is the last message that is not later.
  const std::int64_t is_upper =
      request.text("boundaryType") == "UPPER" || request.text("boundaryType") == "upper" ? 1 : 0;
  respond_with_offset(session, call, request, std::clamp<std::int64_t>(*time_ms, 0, INT64_MAX - 1) + is_upper,
                      is_upper);
}

void find_max_offset(Session& session, const Call& call, const Command& request) {
  respond_with_offset(session, call, request, kLatestTimestamp);
}

void find_min_offset(Session& session, const Call& call, const Command& request) {
  respond_with_offset(session, call, request, kEarliestTimestamp);
}

void find_earliest_time(Session& session, const Call& call, const Command& request) {
  const auto queue = open_named_queue(session, Verb::describe, request);
  if (is_refused(session, call, queue)) return;
  queue->partition.request(&session, FindOffset{0}, [&session, call](const OffsetFound& found) {
    found.error == Errc::none
        ? session.respond(call, ResponseCode::success, {{"timestamp", std::to_string(found.timestamp.value)}})
        : session.refuse(call, unavailable(found.error));
  });
}

}  // namespace braid::rocketmq
