// Braid, Apache-2.0.
//
// The shape of most requests about the log: topics, partitions in them, one question to each partition, and an answer
// when all have replied. Each partition has its place in the response before anything is asked, so replies may come in
// any order and one bad partition is just an error in its place.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

template <class Response>
class FanOut : public std::enable_shared_from_this<FanOut<Response>> {
 public:
  FanOut(Session& its_session, const Call& its_call) : session(its_session), call(its_call) {}

  /// Sends `question` to the partition; `fill(response, reply)` puts the reply into its place.
  template <class Request, class Fill>
  void ask(const OpenPartition& partition, Request question, Fill fill) {
    ++left_;
    session.begin_question();
    partition.request(
        &session, std::move(question),
        [self = this->shared_from_this(), fill = std::move(fill)](const PartitionReply<Request>& reply) mutable {
          fill(self->response, reply);
          self->one_done();
          self->session.end_question();
        });
  }
  /// When everything was asked. With `timeout_ms` above 0 the answer goes out by then, with what is in the places that
  /// no reply has come for.
  void asked_all(std::int32_t timeout_ms = 0) {
    if (timeout_ms > 0 && left_ > 1)
      session.set_deadline(call, timeout_ms, [self = this->shared_from_this()] { self->answer_late(); });
    one_done();
  }

  Session& session;
  const Call call;
  Response response;
  std::size_t things = 0;  ///< that replies have listed: an answer with many is written on another thread

 private:
  void answer_late() {
    held_ = session.hold_beyond_answer(call);
    session.respond(call, response);
  }
  void one_done() {
    if (--left_ > 0) return;
    if (!session.is_open(call)) return session.release_held(held_);
    respond_with(session, call, things, [whole = std::move(response)]() mutable { return std::move(whole); });
  }
  ResponseQueue::Held held_;
  std::size_t left_ = 1;  ///< questions without a reply, and the handler itself
};

inline std::optional<LeaderEpoch> epoch_or_none(std::int32_t epoch) {
  return epoch >= 0 ? std::optional(LeaderEpoch{epoch}) : std::nullopt;
}

}  // namespace braid::kafka
