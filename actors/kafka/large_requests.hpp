// Braid, Apache-2.0.
//
// A request may name a hundred thousand partitions, or ask about all there are. Worked on in one go it would keep every
// other client of the loop waiting, so what takes long is either cut into slices, between which the loop turns, or,
// when it changes nothing, done on another thread. Requests of the usual size notice neither.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "actors/core/next_step.hpp"
#include "actors/core/work_elsewhere.hpp"
#include "actors/kafka/repeats.hpp"
#include "actors/kafka/session.hpp"
#include "model/portion.hpp"

namespace braid::kafka {

/// What a step of a request wants next.
using Next = NextStep;

/// A step is about one partition, and takes a microsecond or two; five where its memory is touched for the first time.
inline constexpr int kStepsPerSlice = 500;

/// Calls `step` until it wants no more. No later request of the connection is begun before that, so that requests take
/// effect in their order.
template <class Step>
void in_slices(Session& session, Step step) {
  std::function<void()> elsewhere;
  Gate* gate = nullptr;
  for (int steps = 0; steps < portion(kStepsPerSlice) && !elsewhere && !gate; ++steps) {
    Next next = step();
    if (!next.more) return;
    if (next.elsewhere) elsewhere = std::move(next.elsewhere);
    gate = next.waits_at;
  }
  session.hold_requests();
  std::function<void()> go_on = session.guard([&session, step = std::move(step)]() mutable {
    if (session.is_ended()) return;
    in_slices(session, std::move(step));
    session.release_requests();
  });
  if (gate)
    when_free(*gate, std::move(go_on));
  else if (elsewhere)
    work_elsewhere(&session, std::move(elsewhere), std::move(go_on));
  else
    session.loop().post(std::move(go_on));
}

/// Visits each partition that a request names. `begin(t, topic)` comes before a topic's partitions; what it yields is
/// passed to `visit(t, p, known, partition)` for each of them. `end()` comes last.
template <class Topic, class Partition, class Begin, class Visit, class End>
void visit_partitions(Session& session, std::vector<Topic> topics, std::vector<Partition> Topic::*partitions,
                      Begin begin, Visit visit, End end) {
  in_slices(session,
            [=, topics = std::move(topics), t = std::size_t{0}, p = std::size_t{0}, known = OpenTopic{},
             begun = false]() mutable -> Next {
              if (t == topics.size()) {
                end();
                return {.more = false};
              }
              if (!std::exchange(begun, true)) known = begin(t, topics[t]);
              if (p < (topics[t].*partitions).size()) {
                visit(t, p, known, (topics[t].*partitions)[p]);
                ++p;
              } else {
                ++t;
                p = 0;
                begun = false;
              }
              return {};
            });
}

/// Answers with what `build()` returns. When it is about many `things`, it runs on another thread, and so does writing
/// the answer: it must own what it touches, or touch what never changes while the node runs.
template <class Build>
void respond_with(Session& session, const Call& call, std::size_t things, Build build) {
  constexpr std::size_t max_things_on_loop = 1000;
  if (things <= max_things_on_loop) return session.respond(call, build());
  struct Answer {
    EncodedFrame frame = Unexpected{EncodeError{EncodeError::Code::too_long, "memory"}};
    std::optional<std::invoke_result_t<Build&>> part;
  };
  const auto answer = std::make_shared<Answer>();
  const auto respond = session.guard_answer([&session, call, answer] {
    if (answer->part)
      session.answer_part(call, *std::move(answer->part));
    else
      session.respond_frame(call, std::move(answer->frame));
  });
  // Without memory what `frame` begins with ends the connection, and nothing else.
  work_elsewhere(
      &session,
      [answer, call, build = std::move(build), pause_ms = session.muted_for_ms()]() mutable {
        auto response = build();
        if constexpr (requires { response.throttle_time_ms; }) response.throttle_time_ms = pause_ms;
        if (call.part == 0)
          answer->frame = encode_response(response, call.version, call.correlation_id);
        else
          answer->part = std::move(response);
      },
      respond, respond);
}

/// Decodes a request elsewhere, and then begins it.
template <class Request, void (*Work)(Session&, const Call&, Request)>
void decode_elsewhere(Session& session, const Call& call, Bytes body) {
  const auto request = std::make_shared<Result<Request, DecodeError>>(
      Unexpected{DecodeError{DecodeError::Code::too_much_memory, "request"}});
  const auto begin = [&session, call, request] {
    if (session.is_ended()) return;
    if (!*request) return session.end_after_decode_error(call, request->error());
    Work(session, call, *std::move(*request));
    session.release_requests();
  };
  session.hold_requests();
  work_elsewhere(
      &session,
      [request, call, body = std::move(body)]() mutable {
        *request = decode_without_repeats<Request>(std::move(body), call.version);
      },
      begin, begin);
}

}  // namespace braid::kafka
