// Braid, Apache-2.0.
//
// A stand-in's stream to one server of queues, and the requests that this has not answered.
#pragma once

#include <map>
#include <optional>

#include "actors/log/calls/stream.hpp"
#include "actors/vhosts/remote/frames.hpp"

namespace braid::amqp {

class RequestLink {
 public:
  /// Returns false if the body is not of the kind that the request expects.
  using Answer = std::function<bool(QueueEvent::Body&)>;

  std::optional<calls::StreamEnds> ends() const { return stream_ ? std::optional(stream_->ends()) : std::nullopt; }
  /// Numbers of frames since the stream began.
  std::uint64_t sent() const { return stream_ ? stream_->sent() : 0; }
  std::uint64_t confirmed() const { return stream_ ? stream_->confirmed() : 0; }
  bool is_idle() const { return !stream_ || stream_->is_idle(); }
  void open(PinnedBase& owner, LogServices& services, calls::Kind kind, calls::StreamEnds ends) {
    stream_.emplace(owner, services, kind, ends);
  }
  void close() { stream_.reset(); }

  /// The frame is dropped while there is no stream.
  void tell(std::uint64_t session, QueueRequest::Body body) { send({session, 0, std::move(body)}); }
  void send(const QueueRequest& frame) {
    if (stream_) stream_->send(calls::encode(frame));
  }
  void request(const QueueRequest& request, Answer answer) {
    const cluster::CallBody frame = calls::encode(request);
    open_.emplace(request.number, OpenRequest{request.session, frame, std::move(answer)});
    if (stream_) stream_->send(frame);
  }
  /// For a stream that has just been opened.
  void resend() {
    for (const auto& [number, request] : open_) stream_->send(request.frame);
  }
  bool take_answer(QueueEvent& event) {
    const auto request = open_.extract(event.number);
    return !request || request.mapped().answer(event.body);
  }
  void fail_all(RequestFailed failure) {
    QueueEvent::Body body = failure;
    for (const auto& [number, request] : std::exchange(open_, {})) request.answer(body);
  }
  void forget_requests_of(std::uint64_t session) {
    std::erase_if(open_, [session](const auto& each) { return each.second.session == session; });
  }

 private:
  struct OpenRequest {
    std::uint64_t session = 0;
    cluster::CallBody frame;
    Answer answer;
  };

  std::optional<calls::StreamSender> stream_;
  std::map<std::uint64_t, OpenRequest> open_;
};

}  // namespace braid::amqp
